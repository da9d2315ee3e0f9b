use std::collections::BTreeSet;

use super::super::tests::{Dice, FakeCluster, RACKS};
use super::*;

#[derive(Clone, Default)]
struct Member {
    instance_id: Option<&'static str>,
    rack: Option<&'static str>,
    topics: Vec<usize>,
    target: Partitions,
}

struct Group {
    cluster: FakeCluster,
    topics: Vec<TopicShape>,
    members: Vec<Member>,
}

impl Group {
    /// All members subscribe to all topics.
    fn new(partitions: &[i32], members: usize) -> Self {
        let mut cluster = FakeCluster::default();
        let topics = partitions.iter().enumerate();
        let topics = topics
            .map(|(n, count)| cluster.set(&n.to_string(), *count))
            .collect();
        let member = Member {
            topics: (0..partitions.len()).collect(),
            ..Member::default()
        };
        Self {
            cluster,
            topics,
            members: vec![member; members],
        }
    }

    fn random(dice: &mut Dice) -> Self {
        let topics = 1 + dice.below(4);
        let partitions = (0..topics).map(|_| 1 + i32::try_from(dice.below(12)).unwrap());
        Self::new(&partitions.collect::<Vec<_>>(), 1 + dice.below(12))
    }

    /// A member with all topics joins, or one leaves.
    fn churn(&mut self, dice: &mut Dice) {
        let at = dice.below(self.members.len());
        if self.members.len() > 1 && dice.below(2) == 0 {
            self.members.remove(at);
        } else {
            let topics = (0..self.topics.len()).collect();
            self.members.insert(
                at,
                Member {
                    topics,
                    ..Member::default()
                },
            );
        }
    }

    /// Returns the number of partitions that members lost.
    fn assign(&mut self, assignor: Assignor) -> usize {
        let members = self.members.iter().map(|m| Candidate {
            instance_id: m.instance_id,
            rack: m.rack,
            topics: m.topics.clone(),
            previous: &m.target,
        });
        let problem = Problem {
            members: members.collect(),
            topics: self.topics.clone(),
            cluster: &self.cluster,
        };
        let mut lost = 0;
        for (at, target) in assignor.assign(&problem).into_iter().enumerate() {
            lost += self.members[at].target.difference(&target).count();
            self.members[at].target = target;
        }
        lost
    }

    fn loads(&self) -> Vec<usize> {
        self.members.iter().map(|m| m.target.len()).collect()
    }

    fn spread(&self) -> usize {
        let loads = self.loads();
        loads.iter().max().unwrap() - loads.iter().min().unwrap()
    }

    fn position(&self, partition: &TopicPartition) -> usize {
        self.topics
            .iter()
            .position(|t| t.id == partition.topic)
            .unwrap()
    }

    /// Checks that exactly the subscribed partitions are assigned, and to subscribers. Returns their number.
    fn check_coverage(&self) -> usize {
        let (mut assigned, mut topics) = (Partitions::new(), BTreeSet::<usize>::new());
        for member in &self.members {
            assert!(
                member
                    .target
                    .iter()
                    .all(|p| member.topics.contains(&self.position(p)))
            );
            assigned.extend(&member.target);
            topics.extend(&member.topics);
        }
        let count: i32 = topics.iter().map(|t| self.topics[*t].partitions).sum();
        assert_eq!(assigned.len(), usize::try_from(count).unwrap());
        assigned.len()
    }

    fn remote(&self) -> usize {
        let of = |m: &Member| {
            m.target
                .iter()
                .filter(|p| !self.cluster.racks(**p).contains(&m.rack.unwrap()))
                .count()
        };
        self.members.iter().map(of).sum()
    }
}

#[test]
fn uniform_balances_equal_subscriptions_with_the_fewest_moves() {
    for seed in 0..200 {
        let dice = &mut Dice::new(seed);
        let mut group = Group::random(dice);
        for _ in 0..6 {
            let mut before = group.loads();
            let lost = group.assign(Assignor::Uniform);
            let partitions = group.check_coverage();
            assert_eq!(group.loads().iter().sum::<usize>(), partitions);
            assert!(group.spread() <= 1, "seed {seed}");
            before.sort_unstable_by(|a, b| b.cmp(a));
            let (quota, extras) = (partitions / before.len(), partitions % before.len());
            let excess = |(rank, load): (usize, &usize)| {
                load.saturating_sub(quota + usize::from(rank < extras))
            };
            assert_eq!(
                lost,
                before.iter().enumerate().map(excess).sum(),
                "seed {seed}"
            );
            group.churn(dice);
        }
    }
}

