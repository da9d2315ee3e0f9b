//! After the faults: each transaction ends, and each replica is read.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use model::batch::Record;
use serde_json::json;
use simulated_os::time;

use super::Journal;
use crate::check::{self, Excuse};
use crate::client::kafka::fetch::Isolation::{Committed, Uncommitted};
use crate::client::kafka::{Client, Partition, topic};
use crate::client::{admin, back_off};
use crate::cluster::Cluster;

pub(crate) const FUTURE_START: Excuse = Excuse {
    name: "a transaction that began by a clock that was ahead",
    page: "durability.md",
    words: "| steps ahead for longer | follows,",
};

const HANGS: &str = "no transaction hangs";
/// Far more than a transaction's timeout, and than a broker needs to follow its clock.
const PATIENCE: Duration = Duration::from_secs(60);

/// Waits until the coordinators have ended each transaction of the journal.
pub(crate) async fn await_decided(cluster: &Cluster, journal: &Journal) {
    let deadline = time::now() + PATIENCE;
    loop {
        let listed = admin::get(cluster, "/v1/transactions?open=true").await;
        let mut all = listed["transactions"].as_array().into_iter().flatten();
        let own = all.find_map(|open| {
            let id = open["id"]
                .as_str()
                .filter(|id| id.starts_with(journal.name))?;
            Some((id, open["since_ms"].as_i64()))
        });
        match own {
            None if listed["unanswered"] == json!([]) => return,
            _ if time::now() > deadline => return check::fail(HANGS, &listed),
            Some((id, Some(since_ms))) if since_ms > time::wall_ms() + 10_000 => {
                check::excuse(&FUTURE_START);
                let path = format!("/v1/transactions/{id}/abort");
                _ = admin::try_once(cluster, "POST", &path, &json!({"since_ms": since_ms})).await;
            }
            _ => {}
        }
        back_off().await;
    }
}

/// The committed records, with `broker` as the leader.
pub(crate) async fn read_replica(
    cluster: &Rc<Cluster>,
    partition: &Partition,
    replicas: &[i32],
    broker: i32,
) -> (Range<i64>, Vec<Record>) {
    topic::make_leader(cluster, partition, replicas, broker).await;
    let (mut client, deadline) = (Client::new(cluster, "reader"), time::now() + PATIENCE);
    loop {
        let end = client.offsets(partition, Uncommitted).await.end;
        let (offsets, records) = client.read_all(partition, Committed).await;
        if offsets.end >= end {
            return (offsets, records);
        } else if time::now() > deadline {
            check::fail(
                HANGS,
                format_args!(
                    "{partition} is stable up to {} of {end} on broker {broker}",
                    offsets.end
                ),
            );
        }
        time::sleep(Duration::from_secs(3)).await;
    }
}
