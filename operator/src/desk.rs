//! What the reconcilers of all kinds share: clients, and the way to tell people what happened.

use crds::condition::{
    AVAILABLE, DEGRADED, DRIFTED, Finding, PROGRESSING, RECONCILING, STALLED, Summary, WARNINGS,
};
use crds::topic::PARTITIONS_ADDED;
use k8s_openapi::api::core::v1::{ObjectReference, Pod};
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Client, Resource};

use crate::directory::Directory;
use crate::error::{API_SERVER_REFUSED, Error};
use crate::metrics::Metrics;
use crate::parsed::{Invalid, Parsed};
use crate::status::{self, Kind, Written};

/// The API server refuses an event with a longer note.
const NOTE_BYTES_MAX: usize = 1024;

/// An event to come.
pub(crate) struct Note {
    pub(crate) warning: bool,
    pub(crate) reason: &'static str,
    pub(crate) message: String,
    /// Another object that it is about. Without one, events of equal reason are counted as one.
    pub(crate) about: Option<ObjectReference>,
}

impl Note {
    pub(crate) fn normal(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            warning: false,
            reason,
            message: message.into(),
            about: None,
        }
    }

    pub(crate) fn warning(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            warning: true,
            reason,
            message: message.into(),
            about: None,
        }
    }

    /// Of what was made because it was not there; `before`: although it had been.
    pub(crate) fn made(what: &str, name: &str, before: bool) -> Self {
        if before {
            let message = format!("{what} {name} was gone and was made again, empty");
            Self::warning("Recreated", message)
        } else {
            Self::normal("Created", format!("made {what} {name}"))
        }
    }

    /// For a change in the brokers. `is_drift`: the spec had been applied, so the brokers were changed directly.
    pub(crate) fn changed(is_drift: bool, message: String) -> Self {
        Self::normal(if is_drift { "Corrected" } else { "Altered" }, message)
    }

    pub(crate) fn about(mut self, pod: Option<&Pod>) -> Self {
        self.about = pod.map(|p| p.object_ref(&()));
        self
    }
}

/// What all kinds' reconcilers share.
#[derive(Clone)]
pub(crate) struct Desk {
    pub(crate) client: Client,
    pub(crate) directory: Directory,
    pub(crate) reporter: Reporter,
    pub(crate) recorder: Recorder,
    pub(crate) metrics: Metrics,
}

impl Desk {
    /// Events tell people; failing to write one fails nothing.
    pub(crate) async fn publish(
        &self,
        object: &(impl Resource<DynamicType = ()> + Sync),
        note: Note,
    ) {
        send(&self.recorder, &object.object_ref(&()), note).await;
    }

    /// For an event that is no repeat of an earlier one. The shared recorder would keep the earlier message, and it
    /// scans all events of the last minutes for each new one.
    pub(crate) async fn publish_once(
        &self,
        object: &(impl Resource<DynamicType = ()> + Sync),
        note: Note,
    ) {
        send(&self.fresh_recorder(), &object.object_ref(&()), note).await;
    }

    fn fresh_recorder(&self) -> Recorder {
        Recorder::new(self.client.clone(), self.reporter.clone())
    }

    /// Writes the status. A new refusal or warning becomes an event.
    pub(crate) async fn conclude<K: Kind>(
        &self,
        object: &K,
        status: K::Status,
        summary: &Summary,
        findings: Vec<Finding>,
    ) -> Result<(), Error> {
        self.write(object, status, summary, findings)
            .await
            .map(drop)
    }

    /// As [`Self::conclude`]. Returns the new resource version if the status has changed.
    pub(crate) async fn write<K: Kind>(
        &self,
        object: &K,
        status: K::Status,
        summary: &Summary,
        findings: Vec<Finding>,
    ) -> Result<Option<String>, Error> {
        let mut all = summary.findings();
        all.extend(findings);
        let written = status::write(&self.client, object, status, &all).await;
        self.announce(&object.object_ref(&()), written).await
    }

    /// Marks a resource that does not deserialize as stalled.
    pub(crate) async fn refuse_invalid<K: Kind>(&self, object: &Invalid) -> Result<(), Error> {
        let summary = Summary::Stalled {
            reason: "Unreadable".to_owned(),
            message: object.error.clone(),
        };
        let mut findings = summary.findings();
        findings.extend([AVAILABLE, DEGRADED, PROGRESSING].map(|kind| Finding {
            kind,
            holds: None,
            reason: "Unreadable".to_owned(),
            message: "the operator cannot read the resource".to_owned(),
        }));
        let written = status::write_invalid::<K>(&self.client, object, &findings).await;
        let reference = Parsed::<K>::Invalid(Box::new(object.clone())).object_ref(&());
        self.announce(&reference, written).await.map(drop)
    }

    async fn announce(
        &self,
        object: &ObjectReference,
        written: Result<Written, Error>,
    ) -> Result<Option<String>, Error> {
        let Written { changed, version } = match written {
            Ok(written) => written,
            Err(error) => {
                if error.answer().is_some() {
                    let note = Note::warning(API_SERVER_REFUSED, error.chain());
                    send(&self.recorder, object, note).await;
                }
                return Err(error);
            }
        };
        for finding in changed {
            let reason = match finding.kind {
                RECONCILING if finding.reason == API_SERVER_REFUSED => API_SERVER_REFUSED,
                kind @ (STALLED | DRIFTED | PARTITIONS_ADDED) => kind,
                kind if WARNINGS.contains(&kind) => kind,
                _ => continue,
            };
            let note = Note::warning(reason, finding.message);
            send(&self.fresh_recorder(), object, note).await;
        }
        Ok(version)
    }
}

async fn send(recorder: &Recorder, object: &ObjectReference, note: Note) {
    let event = Event {
        type_: if note.warning {
            EventType::Warning
        } else {
            EventType::Normal
        },
        reason: note.reason.to_owned(),
        note: Some(crds::condition::shortened(&note.message, NOTE_BYTES_MAX)),
        action: "Reconcile".to_owned(),
        secondary: note.about,
    };
    if let Err(e) = recorder.publish(&event, object).await {
        tracing::debug!(error = %e, "event not written");
    }
}
