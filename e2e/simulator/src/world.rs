//! The shared state of the workloads and the faults of one run.

use std::cell::Cell;
use std::path::PathBuf;
use std::rc::Rc;

use simulated_os::{Changes, trace};

use crate::cluster::Cluster;
use crate::scenario::Scenario;
use crate::store::Store;

pub(crate) struct World {
    pub(crate) scenario: Scenario,
    pub(crate) cluster: Rc<Cluster>,
    /// Only if a workload needs one.
    pub(crate) store: Option<Rc<Store>>,
    /// The `millrace` binary.
    pub(crate) binary: PathBuf,
    /// Has a folder for each host.
    pub(crate) directory: PathBuf,
    phase: Cell<Phase>,
    have_faults_ended: Cell<bool>,
    prolongations: Cell<u32>,
    changes: Changes,
}

/// Keeps the run in [`Phase::Load`] until it is dropped.
#[must_use]
pub(crate) struct Prolongation<'a>(&'a World);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// Clients work, and faults strike.
    Load,
    /// Each fault has ended. Clients finish what they have begun, and the cluster must heal.
    Healing,
    /// The cluster has reported full health. The workloads read everything back.
    Reading,
}

impl World {
    pub(crate) fn new(
        scenario: Scenario,
        cluster: Rc<Cluster>,
        binary: PathBuf,
        directory: PathBuf,
    ) -> Self {
        let (phase, changes) = (Cell::new(Phase::Load), Changes::default());
        let store = scenario.has_store().then(|| Store::start(&cluster));
        Self {
            scenario,
            cluster,
            store,
            binary,
            directory,
            phase,
            have_faults_ended: Cell::default(),
            prolongations: Cell::default(),
            changes,
        }
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.phase.get() == Phase::Load
    }

    pub(crate) async fn await_phase(&self, phase: Phase) {
        self.changes.until(|| self.phase.get() >= phase).await;
    }

    /// For a workload that makes a fault of its own. `None` once the drawn faults have ended.
    pub(crate) fn prolong_load(&self) -> Option<Prolongation<'_>> {
        (!self.have_faults_ended.get()).then(|| {
            self.prolongations.update(|count| count + 1);
            Prolongation(self)
        })
    }

    /// After the drawn faults: waits for the end of the workloads' own.
    pub(crate) async fn await_last_fault(&self) {
        self.have_faults_ended.set(true);
        self.changes.until(|| self.prolongations.get() == 0).await;
    }

    pub(crate) fn enter(&self, phase: Phase) {
        trace::note("run", format_args!("the phase {phase:?} begins"));
        self.phase.set(phase);
        self.changes.notify();
    }
}

impl Drop for Prolongation<'_> {
    fn drop(&mut self) {
        self.0.prolongations.update(|count| count - 1);
        self.0.changes.notify();
    }
}
