//! Where a consumer group starts, its pause, and resets of its offsets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// In a change, an absent field stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct GroupSettings {
    /// As Kafka's `share.auto.offset.reset`. Empty leaves it to the clients.
    pub start_from: Option<String>,
    pub paused: Option<bool>,
    pub keeps_offsets: Option<bool>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupReset {
    /// A group applies each id once.
    pub request_id: String,
    pub to: ResetTarget,
    /// Whole topics. Without topics and partitions: the topics on which the group has committed.
    #[serde(default)]
    pub topics: Vec<String>,
    /// Single partitions, in addition to `topics`. Needs level 10.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partitions: Vec<ChosenPartition>,
    #[serde(default)]
    pub dry_run: bool,
    /// Removes the group's members. Without it, a group with members is not reset.
    #[serde(default)]
    pub fence: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChosenPartition {
    pub topic: String,
    pub partition: i32,
    /// Takes the place of the reset's target in this partition.
    #[serde(default)]
    pub offset: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetTarget {
    Earliest,
    Latest,
    /// The first record of this time or later.
    TimeMs(i64),
    /// Records from the committed offset.
    Shift(i64),
    /// The same offset in each partition. Needs level 10.
    Offset(i64),
    /// The offsets before the last reset.
    Undo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResetPhase {
    Planned,
    /// Not applied, because the group has members.
    Waiting,
    Applied,
    /// The request id is known. The partitions are listed if it is the group's last one.
    AppliedBefore,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetPlan {
    pub phase: ResetPhase,
    /// Before the reset.
    pub members: usize,
    pub partitions: Vec<ResetPartition>,
}

/// An absent offset is no commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetPartition {
    pub topic: String,
    pub partition: i32,
    pub from: Option<i64>,
    pub to: Option<i64>,
}

impl ChosenPartition {
    /// Lines of `topic,partition,offset`, as `kafka-consumer-groups --export` writes them.
    ///
    /// # Errors
    /// A sentence about the first bad line, or about a text without offsets.
    pub fn parse_lines(text: &str) -> Result<Vec<Self>, String> {
        let mut offsets = BTreeMap::new();
        for (number, line) in (1..).zip(text.lines()) {
            let cells: Vec<_> = line
                .split([',', ';', '\t'])
                .map(|cell| cell.trim().trim_matches('"'))
                .collect();
            let (topic, numbers) = match cells[..] {
                _ if line.starts_with('#') || cells.iter().all(|cell| cell.is_empty()) => continue,
                [_, heading, _] if heading.eq_ignore_ascii_case("partition") => continue,
                [topic, partition, offset] => {
                    (topic, partition.parse().ok().zip(offset.parse().ok()))
                }
                _ => ("", None),
            };
            let Some((partition, offset)) = numbers else {
                return Err(format!(
                    "line {number} is not in the form topic,partition,offset"
                ));
            };
            if offsets.insert((topic, partition), offset).is_some() {
                return Err(format!(
                    "line {number} repeats a partition; keep one of the lines"
                ));
            }
        }
        if offsets.is_empty() {
            return Err("there is no line in the form topic,partition,offset".to_owned());
        }
        let chosen = offsets
            .into_iter()
            .map(|((topic, partition), offset)| Self {
                topic: topic.to_owned(),
                partition,
                offset: Some(offset),
            });
        Ok(chosen.collect())
    }
}

impl ResetPartition {
    /// Records that the group skips. Negative for records that it reads again.
    #[must_use]
    pub fn change(&self) -> Option<i64> {
        Some(self.to?.saturating_sub(self.from?))
    }
}
