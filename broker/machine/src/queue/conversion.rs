//! The pause, the renumbering and the copies by which a classic queue's machine becomes that of a quorum queue.

use super::consumers::{Consumer, State};
use super::ready::Place;
use super::{Attach, Config, Effect, Machine, Message, NEVER};

/// A queue whose messages may expire sooner than this is not paused.
const PAUSED_TTL_MS_MIN: u64 = 60_000;
/// How long a converted queue keeps the place of a consumer whose broker does not attach it again.
const AWAIT_MS: u64 = 10_000;

fn is_short(ttl_ms: u64) -> bool {
    ttl_ms < PAUSED_TTL_MS_MIN
}

impl Machine {
    /// Stops the deliveries to consumers, unless the queue could lose messages by that.
    pub fn pause(&mut self, now_ms: i64) {
        let config = &self.config;
        let is_bounded = config.length_max.or(config.length_bytes_max).is_some();
        let is_hurried = config.message_ttl_ms.is_some_and(is_short)
            || self.ready.next_deadline_ms() < super::after(now_ms, PAUSED_TTL_MS_MIN);
        self.consumers.is_paused = !is_bounded && !is_hurried;
    }

    /// Whether the pause is on, and consumers have yet to settle deliveries.
    pub fn is_draining(&self) -> bool {
        self.consumers.is_paused && self.unacked_len() > 0
    }

    /// Whether a redelivery could break the promise that one consumer at a time has the queue's or a key's messages.
    pub fn has_ordered_deliveries(&self) -> bool {
        let is_ordered = self.config.single_active_consumer || self.config.group_key.is_some();
        is_ordered && self.unacked_len() > 0
    }

    /// A message that would expire soon ends the pause.
    #[inline]
    pub(super) fn end_pause_for(&mut self, ttl_ms: Option<u64>) {
        self.consumers.is_paused &= !ttl_ms.is_some_and(is_short);
    }

    pub fn end_pause(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        if std::mem::take(&mut self.consumers.is_paused) {
            self.advance(now_ms, effects);
        }
    }

    /// The messages of this queue in a queue of `config` that awaits its consumers. Delivered messages are back in their places.
    /// `renumber` gives the new positions, which must keep their order. A message without one is left out.
    pub fn converted(
        &self,
        config: Config,
        now_ms: i64,
        mut renumber: impl FnMut(u64) -> Option<u64>,
    ) -> Self {
        let mut new = Self::new(config, now_ms);
        let mut renumbered = |message: Message| {
            Some(Message {
                position: renumber(message.position)?,
                ..message
            })
        };
        // A delivered message does not expire, so it must not when it comes back by the conversion.
        let delivered = self.consumers.messages().map(|message| Message {
            redelivered: true,
            deadline_ms: NEVER,
            ..*message
        });
        let ready = self.ready.messages();
        let returned = ready.take_while(|(place, _)| *place != Place::Fresh);
        let mut first = Vec::from_iter(delivered.chain(returned.map(|(_, message)| message)));
        first.sort_unstable_by_key(|message| message.position);
        for message in first.into_iter().filter_map(&mut renumbered) {
            new.ready.put_first(message);
        }
        let behind = self.groups.iter().flat_map(|(_, group)| &group.behind);
        for message in behind.copied().filter_map(&mut renumbered) {
            new.ready.put_back(message);
        }
        let fresh = self
            .ready
            .messages()
            .filter(|(place, _)| *place == Place::Fresh);
        for message in fresh.filter_map(|(_, message)| renumbered(message)) {
            new.ready.push(message);
        }
        for (due_ms, message) in self.delayed.messages() {
            if let Some(message) = renumbered(*message) {
                new.delayed.add(due_ms, message);
            }
        }
        for (old, is_active) in self.consumers.iter() {
            if old.state != State::Holding {
                let mut consumer = Consumer::new(Attach {
                    window: 0,
                    window_bytes: 0,
                    ..old.attach
                });
                (consumer.order, consumer.is_awaited) = (old.order, true);
                consumer.account = old.account;
                new.consumers.restore(consumer, is_active);
            }
        }
        new
    }

