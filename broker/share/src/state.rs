//! Runs a [`StateStore`] on the coordinator runtime. Its records are Kafka's `ShareSnapshot`, and pages of held records.

use std::sync::Arc;
use std::time::Duration;

use broker_config::Config;
use broker_coordinator::runtime::{Gone, Machine, Options, Step, Ticket, Unreadable, prefixed};
use broker_coordinator_machine::GroupId;
use broker_coordinator_machine::share::{
    Command, Entry, Fence, Page, Record, Reply, StateBatch, StateStore, Stored, StoredState,
};
use bytes::Bytes;
use kafka_wire::messages::share_snapshot_record as wire;
use kafka_wire::{EncodeError, Str};
use model::batch::{self, txn::Producer};
use model::{Epoch, TopicId, TopicPartition};

use crate::frame::Field;

/// The topic that holds the state stores.
pub const TOPIC: &str = "__share_group_state";

/// The number in front of the key, and the version in front of the value.
const SNAPSHOT: i16 = 0;
const VERSION: i16 = 0;
/// Kafka has no such record.
const PAGE: i16 = 1000;

pub(crate) struct State(StateStore);

/// [`PAGE`], the group, the partition and the number of the page.
type PageKey = ((i16, GroupId), (TopicPartition, i64));

pub(crate) fn options(config: &Config) -> Options {
    let segment_bytes: u64 =
        config.setting_or("share.coordinator.state.topic.segment.bytes", 100 << 20);
    let in_sync_min: i16 = config.setting_or("share.coordinator.state.topic.min.isr", 2);
    let topic_configs = [
        ("cleanup.policy", "compact".to_owned()),
        ("compression.type", "producer".to_owned()),
        ("min.insync.replicas", in_sync_min.to_string()),
        ("segment.bytes", segment_bytes.to_string()),
    ];
    Options {
        partitions: config.setting_or("share.coordinator.state.topic.num.partitions", 50),
        replication_factor: config
            .setting_or("share.coordinator.state.topic.replication.factor", 3),
        topic_configs: topic_configs
            .map(|(key, value)| (key.to_owned(), value))
            .into(),
        append_timeout: config
            .millis_or("share.coordinator.write.timeout.ms", Duration::from_secs(5)),
        sweep_every: Duration::from_secs(600),
    }
}

impl Machine for State {
    const TOPIC: &'static str = TOPIC;

    type Settings = ();
    type Command = Command;
    type Reply = Reply;

    fn new((): &()) -> Self {
        Self(StateStore::default())
    }

    fn load(&mut self, record: &batch::Record, _: Option<Producer>) -> Result<(), Unreadable> {
        let key = record.key.clone().ok_or("the record has no key")?;
        if let Some(((PAGE, group), (partition, number))) = PageKey::decode(key.clone()) {
            let page = match record.value.clone() {
                Some(value) => {
                    <(i16, Page)>::decode(value)
                        .filter(|(version, _)| *version == VERSION)
                        .ok_or("a page is malformed or of a later version")?
                        .1
                }
                None => Page::removal(number),
            };
            self.0.apply_page(group, partition, page);
            return Ok(());
        }
        self.0.apply(decode(key, record.value.clone())?);
        Ok(())
    }

    fn lead(&mut self, step: &mut Step<Self>) {
        let image = step.image();
        self.write(
            self.0.removals(|topic| !image.topics.contains_key(&topic)),
            step,
        );
    }

    fn run(&mut self, group: &Arc<str>, ticket: Ticket, command: Command, step: &mut Step<Self>) {
        let (records, reply) = self.0.decide(group, command, step.now_ms());
        self.write(records, step);
        step.reply(ticket, reply);
    }

    fn forget(&mut self, gone: &Gone, step: &mut Step<Self>) {
        self.write(
            self.0
                .removals(|topic| gone.iter().any(|(_, id)| *id == topic)),
            step,
        );
    }
}

