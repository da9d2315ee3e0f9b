//! Moves the producers and a group from the source to the mirror.

use std::cell::Cell;
use std::time::Duration;

use futures::future::join;
use model::Offset;
use model::batch::Builder;
use serde_json::json;
use simulated_os::{net, random, time, trace};

use super::log::{FIRST_OWN, Log};
use super::{Clusters, Link, PATH, TOPIC};
use crate::check::{self, ensure};
use crate::client::kafka::Client;
use crate::client::kafka::group::{Group, Identity};
use crate::client::{admin, back_off};
use crate::workload::interruption;
use crate::world::Phase;

const GROUP: &str = "linked-moved";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Promotion,
    /// The producers write to the mirror, also during its promotion.
    Forwarding,
    FailOver,
}

impl Ending {
    pub(super) const ALL: [Self; 3] = [Self::Promotion, Self::Forwarding, Self::FailOver];
}

impl Link<'_> {
    pub(super) async fn move_over(&self, logs: &[Log]) {
        let Clusters {
            world,
            source,
            mirror,
        } = self.clusters;
        let is_early = || time::now() < self.ends_at;
        let is_at_work = || world.is_loading() || !self.is_promoted.get();
        let committed = Cell::new(0);
        let commit = async { committed.set(self.commit(&logs[0]).await) };
        match self.ending {
            Ending::Forwarding => {
                let promotion = async {
                    commit.await;
                    time::sleep_until(self.ends_at).await;
                    self.end("promote").await;
                };
                join(self.write(mirror, logs, &is_at_work), promotion).await;
            }
            Ending::Promotion => {
                join(self.write(source, logs, &is_early), commit).await;
                self.end("promote").await;
                self.write(mirror, logs, &is_at_work).await;
            }
            Ending::FailOver => {
                let writes = join(self.write(source, logs, &is_early), commit);
                let (_, cuts) = join(writes, self.lose_source()).await;
                self.end("fail-over").await;
                drop(cuts);
                for log in logs {
                    self.find_end(log).await;
                }
                self.write(mirror, logs, &is_at_work).await;
            }
        }
        world.await_phase(Phase::Reading).await;
        self.check_offset(&logs[0], committed.get()).await;
    }

    /// The group has only this one offset, so a late request changes nothing.
    async fn commit(&self, log: &Log) -> i64 {
        let left = self.ends_at.saturating_sub(time::now());
        time::sleep(random::millis(0..=left.as_millis() as u64)).await;
        let (mut group, tool) = (Group::new(&self.clusters.source, GROUP), Identity::tool());
        let offset = log.acknowledged.get();
        while group.commit(&tool, &log.partition, offset).await.is_err() {
            back_off().await;
        }
        trace::note("links", format_args!("{GROUP} has committed {offset}"));
        offset
    }

    /// After a fail-over, the group may repeat records, and must skip none.
    async fn check_offset(&self, log: &Log, committed: i64) {
        let mut group = Group::new(&self.clusters.mirror, GROUP);
        let offset = loop {
            match group.committed(TOPIC).await {
                Ok(offsets) => break offsets.get(&log.partition.index).copied(),
                Err(_) => back_off().await,
            }
        };
        let holds = match log.own_from.get() {
            Some(end) => offset <= Some(committed.min(end)),
            None => offset == Some(committed),
        };
        let rule = "a group goes on where it was at the source";
        ensure!(holds, rule, "{GROUP} has {offset:?}, and had {committed}");
        if offset.is_some() {
            check::count("links: copied an offset");
        }
    }

    /// In some runs the source stays reachable.
    async fn lose_source(&self) -> Vec<impl Sized> {
        let Clusters { source, mirror, .. } = self.clusters;
        Client::new(mirror, "observer").describe(TOPIC).await;
        let lead = Duration::from_secs(random::within(0..=4));
        time::sleep_until(self.ends_at.saturating_sub(lead)).await;
        if random::one_in(3) {
            return Vec::new();
        }
        trace::note("links", "the source is cut off");
        let routes = source.brokers.iter().flat_map(|from| {
            (mirror.brokers.iter()).map(|to| (from.host.address, to.host.address))
        });
        routes.map(net::cut).collect()
    }

    /// Repeats the action until it succeeds, as the operator does.
    async fn end(&self, action: &str) {
        let Clusters { world, mirror, .. } = self.clusters;
        let (path, all) = (format!("{PATH}/{action}"), json!({}));
        loop {
            let status = &admin::get(mirror, PATH).await["status"];
            let rule = "a mirror of a sound source does not stop";
            ensure!(status["state"] != "stopped", rule, "{status}");
            if status["state"] == "promoted" {
                check::count(match self.ending {
                    Ending::FailOver => "links: failed over",
                    _ => "links: promoted",
                });
                return self.is_promoted.set(true);
            }
            let request = admin::try_once(mirror, "POST", &path, &all);
            if let Ok(report) = interruption::around(world, mirror, request).await {
                trace::note("links", format_args!("{action} reports {report}"));
            }
            time::sleep(random::millis(500..=4_000)).await;
        }
    }

    async fn find_end(&self, log: &Log) {
        let mut client = Client::new(&self.clusters.mirror, "producer");
        let producer = client.new_producer().await;
        let mut batch = Builder::new(Offset(0)).producer(producer.id, producer.epoch, 0);
        batch.push(time::wall_ms(), None, Some(FIRST_OWN));
        let batch = batch.build().expect("it has a record");
        match self.send(&mut client, &log.partition, batch).await {
            Ok(offset) => log.fail_over_at(offset),
            Err(error) => check::fail(
                "a mirror takes writes after its fail-over",
                format_args!("{} answers {error:?}", log.partition),
            ),
        }
    }
}
