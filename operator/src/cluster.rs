//! `BrokerCluster`: the StatefulSet of brokers and all around it.
//!
//! A reconcile has two halves. The first validates the spec and applies its objects. The second looks
//! after the pods of the StatefulSet that is there: it places them in racks and takes one step of a
//! rolling restart. The second half runs and the status is written also when the first one fails.

use std::sync::Arc;
use std::time::Duration;

use api::admin;
use crds::broker_cluster::{
    ADMIN_PORT, BrokerCluster, BrokerClusterStatus, BrokerStatus, Roll, RollPhase,
};
use crds::condition::{Finding, READY, Summary};
use crds::topic::Health;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::{Resource, ResourceExt};

use crate::controller::Reconciler;
use crate::desk::{Desk, Note};
use crate::directory::is_ready;
use crate::error::{API_SERVER_REFUSED, Error};
use crate::parsed::Parsed;

mod apply;
mod build;
mod config;
mod deployed;
mod made;
mod ownership;
mod pod_check;
mod pods;
mod quorum;
mod roll;
mod trouble;
mod validated;
mod volumes;

use deployed::Deployed;
use validated::Cluster;

pub(crate) use validated::{check_name, check_resources};

/// Reason of a roll that may not go on.
const ROLL_BLOCKED: &str = "RollBlocked";
/// Between looks while something is under way.
const SOON: Duration = Duration::from_secs(2);
/// Between looks while brokers do not answer or a roll is blocked.
const LATER: Duration = Duration::from_secs(5);
/// Between looks at a cluster that is as it should be: partitions' health is not an event here.
const STEADY: Duration = Duration::from_secs(30);

pub(crate) struct Brokers {
    pub(crate) desk: Desk,
    pub(crate) image: String,
}

impl Reconciler for Brokers {
    type Kind = BrokerCluster;

    async fn reconcile(
        &self,
        parsed: Arc<Parsed<BrokerCluster>>,
    ) -> Result<Option<Duration>, Error> {
        if parsed.meta().deletion_timestamp.is_some() {
            // Everything is owned by it and goes with it.
            return Ok(None);
        }
        let client = &self.desk.client;
        let namespace = parsed.namespace().ok_or(Error::Incomplete("namespace"))?;
        let set = apply::current(client, &namespace, &parsed.name_any()).await;
        match &*parsed {
            Parsed::Valid(object) => Box::pin(self.converge(object, set)).await,
            Parsed::Invalid(invalid) => {
                let written = self.desk.refuse_invalid::<BrokerCluster>(invalid).await;
                if let Some(deployed) = set?.as_ref().map(Deployed::of) {
                    let pods = pods::list(client, &deployed).await?;
                    pods::place(client, &deployed, &pods).await?;
                }
                written.map(|()| None)
            }
        }
    }
}

/// A spec whose objects are in Kubernetes.
struct Applied {
    cluster: Cluster,
    deployed: Deployed,
    warnings: Vec<Finding>,
}

/// The pods and brokers of a deployed cluster, after one step of its roll.
struct Observed {
    status: BrokerClusterStatus,
    /// An error if placing a pod or the step failed. The status is current all the same.
    summary: Result<Summary, Error>,
    /// The next step can follow at once.
    more: bool,
    /// Absent when there is no StatefulSet, or its pods cannot be listed.
    quorum: Option<Finding>,
}

