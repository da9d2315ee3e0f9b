//! Decides whether the source's queues are empty and unused. Pure.

use api::admin::LinkFinding;
use broker_link::Reason;

use super::census::{self, Census};
use super::finding::{Vhosts, blocker, counted, subject};
use super::observed::{Observed, Tracked};
use super::survey::Route;
use crate::question::QueueName;

/// The findings that no drain removes. A pump that fails may recover in time.
pub(super) fn lasting(observed: &Observed, vhosts: &Vhosts) -> Vec<LinkFinding> {
    let passing = observed
        .within(vhosts)
        .filter_map(|(_, queue)| queue.fault());
    let passing: Vec<LinkFinding> = passing
        .filter(|fault| fault.reason != Reason::Stuck.name())
        .collect();
    let mut findings = observed.findings(vhosts);
    findings.retain(|finding| !passing.contains(finding));
    findings
}

pub(super) fn not_caught_up(name: &QueueName, left: u64) -> LinkFinding {
    let message = format!("the source still has {}", counted(left, "message"));
    blocker(Reason::NotCaughtUp, &subject(name), message)
}

/// Sorted by queue.
pub(super) fn backlog(
    observed: &Observed,
    vhosts: &Vhosts,
    census: &Census,
) -> Vec<(QueueName, u64)> {
    let queues = observed.within(vhosts).filter_map(|(name, queue)| {
        let left = match queue.route {
            // The position of a pump that has failed may be one in a stream that the source has deleted since.
            Route::Stream if queue.fault().is_some() => queue.remaining().unwrap_or(1).max(1),
            Route::Stream => queue.remaining().unwrap_or(1),
            Route::Queue => {
                let pending = queue.pump.as_ref().map_or(0, |pump| pump.pending);
                census.get(name).map_or(0, |count| count.ready) + pending
            }
            Route::Blocked | Route::Stays => 0,
        };
        (left > 0).then(|| (name.clone(), left))
    });
    queues.collect()
}

/// The finding about a queue that does not move, if it is in use.
pub(super) fn left_behind(
    name: &QueueName,
    queue: &Tracked,
    census: &Census,
) -> Option<LinkFinding> {
    if queue.listed.exclusive {
        let message = "its client is still connected to the source; move it here";
        return Some(blocker(Reason::ExclusiveQueue, &subject(name), message));
    }
    let ready = match queue.listed.is_stream() {
        true => queue.listed.messages?,
        false => census.get(name)?.ready,
    };
    let message = format!(
        "it has {} that cannot move; consume or purge them at the source",
        counted(ready, "message")
    );
    (ready > 0).then(|| blocker(Reason::LeftBehind, &subject(name), message))
}

/// The findings while no pump runs, and the doubts that rest on lagging statistics.
pub(super) fn verdict(
    observed: &Observed,
    vhosts: &Vhosts,
    census: &Census,
) -> (Vec<LinkFinding>, Vec<LinkFinding>) {
    let (mut findings, mut doubts) = (observed.findings(vhosts), Vec::new());
    for (name, queue) in observed.within(vhosts) {
        let count = census.get(name);
        let written = match queue.route {
            Route::Stream => queue.remaining().unwrap_or(1),
            Route::Queue => count.map_or(0, |count| count.ready),
            Route::Blocked | Route::Stays => {
                findings.extend(left_behind(name, queue, census));
                0
            }
        };
        if written > 0 {
            let message = format!(
                "it has got {} since the drain; move its publishers here",
                counted(written, "message")
            );
            findings.push(blocker(Reason::SourceIsWritten, &subject(name), message));
        }
        if let Some(count) = count {
            findings.extend(
                (count.consumers > 0).then(|| census::has_consumers(name, count.consumers)),
            );
            doubts.extend(unsettled(name, queue, count.ready));
        }
    }
    (findings, doubts)
}

/// A quorum queue counts delayed messages and held dead letters only in its total.
pub(super) fn unsettled(name: &QueueName, queue: &Tracked, ready: u64) -> Option<LinkFinding> {
    let Some((all, unacknowledged)) = queue
        .listed
        .messages
        .zip(queue.listed.messages_unacknowledged)
    else {
        let message = "the source's management API does not tell its unacknowledged messages; check that the queue is running";
        return Some(blocker(Reason::NoStatistics, &subject(name), message));
    };
    let count = if ready == 0 {
        all.max(unacknowledged)
    } else {
        unacknowledged
    };
    let message = format!(
        "the source has {} in delivery; let its clients acknowledge them, or disconnect",
        counted(count, "message")
    );
    (count > 0).then(|| blocker(Reason::Unacknowledged, &subject(name), message))
}
