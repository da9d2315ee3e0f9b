//! Compares the source's topics with the mirrors. It does no IO.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{LinkFinding, NameFilter};
use broker_link::Reason;
use broker_link::finding::{blocker, listed, printable, warning};
use machine::metadata::link::{Cause, Phase, Stop};
use uuid::Uuid;

use super::member::Member;

/// The source's brokers and topics at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Catalog {
    pub(super) cluster_id: Option<String>,
    pub(super) brokers: Vec<i32>,
    pub(super) topics: BTreeMap<String, SourceTopic>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct SourceTopic {
    /// `None` before Kafka 2.8.
    pub(super) id: Option<Uuid>,
    pub(super) is_internal: bool,
    /// By partition. It is negative without a leader. The list is empty while the source cannot describe the topic.
    pub(super) leaders: Vec<i32>,
}

#[derive(Debug, Default)]
pub(super) struct Plan {
    pub(super) create: Vec<String>,
    pub(super) grow: Vec<(Member, usize)>,
    pub(super) stop: Vec<(Member, Stop)>,
    /// The source does not list them. They are deleted, or the link may not describe them.
    pub(super) missing: Vec<Member>,
    pub(super) findings: Vec<LinkFinding>,
}

impl Catalog {
    /// The topic that the mirror copies, and no later one of its name.
    pub(super) fn origin(&self, member: &Member) -> Option<&SourceTopic> {
        let topic = self.topics.get(&*member.name)?;
        let is_same = self.is_cluster(member.mirror.source_id.as_deref())
            && !differ(topic.id, member.mirror.source_topic);
        is_same.then_some(topic)
    }

    pub(super) fn is_cluster(&self, pinned: Option<&str>) -> bool {
        pinned.is_none() || pinned == self.cluster_id.as_deref()
    }

    pub(super) fn other_cluster(&self, pinned: Option<&str>) -> String {
        format!(
            "The address leads to the cluster {}, and the copy is from {}. Correct the address and run `millrace link resync`. To copy the other cluster, delete the link and create it again first.",
            self.cluster_id.as_deref().unwrap_or("without an id"),
            pinned.unwrap_or_default(),
        )
    }
}

fn differ(a: Option<Uuid>, b: Option<Uuid>) -> bool {
    a.zip(b).is_some_and(|(a, b)| a != b)
}

/// The state of Kafka, of a registry or of a vendor's tools means nothing in another cluster.
fn is_internal(name: &str, of: &SourceTopic) -> bool {
    of.is_internal
        || name == "_schemas"
        || ["__", "_confluent", "_redpanda"]
            .iter()
            .any(|prefix| name.starts_with(prefix))
}

/// `is_taken` tells whether this cluster has a topic of that name.
pub(super) fn plan(
    catalog: &Catalog,
    filter: &NameFilter,
    members: &[Member],
    is_taken: &dyn Fn(&str) -> bool,
) -> Plan {
    let mut plan = Plan::default();
    for member in members.iter().filter(|member| member.is_copying()) {
        plan.compare(catalog, member);
    }
    let mirrored: BTreeSet<&str> = members.iter().map(|member| &*member.name).collect();
    let mut internal = Vec::new();
    for (name, of) in &catalog.topics {
        if !filter.selects(name) || mirrored.contains(name.as_str()) {
            continue;
        }
        if is_internal(name, of) {
            internal.push(name);
        } else if is_taken(name) {
            let message = format!(
                "The topic '{name}' exists here and is no mirror of this link. Delete it, or exclude it from the link."
            );
            plan.findings.push(blocker(Reason::Conflict, name, message));
        } else if !of.leaders.is_empty() {
            plan.create.push(name.clone());
        }
    }
    if !internal.is_empty() {
        let message = format!("Internal topics are not copied: {}.", listed(internal));
        plan.findings
            .push(warning(Reason::InternalTopics, "", message));
    }
    plan
}

