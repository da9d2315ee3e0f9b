//! How many messages may wait, how many bytes of them, and for how long.

use super::{Effect, Kind, Machine, Message, Overflow, Reason};

impl Machine {
    #[inline]
    pub(super) fn would_overflow(&self, size: u32) -> bool {
        let over = |max: Option<u64>, expected: u64| max.is_some_and(|max| expected > max);
        let (len, bytes) = self.counted();
        let takes_any_size = self.config.is_fed && len == 0;
        over(self.config.length_max, len + 1)
            || (!takes_any_size && over(self.config.length_bytes_max, bytes + u64::from(size)))
    }

    #[inline]
    pub(super) fn is_over_limit(&self) -> bool {
        let over = |max: Option<u64>, counted: u64| max.is_some_and(|max| counted > max);
        let (len, bytes) = self.counted();
        over(self.config.length_max, len) || over(self.config.length_bytes_max, bytes)
    }

    /// Messages and bytes that limits count. What waits in a quorum queue for its time does, as in RabbitMQ.
    /// A converted queue counts neither that nor the deliveries that came back: its conversion must push no message out.
    #[inline]
    pub fn counted(&self) -> (u64, u64) {
        let (len, bytes) = (self.ready_len(), self.ready_bytes());
        match self.config.kind {
            Kind::Classic => (len, bytes),
            Kind::Quorum if self.config.was_classic => {
                let (returned, returned_bytes) = self.ready.front_volume();
                (len - returned, bytes - returned_bytes)
            }
            Kind::Quorum => (len + self.delayed.len(), bytes + self.delayed.bytes()),
        }
    }

    #[inline]
    pub(super) fn expire(&mut self, now_ms: i64, effects: &mut Vec<Effect>) {
        self.expire_where(effects, |message| message.deadline_ms <= now_ms);
    }

    /// As [`Self::expire`], but spares the message at position `arriving`: with a TTL of 0 it may still go to a
    /// consumer that waits.
    #[inline]
    pub(super) fn expire_but(
        &mut self,
        arriving: Option<u64>,
        now_ms: i64,
        effects: &mut Vec<Effect>,
    ) {
        let by_time = self.config.zero_ttl_lasts_a_millisecond;
        self.expire_where(effects, |message| {
            let is_spared = if by_time {
                message.enqueued_ms == now_ms
            } else {
                Some(message.position) == arriving
            };
            message.deadline_ms <= now_ms && !is_spared
        });
    }

    #[inline]
    fn expire_where(&mut self, effects: &mut Vec<Effect>, dead: impl Fn(&Message) -> bool) {
        while !self.config.is_held
            && let Some(message) = self.ready.pop_head_where(&dead)
        {
            self.die(&message, Reason::Expired, effects);
        }
    }

    #[inline]
    pub(super) fn trim(&mut self, effects: &mut Vec<Effect>) {
        let length_max = self.config.length_max.unwrap_or(u64::MAX);
        let bytes_max = self.config.length_bytes_max.unwrap_or(u64::MAX);
        if self.config.overflow != Overflow::DropHead {
            return;
        }
        loop {
            let (len, bytes) = self.counted();
            if len <= length_max && bytes <= bytes_max {
                return;
            }
            // What waits for others of its key is not among the ready ones.
            let oldest = if self.config.was_classic {
                self.ready.pop_behind_front()
            } else {
                self.ready.pop()
            };
            let oldest = oldest.or_else(|| self.groups.pop_oldest());
            let Some(message) = oldest else {
                return;
            };
            self.die(&message, Reason::MaxLen, effects);
        }
    }
}
