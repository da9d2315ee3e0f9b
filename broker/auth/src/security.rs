//! Authenticates the clients of every front, and signals changes of access.

mod author;
mod default_login;
mod handshake;
mod header;
mod mandate;
mod password;
mod session;
mod sign_on;
mod token_session;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_config::Config;
use broker_metadata as metadata;
use broker_net::{Certificate, Connections, PendingLogins};
use broker_runtime::clock::wall_ms;
use broker_runtime::telemetry::Telemetry;
use machine::metadata::image::{Image, Listener as Kind};
use machine::metadata::security::Sessions;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::audit::{Audit, Event, PendingChange};
use super::delegation::TokenKey;
use super::jwt::Rejected;
use super::metrics::Metrics;
use super::settings::{AclSettings, Limits, Settings, TokenSecret};
use super::throttle::Throttle;
use super::{Listeners, Login, Logins, Origin, Proof, UsersError};

pub use header::Unauthenticated;
pub(crate) use session::random_text;
pub use session::{Resumed, SessionCookies, SessionLogin, SessionRefused, SessionToken};

/// Least delay of a failed login by AMQP or HTTP.
const FAILURE_DELAY_MIN: Duration = Duration::from_millis(200);

/// Cheap to clone.
#[derive(Clone)]
pub struct Security(Arc<Inner>);

struct Inner {
    metadata: metadata::Handle,
    listeners: Listeners,
    logins: Logins,
    /// `millrace.amqp.guest.remote`.
    is_guest_remote: bool,
    /// A listener for clients is bound to more than loopback.
    is_exposed: bool,
    acls: Option<AclSettings>,
    limits: Limits,
    token_key: Option<TokenKey>,
    audit: Audit,
    metrics: Metrics,
    throttle: Mutex<Throttle>,
    handshake_lines: Mutex<handshake::Lines>,
    derivations: password::Derivations,
    local_sessions: Mutex<Sessions>,
    /// `None` unless the console logs in by OpenID Connect.
    sign_on: Option<Arc<sign_on::SignOn>>,
}

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Users(#[from] UsersError),
    #[error(
        "cannot open the audit log {0}: {1}; make millrace.audit.log a writable file, or stdout"
    )]
    Audit(String, std::io::Error),
    #[error(
        "cannot read a key from {0}; make millrace.delegation.token.secret.file a readable file that is not empty"
    )]
    TokenKey(PathBuf),
}

impl Security {
    /// Must be called inside a runtime.
    ///
    /// # Errors
    /// A file that the configuration names cannot be used.
    pub fn start(
        config: &Config,
        settings: &Settings,
        listeners: Listeners,
        metadata: metadata::Handle,
    ) -> Result<Self, StartError> {
        let metrics = Metrics::default();
        let open = |target: &String| {
            let opened = Audit::open(target, config.node_id.0, metrics.audit_dropped.clone());
            opened.map_err(|error| StartError::Audit(target.clone(), error))
        };
        let security = Self(Arc::new(Inner {
            metadata,
            listeners,
            logins: Logins::open(config)?,
            is_guest_remote: config.is_set("millrace.amqp.guest.remote"),
            is_exposed: default_login::is_exposed(config),
            acls: settings.acls.clone(),
            limits: settings.limits,
            token_key: settings.token_secret.as_ref().map(token_key).transpose()?,
            audit: settings
                .audit_log
                .as_ref()
                .map(open)
                .transpose()?
                .unwrap_or_default(),
            metrics,
            throttle: Mutex::default(),
            handshake_lines: Mutex::default(),
            derivations: password::Derivations::default(),
            local_sessions: Mutex::default(),
            sign_on: settings.console_client.clone().map(sign_on::SignOn::new),
        }));
        security.0.metadata.judge_mandates(security.judge());
        Ok(security)
    }

    pub fn register(&self, telemetry: &Telemetry) {
        self.0.metrics.register(telemetry, &self.0.listeners);
    }

    pub fn door(&self) -> &metadata::Door {
        self.0.metadata.door()
    }

    pub fn logins(&self) -> &Logins {
        &self.0.logins
    }

    pub fn listeners(&self) -> &Listeners {
        &self.0.listeners
    }

    pub fn limits(&self) -> &Limits {
        &self.0.limits
    }

    /// `None` while delegation tokens are off.
    pub fn token_key(&self) -> Option<&TokenKey> {
        self.0.token_key.as_ref()
    }

    pub fn has_authorizer(&self) -> bool {
        self.0.acls.is_some()
    }

    /// `super.users`, and `allow.everyone.if.no.acl.found`. `None` without an authorizer.
    pub fn acl_exceptions(&self) -> Option<(&[String], bool)> {
        self.acls()
            .map(|acls| (&acls.super_users[..], acls.is_allowed_without_acl))
    }

    pub(crate) fn acls(&self) -> Option<&AclSettings> {
        self.0.acls.as_ref()
    }

    pub(crate) fn image(&self) -> Arc<Image> {
        self.0.metadata.image()
    }

