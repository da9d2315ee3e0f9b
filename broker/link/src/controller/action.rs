//! Carries an action to the controller, and runs it there.
//!
//! An action can outlast a call between brokers, so the asking broker polls it by its id.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use api::admin::{LinkReport, LinkSelection};
use futures::future::BoxFuture;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::Controller;
use super::protocol::{ActionId, Question, Request};
use crate::{Action, ControllerUnavailable, Source};

/// An action is given up when no controller has answered for this long.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The controller answers after this time at the latest, and is then asked again.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// A report waits this long for its caller.
const REPORT_KEPT: Duration = Duration::from_secs(30);

/// It closes without a report if this broker stops being the controller.
type Pending = watch::Receiver<Option<LinkReport>>;

/// The report is `None` while the action runs.
type Answer = Result<Option<LinkReport>, ControllerUnavailable>;

#[derive(Default)]
pub(super) struct Actions {
    /// Counts the actions that this broker has asked for.
    asked: AtomicU64,
    running: Mutex<BTreeMap<ActionId, Pending>>,
}

impl<S: Source> Controller<S> {
    /// The next controller gets an action that was not answered.
    pub(super) async fn ask_action(
        &self,
        action: Action,
        link: &str,
        selection: &LinkSelection,
    ) -> Result<LinkReport, ControllerUnavailable> {
        let number = self.actions.asked.fetch_add(1, Ordering::Relaxed);
        let question = Question::Act {
            id: Some((self.metadata.this_broker(), self.metadata.now_ms(), number)),
            request: Request {
                link: link.to_owned(),
                action,
                selection: selection.clone(),
            },
        };
        // The time runs from the first failure, because the controller may have worked for long.
        let mut deadline: Option<Instant> = None;
        while deadline.is_none_or(|at| Instant::now() < at) && !self.stop.is_cancelled() {
            match self.poll_action(&question).await {
                Ok(Some(report)) => return Ok(report),
                Ok(None) => deadline = None,
                Err(ControllerUnavailable) => {
                    deadline.get_or_insert_with(|| Instant::now() + CONTROLLER_TIMEOUT);
                    sleep(RETRY_INTERVAL).await;
                }
            }
        }
        Err(ControllerUnavailable)
    }

    /// The call has only the mesh's time limit. A controller that ignores the id would start the action again at each poll.
    async fn poll_action(&self, question: &Question<S::Question>) -> Answer {
        let controller = self.metadata.controller().ok_or(ControllerUnavailable)?;
        let mut controllers = self.metadata.controllers();
        let is_other = |id: &Option<BrokerId>| id.is_some_and(|id| id != controller);
        // The channel of metadata without elections is closed from the start.
        let replaced = async { controllers.wait_for(is_other).await.is_ok() };
        tokio::select! {
            answer = self.mesh.ask(controller, question) => answer.map_err(|_| ControllerUnavailable),
            true = replaced => Err(ControllerUnavailable),
        }
    }

    pub(super) async fn answer_action(
        self: &Arc<Self>,
        id: Option<ActionId>,
        request: Request,
    ) -> Answer {
        let begin = || self.begin(id, request);
        let Some(id) = id else {
            return report_of(begin()).await;
        };
        let pending = (self.actions.running.lock().entry(id))
            .or_insert_with(begin)
            .clone();
        let answer = timeout(ANSWER_WITHIN, report_of(pending)).await;
        answer.unwrap_or(Ok(None))
    }

    /// The action is a task, so that a caller that goes away leaves no promotion half done.
    fn begin(self: &Arc<Self>, id: Option<ActionId>, request: Request) -> Pending {
        let (sender, pending) = watch::channel(None);
        let controller = Arc::clone(self);
        let acting = async move {
            if let Some(report) = controller.act_here(request).await {
                sender.send_replace(Some(report));
                sleep(REPORT_KEPT).await;
            }
            if let Some(id) = id {
                controller.actions.running.lock().remove(&id);
            }
        };
        tokio::spawn(self.stop.clone().run_until_cancelled_owned(acting));
        pending
    }

    /// `None` if this broker has stopped being the controller. Its failure then says nothing about the link.
    async fn act_here(&self, request: Request) -> Option<LinkReport> {
        self.metadata.catch_up().await.ok()?;
        self.metadata.is_controller().then_some(())?;
        let (link, selection) = (&request.link, &request.selection);
        let acting: BoxFuture<'_, LinkReport> = match request.action {
            Action::Verify => Box::pin(self.source.verify(link, selection)),
            Action::Promote => Box::pin(self.source.promote(link, selection)),
            Action::FailOver => Box::pin(self.source.fail_over(link, selection)),
            Action::Resync => Box::pin(self.source.resync(link, selection)),
        };
        let report = acting.await;
        S::log(link, request.action, &report);
        if !report.is_ok {
            return self.metadata.is_controller().then_some(report);
        }
        self.metadata.await_others().await;
        Some(report)
    }
}

async fn report_of(mut pending: Pending) -> Answer {
    let report = pending.wait_for(Option::is_some).await;
    Ok(report.map_err(|_| ControllerUnavailable)?.clone())
}
