//! The conditions of a promotion. Each function returns the blocking findings, and does no IO.

use std::collections::BTreeMap;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::{blocker, blocking, listed};

use super::groups::{Commits, Subscription};
use super::member::Member;
use super::protocol::Progress;
use super::topics::Catalog;
use crate::copy::PartitionProgress;

/// The source's ends, by topic and then by partition.
pub(super) type SourceEnds = BTreeMap<String, Vec<i64>>;

/// Applies `check` to each partition, with its label and the source's end.
fn each(
    members: &[Member],
    progress: &Progress,
    ends: &SourceEnds,
    check: impl Fn(&Member, &str, &PartitionProgress, i64) -> Option<LinkFinding>,
) -> Vec<LinkFinding> {
    let mut findings = Vec::new();
    for member in members {
        let of_topic = ends.get(&*member.name).into_iter().flatten().copied();
        for (partition, end) in member
            .partitions()
            .zip(of_topic.chain(std::iter::repeat(0)))
        {
            let label = member.label(partition);
            findings.extend(match progress.get(&partition) {
                Some(of) => check(member, &label, of, end),
                None => Some(blocker(Reason::NoLeader, &label, format!("The leader of {label} here has not answered. Repeat the action when the partition is online."))),
            });
        }
    }
    findings
}

/// The source is the pinned cluster, and has the same topics with the same partitions.
pub(super) fn same_topics(members: &[Member], catalog: &Catalog) -> Vec<LinkFinding> {
    let check = |member: &Member| {
        let name = &member.name;
        let Some(of) = catalog.origin(member) else {
            return Some(blocker(
                Reason::OtherTopic,
                name,
                format!("The source no longer lists the topic '{name}' that was copied."),
            ));
        };
        let (there, here) = (of.leaders.len(), member.partition_count);
        (there != here).then(|| blocker(Reason::Partitions, name, format!("The topic '{name}' has {there} partitions at the source and {here} here. Repeat the promotion when the link has added them.")))
    };
    members.iter().filter_map(check).collect()
}

fn behind(label: &str, here: i64, end: i64) -> LinkFinding {
    blocker(
        Reason::NotCaughtUp,
        label,
        format!(
            "{label} ends at offset {end} at the source and at {here} here. Repeat the promotion when the link has caught up."
        ),
    )
}

/// The mirrors have everything up to `ends`.
pub(super) fn caught_up(
    members: &[Member],
    progress: &Progress,
    ends: &SourceEnds,
) -> Vec<LinkFinding> {
    each(members, progress, ends, |_, label, of, end| {
        (of.high_watermark.0 < end).then(|| behind(label, of.high_watermark.0, end))
    })
}

pub(super) fn no_open_transaction(members: &[Member], progress: &Progress) -> Vec<LinkFinding> {
    each(members, progress, &SourceEnds::new(), |_, label, of, _| {
        open_transaction(label, of)
    })
}

fn open_transaction(label: &str, of: &PartitionProgress) -> Option<LinkFinding> {
    let open = of.open_transactions.first()?;
    let message = format!(
        "The producer {} has an open transaction in {label} from offset {}. Stop the transactional producers first.",
        open.producer_id, open.first_offset.0
    );
    Some(blocker(Reason::OpenTransaction, label, message))
}

/// Every leader obeys the phase, and no forwarded write is on its way.
pub(super) fn writes_paused(members: &[Member], progress: &Progress) -> Vec<LinkFinding> {
    each(
        members,
        progress,
        &SourceEnds::new(),
        |member, label, of, _| {
            let is_quiet =
                of.phase_epoch == member.mirror.phase_epoch && of.forwards_in_flight == 0;
            (!is_quiet).then(|| blocker(Reason::WritesInFlight, label, format!("The source has not answered all writes that were forwarded to {label}. Repeat the promotion.")))
        },
    )
}

pub(super) fn stood_still(before: &SourceEnds, now: &SourceEnds) -> Vec<LinkFinding> {
    let moved = before
        .iter()
        .filter(|(topic, ends)| now.get(*topic) != Some(*ends));
    let finding = |(topic, _): (&String, _)| {
        blocker(
            Reason::SourceIsWritten,
            topic,
            format!(
                "A producer still writes to '{topic}' at the source. Stop it, or point it to this cluster."
            ),
        )
    };
    moved.map(finding).collect()
}

