//! A consumer as its session knows it: what it holds, and from whom it may get more.

use std::collections::VecDeque;
use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::ring::Ring;
use model::BrokerId;

use super::ChannelId;
use crate::Config;
use crate::protocol::{Op, Resume};

pub(super) struct Attached {
    pub(super) channel: ChannelId,
    pub(super) queue: Arc<Queue>,
    /// How to attach again where the host has lost it; `holding` once its cancel is asked for.
    pub(super) resume: Resume,
    pub(super) cancelled: bool,
    pub(super) untold: Untold,
    /// Positions delivered and not settled.
    held: Ring<()>,
    /// Settled ones of which the shard does not know yet, in order: it must not take them for lost.
    settling: VecDeque<u64>,
    host: Host,
    /// Its host has heard of it. Of a shard it is known when: what has not come there yet is not to be resumed,
    /// since it would be attached after that, perhaps for nobody.
    is_known: bool,
}

/// Deliveries that are written, of which their host does not know that.
#[derive(Default)]
pub(super) struct Untold {
    pub(super) count: u32,
    /// No fewer than the host counts.
    pub(super) bytes: u64,
}

impl Untold {
    /// Whether they are worth waking a host of that config. They are before they fill its window, or it would stay shut.
    pub(super) fn matter_to(&self, host: &Config) -> bool {
        const PARTS: u32 = 4;
        self.count >= host.consumer_unwritten_max / PARTS
            || self.bytes >= host.consumer_unwritten_bytes_max / u64::from(PARTS)
    }
}

/// Whose deliveries count.
enum Host {
    Whoever,
    /// Whoever is the first: one that led before may be late, and one that leads later know of less.
    First,
    /// Nobody's, until one has answered to the last resume.
    Nobody,
    Only(BrokerId),
}

impl Attached {
    /// `fenced`: its host will answer to resumes.
    pub(super) fn new(channel: ChannelId, queue: Arc<Queue>, resume: Resume, fenced: bool) -> Self {
        let moves = matches!(queue.kind, QueueKind::Quorum { .. });
        Self {
            is_known: !moves,
            channel,
            queue,
            resume,
            cancelled: false,
            untold: Untold::default(),
            held: Ring::default(),
            settling: VecDeque::new(),
            host: if moves && fenced {
                Host::First
            } else {
                Host::Whoever
            },
        }
    }

    /// Cancelled and settled. What stands for gets stays with its channel.
    pub(super) fn is_done(&self) -> bool {
        self.cancelled && self.held.is_empty()
    }

    pub(super) fn hold(&mut self, positions: impl IntoIterator<Item = u64>) {
        let positions = positions.into_iter();
        self.held.extend(positions.map(|position| (position, ())));
    }

    pub(super) fn settle(&mut self, positions: &[u64]) {
        for position in positions {
            self.held.remove(*position);
        }
        // Others are lost with the way to their host, and settled by nobody then.
        if matches!(self.queue.kind, QueueKind::Quorum { .. }) {
            self.settling.extend(positions);
        }
    }

    pub(super) fn is_known(&self) -> bool {
        self.is_known
    }

    /// Its shard has heard of it, and of so many settlements.
    pub(super) fn arrived(&mut self, settled: usize) {
        self.is_known = true;
        self.settling.drain(..settled.min(self.settling.len()));
    }

    pub(super) fn resume(&mut self, fenced: bool) -> Op {
        if fenced {
            self.resume.token = self.resume.token.wrapping_add(1).max(1);
            self.host = Host::Nobody;
        }
        let held = self.held.numbers().chain(self.settling.iter().copied());
        Op::Resume(self.resume, held.collect())
    }

    pub(super) fn resumed(&mut self, token: u32, by: BrokerId) {
        if token == self.resume.token {
            self.host = Host::Only(by);
        }
    }

    /// Its queue is handed over whole, so the next home goes on exactly where this one stops.
    pub(super) fn expect_another_host(&mut self) {
        if matches!(self.host, Host::Only(_)) {
            self.host = Host::Whoever;
        }
    }

    pub(super) fn is_served_by_another(&self, broker: BrokerId) -> bool {
        matches!(self.host, Host::Only(host) if host != broker)
    }

    /// Whether deliveries count that come from there now.
    pub(super) fn admits(&mut self, broker: BrokerId) -> bool {
        match self.host {
            Host::Whoever => true,
            Host::First => {
                self.host = Host::Only(broker);
                true
            }
            Host::Nobody => false,
            Host::Only(host) => host == broker,
        }
    }

    /// Its last event has come: a delivery that comes later was sent before that, by another host.
    pub(super) fn end(&mut self) {
        // A resume before the front has taken that event must not attach the consumer again.
        self.resume.holding = true;
        self.host = Host::Nobody;
    }
}

#[cfg(test)]
mod tests {
    use machine::value::Table;
    use model::ShardId;

    use super::*;
    use crate::testing::queue_of;

    fn attached() -> Attached {
        let resume = Resume {
            consumer: 1,
            holding: false,
            no_ack: false,
            exclusive: false,
            prefetch: 0,
            priority: 0,
            token: 0,
            timeout_ms: None,
        };
        let queue = queue_of(ShardId(0), 1, Table::new());
        Attached::new(ChannelId(1), queue, resume, true)
    }

    #[test]
    fn what_is_acknowledged_and_not_known_to_the_shard_is_not_lost() {
        let mut attached = attached();
        attached.hold([1, 2, 3]);
        attached.settle(&[2, 1]);
        let held = |op| match op {
            Op::Resume(_, held) => held,
            other => panic!("expected a resume, got {other:?}"),
        };
        assert_eq!(held(attached.resume(true)), [3, 2, 1]);
        attached.arrived(1);
        assert_eq!(held(attached.resume(true)), [3, 1]);
    }

    #[test]
    fn a_former_host_delivers_nothing_once_another_was_told_what_is_held() {
        let (former, next) = (BrokerId(1), BrokerId(2));
        let mut attached = attached();
        assert!(attached.admits(former) && !attached.admits(next));
        assert!(attached.is_served_by_another(next));
        attached.resume(true);
        attached.resume(true);
        attached.resumed(1, former);
        assert!(!attached.admits(former), "it knows the first only");
        attached.resumed(2, next);
        assert!(attached.admits(next) && !attached.admits(former));
        assert!(attached.is_served_by_another(former));
        attached.end();
        assert!(!attached.admits(next));
    }
}
