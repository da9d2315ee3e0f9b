//! One reconcile of one cluster: what its parts have found and done, and the status that follows.

use std::time::Duration;

use crds::broker_cluster::{BrokerCluster, BrokerClusterStatus};
use crds::condition::{self, Finding, Summary};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;

use super::conditions;
use crate::desk::{Desk, Note};
use crate::error::Error;

/// Between reconciles while the next step can follow.
pub(super) const SOON: Duration = Duration::from_secs(2);
/// Between reconciles while the operator waits for something.
const LATER: Duration = Duration::from_secs(5);
/// Between reconciles of a cluster that is as it should be.
const STEADY: Duration = Duration::from_secs(30);

pub(super) struct Pass<'a> {
    pub(super) desk: &'a Desk,
    pub(super) object: &'a BrokerCluster,
    pub(super) now: Timestamp,
    /// False with the CRDs of 0.2.0. The API server then refuses a whole status that has a newer field.
    pub(super) has_new_crds: bool,
    /// Starts as the stored status, so a part that fails keeps its record.
    pub(super) status: BrokerClusterStatus,
    pub(super) work: Vec<Work>,
    /// Conditions other than `Ready`, `Reconciling`, `Stalled`, `Progressing` and `Paused`.
    pub(super) findings: Vec<Finding>,
    /// The state of the brokers, apart from faults. Absent if they were not observed.
    pub(super) state: Option<Summary>,
    /// The next step can follow at once.
    pub(super) more: bool,
    /// The StatefulSet has been deleted, to be created again.
    pub(super) replacing: bool,
    faults: Vec<Error>,
}

/// A change that is under way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Work {
    pub(super) reason: &'static str,
    pub(super) message: String,
    /// The spec is not in effect until this is done, so the cluster is not `Ready`.
    pub(super) required: bool,
}

impl<'a> Pass<'a> {
    pub(super) fn new(desk: &'a Desk, object: &'a BrokerCluster, has_new_crds: bool) -> Self {
        Self {
            desk,
            object,
            now: Timestamp::now(),
            has_new_crds,
            status: object.status.clone().unwrap_or_default(),
            work: Vec::new(),
            findings: Vec::new(),
            state: None,
            more: false,
            replacing: false,
            faults: Vec::new(),
        }
    }

    pub(super) fn is_paused(&self) -> bool {
        let annotation = self.object.annotations().get(condition::PAUSE);
        annotation.is_some_and(|value| value == "true")
    }

    /// Keeps an error for the status, and lets the reconcile go on.
    pub(super) fn attempt<T>(&mut self, outcome: Result<T, Error>) -> Option<T> {
        outcome.map_err(|error| self.faults.push(error)).ok()
    }

    pub(super) fn fault(&mut self, error: impl Into<Error>) {
        self.faults.push(error.into());
    }

    /// Reports work that the spec requires.
    pub(super) fn working(&mut self, reason: &'static str, message: impl Into<String>) {
        self.work.push(Work {
            reason,
            message: message.into(),
            required: true,
        });
    }

    /// The condition `kind` before this reconcile.
    pub(super) fn condition(&self, kind: &str) -> Option<&Condition> {
        self.status.conditions.iter().find(|c| c.type_ == kind)
    }

    /// Repeats the warning `kind`, if it is present and this reconcile cannot judge it.
    pub(super) fn keep_warning(&mut self, kind: &'static str) {
        let kept = self.condition(kind).map(|before| Finding {
            reason: before.reason.clone(),
            ..Finding::warning(kind, before.message.clone())
        });
        self.findings.extend(kept);
    }

    /// Logs a step that has been taken, and makes it an event.
    pub(super) async fn took(&mut self, note: Note) {
        tracing::info!(
            namespace = self.object.namespace().unwrap_or_default(),
            cluster = self.object.name_any(),
            step = note.reason,
            detail = note.message,
            "step taken"
        );
        self.more = true;
        self.desk.publish_once(self.object, note).await;
    }

    /// Writes the status, and returns the time until the next reconcile.
    pub(super) async fn conclude(mut self) -> Result<Option<Duration>, Error> {
        let faults: Vec<Summary> = self.faults.iter().map(Error::summary).collect();
        let paused = self.is_paused();
        let observed = self.state.is_some();
        let summary = conditions::summary(faults, self.state.take(), &self.work, paused);
        if !observed {
            self.findings.extend(conditions::unobserved(&self.status));
            self.keep_warning(condition::MAJORITY_COLOCATED);
            self.keep_warning(condition::SINGLE_REPLICA);
        }
        let is_degraded = |f: &Finding| f.kind == condition::DEGRADED && f.holds == Some(true);
        let degraded = self.findings.iter().any(is_degraded);
        let progressing = conditions::progressing(&summary, &self.work, degraded);
        let busy = progressing.holds == Some(true);
        self.findings.push(progressing);
        self.findings.extend(paused.then(conditions::paused));
        self.findings
            .extend(super::unconfined::warning(self.object));
        self.desk
            .conclude(self.object, self.status, &summary, self.findings)
            .await?;
        let is_transient = |fault: &Error| !matches!(fault.summary(), Summary::Stalled { .. });
        match self.faults.into_iter().find(is_transient) {
            Some(error) => Err(error),
            None if self.more => Ok(Some(SOON)),
            None if busy || matches!(summary, Summary::Reconciling { .. }) => Ok(Some(LATER)),
            None => Ok(Some(STEADY)),
        }
    }
}