/// The logs are final, replicated and without open transactions.
pub(super) fn settled(members: &[Member], progress: &Progress) -> Vec<LinkFinding> {
    each(
        members,
        progress,
        &SourceEnds::new(),
        |member, label, of, _| {
            let waits = || {
                blocker(
                    Reason::NotSettled,
                    label,
                    format!("The replicas of {label} have not confirmed its last records."),
                )
            };
            (!of.is_settled(member.mirror.phase_epoch))
                .then(|| open_transaction(label, of).unwrap_or_else(waits))
        },
    )
}

/// The mirrors end exactly where the source does. Only a fetch shows the delayed records of a Millrace source.
pub(super) fn equal_ends(
    members: &[Member],
    progress: &Progress,
    ends: &SourceEnds,
) -> Vec<LinkFinding> {
    each(members, progress, ends, |_, label, of, end| {
        let (here, end) = (of.log_end.0, end.max(of.source_end.map_or(0, |end| end.0)));
        let hidden = of
            .notes
            .iter()
            .find(|note| note.reason == Reason::HiddenRecords.name());
        match here.cmp(&end) {
            std::cmp::Ordering::Less => Some(behind(label, here, end)),
            std::cmp::Ordering::Equal => hidden.cloned().map(blocking),
            std::cmp::Ordering::Greater => Some(blocker(
                Reason::Diverged,
                label,
                format!("{label} ends at offset {here} here, and only at {end} at the source."),
            )),
        }
    })
}

/// `commits` tell the topics of a group that does not show its subscription.
pub(super) fn no_reader(
    group: &str,
    topics: &Subscription,
    commits: &Commits,
    members: &[Member],
) -> Option<LinkFinding> {
    let reads = |member: &&Member| match topics.is_empty() {
        true => commits.is_empty() || commits.keys().any(|(topic, _)| **topic == *member.name),
        false => topics.contains(&*member.name),
    };
    let read: Vec<&str> = members
        .iter()
        .filter(reads)
        .map(|member| &*member.name)
        .collect();
    let verb = if topics.is_empty() {
        "may read"
    } else {
        "read"
    };
    (!read.is_empty()).then(|| {
        let message = format!("The group '{group}' has members at the source that {verb} {}. Move or stop them, or add the group to the link's excluded groups.", listed(read));
        blocker(Reason::GroupHasMembers, group, message)
    })
}

#[cfg(test)]
mod tests {
    use machine::metadata::link::Phase;
    use model::Offset;

    use super::*;
    use crate::copy::Transaction;

    fn reasons(change: impl Fn(&mut PartitionProgress)) -> Vec<String> {
        let members = [Member::example("a", 1, Phase::Promoting { until_ms: 0 })];
        let mut of = PartitionProgress {
            phase_epoch: 1,
            log_end: Offset(10),
            high_watermark: Offset(10),
            is_sealed: true,
            ..Default::default()
        };
        change(&mut of);
        let (progress, ends) = (
            [(of.partition, of)].into(),
            [("a".to_owned(), vec![10])].into(),
        );
        let findings = [
            settled(&members, &progress),
            equal_ends(&members, &progress, &ends),
        ];
        findings.concat().into_iter().map(|of| of.reason).collect()
    }

    #[test]
    fn each_difference_is_named() {
        assert!(reasons(|_| ()).is_empty());
        assert_eq!(reasons(|of| of.phase_epoch = 0), ["NotSettled"]);
        assert_eq!(reasons(|of| of.high_watermark = Offset(9)), ["NotSettled"]);
        assert_eq!(
            reasons(|of| of.source_end = Some(Offset(11))),
            ["NotCaughtUp"]
        );
        assert_eq!(
            reasons(|of| of.log_end = Offset(11)),
            ["NotSettled", "Diverged"]
        );
        assert_eq!(
            reasons(|of| of.partition.partition = 1),
            ["NoLeader", "NoLeader"]
        );
        let open = Transaction {
            producer_id: 1,
            first_offset: Offset(3),
        };
        assert_eq!(
            reasons(|of| of.open_transactions.push(open)),
            ["OpenTransaction"]
        );
    }

    #[test]
    fn a_group_blocks_the_topics_that_it_reads_or_may_read() {
        let members = [Member::example("a", 1, Phase::Following)];
        let blocks = |topics: &[&str], committed: &[&str]| {
            let topics = topics.iter().map(ToString::to_string).collect();
            let commits = committed
                .iter()
                .map(|topic| ((topic.to_string(), 0), (1, String::new())));
            no_reader("g", &topics, &commits.collect(), &members).is_some()
        };
        assert!(blocks(&["a"], &[]) && blocks(&[], &["a"]) && blocks(&[], &[]));
        assert!(!blocks(&["b"], &["a"]) && !blocks(&[], &["b"]));
    }
}
