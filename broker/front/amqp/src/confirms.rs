//! Publisher confirms of one channel: numbers publishes, and says the outcomes in as few methods as
//! the protocol allows.

use amqp_wire::method::basic;
use broker_queue::Confirm;
use machine::ring::Ring;

/// Sequence numbers of a channel in confirm mode.
#[derive(Debug)]
pub(super) struct Confirms {
    next: u64,
    open: Ring<()>,
}

/// What to tell the client, in this order.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Told {
    Ack(basic::Ack),
    Nack(basic::Nack),
}

impl Default for Confirms {
    fn default() -> Self {
        Self {
            next: 1,
            open: Ring::default(),
        }
    }
}

impl Confirms {
    /// Number of the next publish.
    #[inline]
    pub(super) fn number(&mut self) -> u64 {
        let seq = self.next;
        self.next += 1;
        self.open.insert(seq, ());
        seq
    }

    /// How many publishes wait for their outcome.
    pub(super) fn open_len(&self) -> usize {
        self.open.len()
    }

    /// Outcomes that came together. One ack covers a range (`multiple`) only up to below the smallest
    /// number that is still open or refused now: "multiple" speaks for everything below it.
    pub(super) fn settle(&mut self, confirms: &[Confirm]) -> Vec<Told> {
        let mut acks: Vec<u64> = Vec::with_capacity(confirms.len());
        let mut nacks: Vec<u64> = Vec::new();
        for confirm in confirms {
            if self.open.remove(confirm.seq).is_some() {
                let outcomes = if confirm.ack { &mut acks } else { &mut nacks };
                outcomes.push(confirm.seq);
            }
        }
        acks.sort_unstable();
        let lowest = [self.open.first(), nacks.iter().copied().min()];
        let bound = lowest.into_iter().flatten().min();
        let bound = bound.unwrap_or(u64::MAX);
        let together = acks.partition_point(|seq| *seq < bound);
        let (below, above) = acks.split_at(together);
        let range = below.last().map(|last| (*last, below.len() > 1));
        let single = above.iter().map(|seq| (*seq, false));
        let acks = range.into_iter().chain(single);
        let acks = acks.map(|(delivery_tag, multiple)| {
            Told::Ack(basic::Ack {
                delivery_tag,
                multiple,
            })
        });
        let nacks = nacks.into_iter().map(|delivery_tag| {
            Told::Nack(basic::Nack {
                delivery_tag,
                multiple: false,
                requeue: false,
            })
        });
        acks.chain(nacks).collect()
    }
}

#[cfg(test)]
mod tests;
