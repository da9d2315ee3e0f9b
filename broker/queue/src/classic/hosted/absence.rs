//! Consumers whose broker does not answer.
//!
//! A silent broker may still run, and its consumers may have acknowledged what they hold. So they stay attached for a
//! grace period. A broker that returns resumes the consumers that it still has. The others leave when the period ends.

use machine::queue::ConsumerKey;
use model::BrokerId;

use super::Hosted;
use super::leaving::Leaving;
use crate::classic::Suspicion;
use crate::host;
use crate::moving::MoveError;
use crate::protocol::{Op, SessionKey};

impl Hosted {
    /// Consumers of that broker leave. True when there were any.
    pub(in crate::classic) fn gone(&mut self, broker: BrokerId, now_ms: i64) -> bool {
        self.suspects.retain(|key, _| key.broker != broker.0);
        self.detach(&self.machine.consumers_of(broker.0), now_ms)
    }

    /// Suspects the consumers of a broker. They leave a frozen queue instead, because its next home would not
    /// know of the suspicion. True when some have left.
    pub(in crate::classic) fn suspect(&mut self, suspicion: Suspicion, now_ms: i64) -> bool {
        if self.is_frozen() {
            return self.gone(suspicion.broker, now_ms);
        }
        for key in self.machine.consumers_of(suspicion.broker.0) {
            self.suspects.entry(key).or_insert(suspicion.number);
        }
        false
    }

    /// Detaches the consumers that are suspected since `suspicion` or an earlier one. True when there were any.
    pub(in crate::classic) fn drop_suspects(&mut self, suspicion: Suspicion, now_ms: i64) -> bool {
        let overdue = self.suspects.extract_if(.., |key, number| {
            key.broker == suspicion.broker.0 && *number <= suspicion.number
        });
        let overdue: Vec<ConsumerKey> = overdue.map(|(key, _)| key).collect();
        self.detach(&overdue, now_ms)
    }

    pub(super) fn clear_suspicion(&mut self, session: SessionKey, op: &Op) {
        let consumer = match op {
            Op::Resume(resume, _) => resume.consumer,
            Op::Leave { consumer } => *consumer,
            _ => return,
        };
        self.suspects.remove(&host::key_of(session, consumer));
    }

    /// A hand-over must wait until no consumer is suspected.
    pub(super) fn check_no_suspects(&self) -> Result<(), MoveError> {
        match self.suspects.first_key_value() {
            Some((key, _)) => Err(MoveError::Silent(BrokerId(key.broker))),
            None => Ok(()),
        }
    }

    fn detach(&mut self, consumers: &[ConsumerKey], now_ms: i64) -> bool {
        if consumers.is_empty() {
            return false;
        }
        if let Some(Leaving::Frozen(deferred)) = self.leaving.as_deref_mut() {
            deferred.extend(consumers.iter().map(|key| {
                let consumer = key.number;
                (host::session_of(*key), Op::Leave { consumer })
            }));
        } else {
            let effects = &mut self.effects;
            self.machine.leave(now_ms, consumers, true, effects);
        }
        true
    }
}
