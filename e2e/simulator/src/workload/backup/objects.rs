//! Restores each topic and queue of a named point under a new name, in the running cluster.

use futures::future::join_all;
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::{Backup, CORDONED_TARGET, EARLIER_DAMAGE};
use crate::check;
use crate::client::admin::{self, Error};
use crate::client::back_off;
use crate::fault::Kind;
use crate::workload::administration::may_cordon;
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
        match self.is_loss_named_in(&problem) {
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

    /// Starts another job after one has failed. It also succeeds if the point lacks the object.
    async fn restore_object(&self, kind: &str, name: &str, from: &Copies) -> Result<(), String> {
        let new_name = format!("{name}{SUFFIX}");
        let spec = json!({"kind": kind, "name": name, "as": new_name, "backup": from.name});
        let (lacks_object, mut number) = (format!("has no {kind}"), 0);
        let mut last = String::new();
        let jobs = async {
            loop {
                let path = format!("/v1/restores/{name}-{number}");
                match admin::try_once(&self.world.cluster, "PUT", &path, &spec).await {
                    Ok(_) if self.await_job(&path, &mut last).await["state"] == "done" => break,
                    Ok(_) if self.is_cordon_named_in(&last) => {
                        check::excuse(&CORDONED_TARGET);
                        number += 1;
                    }
                    Ok(_) if self.may_fail_once() => number += 1,
                    Ok(_) => return None,
                    Err(Error::Status(404, text)) if text.contains(&lacks_object) => break,
                    Err(Error::Status(400, text)) if self.is_loss_named_in(&text) => {
                        last = text;
                        return None;
                    }
                    Err(error) => last = error.to_string(),
                }
                if self.store.is_loss_named_in(&last) && number > 1 {
                    return None;
                }
                time::sleep(random::millis(500..=4_000)).await;
            }
            Some(())
        };
        let outcome = patience::after_faults(self.world, jobs).await.flatten();
        outcome.ok_or_else(|| format!("{spec}: {last}"))
    }

    async fn await_job(&self, path: &str, last: &mut String) -> Value {
        loop {
            let job = admin::get(&self.world.cluster, path).await;
            *last = job.to_string();
            if job["state"] != "running" {
                trace::note("backup", format_args!("a restore ends as {job}"));
                return job;
            }
            back_off().await;
        }
    }

    /// Whether the text names a destroyed object, or a timeline whose points are all destroyed.
    fn is_loss_named_in(&self, text: &str) -> bool {
        let timeline = (text.split_once("has no timeline "))
            .and_then(|(_, rest)| rest.split_once(':'))
            .map(|(id, _)| format!("{id}/points/"));
        self.store.is_loss_named_in(text)
            || timeline.is_some_and(|points| self.store.has_lost_all(&points))
    }

    fn is_cordon_named_in(&self, text: &str) -> bool {
        may_cordon(&self.world.scenario) && text.contains(" is cordoned")
    }

    /// A job fails if it cannot read an object or write a disk.
    fn may_fail_once(&self) -> bool {
        use Kind::{DamagedObjects, FailingSyncs, MissingObjects};
        let mut kinds = self.world.scenario.faults.iter().map(|fault| fault.kind);
        let mut brokers = self.world.cluster.brokers.iter();
        kinds.any(|kind| matches!(kind, MissingObjects | DamagedObjects | FailingSyncs))
            || brokers.any(|broker| broker.has_had_full_disk.get())
    }
}
