//! A shovel of this broker repeats a refused message. The queues that have taken it get no second copy.
//!
//! A nack names no queue, and a publish cannot leave one out. So the channel publishes to the queues separately, and
//! remembers a refused message by its content. Two messages with equal content can stand in for each other.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use amqp_wire::Properties;
use broker_queue::{ChannelId, Confirm, Copies, Message, Publish, Session};
use machine::ring::Ring;
use machine::routing::Routed;
use tokio::time::Instant;

/// Set in the sequence numbers of separate publishes. No channel counts so far.
const SEPARATE: u64 = 1 << 63;
/// The largest prefetch of a shovel.
const REFUSED_MAX: usize = 1 << 16;
/// A shovel repeats a message within seconds. After this pause, an equal message is a new one.
const REMEMBERED_FOR: Duration = Duration::from_secs(60);
/// Headers that differ when the source delivers a message again.
const VOLATILE_HEADERS: [&str; 4] = [
    "x-delivery-count",
    "x-acquired-count",
    "x-shovelled-timestamp",
    "x-received-from",
];

#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// Its key is secret, so no publisher can make two digests equal.
    hasher: RandomState,
    /// By digest: the queues that have each refused message.
    refused: HashMap<u64, Vec<Copies>>,
    refused_len: usize,
    /// When a message was last refused or repeated.
    used_at: Option<Instant>,
    /// By the channel's sequence number.
    tries: Ring<Try>,
    /// The separate publishes, each with the number of its try.
    publishes: Ring<(u64, Publish)>,
    last: u64,
}

#[derive(Debug)]
struct Try {
    digest: u64,
    confirmed: Copies,
    unanswered: usize,
    is_refused: bool,
}

impl Repeats {
    /// Whether a message with this route must go through [`Self::publish`].
    #[inline]
    pub(super) fn concerns(&self, to: &Routed) -> bool {
        to.queues.len() > 1 || to.later.is_some() || self.refused_len > 0
    }

    pub(super) fn publish(
        &mut self,
        session: &mut Session,
        (channel, seq): (ChannelId, u64),
        to: &Routed,
        message: Message,
    ) {
        let digest = self.digest(&message);
        let confirmed = self.recall(digest, Instant::now());
        let publishes = session.separate(to, &confirmed);
        if publishes.is_empty() {
            return session.publish(channel, Some(seq), &[], message);
        }
        for (number, publish) in (self.last + 1..).zip(&publishes) {
            let copy = match publish.delay_ms {
                Some(delay_ms) => message.clone().delayed(delay_ms),
                None => message.clone(),
            };
            session.publish(channel, Some(number | SEPARATE), &publish.queues, copy);
        }
        self.open(seq, digest, confirmed, publishes);
    }

    fn open(&mut self, seq: u64, digest: u64, confirmed: Copies, publishes: Vec<Publish>) {
        let open = Try {
            digest,
            confirmed,
            unanswered: publishes.len(),
            is_refused: false,
        };
        self.tries.insert(seq, open);
        for publish in publishes {
            self.last += 1;
            self.publishes.insert(self.last, (seq, publish));
        }
    }

    /// The outcome for the channel. `None` while other queues of the message have not answered.
    pub(super) fn answer(&mut self, confirm: Confirm, now: Instant) -> Option<Confirm> {
        if confirm.seq & SEPARATE == 0 {
            return Some(confirm);
        }
        let (seq, publish) = self.publishes.remove(confirm.seq & !SEPARATE)?;
        let mut open = self.tries.remove(seq)?;
        open.unanswered -= 1;
        match confirm.ack {
            true => open.confirmed.extend(publish.copies()),
            false => open.is_refused = true,
        }
        if open.unanswered > 0 {
            self.tries.insert(seq, open);
            return None;
        }
        if open.is_refused && !open.confirmed.is_empty() && self.refused_len < REFUSED_MAX {
            self.refused
                .entry(open.digest)
                .or_default()
                .push(open.confirmed);
            self.refused_len += 1;
            self.used_at = Some(now);
        }
        let ack = !open.is_refused;
        Some(Confirm { seq, ack })
    }

    /// The queues that have this message from an earlier try.
    fn recall(&mut self, digest: u64, now: Instant) -> Copies {
        if self
            .used_at
            .take_if(|at| now - *at > REMEMBERED_FOR)
            .is_some()
        {
            (self.refused, self.refused_len) = (HashMap::new(), 0);
        }
        let Some(equal) = self.refused.get_mut(&digest) else {
            return Copies::new();
        };
        let confirmed = equal.pop().unwrap_or_default();
        if equal.is_empty() {
            self.refused.remove(&digest);
        }
        self.refused_len -= 1;
        self.used_at = Some(now);
        confirmed
    }

    fn digest(&self, message: &Message) -> u64 {
        // They were checked when the message was routed.
        let mut properties = Properties::parse(message.properties.clone()).unwrap_or_default();
        let headers = &mut properties.headers.get_or_insert_default().0;
        headers.retain(|(name, _)| !VOLATILE_HEADERS.contains(&name.as_str()));
        headers.sort_by(|a, b| a.0.cmp(&b.0));
        let address = (
            &message.exchange,
            &message.routing_key,
            &message.blind_copies,
        );
        self.hasher
            .hash_one((address, properties.to_bytes(), &message.body))
    }
}

#[cfg(test)]
mod tests {
    use amqp_wire::{Table, Value};

    use super::*;

    /// A try whose only open publish is refused, after queue 7 has taken the message.
    fn refuse(repeats: &mut Repeats, seq: u64, digest: u64, now: Instant) {
        let publish = Publish {
            queues: Vec::new(),
            delay_ms: None,
        };
        repeats.open(seq, digest, Copies::from([(7, false)]), vec![publish]);
        let nack = |seq| Confirm { seq, ack: false };
        assert_eq!(
            repeats.answer(nack(repeats.last | SEPARATE), now),
            Some(nack(seq))
        );
    }

    #[test]
    fn each_refusal_spares_one_equal_message_and_only_for_a_while() {
        let (mut repeats, now) = (Repeats::default(), Instant::now());
        (1..=2).for_each(|seq| refuse(&mut repeats, seq, 100, now));
        let spared = [200, 100, 100, 100].map(|digest| repeats.recall(digest, now).len());
        assert_eq!(spared, [0, 1, 1, 0]);
        refuse(&mut repeats, 3, 100, now);
        assert!(repeats.recall(100, now + 2 * REMEMBERED_FOR).is_empty());
        assert!(!repeats.concerns(&Routed::default()));
    }

    #[test]
    fn a_message_that_its_source_has_delivered_again_is_the_same() {
        let repeats = Repeats::default();
        let digest = |header: Option<&str>| {
            let properties = Properties {
                headers: header.map(|name| Table(vec![(name.into(), Value::I64(1))])),
                ..Properties::default()
            };
            repeats.digest(&Message {
                properties: properties.to_bytes(),
                ..Message::default()
            })
        };
        assert_eq!(digest(None), digest(Some("x-acquired-count")));
        assert_ne!(digest(None), digest(Some("order")));
    }
}
