//! Serves the links of one source on this broker.

mod action;
mod protocol;
mod supervise;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use api::admin::{LinkCredentials, LinkReport, LinkSelection, LinkSpec, LinkState, LinkStatus};
use broker_metadata::Handle;
use broker_outbound::LinkMetrics;
use broker_peer::Mesh;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

use crate::{Action, ControllerUnavailable, InvalidSpec, LinkKind, Source};
use protocol::Question;
pub use supervise::are_same_links;

const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

struct Controller<S> {
    source: Arc<S>,
    metadata: Handle,
    mesh: Mesh,
    metrics: LinkMetrics,
    stop: CancellationToken,
    actions: action::Actions,
}

/// Answers other brokers from now on. Until `stop`, the future follows the links whenever this broker is the controller.
pub fn start<S: Source>(
    source: Arc<S>,
    metadata: Handle,
    mesh: Mesh,
    metrics: LinkMetrics,
    stop: CancellationToken,
) -> (Arc<dyn LinkKind>, BoxFuture<'static, ()>) {
    let controller = Arc::new(Controller {
        source,
        metadata,
        mesh,
        metrics,
        stop,
        actions: action::Actions::default(),
    });
    controller.serve();
    let links = Arc::clone(&controller);
    let work = async move {
        let supervising = controller.supervise();
        controller.stop.run_until_cancelled(supervising).await;
    };
    (links, Box::pin(work))
}

impl<S: Source> Controller<S> {
    async fn ask_status(&self, link: &str) -> Option<LinkStatus> {
        let controller = self.metadata.controller()?;
        let question = Question::<S::Question>::Status { link: link.into() };
        let answer = self.mesh.ask_within(controller, &question, STATUS_TIMEOUT);
        answer.await.ok()
    }

    fn status_without_controller(&self, link: &str) -> LinkStatus {
        let mut status = self.source.status(link).unwrap_or_default();
        if status.state == LinkState::Copying {
            status.state = LinkState::Unknown;
            status.message = "The controller has not answered.".to_owned();
        }
        status
    }
}

impl<S: Source> LinkKind for Controller<S> {
    fn validate(
        &self,
        spec: &LinkSpec,
        credentials: Option<&LinkCredentials>,
    ) -> Result<(), InvalidSpec> {
        S::validate(spec, credentials)
    }

    fn check<'a>(
        &'a self,
        name: &'a str,
        spec: &'a LinkSpec,
        credentials: &'a LinkCredentials,
    ) -> BoxFuture<'a, LinkReport> {
        Box::pin(self.source.check(name, spec, credentials))
    }

    fn status<'a>(&'a self, name: &'a str) -> BoxFuture<'a, LinkStatus> {
        Box::pin(async move {
            let status = self.ask_status(name).await;
            status.unwrap_or_else(|| self.status_without_controller(name))
        })
    }

    fn act<'a>(
        &'a self,
        action: Action,
        name: &'a str,
        selection: &'a LinkSelection,
    ) -> BoxFuture<'a, Result<LinkReport, ControllerUnavailable>> {
        if action == Action::Verify && !S::VERIFIES_ON_CONTROLLER {
            return Box::pin(async move { Ok(self.source.verify(name, selection).await) });
        }
        Box::pin(self.ask_action(action, name, selection))
    }
}
