//! A driver that is several images behind applies only the newest assignment of a replica.
//!
//! The result is that of two images that have merged before the roster saw them.

use std::collections::{HashSet, VecDeque};

use super::Job;

/// Drops each assignment that a later one replaces before another job can depend on it.
pub(super) fn drop_assignments(jobs: &mut VecDeque<Job>) {
    // The partitions whose next job is an assignment. A turn without assignments allocates nothing.
    let mut reassigned = HashSet::new();
    let mut superseded: Vec<usize> = Vec::new();
    for (position, job) in jobs.iter().enumerate().rev() {
        match job {
            Job::Assign { partition, .. } => {
                let is_newest = reassigned.insert(*partition);
                superseded.extend((!is_newest).then_some(position));
            }
            _ if reassigned.is_empty() => {}
            Job::Append { partition, .. }
            | Job::Fetched { partition, .. }
            | Job::FollowerAt { partition, .. }
            | Job::Report { partition } => {
                reassigned.remove(partition);
            }
            // Any other job may depend on all earlier ones. `clear` would take time for the set's whole capacity.
            _ => reassigned = HashSet::new(),
        }
    }
    if superseded.is_empty() {
        return;
    }
    let mut position = 0;
    jobs.retain(|_| {
        let is_superseded = superseded.pop_if(|next| *next == position).is_some();
        position += 1;
        !is_superseded
    });
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Arc};

    use api::config::topic;
    use broker_config::effective::layered;
    use machine::metadata::image::{ConfigResource, Image};
    use machine::replica::Membership;
    use model::{BrokerId, TopicId, TopicPartition};
    use tokio::sync::oneshot;

    use super::*;
    use crate::settings::Settings;

    fn place(partition: i32) -> TopicPartition {
        TopicPartition {
            topic: TopicId::default(),
            partition,
        }
    }

    fn assign(number: i32, partition_epoch: i32) -> Job {
        let (file, image) = (BTreeMap::new(), Image::default());
        let resource = ConfigResource::Topic("t".into());
        let resolved = layered(
            BrokerId(1),
            &file,
            &image,
            &resource,
            topic::Settings::resolve,
        );
        Job::Assign {
            partition: place(number),
            topic: "t".into(),
            membership: Membership {
                partition_epoch,
                ..Membership::default()
            },
            settings: Arc::new(Settings::new(resolved, None)),
        }
    }

    /// The partition and its epoch for each remaining assignment, and `None` for each other job.
    fn remaining(jobs: impl IntoIterator<Item = Job>) -> Vec<Option<(i32, i32)>> {
        let mut jobs = VecDeque::from_iter(jobs);
        drop_assignments(&mut jobs);
        let version = |job: Job| match job {
            Job::Assign {
                partition,
                membership,
                ..
            } => Some((partition.partition, membership.partition_epoch)),
            _ => None,
        };
        jobs.into_iter().map(version).collect()
    }

    #[test]
    fn ten_waiting_images_cost_one_assignment_for_each_partition() {
        let jobs = (0..10).flat_map(|epoch| (0..100).map(move |number| assign(number, epoch)));
        let newest: Vec<_> = (0..100).map(|number| Some((number, 9))).collect();
        assert_eq!(remaining(jobs), newest);
    }

    #[test]
    fn job_of_a_partition_keeps_the_assignment_of_that_partition() {
        let partition = place(0);
        let report = Job::Report { partition };
        let jobs = [
            assign(0, 1),
            assign(1, 1),
            report,
            assign(0, 2),
            assign(1, 2),
        ];
        assert_eq!(
            remaining(jobs),
            [Some((0, 1)), None, Some((0, 2)), Some((1, 2))]
        );
    }

    #[test]
    fn assignment_before_a_removal_or_a_cut_is_kept() {
        let (partition, answer) = (place(0), oneshot::channel().0);
        for between in [Job::Remove { partition }, Job::Pass { answer }] {
            let jobs = [assign(0, 1), between, assign(0, 2)];
            assert_eq!(remaining(jobs), [Some((0, 1)), None, Some((0, 2))]);
        }
    }
}
