//! A consumer as its session knows it: what it holds, and from whom it may get more.

use std::collections::VecDeque;
use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::ring::Ring;
use model::BrokerId;

use super::ChannelId;
use super::credit::Link;
use crate::host::Window;
use crate::protocol::{Delivered, Op, Resume};

/// Set in the receipts of a consumer whose queue was converted, for the deliveries since then. The front may still have
/// receipts of the classic queue, whose positions mean other messages in the shard.
const CONVERTED_MARK: u64 = 1 << 63;

pub(super) struct Attached {
    pub(super) channel: ChannelId,
    pub(super) queue: Arc<Queue>,
    /// How to attach again where the host has lost it; `holding` once its cancel is asked for.
    pub(super) resume: Resume,
    pub(super) cancelled: bool,
    pub(super) untold: Untold,
    pub(super) link: Link,
    /// Positions delivered and not settled.
    held: Ring<()>,
    /// Settled positions that the shard or the remote home has not received yet, in order. A resume lists them as held.
    settling: VecDeque<u64>,
    host: Host,
    /// The session's newest call at the last resume, until the host has answered that resume.
    pub(super) resumed_after_call: Option<u64>,
    /// Its host has heard of it. Of a shard it is known when: what has not come there yet is not to be resumed,
    /// since it would be attached after that, perhaps for nobody.
    is_known: bool,
    /// It has consumed from the classic queue that its queue was before.
    is_converted: bool,
    /// Its consume has yet to be accepted.
    pub(super) is_attaching: bool,
    /// A closed queue has refused its consume. That queue would cancel it at a resume.
    is_refused: bool,
    /// Its host has been sent a resume.
    is_resumed: bool,
}

/// Deliveries that are written, of which their host does not know that.
#[derive(Default)]
pub(super) struct Untold {
    pub(super) count: u32,
    /// No fewer than the host counts.
    pub(super) bytes: u64,
}

impl Untold {
    /// Whether they are worth waking a host with that window. They are before they fill its window, or it would stay shut.
    pub(super) fn matter_to(&self, window: Window) -> bool {
        const PARTS: u32 = 4;
        self.count >= window.deliveries / PARTS || self.bytes >= window.bytes / u64::from(PARTS)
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
    /// The consumer of a classic queue has ended. Its front would discard a delivery, and settle it under `no_ack`.
    Ended,
}

impl Attached {
    /// `fenced`: its host will answer to resumes.
    pub(super) fn new(channel: ChannelId, queue: Arc<Queue>, resume: Resume, fenced: bool) -> Self {
        let moves = matches!(queue.kind, QueueKind::Quorum { .. });
        Self {
            is_known: !moves,
            is_converted: false,
            is_attaching: !resume.holding,
            is_refused: false,
            is_resumed: false,
            channel,
            queue,
            resume,
            cancelled: false,
            untold: Untold::default(),
            link: Link::default(),
            held: Ring::default(),
            settling: VecDeque::new(),
            resumed_after_call: None,
            host: if moves && fenced {
                Host::First
            } else {
                Host::Whoever
            },
        }
    }

    /// The quorum queue has taken back what this consumer held. Returns the resume that attaches it there.
    pub(super) fn convert(&mut self, queue: Arc<Queue>) -> Op {
        (self.queue, self.is_converted) = (queue, true);
        self.held = Ring::default();
        self.settling.clear();
        self.resume(true)
    }

    /// A conversion resumes a consumer even before its consume is answered, and a queue in exclusive use cancels it then.
    /// The front would take that cancel for a consume-ok, so only the answer to the consume counts.
    pub(super) fn ignores_cancel(&self) -> bool {
        self.is_converted && self.is_attaching
    }

    /// Returns the resume that ends this consumer, and makes its queue take back what it holds.
    pub(super) fn give_back(&mut self) -> Op {
        self.held = Ring::default();
        self.resume.holding = true;
        self.resume(false)
    }

    #[inline]
    pub(super) fn mark(&self, deliveries: &mut [Delivered]) {
        if self.is_converted {
            for delivered in deliveries {
                delivered.position |= CONVERTED_MARK;
            }
        }
    }

    /// Whether the receipt is from before a conversion.
    pub(super) fn is_void(&self, receipt: u64) -> bool {
        self.is_converted && receipt & CONVERTED_MARK == 0
    }

    /// Turns receipts into positions, and drops those from before a conversion.
    #[inline]
    pub(super) fn unmark(&self, receipts: &mut Vec<u64>) {
        if self.is_converted {
            receipts.retain_mut(|receipt| {
                *receipt ^= CONVERTED_MARK;
                *receipt & CONVERTED_MARK == 0
            });
        }
    }

    /// Cancelled and settled. What stands for gets stays with its channel.
    /// `is_remote`: the queue is a classic queue of another broker.
    pub(super) fn is_done(&self, is_remote: bool) -> bool {
        // The leave that tells a remote home of the end must follow the last settlement.
        let may_leave = !is_remote || self.settling.is_empty();
        self.cancelled && self.held.is_empty() && may_leave
    }

    fn is_replicated(&self) -> bool {
        matches!(self.queue.kind, QueueKind::Quorum { .. })
    }

    pub(super) fn hold(&mut self, positions: impl IntoIterator<Item = u64>) {
        let positions = positions.into_iter();
        self.held.extend(positions.map(|position| (position, ())));
    }

    /// `is_remote`: the queue is a classic queue of another broker.
    pub(super) fn settle(&mut self, positions: &[u64], is_remote: bool) {
        for position in positions {
            self.held.remove(*position);
        }
        if is_remote || self.is_replicated() {
            self.settling.extend(positions);
        } else {
            // The queue may have moved here. No link reports the settlements that waited for the hand-over.
            self.settling.clear();
        }
    }

