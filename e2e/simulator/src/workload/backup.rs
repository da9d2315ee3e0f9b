//! A causal chain of writes under a continuous backup, and restores of its points into further clusters.

mod chain;
mod messages;
mod objects;
pub(super) mod recovered;
mod restore;
mod standby;
mod verify;
mod writer;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use futures::future::{OptionFuture, join5};
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use self::chain::{Chain, Held};
use self::restore::{Choice, Order};
use self::standby::Standby;
use self::verify::Report;
use super::{Workload, second_cluster};
use crate::check::{self, Excuse, ensure};
use crate::client::{admin, back_off};
use crate::fault::Kind;
use crate::store::{self, Snapshot, Store};
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "backup",
    settings: &[
        store::SETTINGS[0],
        store::SETTINGS[1],
        store::SETTINGS[2],
        ("millrace.backup.enable", "true"),
        ("millrace.backup.interval.ms", "1000"),
        ("millrace.backup.window.ms", "20000"),
        ("millrace.backup.deletion.grace.ms", "4000"),
    ],
    bounds: &[
        ("millrace.backup.interval.ms", &["400", "3000"]),
        ("millrace.backup.window.ms", &["1000", "5000", "600000"]),
        ("millrace.backup.deletion.grace.ms", &["1000", "8000"]),
        ("millrace.backup.hold.ms", &["5", "200"]),
    ],
    expects: &[
        "compressed: read from chain",
        "backup: restored the newest point",
        "backup: restored a named point",
        "backup: restored to a time",
        "backup: restored a point inside the chain",
        "backup: restored single objects",
        "backup: read a restored queue",
        "backup: promoted a standby",
        "backup: a standby has taken over",
        "backup: verified",
        "store: deleted Backup",
    ],
    excuses: &[NOT_WHOLE, EARLIER_DAMAGE, UNREAD_DAMAGE, CORDONED_TARGET],
    run: |world| Box::pin(run(world)),
};

const NOT_WHOLE: Excuse = Excuse {
    name: "a point has a log as of an earlier time",
    page: "backup.md",
    words: "points go on with that log as of its last upload, and the promise does not hold between it and the others",
};
const CORDONED_TARGET: Excuse = Excuse {
    name: "the restore of a topic was to use a broker that is cordoned",
    page: "restore.md",
    words: "The restore fails if the broker is removed, or is cordoned when the copy ends",
};
const EARLIER_DAMAGE: Excuse = Excuse {
    name: "a point needs an object that a fault has destroyed",
    page: "backup.md",
    words: "Earlier points that need the object stay damaged",
};
const UNREAD_DAMAGE: Excuse = Excuse {
    name: "a new point needs an object with a flipped bit",
    page: "backup.md",
    words: "It reads those that were overwritten, and the others a few at a time",
};

const LAST_NAME: &str = "last";
const PATIENCE: Duration = Duration::from_secs(150);
/// An object stays in the store for at least an hour.
const LEAP_MS: i64 = 2 * 3_600_000;
/// The workloads whose rules hold also if all clocks leap.
const TIMELESS: [&str; 5] = ["backup", "tiering", "records", "recovery", "administration"];

struct Backup<'a> {
    world: &'a World,
    store: &'a Store,
    chain: Chain,
    /// The named backups that nobody deletes, each with the length of the chain before its request.
    named: RefCell<Vec<(String, usize)>>,
    /// The number of hosts and clusters that it has started.
    started: Cell<u8>,
}

async fn run(world: Rc<World>) {
    let backup = Backup::new(&world);
    let (.., early, standby, copies) = join5(
        writer::run(&world, &backup.chain),
        backup.name_points(),
        backup.interrupt(),
        OptionFuture::from(random::one_in(2).then(|| Standby::follow(&backup))),
        OptionFuture::from(random::one_in(2).then(|| backup.restore_objects())),
    )
    .await;
    world.await_phase(Phase::Reading).await;
    if let Some(standby) = standby {
        standby.check().await;
    }
    if let Some(copies) = copies.flatten() {
        backup.check_objects(&copies).await;
    }
    backup.leap().await;
    let status = backup.await_last_point().await;
    let last = backup.store.snapshot();
    let report = backup.restore_last(&last, &status).await;
    match early.filter(|_| random::one_in(2)) {
        Some((snapshot, status)) => {
            let report = backup.verify(&snapshot, &status).await;
            backup.restore_earlier(&snapshot, &report).await;
        }
        None => backup.restore_earlier(&last, &report).await,
    }
}

