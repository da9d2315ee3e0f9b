//! The pause, the renumbering and the copies by which a classic queue's machine becomes that of a quorum queue.

use super::ready::Place;
use super::{Config, Effect, Machine, Message, NEVER};

/// A queue whose messages may expire sooner than this is not paused.
const PAUSED_TTL_MS_MIN: u64 = 60_000;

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

    /// The messages of this queue in a queue of `config` without consumers. Delivered messages are back in their places.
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
        new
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
    use super::super::{Arrival, Attach, ConsumerKey, Kind, Outcome};
    use super::*;

    const KEY: ConsumerKey = ConsumerKey {
        broker: 0,
        session: 1,
        number: 1,
    };

    fn attach(machine: &mut Machine, prefetch: u32) -> Vec<(u64, bool)> {
        let attach = Attach {
            key: KEY,
            exclusive: false,
            prefetch,
            window: 0,
            window_bytes: 0,
            priority: 0,
            timeout_ms: None,
        };
        let mut effects = Vec::new();
        assert_eq!(machine.attach(0, attach, &mut effects), Ok(()));
        delivered(effects)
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
