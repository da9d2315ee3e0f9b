//! Proves that this broker and the controller see the same objects. Equal URLs do not: a folder may lack its mount.
//!
//! The broker writes a probe with a random name, and the controller looks for it.

use std::time::Duration;

use archive::{Error, Store};
use broker_metadata as metadata;
use broker_peer::Mesh;
use model::BrokerId;
use model::archive::ObjectName;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::protocol::{CHECKS_LEVEL, Question};

/// No result is renewed sooner.
pub(crate) const FRESH: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) struct Proof {
    metadata: metadata::Handle,
    mesh: Mesh,
    store: Store,
    /// Uploads rely on a proof for this long.
    period: Duration,
    /// The controller of the last probe, and its time. Locked during a probe.
    last: tokio::sync::Mutex<Option<(BrokerId, Instant)>>,
    problem: Mutex<Option<String>>,
}

impl Proof {
    pub(crate) fn new(
        metadata: metadata::Handle,
        mesh: Mesh,
        store: Store,
        period: Duration,
    ) -> Self {
        Self {
            metadata,
            mesh,
            store,
            period,
            last: tokio::sync::Mutex::default(),
            problem: Mutex::default(),
        }
    }

    /// Set while the controller has not found the last probe.
    pub(crate) fn problem(&self) -> Option<String> {
        self.problem.lock().clone()
    }

    /// Must precede an upload.
    pub(crate) async fn ensure(&self) -> Result<(), Error> {
        self.ensure_within(self.period).await
    }

    /// Fails unless the controller has found a probe within `age_max`.
    pub(crate) async fn ensure_within(&self, age_max: Duration) -> Result<(), Error> {
        let mut last = self.last.lock().await;
        let (image, this) = (self.metadata.image(), self.metadata.this_broker());
        let controller = self.metadata.controller();
        if image.level < CHECKS_LEVEL || controller == Some(this) {
            (*last, *self.problem.lock()) = (None, None);
            return Ok(());
        }
        let timeline = image.archive.timeline.as_ref().map(|timeline| timeline.id);
        let Some((controller, timeline)) = controller.zip(timeline) else {
            return Err(Error::new(format!(
                "broker {this} waits for a controller with a timeline; check that the brokers run and can reach the store"
            )));
        };
        let age_max = self.problem().map_or(age_max, |_| FRESH);
        if !last.is_some_and(|(by, at)| by == controller && at.elapsed() < age_max) {
            let began = Instant::now();
            let ask = |probe| self.ask(controller, probe);
            let is_shared = self.store.with_probe(timeline, ask).await?;
            *last = Some((controller, began));
            self.set_problem((!is_shared).then(|| {
                format!(
                    "broker {this} and the controller, broker {controller}, see different objects at {}, so broker {this} uploads nothing and keeps its records; give all brokers the same store, and check that a folder is mounted on each host",
                    self.store.identity()
                )
            }));
        }
        self.problem().map(Error::new).map_or(Ok(()), Err)
    }

    async fn ask(&self, controller: BrokerId, object: ObjectName) -> Result<bool, Error> {
        let question = Question::Has { object };
        let asked = self.mesh.ask_within(controller, &question, ANSWER_TIMEOUT);
        let answer: Result<bool, String> = asked.await.unwrap_or_else(|unanswered| {
            Err(format!(
                "the controller has not confirmed the store of broker {} ({unanswered}); check that it runs with the same settings",
                self.metadata.this_broker()
            ))
        });
        answer.map_err(Error::new)
    }

    fn set_problem(&self, problem: Option<String>) {
        let before = std::mem::replace(&mut *self.problem.lock(), problem.clone());
        if let Some(problem) = problem.filter(|_| before.is_none()) {
            tracing::error!(problem, "the brokers do not share their object store");
        }
    }
}
