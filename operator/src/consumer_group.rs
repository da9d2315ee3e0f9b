//! `ConsumerGroup` resources: lag into status, compared with its objective; the start, the pause and resets.

use std::collections::BTreeSet;
use std::time::Duration;

use api::admin::{self, ErrorCode, OwnedKind};
use api::client::Admin;
use crds::broker_cluster::Tenant;
use crds::cluster_ref::ClusterRef;
use crds::condition::{Finding, Summary};
use crds::consumer_group::{ConsumerGroup, ConsumerGroupStatus, LAG_WITHIN_SLO, Lag, Slo};
use crds::deletion::Origin;
use crds::group_offsets::{ResetPhase, ResetStatus};
use crds::policy::{AdoptionPolicy, DriftPolicy};

use crate::declared::{
    Applied, Cause, Declared, Gap, History, OnlyIf, Policies, Removal, Report, Surroundings,
    topic_demands,
};
use crate::error::{Doing, Error, found};
use crate::plan::{self, Facts};
use crate::tenancy::quota::Demand;
use crate::tenancy::revocation;

mod failures;
mod health;
mod offsets;
mod retention;
#[cfg(test)]
mod tests;

/// The topic that holds the offsets of all groups.
pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The state of a declared group that no client has created.
const ABSENT: &str = "Dead";

/// Wait for a group that is no longer listed: its new coordinator may still be loading it.
const HANDOVER: Duration = Duration::from_secs(15);

/// Wait for a coordinator that leads its partition but does not answer.
const ASK_AGAIN: Duration = Duration::from_secs(2);

/// The counts of failed records are in no view that the operator watches.
const RECOUNT: Duration = Duration::from_secs(30);

pub(crate) struct Observation {
    group: Option<admin::Group>,
    /// The group's coordinator did not answer, so a missing `group` proves nothing.
    is_unanswered: bool,
    offsets: Option<admin::Topic>,
    /// Those of `spec.topics` that exist.
    topics: Vec<admin::Topic>,
    /// Of `spec.reset`.
    reset: Option<ResetStatus>,
    failures: Option<admin::GroupFailures>,
    /// The reason why the failure policy is not applied yet.
    waits: Option<Cause>,
}

/// Clients make a group. The resource observes it, sets its offsets, and may delete it.
impl Declared for ConsumerGroup {
    type Seen = Observation;
    const OWNED: OwnedKind = OwnedKind::Group;
    const NOUN: &'static str = "group";
    const AFFECTS_OTHERS: bool = true;

    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    fn identity(&self) -> (&str, &str) {
        ("", self.id())
    }

    fn policies(&self) -> Policies {
        Policies {
            deletion: Some(self.spec.deletion_policy),
            adoption: AdoptionPolicy::Adopt,
            drift: DriftPolicy::Correct,
        }
    }

    fn history(&self) -> History {
        History {
            origin: Some(Origin::Adopted),
            applied_generation: None,
        }
    }

    fn set_history(_: &mut ConsumerGroupStatus, _: History) {}

    async fn look(&self, brokers: &Admin) -> Result<Observation, Error> {
        let mut topics = Vec::new();
        for name in &self.spec.topics {
            topics.extend(found(brokers.topic(name).await).doing("describe a topic")?);
        }
        let is_asked = |status: &ResetStatus| {
            self.spec
                .reset
                .as_ref()
                .is_some_and(|reset| reset.request_id == status.request_id)
        };
        let (group, is_unanswered) = match brokers.group(self.id()).await {
            Err(error) if error.code() == Some(ErrorCode::Unavailable) => (None, true),
            answer => (found(answer).doing("describe the group")?, false),
        };
        Ok(Observation {
            reset: self
                .status
                .as_ref()
                .and_then(|status| status.reset.clone())
                .filter(is_asked),
            group,
            is_unanswered,
            offsets: found(brokers.topic(OFFSETS_TOPIC).await).doing("describe a topic")?,
            failures: found(brokers.failures(self.id()).await)
                .doing("read the group's failure policy")?,
            waits: None,
            topics,
        })
    }

    async fn prepare(
        &self,
        seen: &mut Observation,
        around: Surroundings<'_>,
    ) -> Result<Option<Summary>, Error> {
        seen.waits = failures::awaited_topic(self, seen, &around).await?;
        Ok(None)
    }

    fn gap(&self, _: &Observation, _: &Facts) -> Gap {
        Gap::default()
    }