impl<'a> Backup<'a> {
    fn new(world: &'a World) -> Self {
        Self {
            world,
            store: world.store.as_ref().expect("the settings ask for a store"),
            chain: Chain::default(),
            named: RefCell::default(),
            started: Cell::default(),
        }
    }

    async fn name_points(&self) {
        let cluster = &self.world.cluster;
        for number in 0.. {
            let pause = random::millis(0..=20_000);
            time::timeout(pause, self.world.await_phase(Phase::Healing)).await;
            if !self.world.is_loading() {
                return;
            }
            let (name, acknowledged) = (format!("point-{number}"), self.chain.acknowledged());
            let path = format!("/v1/backups/{name}");
            admin::insist(cluster, "PUT", &path, &json!({})).await;
            if random::one_in(4) {
                time::sleep(random::millis(0..=5_000)).await;
                drop(admin::ask(cluster, "DELETE", &path, &Value::Null).await);
            } else {
                self.named.borrow_mut().push((name, acknowledged));
            }
        }
    }

    /// The store as the loss of the whole cluster at a drawn instant would leave it, with the last status before that.
    async fn interrupt(&self) -> Option<(Snapshot, Value)> {
        time::sleep(random::millis(0..=self.world.scenario.load_ms)).await;
        let status = admin::get(&self.world.cluster, "/v1/backup").await;
        let points = format!("{}/points/", status["timeline"].as_str()?);
        if self.store.has_lost_all(&points) {
            check::excuse(&EARLIER_DAMAGE);
            return None;
        }
        (!status["newest"].is_null()).then(|| (self.store.snapshot(), status))
    }

    /// Lets the sweeps find objects that are old enough to delete.
    async fn leap(&self) {
        let mut workloads = self.world.scenario.workloads.iter();
        if workloads.all(|name| TIMELESS.contains(&name.as_str())) && random::one_in(2) {
            trace::note("backup", format_args!("all clocks leap by {LEAP_MS} ms"));
            for broker in &self.world.cluster.brokers {
                broker.host.clock_error_ms.set(LEAP_MS);
            }
            time::sleep(random::millis(5_000..=35_000)).await;
        }
    }

    async fn await_last_point(&self) -> Value {
        if let Some(status) = time::timeout(PATIENCE, self.await_point(LAST_NAME)).await {
            return status;
        }
        let status = admin::get(&self.world.cluster, "/v1/backup").await;
        check::fail("the backup is current again after the faults", status);
        std::future::pending().await
    }

    /// Names a point, and returns the first status in which it is ready and the backup is current.
    async fn await_point(&self, name: &str) -> Value {
        let (cluster, path) = (&self.world.cluster, format!("/v1/backups/{name}"));
        admin::insist(cluster, "PUT", &path, &json!({})).await;
        loop {
            let status = admin::get(cluster, "/v1/backup").await;
            let is_taken = state_of(&status, name).is_some_and(|state| state != "pending");
            if status["state"] == "current" && is_taken {
                trace::note("backup", format_args!("the status is {status}"));
                return status;
            }
            back_off().await;
        }
    }

    async fn restore_last(&self, snapshot: &Snapshot, status: &Value) -> Report {
        let report = self.verify(snapshot, status).await;
        let is_named = random::one_in(2);
        if report.is_newest_restorable() && report.has_restorable(LAST_NAME) {
            let order = Order {
                snapshot,
                timeline: &report.timeline,
                choice: match is_named {
                    true => Choice::Named(LAST_NAME.to_owned()),
                    false => Choice::Newest,
                },
                acknowledged: self.chain.acknowledged(),
            };
            self.restore(&order).await;
        } else if snapshot.losses.has_flipped_bit && report.has_flipped_bit() {
            check::excuse(&UNREAD_DAMAGE);
        } else {
            let rule = "a backup that is current and verified can be restored";
            check::fail(rule, &report);
        }
        report
    }

