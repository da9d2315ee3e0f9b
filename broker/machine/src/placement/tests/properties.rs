//! Properties of the plan of any cluster.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::{Assignment, BrokerId, Cluster, Scope, spread};
use crate::placement::plan::bytes_copied;
use crate::placement::zones::{self, Rules};

const MIB: u64 = 1 << 20;

/// A cluster with topics that are assigned at random, some with zone rules, and with brokers that came later.
fn any_cluster() -> impl Strategy<Value = Cluster> {
    let sizes = prop_oneof![Just(0), 0..100_u64, 0..5000_u64];
    let partition = (Just((0..8).collect::<Vec<i32>>()).prop_shuffle(), sizes);
    let rule = prop::option::weighted(0.3, (0..3_usize, "[abc]"));
    let topic = (1..5_usize, prop::collection::vec(partition, 1..20), rule);
    (
        "[abcd]{1,8}",
        "[abcd]{0,4}",
        prop::collection::vec(topic, 1..6),
    )
        .prop_map(|(first, later, topics)| {
            let mut cluster = Cluster::new(&first);
            for (number, (factor, partitions, rule)) in topics.into_iter().enumerate() {
                let replicas = |order: &Vec<i32>| {
                    let known = order.iter().filter(|id| (**id as usize) < first.len());
                    known.take(factor).copied().map(BrokerId).collect()
                };
                let assignment = Assignment::Manual(
                    partitions
                        .iter()
                        .map(|(order, _)| replicas(order))
                        .collect(),
                );
                let name = format!("t{number}");
                let topic = cluster.create(&name, assignment, &[]).unwrap();
                for (partition, (_, size)) in (0..).zip(&partitions) {
                    cluster
                        .sizes
                        .insert(model::TopicPartition { topic, partition }, size * MIB);
                }
                if let Some((key, zone)) = rule {
                    // A rule that cannot be kept is refused.
                    let key = [zones::REQUIRED, zones::AVOIDED, zones::LEADER][key];
                    cluster.configure(&name, key, &zone).ok();
                }
            }
            cluster.queue("work", true, 0);
            cluster.grow(&later);
            cluster
        })
}

fn rules_are_kept(cluster: &Cluster) -> bool {
    cluster.image.topics.values().all(|topic| {
        let rules = Rules::of(&cluster.image, &topic.name);
        topic
            .partitions
            .iter()
            .all(|p| rules.are_kept(&cluster.image, &p.replicas))
    })
}

/// The greatest distance of a broker from the mean, as a part of the mean.
fn deviation(load: &[u64]) -> f64 {
    let mean = load.iter().sum::<u64>() as f64 / load.len() as f64;
    load.iter()
        .map(|n| (*n as f64 - mean).abs() / mean)
        .fold(0.0, f64::max)
}

/// Sizes in MiB for `count` partitions: equal, evenly distributed, or a few large among many small ones.
fn any_sizes(count: usize) -> impl Strategy<Value = Vec<u64>> {
    let sizes = |size: BoxedStrategy<u64>| prop::collection::vec(size, count);
    prop_oneof![
        sizes(Just(500).boxed()),
        sizes((1..1000_u64).boxed()),
        sizes(prop_oneof![4 => 0..20_u64, 1 => 500..3000_u64].boxed()),
    ]
}

fn set_sizes(cluster: &mut Cluster, mib: impl IntoIterator<Item = u64>) {
    let ids = cluster.partitions().into_iter().map(|(id, _)| id);
    cluster.sizes = ids.zip(mib.into_iter().map(|mib| mib * MIB)).collect();
}