    async fn revoke(&self, namespace: &str, around: Surroundings<'_>) -> Result<(), Error> {
        let cluster = around.cluster.valid();
        let Some(cluster) = cluster.filter(|cluster| cluster.tenant(namespace).is_some()) else {
            return Ok(());
        };
        let have = found(around.brokers.failures(self.id()).await)
            .doing("read the group's failure policy")?;
        if let Some(rest) =
            have.and_then(|have| revocation::of_group(cluster, namespace, &have.policy))
        {
            let put = around.brokers.put_failure_policy(self.id(), &rest).await;
            put.doing("remove the group's foreign topics")?;
        }
        Ok(())
    }

    async fn demands(
        &self,
        seen: &Observation,
        tenant: &Tenant,
        around: Surroundings<'_>,
    ) -> Result<Vec<Demand>, Error> {
        let Some(policy) = plan::failure::policy(self) else {
            return Ok(Vec::new());
        };
        let names = plan::failure::new_topics(&policy, seen.failures.as_ref());
        topic_demands("retries", names, &policy.topics, tenant, around.brokers).await
    }

    async fn apply(
        &self,
        brokers: &Admin,
        seen: &mut Observation,
        _: &Facts,
    ) -> Result<Applied, Error> {
        let mut applied = offsets::apply(self, brokers, seen).await?;
        failures::apply(self, brokers, seen, &mut applied).await?;
        Ok(applied)
    }

    fn report(&self, observation: &Observation, _: bool) -> Report<ConsumerGroupStatus> {
        let before = ConsumerGroupStatus {
            reset: observation.reset.clone(),
            ..self.status.clone().unwrap_or_default()
        };
        let health = health::of(self.id(), observation.offsets.as_ref(), &observation.topics);
        let slo = self.spec.slo.as_ref();
        // The brokers do not list a group while it has no coordinator.
        let is_down = observation.group.is_none() && health.available == Some(false);
        if is_down || observation.is_unanswered {
            let health = if is_down {
                health
            } else {
                health::unanswered()
            };
            let unknown = slo.map(|_| health.cause.finding(LAG_WITHIN_SLO, None));
            return Report {
                status: before,
                ready: Err(health.cause.clone()),
                health,
                findings: unknown.into_iter().collect(),
                again: (!is_down).then_some(ASK_AGAIN),
            };
        }
        let seen = observe(&self.spec.topics, observation.group.as_ref());
        let lag = seen.lag.clone().map(|l| steady(l, before.lag.as_ref()));
        // The message quotes the lag of the status, so that it changes no more often than that.
        let finding = slo.map(|slo| {
            let (exact, shown) = (within(slo, seen.lag.as_ref()), within(slo, lag.as_ref()));
            if exact.reason == shown.reason {
                shown
            } else {
                exact
            }
        });
        let mut ready = match &seen.state {
            Some(state) => {
                let members = seen.members.unwrap_or_default();
                Cause::new(
                    "Observed",
                    format!("group is {state} with {members} members"),
                )
            }
            // Nobody has joined yet. The declaration itself is complete.
            None => Cause::new("NoMembersYet", "no client has joined or committed yet"),
        };
        if let Some(group) = observation
            .group
            .as_ref()
            .filter(|group| group.summary.paused)
        {
            let is_reading = group
                .membership
                .iter()
                .flat_map(|member| &member.assigned)
                .any(|topic| !topic.partitions.is_empty());
            ready.message += if is_reading {
                "; it is paused, but members still hold partitions"
            } else {
                "; it is paused"
            };
        }
        if let Some(reset) = &observation.reset {
            ready.message = format!("{}; {}", ready.message, plan::group::summary(reset));
        }
        let is_waiting = observation
            .reset
            .as_ref()
            .is_some_and(|reset| reset.phase == ResetPhase::Waiting);
        let retention = observation
            .group
            .as_ref()
            .and_then(|group| retention::of(&self.spec, group, before.retention.as_ref()));
        let safety = retention
            .as_ref()
            .map(|retention| retention::finding(&self.spec, retention));
        let handling = observation
            .failures
            .iter()
            .flat_map(|it| failures::findings(&self.spec, it, observation.group.as_ref()));
        let has_vanished = seen.state.is_none() && before.state.is_some();
        Report {
            status: ConsumerGroupStatus {
                group_id: Some(self.id().to_owned()),
                lag,
                state: seen.state,
                members: seen.members,
                uncommitted: seen.uncommitted,
                retention,
                failures: observation
                    .failures
                    .as_ref()
                    .map(|it| failures::status(it, before.failures.as_ref())),
                ..before
            },
            health,
            ready: match &observation.waits {
                Some(cause) => Err(cause.clone()),
                None if is_waiting => Err(Cause::new("ResetWaiting", ready.message)),
                None => Ok(ready),
            },
            findings: finding.into_iter().chain(safety).chain(handling).collect(),
            again: (has_vanished || is_waiting || observation.waits.is_some())
                .then_some(HANDOVER)
                .or_else(|| observation.failures.as_ref().map(|_| RECOUNT)),
        }
    }

