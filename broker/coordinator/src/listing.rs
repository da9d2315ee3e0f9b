//! The list of all groups, for callers that act on a group's absence.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::Group;
use futures::future::join_all;
use model::BrokerId;

use crate::groups::Groups;
use crate::runtime::{Runtime, partition_of};
use crate::{Coordinators, remote, retry_while_unavailable};

/// The moment that a list shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AsOf {
    LastMeasurement,
    /// The groups have no lag. Brokers up to release 0.3.0 answer as of their last measurement.
    Now,
}

/// The groups of one broker.
pub(crate) struct Listing {
    pub(crate) groups: Vec<Group>,
    /// The partitions of the offsets topic that the broker has read. Release 0.2.0 does not tell them.
    pub(crate) partitions: Option<BTreeSet<i32>>,
}

/// The reason why a list would lack groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Incomplete {
    #[error("partition {0} of __consumer_offsets has no leader")]
    Offline(i32),
    #[error("broker {0}, which coordinates groups, does not answer")]
    Silent(BrokerId),
    #[error("broker {0} is still loading its groups")]
    Loading(BrokerId),
}

impl Coordinators {
    /// As [`Self::groups`], but no group is left out. Waits for a coordinator that is loading.
    ///
    /// # Errors
    /// [`Incomplete`].
    pub async fn every_group(&self) -> Result<Vec<Group>, Incomplete> {
        self.complete_list(AsOf::LastMeasurement).await
    }

    /// As [`Self::every_group`], with the present members and commits, and without lag. Subscribed topics count as assigned.
    ///
    /// # Errors
    /// [`Incomplete`].
    pub async fn current_groups(&self) -> Result<Vec<Group>, Incomplete> {
        self.complete_list(AsOf::Now).await
    }

    async fn complete_list(&self, as_of: AsOf) -> Result<Vec<Group>, Incomplete> {
        let is_loading = |cause: &Incomplete| matches!(cause, Incomplete::Loading(_));
        retry_while_unavailable(|| self.try_list(as_of), is_loading).await
    }

    async fn try_list(&self, as_of: AsOf) -> Result<Vec<Group>, Incomplete> {
        let image = self.0.metadata.image();
        let Some(topic) = Runtime::<Groups>::topic(&image) else {
            return Ok(self.groups().await);
        };
        let leaders = (0..).zip(&topic.partitions);
        let leaders =
            leaders.map(|(at, partition)| partition.leader.ok_or(Incomplete::Offline(at)));
        let leaders: Vec<BrokerId> = leaders.collect::<Result<_, _>>()?;
        let brokers: BTreeSet<BrokerId> = leaders.iter().copied().collect();
        let questions = brokers.into_iter().map(|broker| async move {
            Some((broker, remote::listing(&self.0.mesh, broker, as_of).await?))
        });
        let answers = join_all(questions).await;
        merge(&leaders, answers.into_iter().flatten().collect())
    }
}

/// `leaders` has the leader of each partition of the offsets topic. A former leader may still list a group, and is ignored.
fn merge(
    leaders: &[BrokerId],
    listings: BTreeMap<BrokerId, Listing>,
) -> Result<Vec<Group>, Incomplete> {
    for (partition, leader) in (0..).zip(leaders) {
        let listing = listings.get(leader).ok_or(Incomplete::Silent(*leader))?;
        let read = listing.partitions.as_ref();
        if read.is_some_and(|read| !read.contains(&partition)) {
            return Err(Incomplete::Loading(*leader));
        }
    }
    let coordinator_of = |group: &Group| {
        let partition = partition_of(&group.summary.id, leaders.len());
        leaders.get(usize::try_from(partition).ok()?).copied()
    };
    let mut groups = Vec::new();
    for (broker, listing) in listings {
        let listed = listing.groups.into_iter();
        groups.extend(listed.filter(|group| coordinator_of(group) == Some(broker)));
    }
    Ok(groups)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::tests::group;

    const LEADERS: [BrokerId; 2] = [BrokerId(0), BrokerId(1)];

    /// Each of these brokers lists the same group. Returns the brokers whose entries are kept.
    fn merged(read: &[Option<&[i32]>]) -> Result<Vec<i32>, Incomplete> {
        let listings = (0..).zip(read).map(|(coordinator, read)| {
            let listing = Listing {
                groups: vec![Group {
                    coordinator,
                    ..group()
                }],
                partitions: read.map(|read| read.iter().copied().collect()),
            };
            (BrokerId(coordinator), listing)
        });
        let groups = merge(&LEADERS, listings.collect())?;
        Ok(groups.iter().map(|group| group.coordinator).collect())
    }

    #[test]
    fn a_list_needs_every_partition_from_its_present_leader() {
        let coordinator = vec![partition_of(&group().summary.id, 2)];
        assert_eq!(
            merged(&[Some(&[0, 1]), Some(&[1])]),
            Ok(coordinator.clone())
        );
        assert_eq!(merged(&[Some(&[0]), None]), Ok(coordinator));
        assert_eq!(
            merged(&[Some(&[0, 1]), Some(&[])]),
            Err(Incomplete::Loading(BrokerId(1)))
        );
        assert_eq!(
            merged(&[Some(&[0, 1])]),
            Err(Incomplete::Silent(BrokerId(1)))
        );
    }
}
