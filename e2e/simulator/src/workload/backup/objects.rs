//! Restores each topic and queue of a named point under a new name, in the running cluster.

use futures::future::join_all;
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::{Backup, EARLIER_DAMAGE};
use crate::check;
use crate::client::admin::{self, Error};
use crate::client::back_off;
use crate::fault::Kind;
use crate::workload::{interruption, patience};

const SUFFIX: &str = "-restored";
const RULE: &str = "an object of a named backup can be restored";

/// All objects of one point are restored.
pub(super) struct Copies {
    name: String,
    /// The length of the chain before the point.
    acknowledged: usize,
}

impl Backup<'_> {
    pub(super) async fn restore_objects(&self) -> Option<Copies> {
        let copies = patience::while_loading(self.world, self.await_named()).await?;
        let objects = self.chain.objects();
        let jobs = (objects.iter()).map(|(kind, name)| self.restore_object(kind, name, &copies));
        let (world, jobs) = (self.world, join_all(jobs));
        let ended = interruption::around(world, &world.cluster, jobs).await;
        let Some(problem) = ended.into_iter().find_map(Result::err) else {
            return Some(copies);
        };
        match self.harms_objects() {
            true => check::excuse(&EARLIER_DAMAGE),
            false => check::fail(RULE, problem),
        }
        None
    }

    pub(super) async fn check_objects(&self, copies: &Copies) {
        let held = self.chain.read(&self.world.cluster, SUFFIX).await;
        (self.chain).check_instant(&held, copies.acknowledged, &json!(copies.name));
        check::count("backup: restored single objects");
    }

    async fn await_named(&self) -> Copies {
        loop {
            time::sleep(random::millis(0..=5_000)).await;
            let status = admin::get(&self.world.cluster, "/v1/backup").await;
            let mut ready = self.named.borrow().clone();
            ready.retain(|(name, _)| super::state_of(&status, name) == Some("ready"));
            if !ready.is_empty() {
                let (name, acknowledged) = random::pick(&ready).clone();
                return Copies { name, acknowledged };
            }
        }
    }

    /// It also succeeds if the point lacks the object.
    async fn restore_object(&self, kind: &str, name: &str, from: &Copies) -> Result<(), String> {
        let new_name = format!("{name}{SUFFIX}");
        let path = format!("/v1/restores/{new_name}");
        let spec = json!({"kind": kind, "name": name, "as": new_name, "backup": from.name});
        let (cluster, mut last) = (&self.world.cluster, String::new());
        let job = async {
            loop {
                match admin::try_once(cluster, "PUT", &path, &spec).await {
                    Ok(_) => break,
                    Err(Error::Status(404, text)) if text.contains(&format!("has no {kind}")) => {
                        return true;
                    }
                    Err(error) => last = error.to_string(),
                }
                time::sleep(random::millis(500..=4_000)).await;
            }
            let job = self.await_job(&path, &mut last).await;
            trace::note("backup", format_args!("a restore ends as {job}"));
            job["state"] == "done"
        };
        match patience::after_faults(self.world, job).await {
            Some(true) => Ok(()),
            _ => Err(format!("{spec}: {last}")),
        }
    }

    async fn await_job(&self, path: &str, last: &mut String) -> Value {
        loop {
            let job = admin::get(&self.world.cluster, path).await;
            *last = job.to_string();
            if job["state"] != "running" {
                return job;
            }
            back_off().await;
        }
    }

    fn harms_objects(&self) -> bool {
        let mut faults = self.world.scenario.faults.iter();
        let borrows =
            faults.any(|of| matches!(of.kind, Kind::MissingObjects | Kind::DamagedObjects));
        borrows || self.store.losses.get().has_any()
    }
}
