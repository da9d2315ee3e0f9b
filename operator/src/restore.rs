//! `Restore`: starts a job in the brokers once, and follows it.
//!
//! | The resource must not run again | Because |
//! |---|---|
//! | after a crash of the operator | the job's id is the resource's uid |
//! | after the brokers forget the job | the status records that it has started |
//! | after its manifest is applied to a restored cluster | the brokers have the completed job of the same request |

use api::admin::{self, RestoreJob};
use api::client::{self, Admin};
use crds::broker_cluster::BrokerCluster;
use crds::cluster_ref::ClusterRef;
use crds::condition::Summary;
use crds::restore::{Phase, Restore, RestoreStatus};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;

use crate::action::{self, Action};
use crate::declared::{
    Cause, Installation, Surroundings, is_paused, queue_demand, refusals_of, topic_demands,
};
use crate::error::{Doing, Error, found};
use crate::plan::restore::{
    RUNNING_MAX, check_owner, check_shown_topic, has_room, predecessor, report, request,
};
use crate::tenancy::Footprint;

mod turn;

/// For this long after its start, a job may be unknown to a broker that lags.
const SPREAD_SECONDS: i64 = 30;

impl Action for Restore {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    fn is_settled(&self) -> bool {
        match self.phase() {
            None | Some(Phase::Running) => false,
            Some(Phase::Planned) => self.spec.dry_run,
            Some(Phase::Completed | Phase::Failed | Phase::Cancelled) => true,
        }
    }

    fn needs_finalizer(&self) -> bool {
        !self.spec.dry_run && !self.is_settled()
    }

    async fn advance(
        &self,
        around: Surroundings<'_>,
        installation: &Installation,
    ) -> Result<(RestoreStatus, Summary), Error> {
        let id = self.uid().ok_or(Error::Incomplete("uid"))?;
        let known = found(around.brokers.restore(&id).await).doing("show the restore")?;
        let before = self.status.clone().unwrap_or_default();
        match known {
            Some(job) => Ok(report(&job)),
            None if before.phase == Some(Phase::Running) => {
                let summary = lost(&before);
                Ok((before, summary))
            }
            None if is_paused(self) => Ok((before, action::paused())),
            None => {
                let job = Box::pin(start(self, &id, around, installation)).await?;
                Ok(job.map_or_else(|| (before, queued()), |job| report(&job)))
            }
        }
    }

    async fn withdraw(&self, brokers: &Admin) -> Result<(), client::Error> {
        let id = self.uid().unwrap_or_default();
        brokers.cancel_restore(&id).await.map(drop)
    }
}

/// Returns the new job, the plan of a dry run, or an earlier job that has done the work. `None` while the namespace has no room.
async fn start(
    restore: &Restore,
    id: &str,
    around: Surroundings<'_>,
    installation: &Installation,
) -> Result<Option<RestoreJob>, Error> {
    let (brokers, asked) = (around.brokers, request(&restore.spec));
    let namespace = restore.namespace().unwrap_or_default();
    let is_tenant = (around.cluster.valid()).is_some_and(|of| of.tenant(&namespace).is_some());
    let is_at_home = restore.cluster().0 == namespace && !is_tenant;
    let permit = |job: &RestoreJob| {
        let owner = job.owner.as_ref().filter(|of| installation.can_see(of));
        match is_at_home {
            true => Ok(()),
            false => check_owner(restore, &namespace, owner),
        }
    };
    action::refuse(refusals_of(restore.uses(), &namespace, around).await?)?;
    if !restore.spec.dry_run
        && let Some(job) = done_before(&asked, brokers).await?
    {
        permit(&job)?;
        return Ok(Some(job));
    }
    let is_limited = !is_at_home && !restore.spec.dry_run;
    let turn = is_limited.then(|| turn::Turn::take(&namespace));
    if let Some(turn) = &turn {
        let jobs = brokers.restores().await.doing("list the restores")?;
        if turn.is_none() || !has_room(&jobs, &namespace) {
            return Ok(None);
        }
    }
    if !is_at_home || restore.spec.dry_run {
        let plan = brokers.put_restore(id, &asked, true).await;
        let plan = plan.doing("plan the restore")?;
        permit(&plan)?;
        if is_tenant {
            check_shown_topic(&plan)?;
        }
        if let Some(cluster) = around.cluster.valid() {
            check_quotas(&asked, cluster, &namespace, brokers).await?;
        }
        if restore.spec.dry_run {
            return Ok(Some(plan));
        }
    }
    let job = brokers.put_restore(id, &asked, false).await;
    let job = job.doing("start the restore")?;
    let name = restore.name_any();
    tracing::info!(step = "Restore", namespace, name, id, "step taken");
    Ok(Some(job))
}

fn queued() -> Summary {
    let message = format!(
        "the restore waits for others of its namespace, of which at most {RUNNING_MAX} run at once"
    );
    Cause::new("RestoreBlocked", message).reconciling()
}

/// A job of the same request counts while its object exists. One that the cluster has inherited counts for good.
/// In other cases a user has deleted the object and asks for it again.
async fn done_before(
    asked: &admin::RestoreSpec,
    brokers: &Admin,
) -> Result<Option<RestoreJob>, Error> {
    let jobs = brokers.restores().await.doing("list the restores")?;
    let Some(job) = predecessor(jobs, asked) else {
        return Ok(None);
    };
    let origin = brokers.cluster_restore().await;
    let origin = origin.doing("show the restore of the cluster")?.point;
    if origin.is_some_and(|point| job.started_ms <= Some(point.time_ms)) {
        return Ok(Some(job));
    }
    let object = match &asked.vhost {
        Some(vhost) => brokers.queue(vhost, &asked.new_name).await.map(drop),
        None => brokers.topic(&asked.new_name).await.map(drop),
    };
    Ok(found(object).doing("show the object")?.map(|()| job))
}

/// A plan does not tell the partitions, so those of the live topic count, or else one.
async fn check_quotas(
    asked: &admin::RestoreSpec,
    cluster: &BrokerCluster,
    namespace: &str,
    brokers: &Admin,
) -> Result<(), Error> {
    let Some(tenant) = cluster.tenant(namespace) else {
        return Ok(());
    };
    let demands = if asked.vhost.is_some() {
        vec![queue_demand("queue", 1, tenant, brokers).await?]
    } else {
        let (names, sources) = (vec![asked.new_name.clone()], [asked.name.clone()]);
        topic_demands("topic", names, &sources, tenant, brokers).await?
    };
    action::refuse(demands.iter().filter_map(|demand| demand.refusal(tenant)))
}

fn lost(status: &RestoreStatus) -> Summary {
    let started = status.start_time.as_ref().map(|time| time.0.as_second());
    if started.is_some_and(|at| Timestamp::now().as_second() - at < SPREAD_SECONDS) {
        return Cause::new("Restoring", "the restore has started").reconciling();
    }
    let message = "the brokers no longer know this restore, and it is not started again; if its object is missing, \
                   delete this resource and create it again";
    Cause::new("Forgotten", message).stalled()
}
