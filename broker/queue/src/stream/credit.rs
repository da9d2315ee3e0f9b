//! The link credit of a stream's consumer.
//!
//! A drain ends at the offsets where the partitions ended when it was asked for. So it includes every message that was
//! confirmed by then, and it ends although publishers go on.

use std::time::Duration;

use broker_partition::leaders::{Ends, Gone, Leaders};
use broker_runtime::clock::sleep;
use futures::future::{BoxFuture, try_join_all};
use machine::queue::{Ask, Balance, Credit, Grant};
use model::{Offset, TopicId, TopicPartition};

/// An unfinished drain looks at the ends again after this time. Retention or an unclean election may have removed the rest.
const MEASURE_AGAIN: Duration = Duration::from_secs(1);

pub(super) struct Account {
    leaders: Leaders,
    topic: TopicId,
    credit: Credit,
    /// For each partition, the offset below which everything is delivered or passed over.
    positions: Vec<Offset>,
    /// Of each partition, once they are known for the unanswered grant.
    ends: Option<Vec<Ends>>,
    measuring: Option<BoxFuture<'static, Result<Vec<Ends>, Gone>>>,
}

impl Account {
    pub(super) fn new(leaders: Leaders, topic: TopicId) -> Self {
        Self {
            leaders,
            topic,
            credit: Credit::default(),
            positions: Vec::new(),
            ends: None,
            measuring: None,
        }
    }

    pub(super) fn has_credit(&self) -> bool {
        self.credit.count < self.credit.grant.limit
    }

    pub(super) fn count_delivery(&mut self) {
        self.credit.count += 1;
    }

    pub(super) fn passed(&mut self, partition: i32, to: Offset) {
        let Ok(index) = usize::try_from(partition) else {
            return;
        };
        if self.positions.len() <= index {
            self.positions.resize(index + 1, Offset(0));
        }
        if let Some(position) = self.positions.get_mut(index) {
            *position = to;
        }
    }

    pub(super) fn grant(&mut self, grant: Grant, partitions: i32) {
        if grant.serial <= self.credit.grant.serial {
            return;
        }
        let last = std::mem::replace(&mut self.credit.grant, grant);
        // Top-ups repeat an unanswered echo, and must not delay its answer.
        if (last.ask, grant.ask) != (Ask::Echo, Ask::Echo) {
            (self.ends, self.measuring) = (None, None);
            if grant.ask != Ask::Nothing {
                self.measure(partitions, Duration::ZERO);
            }
        }
    }

    fn measure(&mut self, partitions: i32, after: Duration) {
        let (leaders, topic) = (self.leaders.clone(), self.topic);
        self.measuring = Some(Box::pin(async move {
            if !after.is_zero() {
                sleep(after).await;
            }
            let ends =
                (0..partitions).map(|partition| leaders.ends(TopicPartition { topic, partition }));
            try_join_all(ends).await
        }));
    }

    /// Waits until the ends are known anew. Cancel-safe.
    pub(super) async fn measured(&mut self) -> Result<(), Gone> {
        let Some(measuring) = &mut self.measuring else {
            return std::future::pending().await;
        };
        let mut ends = measuring.await?;
        for (now, before) in ends.iter_mut().zip(self.ends.iter().flatten()) {
            now.end = now.end.min(before.end);
        }
        self.measure(i32::try_from(ends.len()).unwrap_or(i32::MAX), MEASURE_AGAIN);
        self.ends = Some(ends);
        Ok(())
    }

    /// The answer to the grant, once it is due. `is_full`: only an acknowledgement would let the consumer have more.
    pub(super) fn answer(&mut self, is_full: bool) -> Option<Balance> {
        let positions = self
            .positions
            .iter()
            .copied()
            .chain(std::iter::repeat(Offset(0)));
        let left = self.ends.as_ref()?.iter().zip(positions);
        let left =
            left.map(|(ends, at)| u64::try_from(ends.end.0 - at.max(ends.start).0).unwrap_or(0));
        let available: u64 = left.sum();
        let drained = self.credit.grant.ask == Ask::Drain;
        if drained && available > 0 && self.has_credit() && !is_full {
            return None;
        }
        let Credit { count, grant } = &mut self.credit;
        if drained {
            *count = grant.limit.max(*count);
        }
        grant.ask = Ask::Nothing;
        (self.ends, self.measuring) = (None, None);
        Some(Balance {
            serial: grant.serial,
            count: *count,
            available,
            drained,
        })
    }
}