impl State {
    fn write(&mut self, records: Vec<Record>, step: &mut Step<Self>) {
        for record in records {
            match encode(&record) {
                Ok((key, value)) => {
                    for page in &record.pages {
                        let key: PageKey = (
                            (PAGE, record.group.clone()),
                            (record.partition, page.number()),
                        );
                        step.write(
                            &key.encode(),
                            (page.records > 0)
                                .then(|| (VERSION, page.clone()).encode())
                                .as_deref(),
                        );
                    }
                    step.write(&key, value.as_deref());
                    self.0.apply(record);
                }
                // Only the group id can be too long, and the group coordinator has stored it in the same form.
                Err(error) => tracing::error!(%error, "a record of share state cannot be encoded"),
            }
        }
    }
}

fn encode(record: &Record) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    let key = wire::Key {
        group_id: Str::from(&*record.group),
        topic_id: record.partition.topic.0,
        partition: record.partition.partition,
    };
    let batch = |batch: &StateBatch| wire::StateBatch {
        first_offset: batch.first,
        last_offset: batch.last,
        delivery_state: batch.state as i8,
        delivery_count: batch.deliveries,
    };
    let value = record.entry.as_ref().map(|entry| wire::Value {
        snapshot_epoch: entry.sequence,
        state_epoch: entry.fence.state_epoch,
        leader_epoch: entry.fence.leader_epoch.0,
        start_offset: entry.stored.start,
        delivery_complete_count: i32::try_from(entry.stored.complete()).unwrap_or(i32::MAX),
        create_timestamp: entry.created_ms,
        write_timestamp: entry.written_ms,
        state_batches: entry.stored.batches.iter().map(batch).collect(),
    });
    Ok((
        prefixed::encode(SNAPSHOT, &key, VERSION)?,
        value
            .map(|value| prefixed::encode(VERSION, &value, VERSION))
            .transpose()?,
    ))
}

fn decode(key: Bytes, value: Option<Bytes>) -> Result<Record, Unreadable> {
    let key: wire::Key = prefixed::decode(key)?;
    let value: Option<wire::Value> = value.map(prefixed::decode).transpose()?;
    let batch = |batch: &wire::StateBatch| StateBatch {
        first: batch.first_offset,
        last: batch.last_offset,
        state: StoredState::from_number(batch.delivery_state),
        deliveries: batch.delivery_count,
    };
    let entry = value.map(|value| Entry {
        fence: Fence {
            state_epoch: value.state_epoch,
            leader_epoch: Epoch(value.leader_epoch),
        },
        sequence: value.snapshot_epoch,
        created_ms: value.create_timestamp,
        written_ms: value.write_timestamp,
        stored: Stored {
            start: value.start_offset,
            batches: value.state_batches.iter().map(batch).collect(),
        },
    });
    let partition = TopicPartition {
        topic: TopicId(key.topic_id),
        partition: key.partition,
    };
    Ok(Record {
        group: (*key.group_id).into(),
        partition,
        entry,
        pages: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_and_a_removal_are_read_back() {
        let partition = TopicPartition {
            topic: TopicId(uuid::Uuid::from_u128(9)),
            partition: 3,
        };
        let batch = StateBatch {
            first: 6,
            last: 8,
            state: StoredState::Acknowledged,
            deliveries: 2,
        };
        let entry = Entry {
            fence: Fence {
                state_epoch: 7,
                leader_epoch: Epoch(4),
            },
            sequence: 11,
            created_ms: 100,
            written_ms: 200,
            stored: Stored {
                start: 5,
                batches: vec![batch],
            },
        };
        for entry in [Some(entry), None] {
            let record = Record {
                group: "g".into(),
                partition,
                entry,
                pages: Vec::new(),
            };
            let (key, value) = encode(&record).unwrap();
            assert_eq!(key[..5], [0, 0, 0, 1, b'g']);
            assert_eq!(decode(key, value).unwrap(), record);
        }
    }
}
