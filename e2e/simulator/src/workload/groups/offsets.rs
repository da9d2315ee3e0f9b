//! Writes and reads the offsets of one group, and compares each read with the writes.

use std::cell::{Cell, RefCell};

use kafka_wire::ErrorCode;
use simulated_os::{time, trace};

use super::TOPIC;
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::client::kafka::group::member::is_fenced;
use crate::client::kafka::group::{Group, Identity};
use crate::client::kafka::{Error, Partition};
use crate::workload::register::Register;

pub(super) struct Offsets {
    pub(super) group: String,
    pub(super) partitions: Vec<Partition>,
    registers: RefCell<Vec<Register>>,
    /// Each commit has an offset of its own.
    commits: Cell<i64>,
}

impl Offsets {
    pub(super) fn new(group: &str, partitions: &[Partition]) -> Self {
        Self {
            group: group.to_owned(),
            partitions: partitions.to_vec(),
            registers: RefCell::new(partitions.iter().map(|_| Register::default()).collect()),
            commits: Cell::new(0),
        }
    }

    pub(super) async fn commit(
        &self,
        group: &mut Group,
        identity: &Identity,
        index: i32,
    ) -> Result<(), Error> {
        let (at, offset) = (index as usize, self.commits.replace(self.commits.get() + 1));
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
        for (index, register) in (0..).zip(self.registers.borrow_mut().iter_mut()) {
            let offset = committed.get(&index).copied();
            ensure!(
                register.admits(began, offset),
                "a group has its last commit, and no deleted one",
                "broker {broker} has {offset:?} for {} on {index}, in place of {register}",
                self.group
            );
        }
        Ok(())
    }

    pub(super) async fn read_until_answered(&self, group: &mut Group) {
        while self.read(group).await.is_err() {
            back_off().await;
        }
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        trace::note("groups", format_args!("{} answers {what}", self.group));
    }
}
