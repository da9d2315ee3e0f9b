//! RabbitMQ's management HTTP API: what `rabbitmqadmin`, KEDA, the topology operator, dashboards and other
//! people's test suites ask for, with its paths, field names and answers.
//!
//! What exists comes from the metadata image, what is going on from the brokers themselves ([`survey`],
//! [`broker_vhost::Tracking`]), so every path answers from any broker. Queues, exchanges, bindings and messages
//! are changed by AMQP's own methods ([`broker_vhost::Direct`]): both refuse the same. Answers are put together
//! as JSON where they are given: their shapes are RabbitMQ's.
//!
//! What has paths has a file, with its `routes`. The other files are what these share: who asks ([`login`], [`role`]),
//! what a path names ([`scope`], [`selector`]), what a query wants of a list ([`listing`]), what a request brings
//! ([`body`]), and how a failure is told ([`failure`]).
#![deny(unsafe_code)]
#![cfg_attr(
    not(test),
    deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)
)]

mod alarm;
mod attempt;
mod audit;
mod binding;
mod body;
mod channel;
mod connection;
mod consumer;
mod declared;
pub mod definition;
mod exchange;
mod failure;
mod fresh;
mod grantee;
mod health;
mod limit;
mod listener;
mod listing;
mod login;
mod memory;
mod merge;
mod message;
mod metrics;
mod node;
mod overview;
mod parameter;
mod permission;
mod policy;
mod precondition;
mod prefix;
mod process;
mod protection;
mod publishes;
mod queue;
mod role;
mod scope;
mod selector;
mod server;
mod shovel;
mod survey;
mod topic_permission;
mod totals;
mod user;
mod vhost;

use std::sync::Arc;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request};
use axum::routing::get;
use broker_metadata as metadata;
use broker_net::Room;
use broker_shovel::Shovels;
use broker_vhost::{Direct, Front};
use futures::future::BoxFuture;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{Image, Vhost};
use machine::metadata::policy::Author;
use parking_lot::Mutex;

use tokio_util::sync::CancellationToken;
use tower_service::Service as _;

use failure::Failure;
pub use listener::PluginListener;
use login::Visitor;
use metrics::{Churn, ChurnCounter};
pub use server::Config;
pub use survey::{Parts, Survey};

/// What the API stands on. Cheap to clone.
#[derive(Clone)]
pub struct Api {
    front: Arc<Front>,
    survey: Survey,
    /// Where it is served on this broker.
    ports: Arc<[u16]>,
    /// For what requests bring.
    bodies: Arc<Room>,
    console: Router,
    /// `None` only in tests.
    shovels: Option<Shovels>,
    churn: Arc<Mutex<ChurnCounter>>,
    /// Empty without one.
    path_prefix: Arc<str>,
    metrics_need_login: bool,
    /// On the listeners of [`serve_metrics`].
    are_metrics_per_object: bool,
}

/// Serves on `listeners` until `stop`, then finishes the requests under way.
pub fn serve(
    listeners: Vec<broker_auth::Bound>,
    api: Api,
    config: Config,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let bound = listeners.iter().filter_map(|(of, _)| of.local_addr().ok());
        let mut ports: Vec<u16> = bound.map(|address| address.port()).collect();
        ports.dedup();
        let api = Api {
            ports: ports.into(),
            ..api
        };
        let security = api.front.security.clone();
        let audited = axum::middleware::from_fn_with_state(security.clone(), audit::record);
        let console = api.console.clone();
        let router = console.merge(without_trailing_slash(api.router().layer(audited)));
        let router = prefix::also_under(&api.path_prefix, router);
        server::serve(listeners, router, config, &security, stop).await;
    })
}

/// As [`serve`], with the metrics as the only paths.
pub fn serve_metrics(
    listeners: Vec<broker_auth::Bound>,
    api: Api,
    config: Config,
    stop: CancellationToken,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let security = api.front.security.clone();
        let routes = metrics::routes(api.are_metrics_per_object).with_state(api);
        server::serve(
            listeners,
            without_trailing_slash(routes),
            config,
            &security,
            stop,
        )
        .await;
    })
}

/// The router's debug output, which is the only way in which axum lists its paths.
#[cfg(feature = "testing")]
pub fn described_routes() -> String {
    format!("{:?}", routes())
}

