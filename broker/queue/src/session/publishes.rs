//! Publishes of a session whose outcome is open.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::Queue;
use tokio::time::Instant;

use super::{ChannelId, Confirm, Event, Notice};
use crate::protocol::Refusal;

/// Parts of the longest wait in which publishes are timed together: none is given up early, the first of a part
/// so much late.
const PARTS: u32 = 16;

/// Publishes whose outcome is open, by publish number: a ring from `first`.
pub(super) struct Publishes {
    first: u64,
    open: VecDeque<Option<Open>>,
    /// For how long an outcome may be open.
    wait_max: Option<Duration>,
    /// The last publish of each part, and when that began. Only with a longest wait.
    parts: VecDeque<(u64, Instant)>,
    /// Only where refusals are explained: the number behind each run of publishes, and the run's queue if it has only one.
    routes: VecDeque<(u64, Option<Arc<str>>)>,
}

pub(super) struct Open {
    pub(super) channel: ChannelId,
    /// `None`: the channel is not in confirm mode.
    pub(super) seq: Option<u64>,
    pub(super) hosts: u32,
    pub(super) refused: bool,
}

impl Publishes {
    /// Publishes are numbered from 1.
    pub(super) fn new() -> Self {
        Self {
            first: 1,
            open: VecDeque::new(),
            wait_max: None,
            parts: VecDeque::new(),
            routes: VecDeque::new(),
        }
    }

    pub(super) fn wait_at_most(&mut self, wait_max: Duration) {
        self.wait_max = Some(wait_max);
    }

    /// All that are open are on their way to their hosts.
    pub(super) fn sent(&mut self, now: Instant) {
        let Some(wait_max) = self.wait_max else {
            return;
        };
        let last = self.first + self.open.len() as u64 - 1;
        match self.parts.back_mut() {
            Some((known, _)) if *known >= last => {}
            Some((known, began)) if now - *began < wait_max / PARTS => *known = last,
            _ if last >= self.first => self.parts.push_back((last, now)),
            _ => {}
        }
    }

    /// When some have waited for too long.
    pub(super) fn due(&mut self) -> Option<Instant> {
        while self
            .parts
            .pop_front_if(|(last, _)| *last < self.first)
            .is_some()
        {}
        let (_, began) = self.parts.front()?;
        let wait_max = self.wait_max?;
        Some(*began + wait_max + wait_max / PARTS)
    }

    /// Refuses those that have waited for too long. Some host may take them yet: nobody hears of it.
    pub(super) fn give_up(&mut self, now: Instant, events: &mut Vec<Event>) {
        while self.due().is_some_and(|due| due <= now)
            && let Some((last, _)) = self.parts.pop_front()
        {
            let count = (last + 1).saturating_sub(self.first);
            let count = usize::try_from(count).unwrap_or(usize::MAX);
            if !self.routes.is_empty() {
                let late: Vec<u64> = (self.first..=last).collect();
                self.explain(&late, None, Refusal::Unavailable, events);
            }
            for open in self.open.iter_mut().take(count).filter_map(Option::take) {
                tell(&open, false, events);
            }
            self.forget_closed();
        }
    }

    /// The publishes of a pack, which ends before `end`, go to these queues. Their refusals are explained.
    pub(super) fn routed(&mut self, end: u64, queues: &[Arc<Queue>]) {
        let name = match queues {
            [queue] => Some(&queue.name),
            _ => None,
        };
        match self.routes.back_mut() {
            // The same publish also goes to queues that get it later.
            Some((last, known)) if *last == end => *known = None,
            Some((last, known)) if known.as_ref() == name => *last = end,
            _ => self.routes.push_back((end, name.cloned())),
        }
    }

    pub(super) fn explains(&self) -> bool {
        !self.routes.is_empty()
    }

    /// Announces the refusal of those that no queue has refused before.
    pub(super) fn explain(
        &mut self,
        publishes: &[u64],
        queue: Option<&Arc<str>>,
        reason: Refusal,
        events: &mut Vec<Event>,
    ) {
        for publish in publishes {
            let index = publish
                .checked_sub(self.first)
                .and_then(|index| usize::try_from(index).ok());
            let open = index.and_then(|index| self.open.get_mut(index)?.as_mut());
            if let Some(open) = open.filter(|open| !open.refused)
                && let Some(seq) = open.seq
            {
                open.refused = true;
                let run = self.routes.partition_point(|(end, _)| end <= publish);
                let queue = queue.or_else(|| self.routes.get(run)?.1.as_ref()).cloned();
                events.push(Event::Notice {
                    channel: open.channel,
                    notice: Notice::Refused { seq, queue, reason },
                });
            }
        }
    }

    /// The number of a new one.
    #[inline]
    pub(super) fn open(&mut self, open: Open) -> u64 {
        self.open.push_back(Some(open));
        self.first + self.open.len() as u64 - 1
    }

    /// A host has taken or refused these; `events` gets the confirms of those that are settled by it.
    pub(super) fn close(&mut self, publishes: &[u64], ack: bool, events: &mut Vec<Event>) {
        for publish in publishes {
            let Some(index) = publish.checked_sub(self.first) else {
                continue;
            };
            let Some(slot) = usize::try_from(index)
                .ok()
                .and_then(|index| self.open.get_mut(index))
            else {
                continue;
            };
            let Some(open) = slot else { continue };
            open.refused |= !ack;
            open.hosts = open.hosts.saturating_sub(1);
            if open.hosts > 0 {
                continue;
            }
            tell(open, !open.refused, events);
            *slot = None;
        }
        self.forget_closed();
    }

    fn forget_closed(&mut self) {
        while let Some(None) = self.open.front() {
            self.open.pop_front();
            self.first += 1;
        }
        broker_runtime::idle::release(&mut self.open);
        while self
            .routes
            .pop_front_if(|(end, _)| *end <= self.first)
            .is_some()
        {}
    }

    /// Nobody on this channel wants to hear any more.
    pub(super) fn forget(&mut self, channel: ChannelId) {
        for open in self.open.iter_mut().flatten() {
            if open.channel == channel {
                open.seq = None;
            }
        }
    }
}

/// Has the channel hear of a publish, if it wants to.
#[inline]
fn tell(open: &Open, ack: bool, events: &mut Vec<Event>) {
    let Some(seq) = open.seq else { return };
    let confirm = Confirm { seq, ack };
    match events.last_mut() {
        Some(Event::Confirmed { channel, confirms }) if *channel == open.channel => {
            confirms.push(confirm);
        }
        _ => events.push(Event::Confirmed {
            channel: open.channel,
            confirms: vec![confirm],
        }),
    }
}

#[cfg(test)]
mod tests;
