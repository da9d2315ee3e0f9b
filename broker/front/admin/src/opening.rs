//! The admin listener from the broker's first moment on: that the process lives is told before anything
//! else is there, and why it is not ready while it recovers its logs or waits for its peers. A broker must
//! not be restarted for what others lack.

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};

use api::admin::ErrorCode;
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use broker_auth::{AdminPlaintext, Listeners, Security, Settings};
use broker_backup::restore::Restores;
use broker_metadata as metadata;
use broker_peer::{Alive, Mesh};
use broker_recovery::Recoverer;
use broker_runtime::telemetry::Telemetry;
use model::BrokerId;
use parking_lot::Mutex;
use std::time::Duration;
use tokio::sync::watch;
use tower_service::Service;

use super::error::Failure;
use super::{Parts, gate, probe, recovery, restore, security, whole};

const HANDED_OVER: &str = "the cluster has handed over to its standby, and takes no change; use the standby, or run `millrace restore hand-over --cancel`";

/// What answers on the admin listener: at first little, then everything. Cheap to clone.
#[derive(Clone)]
pub struct Opening(Arc<Inner>);

struct Inner {
    listeners: Listeners,
    plaintext: AdminPlaintext,
    handshake_timeout: Duration,
    mesh: OnceLock<Mesh>,
    recovery: OnceLock<Recoverer>,
    restores: OnceLock<(Restores, Telemetry)>,
    security: OnceLock<Security>,
    stage: Mutex<Stage>,
    whole: OnceLock<Router>,
}

/// What a starting broker is at.
#[derive(Default)]
enum Stage {
    /// Reads its logs.
    #[default]
    Recovering,
    /// Waits until the metadata group has registered it.
    Joining {
        metadata: metadata::Handle,
        alive: watch::Receiver<Alive>,
    },
}

impl Opening {
    pub fn new(listeners: Listeners, settings: &Settings) -> Self {
        Self(Arc::new(Inner {
            listeners,
            plaintext: settings.admin_plaintext,
            handshake_timeout: settings.limits.login_timeout,
            mesh: OnceLock::new(),
            recovery: OnceLock::new(),
            restores: OnceLock::new(),
            security: OnceLock::new(),
            stage: Mutex::default(),
            whole: OnceLock::new(),
        }))
    }

    /// From now on `/v1/security` answers.
    pub fn connect(&self, mesh: Mesh) {
        self.0.mesh.get_or_init(|| mesh);
    }

    /// From now on `/v1/recovery` answers.
    pub fn offer_recovery(&self, recoverer: Recoverer) {
        self.0.recovery.get_or_init(|| recoverer);
    }

    pub(super) fn recovery(&self) -> Option<&Recoverer> {
        self.0.recovery.get()
    }

    /// From now on `/v1/restore` answers, and a standby has probes and metrics.
    pub fn offer_restores(&self, restores: Restores, telemetry: Telemetry) {
        self.0.restores.get_or_init(|| (restores, telemetry));
    }

    pub(super) fn restores(&self) -> Option<&Restores> {
        self.0.restores.get().map(|(restores, _)| restores)
    }

    /// The answer of a broker that does not serve.
    fn early(&self, request: &Request) -> Response {
        let standby = self.0.restores.get().filter(|of| of.0.is_following());
        match (standby, request.uri().path()) {
            (Some(_), "/readyz") => "ready as a standby\n".into_response(),
            (Some((_, telemetry)), "/metrics") => probe::encoded(telemetry).into_response(),
            _ => self.starting(),
        }
    }

    /// The logs are read; from now on it is up to the metadata group.
    pub fn join(&self, metadata: metadata::Handle, alive: watch::Receiver<Alive>) {
        *self.0.stage.lock() = Stage::Joining { metadata, alive };
    }

    /// From now on everything is answered. Must be called inside a runtime.
    pub fn open(&self, parts: Parts) {
        // Opened once in the life of a broker.
        self.0.security.get_or_init(|| parts.security.clone());
        let _first = self.0.whole.set(whole(parts));
    }

    pub(super) fn router(self) -> Router {
        Router::new()
            .route("/healthz", get(probe::health))
            .route("/v1/security", get(security::show))
            .route("/v1/recovery", post(recovery::recover))
            .merge(restore::routes())
            .fallback(answer)
            .layer(axum::middleware::from_fn_with_state(
                self.clone(),
                gate::check,
            ))
            .with_state(self)
    }

    pub(super) fn listeners(&self) -> &Listeners {
        &self.0.listeners
    }

    pub(super) fn plaintext(&self) -> AdminPlaintext {
        self.0.plaintext
    }

