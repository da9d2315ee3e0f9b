//! The identity of one connection, and whether it may still be served.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use broker_auth::audit::Event;
use broker_auth::sasl::Mechanism;
use broker_auth::{Listener, Login, Origin, Permissions, Proof};

use machine::access::acl::{CLUSTER, Operation, Operations, ResourceType};
use machine::metadata::image::Image;
use tokio::time::Instant;

use super::Front;

pub(crate) struct Session {
    pub(crate) login: Login,
    pub(crate) permissions: Permissions,
    /// The SASL mechanism of the login.
    pub(crate) mechanism: Option<Mechanism>,
    /// After this the client must log in again (KIP-368).
    pub(crate) expires: Option<Instant>,
    /// Keeps the order of pipelined transactional batches while one of them waits for the transaction coordinator.
    pub(crate) transaction_turn: tokio::sync::Mutex<()>,
    /// From the first request, for the list of connections.
    pub(crate) client_id: OnceLock<String>,
    /// From the first `ApiVersions` that names the client library.
    pub(crate) software: OnceLock<String>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Ended {
    #[error("the user or its credential was deleted")]
    Revoked,
    #[error("the user has lost a tag")]
    LostTag,
    #[error("this broker is cut off from the metadata quorum, and would not learn of a revocation")]
    CutOff,
}

/// The ACLs of one session at one moment.
pub(crate) struct Rights {
    pub(crate) session: Arc<Session>,
    pub(crate) image: Arc<Image>,
}

impl Session {
    pub(crate) fn new(
        front: &Front,
        origin: Origin,
        login: Login,
        mechanism: Option<Mechanism>,
    ) -> Arc<Self> {
        let reauth = mechanism.and_then(|mechanism| origin.listener.reauth_after(mechanism));
        let reauth = reauth.and_then(|after| Instant::now().checked_add(after));
        Arc::new(Self {
            permissions: Permissions::new(&front.security, origin, &login),
            expires: login.ends.into_iter().chain(reauth).min(),
            login,
            mechanism,
            transaction_turn: tokio::sync::Mutex::default(),
            client_id: OnceLock::new(),
            software: OnceLock::new(),
        })
    }

    pub(crate) fn listener(&self) -> &Listener {
        &self.permissions.origin.listener
    }

    #[inline]
    pub(crate) fn note_client_id(&self, id: Option<&str>) {
        self.client_id
            .get_or_init(|| crate::clients::label(id.unwrap_or_default()));
    }

    /// Zero if the session has no end.
    pub(crate) fn lifetime(&self) -> Duration {
        let left = |at: Instant| {
            at.saturating_duration_since(Instant::now())
                .max(Duration::from_millis(1))
        };
        self.expires.map_or(Duration::ZERO, left)
    }

    /// Whether the metadata can take anything away from this client.
    #[inline]
    pub(crate) fn is_revocable(&self) -> bool {
        self.login.proof != Proof::None || self.permissions.is_restricted()
    }

    /// Waits until the broker's image has every revocation that was answered before now.
    pub(crate) async fn confirm(&self, front: &Front) -> Result<(), Ended> {
        if !front.security.is_current().await {
            return Err(Ended::CutOff);
        }
        let image = front.metadata.image();
        if self.login.is_revoked(&image) || self.login.has_lost_password(&image) {
            return Err(Ended::Revoked);
        }
        if self.login.has_lost_tag(&image) {
            return Err(Ended::LostTag);
        }
        Ok(())
    }
}

impl Rights {
    /// A denial is reported.
    pub(crate) fn may(&self, operation: Operation, resource: ResourceType, name: &str) -> bool {
        self.session
            .permissions
            .check(&self.image, operation, resource, name)
    }

    pub(crate) fn may_on_cluster(&self, operation: Operation) -> bool {
        self.may(operation, ResourceType::Cluster, CLUSTER)
    }

    /// For a change of ACLs, credentials or another user's tokens, which no exemption covers.
    pub(crate) fn may_grant(
        &self,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        self.session
            .permissions
            .check_unexempted(&self.image, operation, resource, name)
    }

    /// For lists, and for the first of two ways to be allowed: a denial is not reported.
    pub(crate) fn has(&self, operation: Operation, resource: ResourceType, name: &str) -> bool {
        self.session
            .permissions
            .has(&self.image, operation, resource, name)
    }

    pub(crate) fn has_on_cluster(&self, operation: Operation) -> bool {
        self.has(operation, ResourceType::Cluster, CLUSTER)
    }

    /// The operations on a resource that the client may do, as a response lists them (KIP-430).
    pub(crate) fn listed(&self, resource: ResourceType, name: &str) -> i32 {
        use Operation::*;
        let supported: &[Operation] = match resource {
            ResourceType::Topic => &[
                Read,
                Write,
                Create,
                Delete,
                Alter,
                Describe,
                DescribeConfigs,
                AlterConfigs,
            ],
            ResourceType::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            _ if self.has_on_cluster(Describe) => &[
                Create,
                Alter,
                Describe,
                ClusterAction,
                DescribeConfigs,
                AlterConfigs,
                IdempotentWrite,
            ],
            _ => &[],
        };
        let allowed = self.operations(resource, name);
        let listed = supported
            .iter()
            .filter(|operation| allowed.contains(**operation));
        listed
            .fold(Operations::NONE, |all, operation| {
                all.with(Operations::of(*operation))
            })
            .0
    }

    /// Writes an allowed change to the audit log.
    pub(crate) fn audit(&self, operation: &str, resource: &str) {
        self.session.permissions.audit(Event::Change {
            operation,
            resource,
            outcome: None,
        });
    }

    fn operations(&self, resource: ResourceType, name: &str) -> Operations {
        self.session
            .permissions
            .allowed(&self.image, resource, name)
    }
}