    /// Waits until this broker knows every revocation that was answered before now. False if it is cut off.
    pub async fn is_current(&self) -> bool {
        let (metadata, now) = (&self.0.metadata, Instant::now());
        metadata.freshness(now) == metadata::Freshness::Current
            || Box::pin(metadata.await_freshness(now)).await
    }

    /// Marked as changed with each later revision of rights. Other metadata wakes no connection.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.0.metadata.watch_rights()
    }

    /// For a front with these connections.
    pub fn pending_logins(&self, connections: &Connections) -> PendingLogins {
        PendingLogins::within(self.0.limits.pending_logins_max, connections)
    }

    /// The user that a verified certificate maps to. AMQP and HTTP take only a stored user, as RabbitMQ does.
    pub async fn log_in_by_certificate(
        &self,
        origin: &Origin,
        certificate: &Certificate,
    ) -> Option<Login> {
        let (began, subject) = (Instant::now(), &certificate.subject);
        let login = match origin.listener.rules.apply(subject) {
            None => Err("no rule of ssl.principal.mapping.rules matches"),
            Some(name) => Some(Login::of(&self.image(), &name, Proof::Certificate))
                .filter(|login| login.is_stored() || origin.listener.kind == Kind::Kafka)
                .ok_or("no user has the certificate's name"),
        };
        self.conclude(origin, "certificate", subject, began, login)
            .await
    }

    /// `acting_as` must be the token's user, if it is given.
    pub async fn log_in_by_token(
        &self,
        origin: &Origin,
        token: &[u8],
        acting_as: Option<&str>,
    ) -> Option<Login> {
        let began = Instant::now();
        let verified = self.verify_token(origin, token).await;
        let verified = verified.map_err(|why| why.to_string());
        let login = match &verified {
            Err(reason) => Err(reason.as_str()),
            Ok(login) if acting_as.is_some_and(|name| name != login.name) => {
                Err("the client asks to act as another user")
            }
            Ok(login) => Ok(login.clone()),
        };
        self.conclude(origin, "token", acting_as.unwrap_or_default(), began, login)
            .await
    }

    async fn verify_token(&self, origin: &Origin, token: &[u8]) -> Result<Login, Rejected> {
        let provider = origin.listener.provider.as_ref();
        let provider = provider.ok_or(Rejected::Listener)?;
        let token = provider.verify(token).await?;
        let end_ms = if origin.listener.kind == Kind::Amqp {
            token.end_after_whole_seconds_ms(wall_ms())
        } else {
            token.end_ms()
        };
        Ok(Login::of(&self.image(), &token.user, Proof::Token)
            .with_grants(provider.settings.grants.read(&token.claims)?)
            .until(end_ms))
    }

    /// Records the outcome. A failure returns after a delay that counts from `began`, which hides how long the check took.
    pub(crate) async fn conclude(
        &self,
        origin: &Origin,
        mechanism: &str,
        claimed: &str,
        began: Instant,
        outcome: Result<Login, &str>,
    ) -> Option<Login> {
        let kind = origin.listener.kind;
        let reason = match outcome {
            Ok(login) => {
                // Every HTTP request is a login.
                if matches!(kind, Kind::Kafka | Kind::Amqp) {
                    self.audit(origin, &login.name, Event::Login { mechanism });
                }
                return Some(login);
            }
            Err(reason) => reason,
        };
        tracing::debug!(peer = %origin.address, mechanism, reason, "login refused");
        self.audit(origin, claimed, Event::LoginFailed { mechanism, reason });
        self.0
            .metrics
            .logins_failed
            .get_or_create(&[("listener", origin.listener.name.to_string())])
            .inc();
        let least = if kind == Kind::Kafka {
            Duration::ZERO
        } else {
            FAILURE_DELAY_MIN
        };
        let base = self.0.limits.failure_delay.max(least);
        let delay = self
            .0
            .throttle
            .lock()
            .fail(origin.address.ip(), base, began);
        sleep_until(began + delay).await;
        None
    }

    /// Lets a caller skip the work of describing an event.
    pub fn is_audited(&self) -> bool {
        self.0.audit.is_on()
    }

    pub fn audit(&self, origin: &Origin, user: &str, event: Event<'_>) {
        if matches!(event, Event::Denied { .. }) {
            self.count_denial();
        }
        self.0.audit.record(origin, user, event);
    }

    pub fn begin_change(
        &self,
        origin: &Origin,
        user: &str,
        operation: &str,
        resource: &str,
    ) -> PendingChange {
        PendingChange {
            audit: self.0.audit.clone(),
            origin: origin.clone(),
            user: user.to_owned(),
            operation: operation.to_owned(),
            resource: resource.to_owned(),
            outcome: None,
        }
    }

    pub(crate) fn count_denial(&self) {
        self.0.metrics.denied.inc();
    }
}

fn token_key(secret: &TokenSecret) -> Result<TokenKey, StartError> {
    match secret {
        TokenSecret::Inline(key) => Ok(TokenKey(key.expose().as_bytes().into())),
        TokenSecret::File(path) => match std::fs::read(path).as_deref().map(<[u8]>::trim_ascii) {
            Ok(key) if !key.is_empty() => Ok(TokenKey(key.into())),
            _ => Err(StartError::TokenKey(path.clone())),
        },
    }
}