fn routes() -> Router<Api> {
    let api = Router::new()
        .merge(overview::routes())
        .merge(login::routes())
        .merge(attempt::routes())
        .merge(node::routes())
        .merge(memory::routes())
        .merge(alarm::routes())
        .merge(vhost::routes())
        .merge(protection::routes())
        .merge(queue::routes())
        .merge(exchange::routes())
        .merge(binding::routes())
        .merge(message::routes())
        .merge(connection::routes())
        .merge(channel::routes())
        .merge(consumer::routes())
        .merge(user::routes())
        .merge(permission::routes())
        .merge(topic_permission::routes())
        .merge(limit::routes())
        .merge(parameter::routes())
        .merge(shovel::routes())
        .nest("/policies", policy::routes(Author::User))
        .nest("/operator-policies", policy::routes(Author::Operator))
        .merge(definition::routes())
        .merge(health::routes());
    Router::new()
        .route("/", get(overview::index))
        .nest("/api", api)
        .merge(metrics::routes(false))
        .fallback(failure::no_such_path)
        .layer(DefaultBodyLimit::max(body::BYTES_MAX))
}

/// Some clients end a path with a slash that means nothing.
fn without_trailing_slash(routes: Router) -> Router {
    Router::new().fallback(move |mut request: Request| {
        let mut routes = routes.clone();
        async move {
            let uri = request.uri();
            let path = uri.path().trim_end_matches('/');
            if !path.is_empty() && path.len() < uri.path().len() {
                let shorter = match uri.query() {
                    Some(query) => format!("{path}?{query}"),
                    None => path.to_owned(),
                };
                if let Ok(shorter) = shorter.parse() {
                    *request.uri_mut() = shorter;
                }
            }
            // A router is always ready.
            routes.call(request).await
        }
    })
}

impl Api {
    pub fn new(front: Arc<Front>, survey: Survey) -> Self {
        let churn = ChurnCounter::new(Churn::of(&front.metadata.image()));
        Self {
            front,
            survey,
            ports: Arc::default(),
            bodies: Room::fixed(body::ROOM_BYTES),
            console: Router::new(),
            shovels: None,
            churn: Arc::new(Mutex::new(churn)),
            path_prefix: Arc::default(),
            metrics_need_login: false,
            are_metrics_per_object: false,
        }
    }

    /// Applies the keys of the path prefix and of the metrics.
    #[must_use]
    pub fn with_settings(self, broker: &broker_config::Config) -> Self {
        let prefix = broker.setting("millrace.management.path.prefix");
        Self {
            path_prefix: prefix.unwrap_or_default().into(),
            metrics_need_login: broker.is_set("millrace.prometheus.login"),
            are_metrics_per_object: broker.is_set("millrace.prometheus.per.object"),
            ..self
        }
    }

    #[must_use]
    pub fn with_shovels(self, shovels: Shovels) -> Self {
        let shovels = Some(shovels);
        Self { shovels, ..self }
    }

    /// Without audit lines. The console calls it with a [`broker_auth::SessionLogin`], and writes its own.
    pub fn router(&self) -> Router {
        let fresh = axum::middleware::from_fn_with_state(self.clone(), fresh::await_metadata);
        routes().layer(fresh).with_state(self.clone())
    }

    /// Serves the routes of the console on the same listeners.
    #[must_use]
    pub fn with_console(self, console: Router) -> Self {
        Self { console, ..self }
    }

    fn metadata(&self) -> &metadata::Handle {
        &self.front.metadata
    }

    fn image(&self) -> Arc<Image> {
        self.metadata().image()
    }

    /// Has the cluster carry out `command`.
    async fn submit(&self, command: Command) -> Result<Reply, Failure> {
        match self.metadata().submit_for_client(command).await? {
            Reply::Refused(refusal) => Err(refusal.into()),
            reply => {
                self.metadata().await_others().await;
                Ok(reply)
            }
        }
    }

    /// A virtual host that the visitor may enter, in the image of now.
    ///
    /// # Errors
    /// 404 when it is not there, 401 when the visitor may not.
    fn enter(&self, visitor: &Visitor, vhost: &str) -> Result<(Arc<Image>, Arc<Vhost>), Failure> {
        let image = self.image();
        let found = image.vhosts.get(vhost).cloned();
        let found = found.ok_or_else(Failure::not_found)?;
        if !visitor.enters(&image, vhost) {
            let why = "User not authorised to access virtual host";
            return Err(Failure::not_authorised(why));
        }
        Ok((image, found))
    }

    /// Carries out AMQP's methods for the visitor.
    fn direct(&self, visitor: &Visitor, vhost: &str) -> Result<Direct, Failure> {
        self.enter(visitor, vhost)?;
        Ok(Direct::open(
            &self.front,
            &visitor.origin,
            &visitor.login,
            vhost,
        ))
    }
}

#[cfg(test)]
mod tests;