pub(super) fn deleted(member: &Member) -> Stop {
    let message = format!(
        "The source has deleted the topic '{}'. The records here stay. Run `millrace link fail-over` to keep them, or delete the topic.",
        member.name
    );
    stop(Cause::Deleted, &message)
}

pub(super) fn stop(cause: Cause, message: &str) -> Stop {
    Stop {
        cause,
        message: printable(message).into(),
    }
}

impl Plan {
    fn compare(&mut self, catalog: &Catalog, member: &Member) {
        let pinned = member.mirror.source_id.as_deref();
        if !catalog.is_cluster(pinned) {
            let stop = stop(Cause::OtherCluster, &catalog.other_cluster(pinned));
            return self.stop.push((member.clone(), stop));
        }
        let Some(of) = catalog.topics.get(&*member.name) else {
            return self.missing.push(member.clone());
        };
        let count = of.leaders.len();
        // With an equal id, fewer partitions come from a broker whose metadata is behind.
        let has_shrunk = of.id.is_none() && (1..member.partition_count).contains(&count);
        if differ(of.id, member.mirror.source_topic) || has_shrunk {
            let message = format!(
                "The source has created the topic '{}' again. `millrace link resync` discards the records here and copies the new topic. `millrace link fail-over` keeps them.",
                member.name
            );
            self.stop
                .push((member.clone(), stop(Cause::Recreated, &message)));
        } else if count > member.partition_count && member.mirror.phase == Phase::Following {
            self.grow.push((member.clone(), count));
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::control) fn catalog(cluster: &str, topics: &[(&str, u128, usize)]) -> Catalog {
        let topic = |(name, id, count): &(&str, u128, usize)| {
            let topic = SourceTopic {
                id: (*id != 0).then(|| Uuid::from_u128(*id)),
                is_internal: false,
                leaders: vec![1; *count],
            };
            ((*name).to_owned(), topic)
        };
        Catalog {
            cluster_id: Some(cluster.to_owned()),
            brokers: vec![1],
            topics: topics.iter().map(topic).collect(),
        }
    }

    fn planned(catalog: &Catalog, phase: Phase) -> Plan {
        let filter = NameFilter {
            include: vec!["*".to_owned()],
            exclude: vec!["tmp*".to_owned()],
        };
        let members = [Member::example("a", 2, phase)];
        plan(catalog, &filter, &members, &|name| {
            ["a", "own"].contains(&name)
        })
    }

    #[test]
    fn new_topics_are_created_unless_they_are_excluded_internal_or_taken() {
        let topics = [
            ("a", 7, 3),
            ("b", 8, 1),
            ("tmp1", 9, 1),
            ("_schemas", 10, 1),
            ("own", 11, 1),
        ];
        let plan = planned(&catalog("old", &topics), Phase::Following);
        assert_eq!(plan.create, ["b"]);
        assert_eq!(plan.grow[0].1, 3);
        let reasons: Vec<_> = plan.findings.iter().map(|of| &of.reason).collect();
        assert_eq!(reasons, ["Conflict", "InternalTopics"]);
    }

    #[test]
    fn another_cluster_or_another_topic_stops_the_mirror() {
        for (cluster, id, count, expected) in [
            ("old", 7, 2, None),
            ("old", 7, 1, None),
            ("old", 0, 2, None),
            ("old", 0, 1, Some(Cause::Recreated)),
            ("old", 8, 2, Some(Cause::Recreated)),
            ("other", 7, 2, Some(Cause::OtherCluster)),
        ] {
            let plan = planned(&catalog(cluster, &[("a", id, count)]), Phase::Following);
            assert_eq!(plan.stop.first().map(|(_, stop)| stop.cause), expected);
        }
    }

    #[test]
    fn only_a_mirror_that_copies_misses_its_topic() {
        let empty = catalog("old", &[]);
        assert_eq!(planned(&empty, Phase::Following).missing.len(), 1);
        assert!(planned(&empty, Phase::FailingOver).missing.is_empty());
    }
}
