//! Backlogs and large messages wait for memory before they are delivered.
//!
//! A consumer with a window in bytes gets a small arriving message at once, and a little of the backlog. For more, the
//! host gives an allowance. That bounds the memory of all windows together.

use super::{Effect, Machine, Message, NEVER};

/// A consumer may have this much unwritten without an allowance.
pub(super) const FREE_BYTES: u64 = 64 << 10;

/// Whether an arriving message goes without an allowance. One with a time to live of 0 would expire at once.
#[inline]
pub(super) fn cannot_wait(message: &Message) -> bool {
    u64::from(message.size) <= FREE_BYTES || message.deadline_ms != NEVER
}

impl Machine {
    /// The size of the next message, if it waits only for an allowance.
    #[inline]
    pub fn held_back_bytes(&self) -> Option<u64> {
        let size = self.ready.head()?.size;
        let consumer = self.consumers.next()?;
        let is_held_back = self.consumers.needs_allowance(consumer, size);
        is_held_back.then_some(size.into())
    }

    /// Delivers what `allowance` covers, and takes its bytes from that.
    pub fn deliver_within(&mut self, now_ms: i64, allowance: &mut u64, effects: &mut Vec<Effect>) {
        self.advance_with(None, allowance, now_ms, effects);
    }

    /// The host has no allowance. Consumers that need none go ahead of those that do.
    pub fn deliver_out_of_turn(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        while self.held_back_bytes().is_some()
            && let Some(size) = self.ready.head().map(|head| head.size)
            && self.consumers.pass_turn(size)
        {
            self.advance(now_ms, effects);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Arrival, Attach, Config, ConsumerKey, Kind, Outcome, Version};
    use super::*;

    const KEY: ConsumerKey = ConsumerKey {
        broker: 0,
        session: 1,
        number: 1,
    };
    const ATTACH: Attach = Attach {
        key: KEY,
        exclusive: false,
        prefetch: 0,
        window: 100,
        window_bytes: 8 << 20,
        priority: 0,
        timeout_ms: None,
    };
    const MB: u32 = 1_000_000;

    fn enqueue(machine: &mut Machine, position: u64, size: u32) -> usize {
        let arrival = Arrival {
            position,
            size,
            expiration: None,
            delay_ms: None,
            priority: None,
            group: 0,
        };
        count(|effects| {
            machine.enqueue(0, arrival, effects);
        })
    }

    fn count(step: impl FnOnce(&mut Vec<Effect>)) -> usize {
        let mut effects = Vec::new();
        step(&mut effects);
        effects.retain(|effect| matches!(effect, Effect::Deliver { .. }));
        effects.len()
    }

    /// Also returns the deliveries of the attachment.
    fn consumed(config: Config, sizes: &[u32]) -> (Machine, usize) {
        let mut machine = Machine::new(config, 0);
        for (position, size) in (0..).zip(sizes) {
            enqueue(&mut machine, position, *size);
        }
        let delivered = count(|effects| machine.attach(0, ATTACH, effects).unwrap());
        (machine, delivered)
    }

    #[test]
    fn large_messages_wait_for_an_allowance_and_a_small_arriving_one_does_not() {
        let (mut machine, delivered) = consumed(Config::new(Kind::Classic), &[10, MB, MB, MB]);
        assert_eq!((delivered, machine.held_back_bytes()), (1, Some(MB.into())));
        let mut allowance = 2_500_000;
        assert_eq!(
            count(|effects| machine.deliver_within(0, &mut allowance, effects)),
            2
        );
        assert_eq!(allowance, 500_000);
        allowance = MB.into();
        assert_eq!(
            count(|effects| machine.deliver_within(0, &mut allowance, effects)),
            1
        );
        assert_eq!(enqueue(&mut machine, 4, 10), 1);
        assert_eq!(enqueue(&mut machine, 5, MB), 0);
    }

    #[test]
    fn an_arriving_message_does_not_wait_where_it_could_die_of_that() {
        let plain = Config::new(Kind::Classic);
        let hurried = Config {
            message_ttl_ms: Some(0),
            ..plain.clone()
        };
        let limited = Config {
            length_max: Some(0),
            ..plain
        };
        for config in [hurried, limited] {
            assert_eq!(enqueue(&mut consumed(config, &[]).0, 0, MB), 1);
        }
    }

    #[test]
    fn a_consumer_that_acknowledges_gets_small_messages_without_an_allowance() {
        let (mut machine, delivered) = consumed(Config::new(Kind::Quorum), &[40_000; 3]);
        assert_eq!(delivered, 1);
        assert_eq!(
            count(|effects| machine.settle(0, KEY, &[0], Outcome::Ack, effects)),
            1
        );
    }

    fn join(machine: &mut Machine, number: u32) -> usize {
        let key = ConsumerKey { number, ..KEY };
        count(|effects| {
            machine
                .attach(0, Attach { key, ..ATTACH }, effects)
                .unwrap()
        })
    }

    #[test]
    fn a_slow_consumer_gives_its_turn_to_one_that_needs_no_allowance() {
        let (mut machine, _) = consumed(Config::new(Kind::Quorum), &[40_000; 3]);
        assert_eq!(join(&mut machine, 2), 0);
        assert_eq!(count(|effects| machine.deliver_out_of_turn(0, effects)), 1);
    }

    #[test]
    fn messages_that_come_back_are_not_dropped_beside_an_idle_consumer() {
        let config = Config {
            length_max: Some(2),
            ..Config::new(Kind::Classic)
        };
        let (mut machine, _) = consumed(config, &[]);
        (0..5).for_each(|position| assert_eq!(enqueue(&mut machine, position, MB), 1));
        join(&mut machine, 2);
        machine.leave(0, &[KEY], true, &mut Vec::new());
        enqueue(&mut machine, 5, MB);
        assert_eq!(machine.ready_len() + machine.unacked_len(), 6);
    }

    #[test]
    fn a_snapshot_of_a_quorum_queue_has_the_window() {
        let config = Config::new(Kind::Quorum);
        let (mut machine, _) = consumed(config.clone(), &[3 * MB; 5]);
        let drain = |machine: &mut Machine| {
            count(|effects| machine.deliver_within(0, &mut u64::from(u32::MAX), effects))
        };
        assert_eq!(drain(&mut machine), 3);
        let mut bytes = Vec::new();
        machine.encode(Version::Packed, &mut bytes);
        let mut restored = Machine::decode(config, &mut &bytes[..]).unwrap();
        assert_eq!(drain(&mut restored), 0);
        restored.written(0, KEY, 1, &mut Vec::new());
        assert_eq!(drain(&mut restored), 1);
    }
}
