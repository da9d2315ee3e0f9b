//! A standby that follows the store under its faults, and takes over by a promotion or a fail-over.

use std::rc::Rc;
use std::time::Duration;

use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::{Backup, UNREAD_DAMAGE};
use crate::check;
use crate::client::{admin, back_off};
use crate::cluster::Cluster;
use crate::scenario::Settings;
use crate::store;
use crate::workload::{interruption, patience, second_cluster};
use crate::world::Phase;

const SUBNET: u8 = 6;
const HANDOVER: &str = "/v1/handover";
/// The other workloads wait during a handover.
const HANDOVER_MAX: Duration = Duration::from_secs(12);

pub(super) struct Standby<'a> {
    backup: &'a Backup<'a>,
    cluster: Rc<Cluster>,
    /// The steps of the chain that it must have when it serves. `None` before any order.
    acknowledged: Option<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Promotion,
    FailOver,
    /// It follows until the chain has ended.
    Late,
}

impl<'a> Standby<'a> {
    pub(super) async fn follow(backup: &'a Backup<'a>) -> Self {
        let (world, load_ms) = (backup.world, backup.world.scenario.load_ms);
        let ending = *random::pick(&[
            Ending::Promotion,
            Ending::Promotion,
            Ending::FailOver,
            Ending::Late,
        ]);
        let ends_at = time::now() + random::millis(load_ms / 3..=load_ms * 4 / 5);
        time::sleep(random::millis(0..=load_ms / 4)).await;
        let cluster = second_cluster::start(world, ("standby", SUBNET), settings(backup, ending));
        (cluster.brokers.iter()).for_each(|broker| store::give_keys(&broker.host));
        let mut standby = Self {
            backup,
            cluster,
            acknowledged: None,
        };
        standby.suffer(ends_at).await;
        let following = patience::while_loading(world, standby.await_phase("following")).await;
        match following.map(|_| ending) {
            Some(Ending::Promotion) => standby.switch().await,
            Some(Ending::FailOver) => {
                standby.acknowledged = Some(0);
                standby.take_over("fail-over").await;
            }
            Some(Ending::Late) | None => {}
        }
        standby
    }

    /// Call it when the chain has ended.
    pub(super) async fn check(self) {
        let Backup { world, chain, .. } = self.backup;
        let start = async {
            self.catch_up().await;
            self.take_over("fail-over").await;
            self.cluster.await_whole().await;
        };
        let is_serving = patience::after_faults(world, start).await.is_some();
        let status = self.status().await;
        if is_serving {
            let (held, point) = (chain.read(&self.cluster, "").await, &status["point"]);
            let acknowledged = self.acknowledged.unwrap_or(chain.acknowledged());
            if self.backup.check_point(&held, acknowledged, point) {
                check::count("backup: a standby has taken over");
            }
        } else if self.backup.store.losses.get().has_flipped_bit && !status["problem"].is_null() {
            check::excuse(&UNREAD_DAMAGE);
        } else {
            let detail = format_args!("{status} {}", self.cluster.problem.take());
            check::fail("a standby catches up, and takes over", detail);
        }
        second_cluster::stop(&self.cluster);
    }

    /// Its brokers lose their processes and their power, and one of them may lose its disk.
    async fn suffer(&self, until: Duration) {
        let mut may_lose_disk = true;
        loop {
            time::sleep_until(until.min(time::now() + random::millis(0..=15_000))).await;
            if time::now() >= until {
                return;
            }
            let broker = self.cluster.any_broker();
            let (host, _down) = (&broker.host, broker.keep_down());
            time::timeout(Duration::from_secs(1), host.disk.next_sync()).await;
            broker.kill();
            if random::one_in(4) && std::mem::take(&mut may_lose_disk) {
                trace::note("fault", format_args!("{} loses its disk", host.name));
                // A broker exits once when it finds that its disk has gone back.
                std::mem::forget(broker.permit_exits());
                host.disk.replace(None).expect("the disk can be written");
            } else if random::one_in(2) {
                trace::note("fault", format_args!("{} loses power", host.name));
                host.lose_power().expect("the disk can be written");
                host.regain_power();
            }
        }
    }

    /// The primary opens again afterwards, for the other workloads. Nobody writes to the standby.
    async fn switch(&mut self) {
        let Backup { world, chain, .. } = self.backup;
        self.acknowledged = Some(chain.acknowledged());
        let promotion = time::timeout(HANDOVER_MAX, async {
            interruption::around(world, &world.cluster, self.hand_over("POST", "final")).await;
            self.take_over("promote").await;
        });
        if let Some(Some(())) = patience::while_loading(world, promotion).await {
            self.acknowledged = Some(chain.acknowledged());
            check::count("backup: promoted a standby");
        }
        self.hand_over("DELETE", "none").await;
        // A late request may have closed the primary again.
        world.await_phase(Phase::Reading).await;
        self.hand_over("DELETE", "none").await;
    }

    async fn hand_over(&self, method: &str, phase: &str) {
        let primary = &self.backup.world.cluster;
        while !(admin::try_once(primary, method, HANDOVER, &Value::Null).await)
            .is_ok_and(|handover| handover["phase"] == phase)
        {
            back_off().await;
        }
    }

    async fn take_over(&self, order: &str) {
        let (cluster, path) = (&self.cluster, format!("/v1/standby/{order}"));
        let ordering = async {
            let mut noted = Value::Null;
            loop {
                let status = self.status().await;
                if status["phase"] == "finished" {
                    return;
                }
                let state = json!([status["phase"], status["point"], status["problem"]]);
                if state != noted {
                    trace::note("standby", format_args!("the status is {status}"));
                    noted = state;
                }
                drop(admin::try_once(cluster, "POST", &path, &Value::Null).await);
                time::sleep(random::millis(200..=1_500)).await;
            }
        };
        interruption::around(self.backup.world, cluster, ordering).await;
    }

    /// Returns when it serves, or has a point with the whole chain.
    async fn catch_up(&self) {
        let primary = self.backup.await_point("followed").await;
        let number = primary["newest"]["number"].as_u64();
        loop {
            let status = self.status().await;
            let point = &status["point"];
            let is_current =
                point["timeline"] == primary["timeline"] && point["number"].as_u64() >= number;
            if status["phase"] == "finished" || (status["phase"] == "following" && is_current) {
                return;
            }
            back_off().await;
        }
    }

    async fn await_phase(&self, phase: &str) {
        while self.status().await["phase"] != phase {
            back_off().await;
        }
    }

    async fn status(&self) -> Value {
        admin::get(&self.cluster, "/v1/restore").await
    }
}

fn settings(backup: &Backup<'_>, ending: Ending) -> Settings {
    let mut settings = vec![
        ("millrace.restore.url", store::SETTINGS[0].1),
        ("millrace.restore.endpoint", store::ENDPOINT),
        ("millrace.restore.credentials.dir", store::KEYS_FOLDER),
        ("millrace.restore.follow", "true"),
    ];
    // It then leaves tiered records in the primary's store, whose later losses would be its own.
    let url = (ending == Ending::Late && random::one_in(2)).then(|| backup.store.add_bucket());
    if let Some(url) = &url {
        settings.extend(store::SETTINGS);
        settings.push((store::SETTINGS[0].0, url));
    }
    let owned = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
    settings.into_iter().map(owned).collect()
}