    /// The brokers never delete a group with members.
    async fn remove(&self, brokers: &Admin, only_if: OnlyIf) -> Result<Removal, Error> {
        if only_if.empty {
            let group = found(brokers.group(self.id()).await).doing("describe the group")?;
            if group.is_some_and(|group| group.partitions.iter().any(|p| p.committed >= 0)) {
                return Ok(Removal::InUse("the group has committed offsets".to_owned()));
            }
        }
        let removal = Removal::of(brokers.delete_group(self.id()).await)?;
        if !matches!(removal, Removal::InUse(_)) {
            offsets::clear(self, brokers).await?;
            found(brokers.delete_failure_policy(self.id(), true).await)
                .doing("delete the group's failure policy")?;
        }
        Ok(removal)
    }
}

/// What is seen of a group, over the declared topics only.
#[derive(Debug, Default, PartialEq)]
struct Seen {
    state: Option<String>,
    members: Option<i32>,
    lag: Option<Lag>,
    uncommitted: Vec<String>,
}

fn observe(topics: &[String], group: Option<&admin::Group>) -> Seen {
    let Some(group) = group else {
        return Seen {
            uncommitted: topics.to_vec(),
            ..Seen::default()
        };
    };
    let declared: Vec<_> = group
        .partitions
        .iter()
        .filter(|p| topics.contains(&p.topic))
        .collect();
    let commits = declared.iter().filter(|p| p.committed >= 0);
    let committed: BTreeSet<&str> = commits.map(|p| p.topic.as_str()).collect();
    let summary = Some(&group.summary).filter(|summary| summary.state != ABSENT);
    let seconds = declared
        .iter()
        .filter_map(|p| p.lag_seconds)
        .fold(0.0, f64::max);
    #[expect(
        clippy::cast_possible_truncation,
        reason = "saturates; a lag is far below 2^53 ms"
    )]
    let millis = (seconds * 1000.0) as i64;
    Seen {
        state: summary.map(|summary| summary.state.clone()),
        members: summary.and_then(|summary| summary.members.try_into().ok()),
        lag: (!declared.is_empty()).then(|| Lag {
            records: declared.iter().filter_map(|p| p.lag_records).sum(),
            // Whole seconds: finer ones would change the status at every look.
            max_time: crds::duration::Duration::from_millis(millis / 1000 * 1000),
        }),
        uncommitted: topics
            .iter()
            .filter(|t| !committed.contains(t.as_str()))
            .cloned()
            .collect(),
    }
}

/// A lag that moved by less than a tenth stays as it was written: etcd and GitOps tools need no copy
/// of every look.
fn steady(now: Lag, before: Option<&Lag>) -> Lag {
    let close = |a: i64, b: i64| (a - b).unsigned_abs() * 10 <= b.unsigned_abs();
    match before {
        Some(b)
            if close(now.records, b.records)
                && close(now.max_time.as_millis(), b.max_time.as_millis()) =>
        {
            b.clone()
        }
        _ => now,
    }
}

fn within(slo: &Slo, lag: Option<&Lag>) -> Finding {
    let finding = |holds, reason: &str, message: String| Finding {
        kind: LAG_WITHIN_SLO,
        holds,
        reason: reason.to_owned(),
        message,
    };
    let Some(lag) = lag else {
        return finding(
            None,
            "NothingCommitted",
            "the group has committed nothing yet".into(),
        );
    };
    if let Some(max) = slo.max_lag_time
        && lag.max_time > max
    {
        return finding(
            Some(false),
            "LagTime",
            format!("{} behind, {max} allowed", lag.max_time),
        );
    }
    if let Some(max) = slo.max_lag_records
        && lag.records > max
    {
        let message = format!("{} records behind, {max} allowed", lag.records);
        return finding(Some(false), "LagRecords", message);
    }
    finding(Some(true), "WithinSLO", "lag is within spec.slo".into())
}