    /// The converted queue goes into service, and its consumers have [`AWAIT_MS`] to attach.
    pub fn open_converted(&mut self, now_ms: i64) {
        if self.consumers.awaits_any() {
            self.consumers.awaited_until_ms = super::after(now_ms, AWAIT_MS);
        }
    }

    pub(super) fn give_up_awaited(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        if self.consumers.awaited_until_ms <= now_ms {
            let awaited = self.consumers.iter().filter(|(c, _)| c.is_awaited);
            let keys = Vec::from_iter(awaited.map(|(c, _)| c.attach.key));
            self.leave(now_ms, &keys, false, effects);
        }
    }

    /// Lists a copied body, so that the shard keeps it until the converted machine takes this one's place.
    pub fn keep_copy(&mut self, position: u64, size: u32) {
        self.ready.push(Message {
            position,
            size,
            enqueued_ms: 0,
            deadline_ms: NEVER,
            priority: 0,
            delivery_count: 0,
            acquired_count: 0,
            redelivered: false,
            group: 0,
        });
    }

    /// Takes the oldest copy out if its position is below `floor`.
    pub fn drop_copy_below(&mut self, floor: u64) -> Option<u64> {
        let (_, oldest) = self.ready.messages().next()?;
        let dropped = (oldest.position < floor).then(|| self.ready.pop())?;
        dropped.map(|message| message.position)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Arrival, ConsumerKey, ExclusiveInUse, Kind, Outcome, Version};
    use super::*;

    const KEY: ConsumerKey = ConsumerKey {
        broker: 0,
        session: 1,
        number: 1,
    };

    fn consumer(number: u32) -> Attach {
        Attach {
            key: ConsumerKey { number, ..KEY },
            exclusive: false,
            prefetch: 1,
            window: 0,
            window_bytes: 0,
            priority: 0,
            timeout_ms: None,
        }
    }

    fn join(machine: &mut Machine, attach: Attach) -> Result<Vec<(u64, bool)>, ExclusiveInUse> {
        let mut effects = Vec::new();
        machine.attach(0, attach, &mut effects)?;
        Ok(delivered(effects))
    }

    fn attach(machine: &mut Machine, prefetch: u32) -> Vec<(u64, bool)> {
        let attach = Attach {
            prefetch,
            ..consumer(KEY.number)
        };
        join(machine, attach).unwrap()
    }

    /// A queue with one message, opened at 0 and restored from a snapshot. Its consumers attached in this order.
    fn converted_with(single_active_consumer: bool, consumers: &[Attach]) -> Machine {
        let config = |kind| Config {
            single_active_consumer,
            was_classic: kind == Kind::Quorum,
            ..Config::new(kind)
        };
        let mut old = Machine::new(config(Kind::Classic), 0);
        for attach in consumers {
            join(&mut old, *attach).unwrap();
        }
        old.pause(0);
        old.enqueue(0, Arrival::default(), &mut Vec::new());
        let (mut new, mut bytes) = (old.converted(config(Kind::Quorum), 0, Some), Vec::new());
        assert_eq!(new.next_deadline_ms(), None);
        new.open_converted(0);
        new.encode(Version::Packed, &mut bytes);
        Machine::decode(config(Kind::Quorum), &mut &bytes[..]).unwrap()
    }

    #[test]
    fn the_active_consumer_and_the_order_of_its_successors_stay() {
        let eager = Attach {
            priority: 9,
            ..consumer(4)
        };
        let mut new = converted_with(true, &[consumer(3), consumer(2), consumer(1)]);
        for standby in [consumer(1), consumer(2), eager] {
            assert_eq!(join(&mut new, standby), Ok(vec![]));
        }
        assert_eq!(join(&mut new, consumer(3)), Ok(vec![(0, false)]));
        assert_eq!(new.consumers.awaited_until_ms, NEVER);
        new.leave(0, &[eager.key, consumer(3).key], false, &mut Vec::new());
        assert_eq!(new.single_active_consumer(), Some(consumer(2).key));
    }

