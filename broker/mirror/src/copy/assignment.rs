//! One partition that this broker copies, for as long as it leads it in one epoch.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_link::Reason;
use broker_link::finding::warning;
use model::{Epoch, Offset, TopicPartition};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::PartitionProgress;
use super::halt::{Halt, Trouble};

const RETRY_MIN: Duration = Duration::from_millis(50);
const RETRY_MAX: Duration = Duration::from_secs(2);
/// Fetches in a row that must find a damaged batch before the mirror stops.
const DAMAGE_CONFIRMATIONS: u32 = 3;
/// A problem is reported from this many failures in a row on. A change of leader causes fewer.
const REPORTED_FROM: u32 = 3;

#[derive(Debug)]
pub(super) struct Assignment {
    pub(super) partition: TopicPartition,
    pub(super) topic: Arc<str>,
    pub(super) leader_epoch: Epoch,
    is_cancelled: AtomicBool,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    source_end: Option<Offset>,
    has_converted: bool,
    has_hidden: bool,
    /// The last of `failures` in a row.
    trouble: Option<Trouble>,
    failures: u32,
    damages: u32,
    retry_at: Option<Instant>,
}

impl Assignment {
    pub(super) fn new(partition: TopicPartition, topic: Arc<str>, leader_epoch: Epoch) -> Self {
        Self {
            partition,
            topic,
            leader_epoch,
            is_cancelled: AtomicBool::new(false),
            state: Mutex::default(),
        }
    }

    pub(super) fn subject(&self) -> String {
        format!("{}-{}", self.topic, self.partition.partition)
    }

    pub(super) fn cancel(&self) {
        self.is_cancelled.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Relaxed)
    }

    pub(super) fn observe(&self, source_end: Offset, has_converted: bool, has_hidden: bool) {
        let mut state = self.state.lock();
        state.source_end = Some(source_end);
        state.has_converted |= has_converted;
        state.has_hidden |= has_hidden;
    }

    /// A copy is committed, or there is nothing to copy.
    pub(super) fn succeed(&self) {
        let mut state = self.state.lock();
        (state.trouble, state.failures, state.damages) = (None, 0, 0);
    }

    pub(super) fn fail(&self, mut trouble: Trouble) {
        let mut state = self.state.lock();
        if let Trouble::Damaged(why) = &trouble {
            state.damages += 1;
            if state.damages >= DAMAGE_CONFIRMATIONS {
                trouble = Halt::Invalid(why.clone()).into();
            }
        }
        let pause = RETRY_MIN.saturating_mul(2_u32.saturating_pow(state.failures));
        state.retry_at = Some(Instant::now() + pause.min(RETRY_MAX));
        state.failures = state.failures.saturating_add(1);
        state.trouble = Some(trouble);
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.state.lock().retry_at.is_none_or(|at| at <= now)
    }

    pub(super) fn was_out_of_range(&self) -> bool {
        self.state.lock().trouble == Some(Trouble::OutOfRange)
    }

    pub(super) fn halt(&self) -> Option<Halt> {
        match &self.state.lock().trouble {
            Some(Trouble::Halt(halt)) => Some(halt.clone()),
            _ => None,
        }
    }

    pub(super) fn report(&self, progress: &mut PartitionProgress) {
        let state = self.state.lock();
        progress.source_end = state.source_end;
        let mut note = |reason: Reason, message: &str| {
            let finding = warning(reason, &self.subject(), message);
            progress.notes.push(finding);
        };
        if state.has_converted {
            note(
                Reason::Converted,
                "Messages of format 0 or 1 were converted to batches. Their offsets, keys, values and timestamps are the same.",
            );
        }
        if state.has_hidden {
            note(
                Reason::HiddenRecords,
                "The source does not give out its delayed records, so the mirror gets them only when they are due. Upgrade the source, or promote after they are due.",
            );
        }
        if let Some(trouble) = &state.trouble
            && state.failures >= REPORTED_FROM
        {
            let why = trouble.describe(&self.subject());
            note(
                Reason::NotCopying,
                &format!("The partition is not being copied, and is tried again: {why}"),
            );
        }
    }
}
