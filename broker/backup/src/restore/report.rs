//! Each broker's report of its part in restores.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use archive::Store;
use broker_peer::{Encode as _, Json, Mesh, Service};
use machine::metadata::restore::standby::Step;
use machine::metadata::restore::tiers::Stored;
use model::BrokerId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
const LISTING_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Serialize, Deserialize)]
enum Question {
    Report,
    /// The answer is `Result<Vec<Uuid>, String>`: the timelines in the store that the broker restores from.
    Timelines,
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::Restore;
    type Codec = Json;
}

pub(super) type Reports = BTreeMap<BrokerId, Report>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Report {
    /// The broker epoch.
    pub(super) epoch: i64,
    /// Set while the broker waits for a restore of the cluster with these keys.
    pub(super) keys: Option<String>,
    /// The reason for which it cannot prepare that restore.
    pub(super) problem: Option<String>,
    /// Only other keys end that problem.
    #[serde(default)]
    pub(super) needs_edit: bool,
    /// The store of keys that this broker ignores, because the cluster had data before them.
    pub(super) ignored: Option<String>,
    /// The broker has no store, so it carries out no job.
    pub(super) lacks_store: bool,
    /// By the id of an attempt, of a step, of a new topic, or of a filling.
    pub(super) work: BTreeMap<Uuid, Progress>,
    /// Set once the broker of a standby has read its disk.
    pub(super) held_steps: Option<HeldSteps>,
    /// The last failure of that broker, until it has made a step.
    pub(super) fault: Option<String>,
    /// The keys, if they have `millrace.restore.follow`. They are also reported while the broker serves.
    pub(super) follows: Option<String>,
    /// The reason for which the controller does not fail the cluster back.
    pub(super) failback: Option<String>,
    /// The controller's warning that the primary still runs after a fail-over.
    pub(super) former_primary: Option<String>,
    /// The handover for which this broker has sent its clients away.
    pub(super) rests: Option<u64>,
}

/// The timelines that this broker sees in the store of the restore.
pub(super) async fn timelines_of(mesh: &Mesh, broker: BrokerId) -> Result<Vec<Uuid>, String> {
    let asked = mesh.ask_within(broker, &Question::Timelines, LISTING_TIMEOUT);
    let answer = asked
        .await
        .unwrap_or_else(|unanswered| Err(unanswered.to_string()));
    answer.map_err(|error| format!("broker {broker} has not listed the store: {error}"))
}

/// The steps of a standby that one broker has on its disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HeldSteps {
    pub(super) held: Option<Uuid>,
    /// It lies beside the held one.
    pub(super) fetched: Option<Uuid>,
    /// Of the held point.
    pub(super) time_ms: Option<i64>,
    pub(super) bytes: u64,
    /// Of the newer step.
    pub(super) is_final: bool,
    /// The broker cannot stage the image, because no starting broker has some log.
    pub(super) lacks_logs: bool,
}

impl HeldSteps {
    pub(super) fn has(&self, step: &Step) -> bool {
        [self.held, self.fetched].contains(&Some(step.id))
    }

    pub(super) fn newest(&self) -> Option<Uuid> {
        self.fetched.or(self.held)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Progress {
    pub(super) bytes: u64,
    /// The size of the fresh logs in a standby's step.
    pub(super) bytes_total: u64,
    pub(super) messages: u64,
    /// Copied within the store.
    pub(super) slab_bytes: u64,
    /// The partitions whose slabs this broker has copied. Set with `is_done`.
    pub(super) stored: Vec<Stored>,
    pub(super) is_done: bool,
    /// The last try has failed. A `problem` alone may be a request that is being repeated.
    pub(super) has_failed: bool,
    pub(super) problem: Option<String>,
}

/// Holds this broker's report, and sends it to the brokers that ask. Cheap to clone.
#[derive(Clone)]
pub(super) struct Reporter(Arc<Mutex<Shared>>);

struct Shared {
    report: Report,
    /// The store that is being read. It retries for minutes before a request fails.
    store: Option<Store>,
}

/// Keeps one piece of work in the report until it is dropped.
pub(super) struct Tracked {
    reporter: Reporter,
    id: Uuid,
}

impl Reporter {
    pub(super) fn new(epoch: i64, keys: Option<String>) -> Self {
        let report = Report {
            epoch,
            keys,
            ..Report::default()
        };
        let store = None;
        Self(Arc::new(Mutex::new(Shared { report, store })))
    }

    pub(super) fn serve(&self, mesh: &Mesh) {
        let reporter = self.clone();
        mesh.serve_questions(move |question: Question| {
            let reporter = reporter.clone();
            async move {
                Some(match question {
                    Question::Report => Json::encode(&reporter.report()),
                    Question::Timelines => {
                        let store = reporter.0.lock().store.clone()?;
                        let listed = store.timelines().await;
                        Json::encode(&listed.map_err(|error| error.to_string()))
                    }
                })
            }
        });
    }

    pub(super) fn edit(&self, edit: impl FnOnce(&mut Report)) {
        edit(&mut self.0.lock().report);
    }

    pub(super) fn end_waiting(&self, ignored: Option<String>) {
        let mut shared = self.0.lock();
        shared.report.ignored = ignored;
        (shared.report.keys, shared.report.problem) = (None, None);
        shared.store = None;
    }

    pub(super) fn follow(&self, store: Store) {
        self.0.lock().store = Some(store);
    }

    pub(super) fn track(&self, id: Uuid) -> Tracked {
        self.edit(|report| drop(report.work.insert(id, Progress::default())));
        let reporter = self.clone();
        Tracked { reporter, id }
    }

    fn report(&self) -> Report {
        let shared = self.0.lock();
        let mut report = shared.report.clone();
        report.lacks_store = shared.store.is_none();
        let failure = shared.store.as_ref().and_then(Store::last_failure);
        if let Some(failure) = failure.filter(|failure| !failure.is_damage()) {
            let unfinished = report.work.values_mut().filter(|work| !work.is_done);
            for problem in unfinished.map(|work| &mut work.problem) {
                problem.get_or_insert_with(|| failure.to_string());
            }
            if report.keys.is_some() && report.work.is_empty() {
                report.problem.get_or_insert_with(|| failure.to_string());
            }
        }
        report
    }
}

impl Tracked {
    pub(super) fn edit(&self, edit: impl FnOnce(&mut Progress)) {
        self.reporter
            .edit(|report| edit(report.work.entry(self.id).or_default()));
    }

    /// The work will begin again.
    pub(super) fn fail(&self, problem: String) {
        self.edit(|progress| {
            *progress = Progress {
                problem: Some(problem),
                has_failed: true,
                ..Progress::default()
            };
        });
    }
}

impl Drop for Tracked {
    fn drop(&mut self) {
        self.reporter
            .edit(|report| drop(report.work.remove(&self.id)));
    }
}

/// The reports of the brokers that answer.
pub(super) async fn gather(mesh: &Mesh) -> Reports {
    let answers: Vec<(BrokerId, Report)> = mesh.ask_all(&Question::Report, ANSWER_TIMEOUT).await;
    answers.into_iter().collect()
}

/// The lives of `brokers`, if each of them has done `work`.
pub(super) fn all_done(
    reports: &Reports,
    work: Uuid,
    brokers: impl IntoIterator<Item = BrokerId>,
) -> Option<Vec<(BrokerId, i64)>> {
    let life = |id| {
        let report = reports.get(&id)?;
        let is_done = report.work.get(&work)?.is_done;
        is_done.then_some((id, report.epoch))
    };
    brokers.into_iter().map(life).collect()
}
