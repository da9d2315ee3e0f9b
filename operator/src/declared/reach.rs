//! Finds the cluster that a resource names, and a client of its brokers.

use std::sync::Arc;

use api::client::Admin;
use crds::broker_cluster::{BrokerCluster, HANDED_OVER, RestorePhase};
use crds::condition::Summary;

use super::{Cause, Health, Installation};
use crate::directory::{Directory, allows};
use crate::parsed::Parsed;

pub(crate) type Reached = (Arc<Parsed<BrokerCluster>>, Admin);

/// Why a resource cannot use its cluster.
pub(crate) struct Unreached {
    pub(crate) summary: Summary,
    pub(super) health: Health,
}

/// `own` is the namespace of the resource.
pub(crate) fn reach(
    directory: &Directory,
    installation: &Installation,
    (namespace, name): (&str, &str),
    own: &str,
) -> Result<Reached, Box<Unreached>> {
    if !installation.watches(namespace) {
        let watched = &installation.watched;
        let message = format!(
            "spec.clusterRef.namespace: this operator watches only {watched}; add {namespace} to the chart's \
             watchNamespaces, or move the resource to {namespace}"
        );
        return Err(stall("NamespaceNotWatched", message));
    }
    let Some(cluster) = directory.cluster(namespace, name) else {
        let message = format!("there is no BrokerCluster {name} in the namespace {namespace}");
        return Err(wait("ClusterNotFound", message));
    };
    if !allows(&cluster, own) {
        let message = format!(
            "spec.clusterRef.namespace: add {own} to spec.allowedNamespaces of BrokerCluster {namespace}/{name}"
        );
        return Err(stall("NamespaceNotAllowed", message));
    }
    // A paused cluster does not stop, whatever its spec says.
    let is_down = |cluster: &BrokerCluster| {
        let stop = cluster.status.as_ref().and_then(|s| s.stop.as_ref());
        stop.is_some_and(|stop| stop.is_down())
    };
    match directory.admin(namespace, name) {
        Ok(_) if cluster.valid().is_some_and(is_standby) => {
            let message = format!(
                "BrokerCluster {namespace}/{name} is a standby, and the resource is applied once it has taken over"
            );
            Err(rest("ClusterIsStandby", message))
        }
        Ok(_) if cluster.valid().is_some_and(hands_over) => {
            let message = format!("BrokerCluster {namespace}/{name} hands over to its standby");
            Err(rest("ClusterHandedOver", message))
        }
        Ok(_) if cluster.valid().is_some_and(awaits_restore) => {
            let message =
                format!("BrokerCluster {namespace}/{name} does not have the data of spec.restore");
            Err(wait("ClusterNotRestored", message))
        }
        Ok(brokers) => Ok((cluster, brokers)),
        Err(_) if cluster.valid().is_some_and(is_down) => {
            let message = format!("BrokerCluster {namespace}/{name} is stopped");
            Err(rest("ClusterStopped", message))
        }
        Err(_) => Err(wait("ClusterNotReady", format!("no broker of {name} runs"))),
    }
}

/// An object that is created in such a cluster would be empty, and would look like the restored one.
pub(crate) fn awaits_restore(cluster: &BrokerCluster) -> bool {
    let restore = cluster.status.as_ref().and_then(|of| of.restore.as_ref());
    let phase = restore.map(|restore| restore.phase);
    cluster.spec.restore.is_some()
        && !matches!(phase, Some(RestorePhase::Held | RestorePhase::Finished))
}

/// Why deleting a resource of `cluster` must delete nothing, if its data are not its own to change.
pub(crate) fn keeps_objects(cluster: &BrokerCluster) -> Option<&'static str> {
    let restore = cluster.status.as_ref().and_then(|of| of.restore.as_ref());
    let has_own_data = restore.is_some_and(|restore| restore.phase == RestorePhase::Ignored);
    if is_standby(cluster) {
        Some("its cluster is a standby, whose data belong to the primary")
    } else if hands_over(cluster) {
        Some("its cluster hands its data over to a standby")
    } else {
        (awaits_restore(cluster) && !has_own_data).then_some("its cluster is being restored")
    }
}

pub(super) fn is_standby(cluster: &BrokerCluster) -> bool {
    let restore = cluster.status.as_ref().and_then(|of| of.restore.as_ref());
    restore.is_some_and(|restore| restore.phase == RestorePhase::Following)
}

pub(crate) fn hands_over(cluster: &BrokerCluster) -> bool {
    let mut conditions = cluster.status.iter().flat_map(|of| &of.conditions);
    conditions.any(|condition| condition.type_ == HANDED_OVER)
}

/// The cluster does not serve, and is not meant to.
fn rest(reason: &'static str, message: String) -> Box<Unreached> {
    Box::new(Unreached {
        health: Health::absent(Cause::new(reason, &message)),
        summary: Summary::Stopped { reason, message },
    })
}

fn stall(reason: &'static str, message: String) -> Box<Unreached> {
    Box::new(Unreached {
        summary: Cause::new(reason, message).stalled(),
        health: Health::unknown(),
    })
}

fn wait(reason: &'static str, message: String) -> Box<Unreached> {
    let cause = Cause::new(reason, message);
    Box::new(Unreached {
        health: Health::absent(cause.clone()),
        summary: cause.reconciling(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn resources_wait_until_the_cluster_has_its_restored_data() {
        let from = json!({ "from": { "url": "s3://old" } });
        for (restore, phase, waits) in [
            (&from, None, true),
            (&from, Some("Copying"), true),
            (&from, Some("Ignored"), true),
            (&from, Some("Held"), false),
            (&Value::Null, Some("Ignored"), false),
            (&Value::Null, None, false),
        ] {
            let cluster = json!({
                "apiVersion": "millrace.dev/v1alpha1", "kind": "BrokerCluster", "metadata": { "name": "main" },
                "spec": { "storage": { "size": "1Gi" }, "restore": restore },
                "status": { "restore": phase.map(|phase| json!({ "phase": phase, "percent": 0 })) },
            });
            let cluster = serde_json::from_value(cluster).unwrap();
            assert_eq!(awaits_restore(&cluster), waits, "{restore} {phase:?}");
        }
    }

    #[test]
    fn a_cluster_deletes_nothing_while_its_data_belong_to_another() {
        let handed_over = json!([{
            "type": HANDED_OVER, "status": "True", "reason": HANDED_OVER, "message": "",
            "lastTransitionTime": "2030-01-01T00:00:00Z",
        }]);
        for (phase, conditions, keeps) in [
            ("Following", json!([]), true),
            ("Copying", json!([]), true),
            ("Finished", handed_over, true),
            ("Finished", json!([]), false),
            ("Held", json!([]), false),
            ("Ignored", json!([]), false),
        ] {
            let cluster = json!({
                "metadata": {},
                "spec": { "storage": { "size": "1Gi" }, "restore": { "from": { "url": "s3://old" }, "follow": true } },
                "status": { "restore": { "phase": phase, "percent": 0 }, "conditions": conditions },
            });
            let cluster = serde_json::from_value(cluster).unwrap();
            assert_eq!(keeps_objects(&cluster).is_some(), keeps, "{phase}");
        }
    }
}
