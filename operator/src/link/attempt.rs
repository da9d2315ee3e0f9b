//! Runs each promotion and fail-over in a task of its own. Draining a RabbitMQ can take hours, and no reconcile waits for it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use api::admin::LinkSelection;
use api::client::Admin;
use crds::link::{Action, CutOver, Link, Outcome};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use tokio::task::AbortHandle;

use crate::plan::link::cut_over::{self, Due};

/// By the resource's uid. An entry stays until the status has its result.
static ATTEMPTS: Mutex<BTreeMap<String, Attempt>> = Mutex::new(BTreeMap::new());

struct Attempt {
    begun: CutOver,
    ended: Arc<OnceLock<CutOver>>,
    task: AbortHandle,
}

impl Drop for Attempt {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The newest attempt. An edit of the spec ends the wait for a promotion, so that a fail-over can replace it.
pub(super) fn last(link: &Link) -> Option<CutOver> {
    let (uid, mut attempts) = (link.uid().unwrap_or_default(), attempts());
    let recorded = link.status.as_ref().and_then(|of| of.cut_over.clone());
    let unanswered = |attempt, why: &str| {
        let message = format!("{why} before the brokers answered.");
        cut_over::end(attempt, Err(message), Timestamp::now())
    };
    let Some(attempt) = attempts.get(&uid) else {
        return recorded.map(|recorded| match recorded.result {
            Outcome::Running => unanswered(recorded, "The operator restarted"),
            _ => recorded,
        });
    };
    let (begun, ended) = (attempt.begun.clone(), attempt.ended.get().cloned());
    if ended.is_some() {
        if ended == recorded {
            attempts.remove(&uid);
        }
        return ended;
    }
    if begun.action == Action::Promote && Some(begun.generation) != link.metadata.generation {
        attempts.remove(&uid);
        return Some(unanswered(begun, "The spec changed"));
    }
    Some(begun)
}

/// Starts an attempt and records it in `last`, unless one runs or the next has to wait.
pub(super) fn start(
    link: &Link,
    due: Due,
    last: &mut Option<CutOver>,
    brokers: &Admin,
    now: Timestamp,
) {
    let generation = link.metadata.generation.unwrap_or_default();
    let is_running = last
        .as_ref()
        .is_some_and(|of| of.result == Outcome::Running);
    let begun = cut_over::begin(&due, last.as_ref(), generation, now);
    let Some(begun) = begun.filter(|_| !is_running) else {
        return;
    };
    let (namespace, name) = (link.namespace().unwrap_or_default(), link.name_any());
    let (action, members) = (due.action, due.names.len());
    tracing::info!(
        step = "CutOver",
        namespace,
        name,
        ?action,
        members,
        "step taken"
    );
    let ended = Arc::new(OnceLock::new());
    let (brokers, attempt, result) = (brokers.clone(), begun.clone(), Arc::clone(&ended));
    let task = tokio::spawn(async move {
        let selection = LinkSelection { names: due.names };
        let answer = match action {
            Action::Promote => Box::pin(brokers.promote_link(&name, &selection)).await,
            Action::FailOver => Box::pin(brokers.fail_over_link(&name, &selection)).await,
        };
        let answer = answer.map_err(|error| format!("The request failed: {error}."));
        result.get_or_init(|| cut_over::end(attempt, answer, Timestamp::now()));
    });
    *last = Some(begun.clone());
    let task = task.abort_handle();
    let attempt = Attempt { begun, ended, task };
    attempts().insert(link.uid().unwrap_or_default(), attempt);
}

pub(super) fn forget(link: &Link) {
    attempts().remove(&link.uid().unwrap_or_default());
}

fn attempts() -> MutexGuard<'static, BTreeMap<String, Attempt>> {
    ATTEMPTS.lock().unwrap_or_else(PoisonError::into_inner)
}
