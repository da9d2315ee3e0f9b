//! The controller's side of the backup: it acquires the timeline, writes its points, and deletes what has expired.
//!
//! Without a backup it acquires the timeline only for tiered partitions, and writes no point.

mod attempt;
mod draft;
mod expiry;
mod lateness;
mod named;
mod neighbours;
mod ownership;
mod resume;
mod verifier;
mod window;
mod writer;

use std::sync::Arc;
use std::time::Duration;

use api::admin::NAMES_MAX;
use archive::{Catalog, Store};
use broker_metadata::{TermEnd, Unavailable};
use machine::metadata::archive::{LEVEL, Request};
use machine::metadata::command::{Command, Reply};
use model::archive::{LogKey, ObjectName};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use uuid::Uuid;

use crate::Backups;
use crate::proof::Proof;
use crate::settings::Schedule;
use crate::status::has_tiered;
pub(crate) use draft::{is_excluded, name as log_name};
use ownership::Ownership;
pub(crate) use verifier::Verification;
use verifier::Verifier;
use writer::Writer;

const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// A store without a backup is probed this often.
const PROBE_INTERVAL: Duration = Duration::from_secs(300);
const WITHDRAWALS_MAX: usize = 1_000;

pub(crate) struct Controller {
    pub(crate) backups: Backups,
    pub(crate) store: Store,
    /// The store from which the cluster was restored.
    pub(crate) parent: Option<Store>,
    pub(crate) proof: Arc<Proof>,
    pub(crate) cluster_id: String,
}

/// The facts that the controller knows beyond the metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Observation {
    /// Why points cannot be written, or are not whole.
    pub(crate) problem: Option<String>,
    /// A problem that did not keep the last point from being written, such as failing slabs.
    pub(crate) lasting: Option<String>,
    /// The store has lost or damaged an object, or expired objects cannot be deleted.
    pub(crate) store_fault: Option<String>,
    pub(crate) behind: Vec<String>,
    pub(crate) behind_count: u64,
    pub(crate) incomplete_count: u64,
    /// Another cluster writes to the store. Other brokers get it as the `store_fault`.
    #[serde(skip)]
    pub(crate) neighbour: Option<String>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Observed(Arc<Mutex<Observation>>);

/// Why a writer has ended.
#[derive(Debug, thiserror::Error)]
enum Halt {
    #[error(transparent)]
    Store(archive::Error),
    #[error(
        "the object {} is {}, and later points need it; put it back, or run `millrace backup new-timeline`",
        .0.object().unwrap_or_default(),
        .0.finding()
    )]
    Damaged(archive::Error),
    #[error(transparent)]
    Metadata(#[from] Unavailable),
    #[error("{0}")]
    Refused(String),
    /// The timeline was abandoned, or another writer has added a point.
    #[error("the timeline has changed")]
    Superseded,
}

impl From<archive::Error> for Halt {
    fn from(error: archive::Error) -> Self {
        if error.is_damage() {
            Self::Damaged(error)
        } else {
            Self::Store(error)
        }
    }
}

impl Observation {
    pub(crate) fn of_problem(problem: String) -> Self {
        Self {
            problem: Some(problem),
            ..Self::default()
        }
    }
}

impl Observed {
    pub(crate) fn get(&self, store: &Store) -> Observation {
        let mut observation = self.0.lock().clone();
        let retried = || Some(store.last_failure()?.to_string());
        observation.problem = observation.problem.or_else(retried);
        observation.store_fault = observation
            .store_fault
            .or_else(|| observation.neighbour.take());
        observation
    }

    fn set_problem(&self, problem: Option<String>) {
        let mut observation = self.0.lock();
        match (&observation.problem, &problem) {
            (None, Some(problem)) => tracing::warn!(problem, "the backup has a problem"),
            (Some(_), None) => tracing::info!("the backup's problem has ended"),
            _ => {}
        }
        observation.problem = problem;
    }

    fn set_written(&self, problem: Option<String>) {
        self.0.lock().lasting.clone_from(&problem);
        self.set_problem(problem);
    }

    fn set_store_fault(&self, fault: Option<String>) {
        self.0.lock().store_fault = fault;
    }

    fn set_point(&self, catalog: &Catalog) {
        let names = catalog.behind.iter().take(NAMES_MAX);
        let mut observation = self.0.lock();
        observation.behind = names.map(|(_, name)| name.clone()).collect();
        observation.behind_count = catalog.summary.behind;
        observation.incomplete_count = catalog.summary.incomplete;
    }
}

