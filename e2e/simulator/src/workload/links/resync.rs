//! A source creates its topic again and again, and each time a resync discards the mirror that a group reads.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join;
use kafka_wire::messages::{delete_topics, offset_fetch};
use model::Offset;
use model::batch::Builder;
use serde_json::json;
use simulated_os::{random, time, trace};
use uuid::Uuid;

use super::Clusters;
use crate::check::{self, ensure};
use crate::client::kafka::fetch::Isolation::Uncommitted;
use crate::client::kafka::group::{Group, Identity};
use crate::client::kafka::{Client, Error, Partition};
use crate::client::{admin, back_off};
use crate::workload::{interruption, patience};

const TOPIC: &str = "recreated";
const PATH: &str = "/v1/links/second";
/// A read does not end if its topic is replaced by a shorter one.
const READ_TIME_MAX: Duration = Duration::from_secs(5);
const COMMITTED: i64 = 1;
const RESTARTS: &str = "a group starts at the first record after a resync";

struct Resyncs<'a> {
    clusters: &'a Clusters<'a>,
    partition: Partition,
}

pub(super) async fn run(clusters: &Clusters<'_>) {
    let partition = Partition {
        topic: TOPIC.into(),
        index: 0,
    };
    let (world, mut ids, mut groups) = (clusters.world, BTreeSet::new(), 0);
    let resyncs = Resyncs {
        clusters,
        partition,
    };
    let mut id = resyncs.replace_topic(None, &mut ids).await;
    clusters.link(PATH, TOPIC, "refuse").await;
    resyncs.await_copy(id).await;
    while world.is_loading() {
        groups += u32::from(random::one_in(4));
        let mut group = resyncs.commit(&mut groups).await;
        id = resyncs.replace_topic(Some(id), &mut ids).await;
        let restart = patience::after_faults(world, resyncs.await_restart(&mut group));
        let (_, restart) = join(resyncs.await_copy(id), restart).await;
        ensure!(restart.is_some(), RESTARTS, "{} has not", group.id);
        check::count("links: resynced");
        time::sleep(random::millis(0..=4_000)).await;
    }
}

impl Resyncs<'_> {
    /// The deletion names the id, so that a late request deletes no later topic.
    async fn replace_topic(&self, old: Option<Uuid>, ids: &mut BTreeSet<Uuid>) -> Uuid {
        let (source, path) = (&self.clusters.source, format!("/v1/topics/{TOPIC}"));
        let mut client = Client::new(source, "administrator");
        loop {
            if let Some(topic_id) = old {
                let name = None;
                let request = delete_topics::Request {
                    topics: vec![delete_topics::DeleteTopicState { name, topic_id }],
                    timeout_ms: 5_000,
                    ..Default::default()
                };
                drop(client.call(source.any_broker().id, 6, &request).await);
                time::sleep(random::millis(0..=*random::pick(&[0, 2_000]))).await;
            }
            drop(admin::try_once(source, "PUT", &path, &json!({"partitions": 1})).await);
            match client.try_describe(TOPIC).await {
                Some(topic) if ids.insert(topic.topic_id) => return topic.topic_id,
                _ => back_off().await,
            }
        }
    }

    /// A commit that has failed may still take effect after the resync, so another group goes on.
    async fn commit(&self, number: &mut u32) -> Group {
        loop {
            let mut group = Group::new(&self.clusters.mirror, &format!("linked-{number}"));
            let tool = Identity::tool();
            if (group.commit(&tool, &self.partition, COMMITTED).await).is_ok() {
                trace::note("links", format_args!("{} has committed", group.id));
                return group;
            }
            *number += 1;
            time::sleep(random::millis(500..=2_000)).await;
        }
    }

    async fn await_copy(&self, id: Uuid) {
        let Clusters { world, mirror, .. } = self.clusters;
        let copy = async {
            while !self.is_copied(id).await {
                if admin::get(mirror, PATH).await["status"]["state"] == "stopped" {
                    interruption::around(world, mirror, self.resync()).await;
                }
                back_off().await;
            }
        };
        if patience::after_faults(world, copy).await.is_none() {
            let link = admin::get(mirror, PATH).await;
            check::fail("a mirror equals its source after a resync", link);
        }
    }

    async fn resync(&self) {
        let (mirror, path) = (&self.clusters.mirror, format!("{PATH}/resync"));
        if let Ok(report) = admin::try_once(mirror, "POST", &path, &json!({})).await {
            trace::note("links", format_args!("the resync reports {report}"));
        }
    }

    /// Writes the topic's id to the source until that has it.
    async fn is_copied(&self, id: Uuid) -> bool {
        let value = Bytes::from(id.to_string());
        let mut source = Client::new(&self.clusters.source, "reader");
        let original = self.read(&mut source).await;
        if !original.iter().any(|(_, stored)| *stored == value) {
            let mut batch = Builder::new(Offset(0));
            batch.push(time::wall_ms(), None, Some(&value));
            let batch = batch.build().expect("it has a record");
            let _read_next_time = source.produce(&self.partition, batch).await;
            return false;
        }
        let mut mirror = Client::new(&self.clusters.mirror, "reader");
        self.read(&mut mirror).await == original
    }

    async fn read(&self, client: &mut Client) -> Vec<(i64, Bytes)> {
        let read = time::timeout(READ_TIME_MAX, client.read_all(&self.partition, Uncommitted));
        let records = read.await.into_iter().flat_map(|(_, records)| records);
        Vec::from_iter(records.map(|record| (record.offset.0, record.value.unwrap_or_default())))
    }

    /// Asks as a member does when it starts. Without an offset, that member could skip records.
    async fn await_restart(&self, group: &mut Group) {
        loop {
            match self.position(group).await {
                Ok(0) => return,
                Ok(COMMITTED) | Err(_) => back_off().await,
                Ok(other) => {
                    return check::fail(RESTARTS, format_args!("{} has {other}", group.id));
                }
            }
        }
    }

    async fn position(&self, group: &mut Group) -> Result<i64, Error> {
        let request = offset_fetch::Request {
            group_id: group.id.clone(),
            topics: Some(vec![offset_fetch::OffsetFetchRequestTopic {
                name: TOPIC.into(),
                partition_indexes: vec![self.partition.index],
            }]),
            ..Default::default()
        };
        let version = random::within(2..=7) as i16;
        let answer = group
            .call(version, &request, |answer| answer.error_code)
            .await?;
        let found = &answer.topics[0].partitions[0];
        Error::of(found.error_code).map(|()| found.committed_offset)
    }
}
