//! The schema registry, over the REST API of Confluent's, and the ledgers' HTTP API on the same port.
//!
//! The state is in the metadata image (`machine::metadata::registry`), so every broker answers every request. [`call`] is what
//! each request brings: its user, its context and its parameters. The crate `contract` parses and compares a schema. The other files
//! with `routes` each serve one part of the API.
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod access;
mod body;
mod call;
mod failure;
mod ids;
mod ledger;
mod register;
mod server;
mod settings;
mod subjects;
mod view;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use axum::routing::get;
use axum::{Json, Router};
use broker_auth::Security;
use broker_contract::registration::Limits;
use broker_metadata as metadata;
use broker_queue::Queues;
use machine::metadata::command::{Command, Reply};
use machine::metadata::registry::{Outcome, Refusal, Request};
use serde_json::json;
use tokio::sync::{Mutex, MutexGuard, Semaphore};

use call::Call;
use failure::Failure;
pub use server::serve;

/// Schemas that one broker parses at once.
const PARSERS: usize = 2;
/// Subjects for which one broker registers at once.
const TURNS: usize = 32;

/// Cheap to clone.
#[derive(Clone)]
pub struct Api {
    metadata: metadata::Handle,
    security: Security,
    limits: Limits,
    queues: Queues,
    /// Bytes of the request bodies that are in memory.
    bodies: Arc<Semaphore>,
    parsers: Arc<Semaphore>,
    turns: Arc<[Mutex<()>; TURNS]>,
}

/// The router's debug output, which is the only way in which axum lists its paths.
#[cfg(feature = "testing")]
pub fn described_routes() -> String {
    format!("{:?}", routes())
}

fn routes() -> Router<Api> {
    let nothing = async |_: Call| Json(json!({}));
    Router::new()
        .route("/", get(nothing).post(nothing))
        // Confluent's serializers ask this first, and go on after an empty list.
        .route(
            "/associations/resources/{namespace}/{name}",
            get(async |_: Call| Json(json!([]))),
        )
        .merge(subjects::routes())
        .merge(register::routes())
        .merge(ids::routes())
        .merge(settings::routes())
        .merge(ledger::routes())
        .fallback(async || Failure::new(404, "HTTP 404 Not Found"))
        .method_not_allowed_fallback(async || Failure::new(405, "HTTP 405 Method Not Allowed"))
}

impl Api {
    pub fn new(
        metadata: metadata::Handle,
        security: Security,
        limits: Limits,
        queues: Queues,
    ) -> Self {
        Self {
            metadata,
            security,
            limits,
            queues,
            bodies: Arc::new(Semaphore::new(4 * limits.body_bytes_max())),
            parsers: Arc::new(Semaphore::new(PARSERS)),
            turns: Arc::default(),
        }
    }

    /// For requests of the console, which carry a [`broker_auth::SessionLogin`].
    pub fn router(&self) -> Router {
        routes().with_state(self.clone())
    }

    /// Returns when every broker with a lease knows the outcome.
    async fn submit(&self, request: Request) -> Result<Result<Outcome, Refusal>, Failure> {
        match self
            .metadata
            .submit_for_client(Command::Registry(request))
            .await?
        {
            Reply::Registry(answer) => {
                if answer.is_ok() {
                    self.metadata.await_others().await;
                }
                Ok(answer)
            }
            Reply::Refused(refusal) => Err(Failure::not_permitted(refusal.to_string())),
            other => Err(Failure::new(
                50001,
                format!("the controller has answered {other:?}"),
            )),
        }
    }

    /// Runs work on schemas beside the runtime's threads. A panic of a parser library fails only this request.
    async fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let permit = self.parsers.clone().acquire_owned().await;
        let done = tokio::task::spawn_blocking(move || {
            let _held = permit;
            work()
        });
        done.await.unwrap_or_else(|error| {
            tracing::error!(%error, "a schema could not be parsed");
            Err(Failure::invalid_schema(
                "the parser has failed on this schema",
            ))
        })
    }

    /// Registrations for one subject take turns, because all but one would be judged again.
    async fn turn(&self, subject: &str) -> Option<MutexGuard<'_, ()>> {
        let mut hasher = DefaultHasher::new();
        subject.hash(&mut hasher);
        Some(
            self.turns
                .get(hasher.finish() as usize % TURNS)?
                .lock()
                .await,
        )
    }
}