impl Brokers {
    async fn converge(
        &self,
        object: &BrokerCluster,
        set: Result<Option<StatefulSet>, Error>,
    ) -> Result<Option<Duration>, Error> {
        let (before, applied) = match set {
            Ok(set) => (
                set.as_ref().map(Deployed::of),
                Box::pin(self.apply(object, set.as_ref())).await,
            ),
            Err(error) => (None, Err(error)),
        };
        let deployed = applied
            .as_ref()
            .map_or(before.as_ref(), |a| Some(&a.deployed));
        let cluster = applied.as_ref().ok().map(|applied| &applied.cluster);
        let observed = match deployed {
            Some(deployed) => Box::pin(self.observe(object, deployed, cluster)).await,
            None => Err(Error::Incomplete("StatefulSet")),
        };
        let observed = observed.unwrap_or_else(|error| Observed {
            status: object.status.clone().unwrap_or_default(),
            summary: Err(error),
            more: false,
            quorum: None,
        });
        // A fault of the spec comes before one of the pods.
        let (outcome, mut findings) = match applied {
            Ok(applied) => (observed.summary, applied.warnings),
            Err(error) => (Err(error), Vec::new()),
        };
        findings.extend(observed.quorum);
        let summary = outcome.as_ref().map_or_else(Error::summary, Clone::clone);
        if let Some(note) = newly_blocked(object, &summary) {
            self.desk.publish(object, note).await;
        }
        self.desk
            .conclude(object, observed.status, &summary, findings)
            .await?;
        match outcome {
            Ok(_) | Err(Error::Stalled { .. }) if observed.more => Ok(Some(SOON)),
            Ok(Summary::Ready { .. }) | Err(Error::Stalled { .. }) => Ok(Some(STEADY)),
            Ok(_) => Ok(Some(LATER)),
            Err(error) => Err(error),
        }
    }

    /// Validates the spec against what exists, and applies its objects.
    async fn apply(
        &self,
        object: &BrokerCluster,
        set: Option<&StatefulSet>,
    ) -> Result<Applied, Error> {
        let client = &self.desk.client;
        let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
        // First: a name that is too long is no label value to search for either.
        check_name(&name)?;
        let made = made::find(client, &namespace, &name).await?;
        let cluster = validated::validate(object, &self.image, made)?;
        let before = set.map(Deployed::of);
        let claims = apply::claims(client, &cluster, before.as_ref()).await?;
        volumes::check(&cluster, before.map_or(0, |d| d.replicas), &claims)?;
        let mut warnings = volumes::warnings(&cluster, &claims);
        if let Some(warning) = config::warning(&cluster) {
            config::check(&cluster, &apply::running_config(client, &cluster).await?)?;
            warnings.push(warning);
        }
        let deployed = Deployed::of(&Box::pin(apply::apply(client, &cluster, set)).await?);
        Ok(Applied {
            cluster,
            deployed,
            warnings,
        })
    }

    /// `applied` is the spec, if the StatefulSet is made from it.
    async fn observe(
        &self,
        object: &BrokerCluster,
        deployed: &Deployed,
        applied: Option<&Cluster>,
    ) -> Result<Observed, Error> {
        let client = &self.desk.client;
        let pods = pods::list(client, deployed).await?;
        let placed = pods::place(client, deployed, &pods).await;
        let admin = self
            .desk
            .directory
            .admin(&deployed.namespace, &deployed.name)
            .ok();
        let seen = match &admin {
            Some(admin) => admin.cluster().await.ok(),
            None => None,
        };
        let look = roll::Look {
            client,
            object,
            cluster: deployed,
            held: applied.is_none(),
            pods: &pods,
            brokers: admin.as_ref().zip(seen.as_ref()),
        };
        let (step, stepped) = match look.step(Timestamp::now().as_millisecond()).await {
            Ok(step) => (step, Ok(())),
            Err(error) => {
                let unchanged = roll::Step {
                    roll: object.status.as_ref().and_then(|s| s.roll.clone()),
                    ..roll::Step::default()
                };
                (unchanged, Err(error))
            }
        };
        if let Some(note) = step.note {
            self.desk.publish(object, note).await;
        }
        let status = status(deployed, &pods, seen.as_ref(), step.roll);
        let outcome = async {
            placed.and(stepped)?;
            if let Some(message) = pod_check::refusal(client, deployed, &pods).await? {
                let reason = API_SERVER_REFUSED;
                return Ok(Summary::Reconciling { reason, message });
            }
            // While a pod is missing, or may be made anew as before, its configuration is unknown.
            let complete = i32::try_from(pods.len()).is_ok_and(|n| n >= deployed.replicas);
            if let Some(cluster) = applied.filter(|_| deployed.in_use && complete) {
                apply::prune(client, cluster, &pods).await?;
            }
            Ok::<_, Error>(summary(deployed, &pods, &status, seen.as_ref()))
        };
        let summary = outcome.await;
        Ok(Observed {
            status,
            summary,
            more: step.more,
            quorum: Some(quorum::finding(seen.as_ref())),
        })
    }
}