    #[test]
    fn an_exclusive_consumer_keeps_the_queue_before_it_has_attached_again() {
        let exclusive = |number| Attach {
            exclusive: true,
            ..consumer(number)
        };
        let mut new = converted_with(false, &[exclusive(1)]);
        for other in [exclusive(2), consumer(2)] {
            assert_eq!(join(&mut new, other), Err(ExclusiveInUse));
        }
        assert_eq!(join(&mut new, exclusive(1)), Ok(vec![(0, false)]));
    }

    #[test]
    fn a_consumer_that_does_not_come_back_loses_its_place() {
        let mut new = converted_with(true, &[consumer(1), consumer(2)]);
        assert_eq!(join(&mut new, consumer(2)), Ok(vec![]));
        let (until_ms, mut effects) = (AWAIT_MS.cast_signed(), Vec::new());
        assert_eq!(new.next_deadline_ms(), Some(until_ms));
        new.tick(until_ms - 1, &mut effects);
        assert_eq!(effects, []);
        new.tick(until_ms, &mut effects);
        assert_eq!(delivered(effects), [(0, false)]);
        assert_eq!(new.consumers(), [consumer(2).key]);
    }

    fn delivered(effects: Vec<Effect>) -> Vec<(u64, bool)> {
        let delivery = |effect| match effect {
            Effect::Deliver {
                position,
                redelivered,
                ..
            } => Some((position, redelivered)),
            _ => None,
        };
        effects.into_iter().filter_map(delivery).collect()
    }

    fn classic() -> Machine {
        let mut machine = Machine::new(Config::new(Kind::Classic), 0);
        for position in 0..6 {
            let arrival = Arrival {
                position,
                delay_ms: (position == 4).then_some(50),
                ..Arrival::default()
            };
            machine.enqueue(0, arrival, &mut Vec::new());
        }
        machine
    }

    #[test]
    fn a_converted_queue_delivers_the_unsettled_messages_in_their_order() {
        let mut old = classic();
        attach(&mut old, 3);
        old.pause(0);
        old.settle(0, KEY, &[1], Outcome::Ack, &mut Vec::new());
        old.settle(0, KEY, &[0], Outcome::Requeue, &mut Vec::new());
        let mut new = old.converted(Config::new(Kind::Quorum), 0, |at| Some(at + 10));
        assert_eq!(
            attach(&mut new, 0),
            [(10, true), (12, true), (13, false), (15, false)]
        );
        let mut effects = Vec::new();
        new.tick(50, &mut effects);
        assert_eq!(delivered(effects), [(14, false)]);
    }

    #[test]
    fn a_pause_holds_deliveries_back_unless_a_limit_could_drop_messages() {
        let mut machine = classic();
        machine.pause(0);
        assert_eq!(attach(&mut machine, 1), []);
        let mut effects = Vec::new();
        machine.end_pause(0, &mut effects);
        assert_eq!(delivered(effects), [(0, false)]);
        let bounded = Config {
            length_max: Some(9),
            ..Config::new(Kind::Classic)
        };
        machine.configure(0, bounded, &mut Vec::new());
        machine.pause(0);
        assert!(!machine.is_draining());
    }

    #[test]
    fn a_message_that_expires_soon_ends_the_pause() {
        let mut machine = classic();
        machine.pause(0);
        attach(&mut machine, 0);
        let arrival = Arrival {
            position: 6,
            expiration: Some(500),
            ..Arrival::default()
        };
        let mut effects = Vec::new();
        machine.enqueue(0, arrival, &mut effects);
        assert_eq!(delivered(effects).len(), 6);
    }

    #[test]
    fn the_limit_of_a_converted_queue_counts_what_the_classic_queue_counted() {
        let mut old = classic();
        attach(&mut old, 3);
        let bounded = Config {
            length_max: Some(2),
            priorities: 0,
            was_classic: true,
            ..Config::new(Kind::Quorum)
        };
        let (mut new, mut effects) = (old.converted(bounded, 0, Some), Vec::new());
        new.tick(0, &mut effects);
        assert_eq!(effects, []);
        let arrival = Arrival {
            position: 6,
            ..Arrival::default()
        };
        new.enqueue(0, arrival, &mut effects);
        assert!(matches!(effects[..], [Effect::Died { position: 3, .. }]));
    }
}