    /// These settlements have reached the remote home, or were dropped. They are searched for, because a move can
    /// send a settlement to another kind of host than [`Self::settle`] expected.
    pub(super) fn finish_settlements(&mut self, positions: &[u64]) {
        for position in positions {
            if let Some(at) = self.settling.iter().position(|known| known == position) {
                self.settling.remove(at);
            }
        }
    }

    pub(super) fn is_known(&self) -> bool {
        self.is_known && !self.is_refused
    }

    /// A closed queue has refused the consume. Returns whether it may be repeated, which a resume on its way would upset.
    pub(super) fn refuse(&mut self) -> bool {
        self.is_refused = true;
        !self.is_resumed
    }

    /// Its host has cancelled it. Returns whether that fails its consume instead, which a resume may have overtaken.
    /// The front would take the cancel for a consume-ok.
    pub(super) fn refuse_by_cancel(&mut self) -> bool {
        self.is_refused |= self.is_attaching && self.is_resumed;
        self.is_refused
    }

    /// Its host has accepted the consume. Returns false if a cancel has come first.
    pub(super) fn accept(&mut self) -> bool {
        self.is_attaching &= self.is_refused;
        !self.is_refused
    }

    /// Returns the state for another consume after a refusal.
    pub(super) fn ask_again(&mut self) -> (Arc<Queue>, Resume) {
        self.is_refused = false;
        self.is_known = !matches!(self.queue.kind, QueueKind::Quorum { .. });
        (self.queue.clone(), self.resume)
    }

    /// Its shard has heard of it, and of so many settlements.
    pub(super) fn arrived(&mut self, settled: usize) {
        self.is_known = true;
        self.settling.drain(..settled.min(self.settling.len()));
    }

    pub(super) fn resume(&mut self, fenced: bool) -> Op {
        self.is_resumed = true;
        if fenced {
            self.resume.token = self.resume.token.wrapping_add(1).max(1);
            self.change_host(Host::Nobody);
        }
        let held = self.held.numbers().chain(self.settling.iter().copied());
        Op::Resume(self.resume, held.collect())
    }

    pub(super) fn resumed(&mut self, token: u32, by: BrokerId) {
        if token == self.resume.token {
            self.change_host(Host::Only(by));
            self.resumed_after_call = None;
        }
    }

    fn change_host(&mut self, host: Host) {
        if !matches!(self.host, Host::Ended) {
            self.host = host;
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

    /// As [`Self::admits`]; `None` is an answer to this broker itself. Sets `is_new` if the sender is a further host.
    pub(super) fn hears(&mut self, from: Option<BrokerId>, is_new: &mut bool) -> bool {
        *is_new |= from.is_some_and(|from| self.is_served_by_another(from));
        from.is_none_or(|from| self.admits(from))
    }

    /// Whether deliveries count that come from there now.
    pub(super) fn admits(&mut self, broker: BrokerId) -> bool {
        match self.host {
            Host::Whoever => true,
            Host::First => {
                self.host = Host::Only(broker);
                true
            }
            Host::Nobody | Host::Ended => false,
            Host::Only(host) => host == broker,
        }
    }

    /// Whether the home has answered this get before a resume that does not list its message, and so takes it back.
    pub(super) fn is_taken_back(&self, call: u64) -> bool {
        !self.is_replicated() && Some(call) <= self.resumed_after_call
    }

    /// Its last event has come: a delivery that comes later was sent before that, by another host.
    pub(super) fn end(&mut self) {
        // A resume before the front has taken that event must not attach the consumer again.
        self.resume.holding = true;
        self.host = match self.queue.kind {
            QueueKind::Classic { .. } => Host::Ended,
            QueueKind::Quorum { .. } | QueueKind::Stream { .. } => Host::Nobody,
        };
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
            credit: None,
        };
        let queue = queue_of(ShardId(0), 1, Table::new());
        Attached::new(ChannelId(1), queue, resume, true)
    }

    #[test]
    fn what_is_acknowledged_and_not_known_to_the_shard_is_not_lost() {
        let mut attached = attached();
        attached.hold([1, 2, 3]);
        attached.settle(&[2, 1], false);
        let held = |op| match op {
            Op::Resume(_, held) => held,
            other => panic!("expected a resume, got {other:?}"),
        };
        assert_eq!(held(attached.resume(true)), [3, 2, 1]);
        attached.arrived(1);
        assert_eq!(held(attached.resume(true)), [3, 1]);
    }

    fn of_a_classic_queue(home: BrokerId) -> Attached {
        let mut attached = attached();
        Arc::make_mut(&mut attached.queue).kind = QueueKind::Classic { home };
        attached
    }

    #[test]
    fn a_remote_home_gets_all_settlements_before_the_consumer_is_done() {
        let mut attached = of_a_classic_queue(BrokerId(2));
        attached.hold([1, 2]);
        attached.settle(&[2, 1], true);
        attached.cancelled = true;
        attached.finish_settlements(&[2]);
        assert!(matches!(attached.resume(true), Op::Resume(_, held) if held == [1]));
        assert!(!attached.is_done(true));
        assert!(attached.is_done(false), "the queue has moved here");
        attached.finish_settlements(&[1]);
        assert!(attached.is_done(true));
    }

    #[test]
    fn an_ended_consumer_of_a_classic_queue_admits_nothing_after_a_resume() {
        let home = BrokerId(2);
        let mut attached = of_a_classic_queue(home);
        attached.end();
        attached.resume(true);
        attached.resumed(1, home);
        assert!(!attached.admits(home));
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