fn status(
    cluster: &Deployed,
    pods: &[Pod],
    seen: Option<&admin::Cluster>,
    roll: Option<Roll>,
) -> BrokerClusterStatus {
    let mut brokers: Vec<BrokerStatus> = pods
        .iter()
        .filter_map(|pod| {
            Some(BrokerStatus {
                id: pods::ordinal(pod)?,
                pod: pod.name_any(),
                zone: pods::rack(pod),
                ready: is_ready(pod),
            })
        })
        .collect();
    brokers.sort_by_key(|b| b.id);
    let count = |n: usize| i32::try_from(n).unwrap_or(i32::MAX);
    let service = format!("{}.{}.svc", cluster.name, cluster.namespace);
    BrokerClusterStatus {
        replicas: Some(count(pods.len())),
        ready_replicas: Some(count(brokers.iter().filter(|b| b.ready).count())),
        selector: Some(cluster.selector.clone()),
        image: cluster.image.clone(),
        kafka_bootstrap: cluster.kafka_port.map(|port| format!("{service}:{port}")),
        amqp_address: cluster.amqp_port.map(|port| format!("{service}:{port}")),
        controller_id: seen.and_then(|s| s.controller),
        health: seen.map(|s| Health {
            offline: count(s.partitions.offline),
            under_min_in_sync: count(s.partitions.under_min_isr),
            under_replicated: count(s.partitions.under_replicated),
        }),
        brokers,
        roll,
        ..BrokerClusterStatus::default()
    }
}

/// A roll that stops is worth telling, once.
fn newly_blocked(object: &BrokerCluster, summary: &Summary) -> Option<Note> {
    let Summary::Reconciling { reason, message } = summary else {
        return None;
    };
    let before = object.status.as_ref().map_or(&[][..], |s| &s.conditions);
    let known = before
        .iter()
        .any(|c| c.type_ == READY && c.reason == *reason);
    (*reason == ROLL_BLOCKED && !known).then(|| Note::warning(ROLL_BLOCKED, message))
}

fn summary(
    cluster: &Deployed,
    pods: &[Pod],
    status: &BrokerClusterStatus,
    seen: Option<&admin::Cluster>,
) -> Summary {
    let ready = status.ready_replicas.unwrap_or_default();
    let going = |reason, message| Summary::Reconciling { reason, message };
    let roll = status.roll.as_ref();
    if let Some(roll) = roll
        && matches!(roll.phase, RollPhase::Rolling | RollPhase::Blocked)
    {
        let mut message = format!(
            "{} of {} brokers run what is asked for",
            roll.done, roll.total
        );
        if !roll.waiting_for.is_empty() {
            message = format!("{message}; {}", roll.waiting_for.join("; "));
        }
        let reason = if roll.phase == RollPhase::Rolling {
            "Rolling"
        } else {
            ROLL_BLOCKED
        };
        return going(reason, message);
    }
    if ready < cluster.replicas {
        let mut message = format!("{ready} of {} brokers are ready", cluster.replicas);
        for pod in pods {
            if let Some(trouble) = trouble::of(pod, cluster.users_secret.as_deref()) {
                message.push_str(&format!("; {}: {}", pod.name_any(), trouble.words));
            }
        }
        return going("BrokersNotReady", message);
    }
    let Some(seen) = seen else {
        return going(
            "BrokersUnreachable",
            format!("no broker answers the operator at port {ADMIN_PORT}"),
        );
    };
    if seen.controller.is_none() {
        return going(
            "NoController",
            "the metadata group has no leader".to_owned(),
        );
    }
    let paused = roll.filter(|r| r.phase == RollPhase::Paused);
    match paused {
        Some(roll) => Summary::Ready {
            reason: "UpdatePaused",
            message: roll.waiting_for.join("; "),
        },
        None if !seen.growing.is_empty() => going("Growing", seen.growing.join("; ")),
        None => Summary::Ready {
            reason: "BrokersReady",
            message: format!("{ready} brokers are ready"),
        },
    }
}
