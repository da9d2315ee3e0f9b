//! Asks the operator for a rolling restart by `spec.update.restart`, and reads its progress. It deletes no pod itself.

use anyhow::{Context as _, Result, bail, ensure};
use crds::broker_cluster::{BrokerCluster, RollPhase, UpdateStrategy};
use crds::condition::{PAUSE, STALLED};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::{Cluster, answer, is_hidden};
use operator::cluster::RESTART;
use operator::is_paused;
use operator::is_ready;

pub enum RollProgress {
    /// What the restart does or waits for.
    Running(String),
    Done,
}

impl Cluster {
    /// The number of brokers that a restart replaces.
    ///
    /// # Errors
    /// The operator would not restart them.
    pub fn restartable(&self) -> Result<i32> {
        check(&self.object).map(|()| self.object.spec.replicas)
    }

    /// What a restart interrupts and what it would wait for now, by the brokers' verdicts.
    pub async fn restart_cost(&self) -> Result<String> {
        let admin = self.admin().await?;
        let (mut exposed, mut blocked) = (std::collections::BTreeSet::new(), Vec::new());
        for broker in 0..self.object.spec.replicas {
            let verdict = admin.verdict(broker).await?;
            exposed.extend(verdict.tolerated.iter().map(ToString::to_string));
            exposed.extend(verdict.tolerated_groups.iter().map(ToString::to_string));
            blocked.extend((!verdict.may_stop).then(|| broker.to_string()));
        }
        let mut text = String::new();
        if let Some(example) = exposed.last() {
            let count = exposed.len();
            text += &format!(
                "; partitions and quorums with too few replicas to serve meanwhile: {count}, such as {example}"
            );
        }
        if !blocked.is_empty() {
            text += &format!("; it waits until broker {} may stop", blocked.join(", "));
        }
        Ok(text)
    }

    /// Returns the new value of `spec.update.restart`.
    pub async fn restart(&self) -> Result<String> {
        let id = format!("{:.3}", Timestamp::now());
        // The uid keeps the patch from a cluster that was created anew during the confirmation.
        let patch = Patch::Merge(json!({
            "metadata": { "uid": self.object.uid() },
            "spec": { "update": { "restart": id } },
        }));
        let params = PatchParams::apply("kubectl-millrace");
        let patched = answer(
            self.api::<BrokerCluster>()
                .patch(&self.name, &params, &patch),
        )
        .await;
        patched.context("cannot set spec.update.restart")?;
        Ok(id)
    }

    /// An API server that does not answer is waited for.
    ///
    /// # Errors
    /// The cluster is gone, paused or stalled.
    pub async fn roll_progress(&self, id: &str) -> Result<RollProgress> {
        let read = async {
            let cluster = answer(self.api::<BrokerCluster>().get(&self.name)).await?;
            anyhow::Ok((Box::new(cluster), self.pods().await?))
        };
        match Box::pin(read).await {
            Ok((cluster, pods)) => check(&cluster).map(|()| progress(&cluster, &pods, id)),
            Err(error) if is_hidden(&error) => Err(error),
            Err(error) => Ok(RollProgress::Running(format!("{error:#}"))),
        }
    }
}

fn check(cluster: &BrokerCluster) -> Result<()> {
    ensure!(
        !cluster.is_stopped(),
        "the cluster is stopped; remove spec.stopped to start it"
    );
    ensure!(
        !is_paused(cluster),
        "the operator restarts no broker of a paused cluster; remove the annotation {PAUSE}"
    );
    ensure!(
        cluster.spec.update.strategy != UpdateStrategy::Paused,
        "the operator restarts no broker while spec.update.strategy is Paused; set it to Auto"
    );
    let conditions = cluster.status.iter().flat_map(|status| &status.conditions);
    let mut current = conditions.filter(|c| c.observed_generation == cluster.metadata.generation);
    if let Some(stall) = current.find(|c| c.type_ == STALLED && c.status == "True") {
        bail!(
            "the cluster is stalled ({}): {}",
            stall.reason,
            stall.message
        );
    }
    Ok(())
}

fn progress(cluster: &BrokerCluster, pods: &[Pod], id: &str) -> RollProgress {
    let status = cluster.status.as_ref();
    let status = status.filter(|status| status.observed_generation == cluster.metadata.generation);
    let Some(roll) = status.and_then(|status| status.roll.as_ref()) else {
        return RollProgress::Running("waiting for the operator".to_owned());
    };
    // A later request replaces this one.
    let id = cluster.spec.update.restart.as_deref().unwrap_or(id);
    let is_new = |pod: &&Pod| pod.annotations().get(RESTART).is_some_and(|of| of == id);
    let done = pods
        .iter()
        .filter(is_new)
        .filter(|pod| is_ready(pod))
        .count();
    if roll.phase == RollPhase::Idle && i32::try_from(done) == Ok(roll.total) {
        return RollProgress::Done;
    }
    let mut parts = vec![format!("{done} of {} restarted", roll.total)];
    parts.extend(roll.waiting_for.iter().cloned());
    if roll.waiting_for.is_empty() {
        parts.extend(roll.current.iter().map(|c| format!("restarting {}", c.pod)));
    }
    RollProgress::Running(parts.join("; "))
}
