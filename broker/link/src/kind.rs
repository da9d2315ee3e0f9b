//! The links of one kind, as the admin API uses them.

use api::admin::{LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkStatus};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

/// The links from Kafka, or those from RabbitMQ, on any broker.
pub trait LinkKind: Send + Sync {
    /// Checks a spec without IO. `None` stands for credentials that are not known here.
    fn validate(
        &self,
        spec: &LinkSpec,
        credentials: Option<&LinkCredentials>,
    ) -> Result<(), InvalidSpec>;

    /// Lists the source's version, missing rights, conflicts and all that would be left out. It changes nothing.
    fn check<'a>(
        &'a self,
        name: &'a str,
        spec: &'a LinkSpec,
        credentials: &'a LinkCredentials,
    ) -> BoxFuture<'a, LinkReport>;

    /// Without the controller, it has only the facts of this broker's image. The state is `Unknown` if they decide none.
    fn status<'a>(&'a self, name: &'a str) -> BoxFuture<'a, LinkStatus>;

    fn act<'a>(
        &'a self,
        action: Action,
        name: &'a str,
        selection: &'a LinkSelection,
    ) -> BoxFuture<'a, Result<LinkReport, ControllerUnavailable>>;
}

/// Brokers send the names of the variants to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    Verify,
    Promote,
    FailOver,
    Resync,
}

/// The text names the field and the fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSpec(pub String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the controller has not answered, and the action may have taken effect; repeat it")]
pub struct ControllerUnavailable;
