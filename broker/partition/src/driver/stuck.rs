//! Gives the partitions of a driver to other replicas while the driver is stuck in one call, as on a frozen disk.
//!
//! The driver cannot resign by itself then. When it goes on, it finds the new assignments in its mailbox, and its
//! replicas rejoin as any follower does.

use std::time::Duration;

use broker_metadata as metadata;
use futures::{StreamExt, stream};
use machine::metadata::{command::Command, image::Image};
use model::BrokerId;
use replica::OTHERS_MIN;
use tokio::time::{sleep, timeout};

use super::Mailbox;
use crate::roster::{driver_of, partitions};

/// Looks in one timeout. They are counted, so a pause of the whole process makes no driver stuck.
const LOOKS: u32 = 10;
/// A submission ends only when this broker has applied it, which a frozen disk prevents.
const SUBMIT_WAIT: Duration = Duration::from_secs(2);
const SUBMISSIONS_MAX: usize = 256;

pub(crate) struct Watchdog {
    pub this: BrokerId,
    pub metadata: metadata::Handle,
    pub drivers: Vec<Mailbox>,
    /// `millrace.log.sync.timeout.ms`.
    pub timeout_ms: i64,
}

/// The step at which a driver was seen last, and how many further looks found it there.
#[derive(Clone, Copy, Default)]
struct Seen {
    step: Option<u64>,
    looks: u32,
}

impl Seen {
    /// True once for each timeout that the driver spends in one step.
    fn is_overdue(&mut self, step: Option<u64>) -> bool {
        let is_same = step.is_some() && step == self.step;
        let looks = if is_same { self.looks + 1 } else { 0 };
        (self.step, self.looks) = (step, looks % LOOKS);
        looks == LOOKS
    }
}

impl Watchdog {
    pub(crate) async fn run(self) {
        let pause = Duration::from_millis(self.timeout_ms.unsigned_abs()) / LOOKS;
        let mut seen = vec![Seen::default(); self.drivers.len()];
        loop {
            sleep(pause.max(Duration::from_millis(1))).await;
            let drivers = seen.iter_mut().zip(&self.drivers);
            let stuck = drivers.map(|(seen, driver)| seen.is_overdue(driver.step()));
            let stuck: Vec<bool> = stuck.collect();
            if stuck.contains(&true) {
                self.resign(&stuck).await;
            }
        }
    }

    /// A resignation that is refused or lost is made again after the next timeout.
    async fn resign(&self, stuck: &[bool]) {
        let commands = resignations(&self.metadata.image(), self.this, stuck);
        tracing::error!(
            resigned = commands.len(),
            "a write takes longer than millrace.log.sync.timeout.ms; replicas leave the in-sync sets that can do without them"
        );
        let submit =
            |command| async { drop(timeout(SUBMIT_WAIT, self.metadata.submit(command)).await) };
        stream::iter(commands)
            .for_each_concurrent(SUBMISSIONS_MAX, submit)
            .await;
    }
}

/// For the replicas of the stuck drivers, the leaders first. Enough others must stay, as after a slow sync.
fn resignations(image: &Image, this: BrokerId, stuck: &[bool]) -> Vec<Command> {
    let (mut leading, mut following) = (Vec::new(), Vec::new());
    for topic in image.topics.values() {
        let others_min = image.in_sync_min(&topic.name).max(OTHERS_MIN);
        for (partition, agreed) in partitions(topic) {
            if driver_of(stuck, partition) != Some(&true)
                || !agreed.isr.contains(&this)
                || agreed.isr.len() <= others_min
            {
                continue;
            }
            let commands = if agreed.leader == Some(this) {
                &mut leading
            } else {
                &mut following
            };
            commands.push(Command::ResignReplica {
                topic: partition.topic,
                partition: partition.partition,
                replica: this,
                partition_epoch: agreed.partition_epoch,
            });
        }
    }
    leading.append(&mut following);
    leading
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_driver_that_stays_in_one_step_is_overdue() {
        let overdue = |step: fn(u64) -> Option<u64>| {
            let mut seen = Seen::default();
            Vec::from_iter((0..25).filter(|look| seen.is_overdue(step(*look))))
        };
        assert_eq!(overdue(|_| Some(7)), [10, 20]);
        assert!(overdue(|_| None).is_empty());
        assert!(overdue(|look| Some(look / 10)).is_empty());
    }
}