    pub(super) fn handshake_timeout(&self) -> Duration {
        self.0.handshake_timeout
    }

    /// Reports nothing until the broker has its audit log.
    pub(super) fn on_failed_handshake(
        &self,
        listener: &Arc<broker_auth::Listener>,
    ) -> broker_net::http::OnFailedHandshake {
        let (opening, listener) = (self.clone(), Arc::clone(listener));
        Arc::new(move |address, error| {
            if let Some(security) = opening.security() {
                security.on_failed_handshake(&listener)(address, error);
            }
        })
    }

    pub(super) fn mesh(&self) -> Option<&Mesh> {
        self.0.mesh.get()
    }

    /// `None` until the broker has its users.
    pub(super) fn security(&self) -> Option<&Security> {
        self.0.security.get()
    }

    pub(super) fn starting(&self) -> Response {
        (StatusCode::SERVICE_UNAVAILABLE, self.reason()).into_response()
    }

    /// For a client that cannot log in yet.
    pub(super) fn starting_without_logins(&self) -> Response {
        let reason = self.reason();
        let text = format!(
            "{}; until then only the client certificate of the operator or of a broker can log in\n",
            reason.trim_end()
        );
        (StatusCode::SERVICE_UNAVAILABLE, text).into_response()
    }

    fn reason(&self) -> String {
        if let Some(reason) = self.restores().and_then(Restores::waiting_reason) {
            return format!("starting: {}\n", api::escape::line(&reason));
        }
        if self.recovery().is_some_and(Recoverer::is_without_vote) {
            return "starting: this broker's metadata log is damaged or an older copy, so it waits for the other voters; if too few of them have intact logs, see `millrace cluster recover --dry-run`\n".to_owned();
        }
        match &*self.0.stage.lock() {
            Stage::Recovering => "starting: reading the logs\n".to_owned(),
            Stage::Joining { metadata, alive } => {
                let this = metadata.this_broker();
                let out_of_reach: Vec<BrokerId> = metadata
                    .voters()
                    .into_iter()
                    .filter(|id| *id != this && !alive.borrow().is_alive(*id))
                    .collect();
                // One that does not answer led when this broker last heard of a leader.
                let controller = metadata.controller();
                match controller.filter(|id| !out_of_reach.contains(id)) {
                    Some(controller) => {
                        format!(
                            "starting: waiting for controller {controller} to register this broker\n"
                        )
                    }
                    None if out_of_reach.is_empty() => {
                        "starting: the voters are electing a controller\n".to_owned()
                    }
                    None => {
                        let listed = |ids: &[BrokerId]| {
                            Vec::from_iter(ids.iter().map(BrokerId::to_string)).join(", ")
                        };
                        let advice = match self.recovery().and_then(|recoverer| recoverer.awaited(&out_of_reach)) {
                            Some((name, ids)) => format!("start them, and give {} new volumes if they still have the data that the forced recovery '{name}' has fenced", listed(&ids)),
                            None => "start them, or see `millrace cluster recover --dry-run` if their disks are lost".to_owned(),
                        };
                        format!(
                            "starting: no controller, and these voters cannot be reached: {}; {advice}\n",
                            listed(&out_of_reach)
                        )
                    }
                }
            }
        }
    }

    /// The API without its login, for the console, which checks each user's rights itself.
    pub fn unguarded(&self) -> Router {
        restore::routes().fallback(answer).with_state(self.clone())
    }
}

async fn answer(State(opening): State<Opening>, request: Request) -> Response {
    match opening.0.whole.get().cloned() {
        Some(mut whole) => {
            let is_write = writes_data(request.method(), request.uri().path());
            let security = opening.security().filter(|_| is_write);
            let _visit = match security.map(|security| security.door().enter()) {
                Some(None) => return Failure::new(ErrorCode::InUse, HANDED_OVER).into_response(),
                visit => visit,
            };
            // A router is always ready.
            let Ok::<_, Infallible>(response) = whole.call(request).await;
            response
        }
        None => opening.early(&request),
    }
}

/// Whether the request may change something that a standby takes over. Requests that manage the brokers also pass during a handover.
fn writes_data(method: &Method, path: &str) -> bool {
    const BROKER_SUBJECTS: [&str; 10] = [
        "backup",
        "backups",
        "brokers",
        "configs",
        "cordon",
        "features",
        "partitions",
        "rebalance",
        "restart-permit",
        "shards",
    ];
    let subject = path.split('/').nth(2).unwrap_or_default();
    !method.is_safe() && !BROKER_SUBJECTS.contains(&subject)
}
