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
    changes: Changes,
}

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
            changes,
        }
    }

    pub(crate) fn is_loading(&self) -> bool {
        self.phase.get() == Phase::Load
    }

    pub(crate) async fn await_phase(&self, phase: Phase) {
        self.changes.until(|| self.phase.get() >= phase).await;
    }

    pub(crate) fn enter(&self, phase: Phase) {
        trace::note("run", format_args!("the phase {phase:?} begins"));
        self.phase.set(phase);
        self.changes.notify();
    }
}
