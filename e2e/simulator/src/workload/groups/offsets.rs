//! Writes and reads the offsets of one group, and compares each read with the writes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use kafka_wire::ErrorCode;
use simulated_os::{time, trace};

use super::TOPIC;
use crate::check::{self, Excuse, ensure};
use crate::client::back_off;
use crate::client::kafka::group::member::is_fenced;
use crate::client::kafka::group::{Group, Identity};
use crate::client::kafka::{Error, Partition};
use crate::workload::register::Register;
use crate::workload::staleness::Staleness;

pub(super) const FORMER_COORDINATOR: Excuse = Excuse {
    name: "a former coordinator lacks the first writes of its successor",
    page: "internals/cluster.md",
    words: "Until it notices the silence, it can answer with an offset that its successor has replaced",
};

pub(super) struct Offsets {
    pub(super) group: String,
    pub(super) partitions: Vec<Partition>,
    registers: RefCell<Vec<Register>>,
    /// Each commit has an offset of its own.
    commits: Cell<i64>,
    /// The last time at which an answer of each broker was up to date.
    current: RefCell<BTreeMap<i32, Duration>>,
    staleness: Rc<Staleness>,
}

impl Offsets {
    pub(super) fn new(group: &str, partitions: &[Partition], staleness: &Rc<Staleness>) -> Self {
        Self {
            group: group.to_owned(),
            partitions: partitions.to_vec(),
            registers: RefCell::new(partitions.iter().map(|_| Register::default()).collect()),
            commits: Cell::new(0),
            current: RefCell::default(),
            staleness: Rc::clone(staleness),
        }
    }

    pub(super) async fn commit(
        &self,
        group: &mut Group,
        identity: &Identity,
        index: i32,
    ) -> Result<(), Error> {
        let (at, offset) = (index as usize, self.commits.replace(self.commits.get() + 1));
        let broker = group.coordinator().await;
        let write = self.registers.borrow_mut()[at].begin(Some(offset));
        let outcome = group.commit(identity, &self.partitions[at], offset).await;
        let Identity { member, epoch, .. } = identity;
        self.note(format_args!(
            "the commit of {offset} on {index} by {member:?} in {epoch} with {outcome:?}"
        ));
        let register = &mut self.registers.borrow_mut()[at];
        match outcome {
            Ok(()) => {
                check::count("groups: commit");
                self.note_current(broker, time::now());
                register.confirm(write);
            }
            Err(error) if is_fenced(error) => register.refuse(write),
            Err(error) => ensure!(
                error.is_retriable() || error == Error::Code(ErrorCode::RebalanceInProgress),
                "a commit gets no fatal error",
                "{} answers {member:?} with {error:?}",
                self.group
            ),
        }
        outcome
    }

    /// The offset of one partition, or the whole group.
    pub(super) async fn delete(&self, group: &mut Group, index: Option<i32>) {
        let broker = group.coordinator().await;
        let writes: Vec<_> = (0..self.partitions.len())
            .filter(|at| index.is_none_or(|index| index as usize == *at))
            .map(|at| (at, self.registers.borrow_mut()[at].begin(None)))
            .collect();
        let outcome = match index {
            Some(index) => group.delete_offset(&self.partitions[index as usize]).await,
            None => group.delete().await,
        };
        self.note(format_args!("the deletion of {index:?} with {outcome:?}"));
        for (at, write) in writes {
            let register = &mut self.registers.borrow_mut()[at];
            match outcome {
                Ok(()) => {
                    check::count("groups: deletion");
                    self.note_current(broker, time::now());
                    register.confirm(write);
                }
                Err(Error::Code(ErrorCode::GroupIdNotFound)) => register.refuse(write),
                Err(_) => {}
            }
        }
    }

    pub(super) async fn read(&self, group: &mut Group) -> Result<(), Error> {
        let broker = group.coordinator().await;
        let began = time::now();
        let committed = group.committed(TOPIC).await?;
        let Err(detail) = self.compare(began, &committed) else {
            self.note_current(broker, began);
            return Ok(());
        };
        let detail = format!("broker {broker} has {detail}");
        trace::note("groups", &detail);
        match self
            .is_of_former_coordinator(group, broker, &committed)
            .await
        {
            true => check::excuse(&FORMER_COORDINATOR),
            false => check::fail("a group has its last commit, and no deleted one", detail),
        }
        Ok(())
    }

    fn compare(&self, began: Duration, committed: &BTreeMap<i32, i64>) -> Result<(), String> {
        for (index, register) in (0..).zip(self.registers.borrow_mut().iter_mut()) {
            let (group, offset) = (&self.group, committed.get(&index).copied());
            if !register.admits(began, offset) {
                return Err(format!(
                    "{offset:?} for {group} on {index}, in place of {register}"
                ));
            }
        }
        Ok(())
    }

    /// The answer lacks only recent writes of another broker, which does not take `broker` for the coordinator.
    async fn is_of_former_coordinator(
        &self,
        group: &mut Group,
        broker: i32,
        committed: &BTreeMap<i32, i64>,
    ) -> bool {
        let mut current = self.current.borrow().clone();
        let own = current.remove(&broker).unwrap_or_default() + Duration::from_nanos(1);
        let horizon = self.staleness.horizon(broker).max(own);
        match current.into_iter().max_by_key(|(_, at)| *at) {
            Some((successor, at)) if at >= horizon && self.compare(horizon, committed).is_ok() => {
                group.coordinator_known_to(successor).await != Some(broker)
            }
            _ => false,
        }
    }

    pub(super) async fn read_until_answered(&self, group: &mut Group) {
        while self.read(group).await.is_err() {
            back_off().await;
        }
    }

    fn note_current(&self, broker: i32, at: Duration) {
        let mut current = self.current.borrow_mut();
        let last = current.entry(broker).or_default();
        *last = at.max(*last);
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        trace::note("groups", format_args!("{} answers {what}", self.group));
    }
}