    /// Restores a drawn one of the points that `verify` calls restorable.
    async fn restore_earlier(&self, snapshot: &Snapshot, report: &Report) {
        let mut choices: Vec<_> = (self.named.borrow().iter())
            .filter(|(name, _)| report.has_restorable(name))
            .map(|(name, acknowledged)| (Choice::Named(name.clone()), *acknowledged))
            .collect();
        choices.truncate(random::index(3));
        choices.extend(report.is_newest_restorable().then_some((Choice::Newest, 0)));
        if !self.has_clock_steps() {
            choices.extend(report.draw_time_ms().map(|ms| (Choice::Time(ms), 0)));
        }
        if !choices.is_empty() {
            let (choice, acknowledged) = choices.swap_remove(random::index(choices.len()));
            let timeline = &report.timeline;
            let order = Order {
                snapshot,
                timeline,
                choice,
                acknowledged,
            };
            self.restore(&order).await;
        }
    }

    async fn verify(&self, snapshot: &Snapshot, status: &Value) -> Report {
        let timeline = status["timeline"].as_str().unwrap_or_default();
        let report = verify::run(self.world, self.next_number(), snapshot, timeline).await;
        let is_destroyed = |object| self.store.is_loss_named_in(object);
        if report.has_damage() && report.damaged_objects().all(is_destroyed) {
            check::excuse(&EARLIER_DAMAGE);
        } else {
            let rule = "no sweep deletes an object that a point needs";
            ensure!(!report.has_damage(), rule, "{report}");
            self.check_named(status, &report);
            check::count("backup: verified");
        }
        report
    }

    fn check_named(&self, status: &Value, report: &Report) {
        for (name, _) in self.named.borrow().iter() {
            ensure!(
                state_of(status, name) != Some("ready") || report.has_restorable(name),
                "a named backup that is ready can be restored",
                "{name} is not restorable in {report}"
            );
        }
    }

    async fn restore(&self, order: &Order<'_>) {
        let restored = restore::start(self.world, self.next_number(), order).await;
        let (point, held) = (
            &restored.point,
            self.chain.read(&restored.cluster, "").await,
        );
        second_cluster::stop(&restored.cluster);
        let time_ms = point["time_ms"].as_i64().unwrap_or_default();
        if let Choice::Time(asked_ms) = order.choice {
            let rule = "a restore takes a point at or before its time";
            ensure!(time_ms <= asked_ms, rule, "{point} is after {asked_ms}");
        }
        let is_named = matches!(order.choice, Choice::Named(_));
        let rule = "a named backup has a whole point";
        ensure!(!is_named || point["behind"]["count"] == 0, rule, "{point}");
        if self.check_point(&held, order.acknowledged, point) {
            check::count(format!("backup: restored {}", order.choice));
        }
    }

    /// Returns whether the point is whole. It follows at least `acknowledged` steps of the chain.
    fn check_point(&self, held: &Held, acknowledged: usize, point: &Value) -> bool {
        let is_whole = point["behind"]["count"] == 0;
        if !is_whole {
            check::excuse(&NOT_WHOLE);
        }
        let time_ms = point["time_ms"].as_i64().unwrap_or_default();
        let by_time = match self.has_clock_steps() {
            true => 0,
            false => self.chain.acknowledged_before(time_ms),
        };
        (self.chain).check_instant(held, acknowledged.max(by_time), point);
        is_whole
    }

    /// The time of a point is that of the controller's clock.
    fn has_clock_steps(&self) -> bool {
        let mut faults = self.world.scenario.faults.iter();
        faults.any(|fault| fault.kind == Kind::ClockStep)
    }

    fn next_number(&self) -> u8 {
        self.started.replace(self.started.get() + 1)
    }
}

fn state_of<'a>(status: &'a Value, name: &str) -> Option<&'a str> {
    let mut named = status["backups"].as_array()?.iter();
    named.find(|backup| backup["name"] == name)?["state"].as_str()
}