proptest! {
    #[test]
    fn a_rebalance_keeps_factors_and_rules_spreads_over_zones_and_is_stable(mut cluster in any_cluster()) {
        let before = cluster.partitions();
        let plan = cluster.carry_out(Scope::Balance);
        prop_assert!(plan.blocked.is_empty(), "{:?}", plan.blocked);
        let moved: BTreeSet<_> = plan.partitions.iter().map(|m| (m.topic, m.partition)).collect();
        prop_assert_eq!(moved.len(), plan.partitions.len(), "a partition moves once");
        prop_assert!(rules_are_kept(&cluster));
        let image = &cluster.image;
        for ((id, before), (_, after)) in before.iter().zip(cluster.partitions()) {
            prop_assert_eq!(before.replicas.len(), after.replicas.len());
            prop_assert_eq!(after.leader, after.replicas.first().copied());
            let rules = Rules::of(image, &image.topics[&id.topic].name);
            prop_assert!(!zones::is_crowded(image, &rules, &after.replicas), "{:?}", after);
        }
        for shard in image.shards.values() {
            prop_assert!(!zones::is_crowded(image, &Rules::default(), &shard.members));
        }
        let again = cluster.plan(Scope::Balance);
        prop_assert!(again.is_empty(), "{:?}", again);
    }

    #[test]
    fn a_cordon_is_refused_or_empties_its_brokers_and_moves_nothing_else(
        mut cluster in any_cluster(),
        leaving in prop::collection::vec(0..12, 1..4),
    ) {
        cluster.carry_out(Scope::Required);
        let before = cluster.partitions();
        if cluster.cordon(&leaving).is_err() {
            prop_assert!(cluster.image.cordoned.is_empty());
            return Ok(());
        }
        let plan = cluster.carry_out(Scope::Required);
        prop_assert!(plan.blocked.is_empty(), "{:?}", plan.blocked);
        prop_assert!(rules_are_kept(&cluster));
        for id in &leaving {
            prop_assert!(crate::placement::holdings::Holdings::of(&cluster.image, BrokerId(*id)).is_empty());
        }
        for ((_, before), (_, after)) in before.iter().zip(cluster.partitions()) {
            prop_assert_eq!(before.replicas.len(), after.replicas.len());
            let mut staying = before.replicas.iter().filter(|id| !leaving.contains(&id.0));
            prop_assert!(staying.all(|id| after.replicas.contains(id)), "{:?} {:?}", before, after);
        }
    }

    #[test]
    fn a_scale_out_ends_even_and_copies_little_more_than_the_new_brokers_need(
        (first, later) in prop::sample::select(vec![("abc", "abc"), ("abcabc", "abc"), ("aaaa", "a"), ("aaa", "aaaaa")]),
        factor in 1..4_i16,
        sizes in any_sizes(600),
    ) {
        let mut cluster = Cluster::new(first);
        cluster.topic("t", 600, factor);
        set_sizes(&mut cluster, sizes);
        cluster.grow(later);
        let before = cluster.load(|_, size| size);
        let plan = cluster.carry_out(Scope::Balance);
        let after = cluster.load(|_, size| size);
        prop_assert!(deviation(&cluster.counts()) <= 0.1, "{:?}", cluster.counts());
        prop_assert!(deviation(&after) <= 0.1, "{:?}", after);
        let leaders = cluster.load(|position, _| u64::from(position == 0));
        prop_assert!(deviation(&leaders) <= 0.1, "{:?}", leaders);
        let mean = before.iter().sum::<u64>() / before.len() as u64;
        let least: u64 = before.iter().map(|size| mean.saturating_sub(*size)).sum();
        let copied: u64 = plan.partitions.iter().map(|m| bytes_copied(m, &cluster.sizes)).sum();
        prop_assert!(copied as f64 <= least as f64 * 1.2, "{} of {}", copied, least);
    }

    #[test]
    fn a_new_topic_keeps_its_zone_rules_or_is_refused(
        brokers in "[abc]{1,7}",
        factor in 1..4_i16,
        rules in ("([abc],){0,2}", "[abc]?", "([abc],){0,2}"),
    ) {
        let mut cluster = Cluster::new(&brokers);
        let configs = [(zones::REQUIRED, &*rules.0), (zones::AVOIDED, &*rules.1), (zones::LEADER, &*rules.2)];
        let created = cluster.create("t", spread(7, factor), &configs);
        prop_assert_eq!(created.is_ok(), cluster.image.topics.len() == 1);
        prop_assert!(rules_are_kept(&cluster), "{:?}", cluster.partitions());
    }
}

/// `--nocapture` prints how long each plan took, and how much it copies.
#[test]
#[allow(clippy::disallowed_types, reason = "the time is only printed")]
fn ten_thousand_partitions_are_planned_at_once() {
    for (first, later) in [(3, 3), (30, 30), (99, 1)] {
        let zones = |count| "abc".chars().cycle().take(count).collect::<String>();
        let mut cluster = Cluster::new(&zones(first));
        for topic in 0..100 {
            cluster.topic(&format!("t{topic}"), 100, 3);
        }
        set_sizes(&mut cluster, (0_u64..).map(|n| n * 7919 % 1000));
        cluster.grow(&zones(later));
        let began = std::time::Instant::now();
        let plan = cluster.plan(Scope::Balance);
        let took = began.elapsed();
        let before = cluster.load(|_, size| size);
        let mean = before.iter().sum::<u64>() / before.len() as u64;
        let least: u64 = before.iter().map(|size| mean.saturating_sub(*size)).sum();
        let copied: u64 = plan
            .partitions
            .iter()
            .map(|m| bytes_copied(m, &cluster.sizes))
            .sum();
        let ratio = copied as f64 / least as f64;
        println!(
            "{first} to {} brokers: {took:?}, {} moves, {ratio:.2} of the least bytes",
            first + later,
            plan.len()
        );
        assert!(ratio <= 1.2);
        cluster.carry_out(Scope::Balance);
        assert!(
            deviation(&cluster.counts()) <= 0.1,
            "{:?}",
            cluster.counts()
        );
    }
}
