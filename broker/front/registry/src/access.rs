//! The login of a request, and its rights.
//!
//! A subject has the ACLs of its topic: `orders-value` and `orders-key` those of `orders`. Any other subject has those of a
//! topic with its own name.

use std::sync::Arc;

use axum::http::header;
use axum::http::request::Parts;
use broker_auth::audit::PendingChange;
use broker_auth::{Listener, Login, Origin, Permissions, SessionLogin, Unauthenticated};
use broker_config::listener::Protocol;
use broker_net::http::Client;
use machine::access::acl::{CLUSTER, Operation, ResourceType};
use machine::metadata::image::Image;
use machine::metadata::registry::name::{self, topic_of};

use super::{Api, Failure};

pub(super) struct Access {
    permissions: Permissions,
    /// The admin API would let this user grant itself every ACL.
    is_administrator: bool,
}

impl Access {
    pub(super) async fn of(parts: &Parts, api: &Api) -> Result<Self, Failure> {
        if let Some(SessionLogin { origin, login }) = parts.extensions.get() {
            return Ok(Self::new(api, origin.clone(), login));
        }
        let (client, listener) = (
            parts.extensions.get::<Client>(),
            parts.extensions.get::<Arc<Listener>>(),
        );
        let (client, listener) = client
            .zip(listener)
            .ok_or_else(|| Failure::new(401, "Unauthorized"))?;
        let origin = Origin {
            listener: listener.clone(),
            address: client.address,
        };
        if listener.needs_lease() && !api.security.is_current().await {
            return Err(broker_metadata::Unavailable.into());
        }
        let given = parts
            .headers
            .get(header::AUTHORIZATION)
            .map(|value| value.as_bytes());
        let login = match listener.protocol {
            Protocol::Plaintext => Login::anonymous(),
            _ => api
                .security
                .log_in_by_http(&origin, client, given)
                .await
                .map_err(|why| match why {
                    Unauthenticated::Refused(_) => {
                        Failure::new(401, "Unauthorized: the login was refused")
                    }
                    Unauthenticated::NoCredential => Failure::new(
                        401,
                        "Unauthorized: log in with a password, a token or a client certificate",
                    ),
                })?,
        };
        Ok(Self::new(api, origin, &login))
    }

    fn new(api: &Api, origin: Origin, login: &Login) -> Self {
        Self {
            is_administrator: login.has_tag("administrator"),
            permissions: Permissions::new(&api.security, origin, login),
        }
    }

    /// For filtering a list: a denial is not reported.
    pub(super) fn sees(&self, image: &Image, subject: &str) -> bool {
        let (resource, topic) = (ResourceType::Topic, topic_of(subject));
        self.is_administrator || (self.permissions).has(image, Operation::Describe, resource, topic)
    }

    /// A scope without a subject, which is a context or the whole registry, has the ACLs of the cluster.
    pub(super) fn check(
        &self,
        image: &Image,
        operation: Operation,
        scope: &str,
    ) -> Result<(), Failure> {
        let (resource, name) = match name::without_context(scope) {
            "" => (ResourceType::Cluster, CLUSTER),
            _ => (ResourceType::Topic, topic_of(scope)),
        };
        if self.is_administrator || self.permissions.check(image, operation, resource, name) {
            return Ok(());
        }
        Err(Failure::new(
            40301,
            format!(
                "User is denied this operation; it needs an ACL for {operation:?} on {resource:?} '{name}'"
            ),
        ))
    }

    /// A ledger has the ACLs of its journal topic.
    pub(super) fn check_ledger(
        &self,
        image: &Image,
        operation: Operation,
        journal: &str,
    ) -> Result<(), Failure> {
        if self.is_administrator
            || self
                .permissions
                .check(image, operation, ResourceType::Topic, journal)
        {
            return Ok(());
        }
        Err(Failure::new(
            40301,
            format!(
                "User is denied this operation; it needs an ACL for {operation:?} on Topic '{journal}'"
            ),
        ))
    }

    pub(super) fn begin_resolution(&self, consumer: &str) -> PendingChange {
        self.permissions
            .begin_change("ResolveEffect", &format!("Ledger:{consumer}"))
    }

    /// For a schema that is only in subjects that the user does not see. Their names are not told.
    pub(super) fn deny_schema(&self, id: i32) -> Failure {
        self.permissions
            .report_denial("Describe", &format!("Schema:{id}"));
        Failure::new(
            40301,
            "User is denied this operation; it needs an ACL for Describe on the topic of a subject with this schema",
        )
    }

    pub(super) fn begin_change(&self, operation: &str, scope: &str) -> PendingChange {
        self.permissions
            .begin_change(operation, &format!("Subject:{scope}"))
    }
}