#[test]
fn uniform_with_mixed_subscriptions_and_racks_ends_where_no_move_helps() {
    for seed in 0..300 {
        let dice = &mut Dice::new(seed);
        let mut group = Group::random(dice);
        group.cluster.replicas = dice.below(3);
        for _ in 0..4 {
            for member in &mut group.members {
                member.topics.retain(|_| dice.below(4) > 0);
                member.rack = RACKS.get(dice.below(4)).copied();
            }
            group.assign(Assignor::Uniform);
            assert_eq!(group.loads().iter().sum::<usize>(), group.check_coverage());
            for (owner, other) in group
                .members
                .iter()
                .flat_map(|a| group.members.iter().map(move |b| (a, b)))
            {
                let could_take = owner
                    .target
                    .iter()
                    .any(|p| other.topics.contains(&group.position(p)));
                assert!(
                    !could_take || owner.target.len() <= other.target.len() + 1,
                    "seed {seed}"
                );
            }
            assert_eq!(group.assign(Assignor::Uniform), 0, "seed {seed}");
            group.churn(dice);
        }
    }
}

#[test]
fn uniform_gives_members_the_partitions_of_their_racks() {
    for replicas in [1, 2] {
        for seed in 0..20 {
            let dice = &mut Dice::new(seed);
            let mut group = Group::new(&[12, 6], 6);
            group.cluster.replicas = replicas;
            group.assign(Assignor::Range);
            let mut racks = [RACKS, RACKS].concat();
            for member in &mut group.members {
                member.rack = Some(racks.swap_remove(dice.below(racks.len())));
            }
            assert!(group.remote() > 0);
            group.assign(Assignor::Uniform);
            assert_eq!(
                (group.remote(), group.spread()),
                (0, 0),
                "{replicas} replicas, seed {seed}"
            );
        }
    }
}

#[test]
fn uniform_spreads_each_topic_when_members_join() {
    let mut group = Group::new(&[4, 4], 1);
    group.assign(Assignor::Uniform);
    group.members.push(Member {
        topics: vec![0, 1],
        ..Member::default()
    });
    group.assign(Assignor::Uniform);
    let of_first_topic = group.members[1]
        .target
        .iter()
        .filter(|p| group.position(p) == 0);
    assert_eq!(of_first_topic.count(), 2);
}

#[test]
fn range_gives_equal_numbers_to_one_member_and_starts_with_static_members() {
    let mut group = Group::new(&[5, 5], 3);
    group.members[2].instance_id = Some("i");
    group.assign(Assignor::Range);
    let numbers = |m: &Member| m.target.iter().map(|p| p.partition).collect::<Vec<_>>();
    let found: Vec<_> = group.members.iter().map(numbers).collect();
    assert_eq!(found, [vec![2, 3, 2, 3], vec![4, 4], vec![0, 1, 0, 1]]);
}

#[test]
fn simple_gives_every_member_a_partition_and_every_partition_a_member() {
    for seed in 0..300 {
        let dice = &mut Dice::new(seed);
        let mut group = Group::random(dice);
        let is_mixed = seed % 2 == 0;
        for _ in 0..6 {
            for member in group.members.iter_mut().filter(|_| is_mixed) {
                member.topics.retain(|_| dice.below(6) > 0);
            }
            group.assign(Assignor::Simple);
            let partitions = group.check_coverage();
            assert!(
                group
                    .members
                    .iter()
                    .all(|m| m.topics.is_empty() == m.target.is_empty()),
                "seed {seed}"
            );
            if !is_mixed {
                assert!(group.spread() <= 1, "seed {seed}");
                let is_shared = group.loads().iter().sum::<usize>() > partitions;
                assert_eq!(is_shared, group.members.len() > partitions, "seed {seed}");
                assert_eq!(group.assign(Assignor::Simple), 0, "seed {seed}");
            }
            group.churn(dice);
        }
    }
}

#[test]
fn uniform_spreads_each_of_thousands_of_topics_over_the_members_that_join() {
    let mut group = Group::new(&[4; 3000], 1);
    group.assign(Assignor::Uniform);
    let newcomer = Member {
        target: Partitions::new(),
        ..group.members[0].clone()
    };
    group.members.push(newcomer);
    assert_eq!(group.assign(Assignor::Uniform), 6000);
    let topics: BTreeSet<_> = group.members[1].target.iter().map(|p| p.topic).collect();
    assert_eq!((group.spread(), topics.len()), (0, 3000));
}