impl Controller {
    /// Works whenever this broker is the controller.
    pub(crate) async fn run(&self) {
        let metadata = &self.backups.metadata;
        while metadata.while_controller(Box::pin(self.term())).await == TermEnd::Deposed {
            *self.backups.observed.0.lock() = Observation::default();
            *self.backups.verification.lock() = Verification::default();
        }
    }

    /// Returns when the metadata have closed.
    async fn term(&self) {
        let schedule = self.backups.settings.schedule.as_ref();
        let (mut images, ownership) = (self.backups.metadata.watch(), Ownership::new(self));
        loop {
            let is_writable = images.wait_for(|image| {
                let timeline = image.archive.timeline.as_ref();
                let here = timeline.filter(|of| of.store == self.store.identity());
                image.level >= LEVEL
                    && here.is_none_or(|of| !of.has_collided)
                    && (schedule.is_some() || has_tiered(image))
            });
            let is_open = tokio::select! {
                biased;
                is_open = async { is_writable.await.is_ok() } => is_open,
                () = self.watch_store(), if schedule.is_none() => false,
            };
            if !is_open {
                return;
            }
            let halt = match schedule {
                Some(schedule) => Box::pin(self.write(&ownership, schedule)).await,
                None => Box::pin(self.keep(&ownership)).await,
            };
            // A folder that is not mounted lacks every object.
            let halt = match halt {
                Halt::Damaged(_) => self.prove_store().await.err().unwrap_or(halt),
                halt => halt,
            };
            if let Halt::Damaged(error) = &halt {
                self.note_damage(error);
            }
            if !matches!(halt, Halt::Superseded) {
                self.backups.observed.set_problem(Some(halt.to_string()));
                sleep(RETRY_INTERVAL).await;
            }
        }
    }

    async fn write(&self, ownership: &Ownership<'_>, schedule: &Schedule) -> Halt {
        let mut writer = match Writer::begin(ownership, schedule).await {
            Ok(writer) => writer,
            Err(halt) => return halt,
        };
        let (timeline, oldest) = (writer.timeline.clone(), Mutex::default());
        let verifier = Arc::clone(&writer.verifier);
        tokio::select! {
            halt = writer.run(&oldest) => halt,
            never = Box::pin(verifier.run()) => match never {},
            halt = Box::pin(self.watch_neighbours(timeline.id(), schedule)) => halt,
            halt = expiry::run(ownership, &timeline, Some((schedule, &oldest))) => halt,
        }
    }

    /// Keeps a timeline for tiered partitions while the backup is off.
    async fn keep(&self, ownership: &Ownership<'_>) -> Halt {
        let timeline = match ownership.acquire().await {
            Ok(timeline) => timeline,
            Err(halt) => return halt,
        };
        self.backups.observed.set_store_fault(None);
        let verifier = Verifier::new(self, timeline.clone());
        tokio::select! {
            halt = expiry::run(ownership, &timeline, None) => halt,
            never = Box::pin(verifier.run()) => match never {},
            () = self.watch_store() => Halt::Superseded,
        }
    }

    /// Fails unless another broker sees this controller's objects now.
    async fn prove_store(&self) -> Result<(), Halt> {
        self.proof.ensure_now().await.map_err(Halt::Store)
    }

    async fn watch_store(&self) {
        loop {
            let problem = self.store.probe(Uuid::nil()).await.err();
            let pause = problem.as_ref().map_or(PROBE_INTERVAL, |_| RETRY_INTERVAL);
            let problem = problem.map(|error| error.to_string());
            self.backups.observed.set_problem(problem);
            sleep(pause).await;
        }
    }

    async fn record(&self, catalog: &Catalog) -> Result<(), Halt> {
        let record = Request::Record {
            timeline: catalog.summary.timeline,
            point: catalog.summary.point,
            window: catalog.window.clone(),
        };
        self.submit(record).await
    }

    async fn withdraw(&self, manifests: &[(LogKey, ObjectName)]) -> Result<(), Halt> {
        for manifests in manifests.chunks(WITHDRAWALS_MAX) {
            let manifests = manifests.to_vec();
            self.submit(Request::Withdraw { manifests }).await?;
        }
        Ok(())
    }

    async fn submit(&self, request: Request) -> Result<(), Halt> {
        let command = Command::Archive(request);
        match self.backups.metadata.submit_as_leader(command).await? {
            Reply::Refused(refusal) => Err(Halt::Refused(refusal.to_string())),
            _ => Ok(()),
        }
    }
}
