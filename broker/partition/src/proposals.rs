//! Asking the cluster for another in-sync set (KIP-497).
//! What follows from its answers is decided by [`replica::Proposal`].

mod backlog;

use std::{sync::Arc, time::Duration};

use broker_metadata as metadata;
use machine::metadata::{command::Command, recovery::Request};
use model::{BrokerId, Epoch, TopicPartition};
use parking_lot::Mutex;
use replica::{Next, Proposal, Verdict};
use tokio::{runtime, time::sleep};

pub(super) use self::backlog::Ticket;
use self::backlog::{Admitted, Backlog};
use super::driver::{Job, Mailbox};

/// Pause before a proposal whose outcome is unknown is made again.
const AGAIN: Duration = Duration::from_millis(250);

/// Submits proposals of this broker's leaders.
pub(super) struct Proposals {
    pub this: BrokerId,
    pub metadata: metadata::Handle,
    pub runtime: runtime::Handle,
    backlog: Arc<Mutex<Backlog<Pending>>>,
}

/// A proposal and the driver that made it.
struct Pending {
    mailbox: Mailbox,
    partition: TopicPartition,
    partition_epoch: i32,
    proposal: Proposal,
}

impl Proposals {
    pub(super) fn new(
        this: BrokerId,
        metadata: metadata::Handle,
        runtime: runtime::Handle,
    ) -> Self {
        Self {
            this,
            metadata,
            runtime,
            backlog: Arc::new(Mutex::new(Backlog::new())),
        }
    }

    /// Asks for `in_sync`. When it is agreed on, the image says so; when not, the driver is told.
    /// Returns a ticket if the proposal waits for a batch.
    pub(super) fn submit(
        &self,
        mailbox: Mailbox,
        partition: TopicPartition,
        in_sync: Vec<BrokerId>,
        leader_epoch: Epoch,
        partition_epoch: i32,
    ) -> Option<Ticket> {
        let pending = Pending {
            mailbox,
            partition,
            partition_epoch,
            proposal: Proposal::new(partition, self.this, in_sync, leader_epoch, partition_epoch),
        };
        let may_wait = self.metadata.image().has_batched_isr_changes();
        let admitted = self.backlog.lock().admit(pending, may_wait);
        let (metadata, backlog) = (self.metadata.clone(), self.backlog.clone());
        match admitted {
            Admitted::Alone(pending) => {
                self.runtime.spawn(async move {
                    pending.submit_alone(metadata).await;
                    backlog.lock().ended_alone();
                });
                None
            }
            Admitted::First(ticket) => {
                self.runtime.spawn(submit_batches(metadata, backlog));
                Some(ticket)
            }
            Admitted::Behind(ticket) => Some(ticket),
        }
    }

    /// Asks the cluster to do without this replica. When it does, the image says so; when not, the
    /// driver is told. Asking twice does no harm, so an unknown outcome counts as not.
    pub(super) fn resign(&self, mailbox: Mailbox, partition: TopicPartition, partition_epoch: i32) {
        let (replica, metadata) = (self.this, self.metadata.clone());
        self.runtime.spawn(async move {
            let command = Command::ResignReplica {
                topic: partition.topic,
                partition: partition.partition,
                replica,
                partition_epoch,
            };
            let answer = metadata.submit(command).await;
            match Verdict::of(answer.ok()) {
                Verdict::Settled => {
                    tracing::info!(%partition, "resignation from the in-sync set answered");
                    return;
                }
                Verdict::Refused(why) => {
                    tracing::debug!(%partition, why, "cannot leave the in-sync set");
                }
                Verdict::Unknown => {}
            }
            mailbox.send(Job::ResignationRefused {
                partition,
                partition_epoch,
            });
        });
    }
}

impl Pending {
    async fn submit_alone(mut self, metadata: metadata::Handle) {
        let partition = self.partition;
        loop {
            let answer = metadata.submit(self.proposal.command()).await.ok();
            let verdict = Verdict::of(answer);
            let next = self.proposal.answered(verdict, &metadata.image());
            match next {
                Next::Done => return tracing::info!(%partition, "in-sync set answered"),
                Next::Refuse(why) => {
                    tracing::debug!(%partition, why = why.as_str(), "in-sync set was refused");
                    return self.mailbox.send(Job::ProposalRefused {
                        partition,
                        partition_epoch: self.partition_epoch,
                    });
                }
                Next::Again => sleep(AGAIN).await,
            }
            if self.mailbox.is_closed() {
                return;
            }
        }
    }
}

/// Submits one batch at a time until nothing waits. A proposal that its batch leaves open is repeated alone.
async fn submit_batches(metadata: metadata::Handle, backlog: Arc<Mutex<Backlog<Pending>>>) {
    loop {
        let Some(mut batch) = backlog.lock().next_batch() else {
            return;
        };
        batch.retain(|pending| !pending.mailbox.is_closed());
        if batch.is_empty() {
            continue;
        }
        let changes = batch.iter().map(|one| one.proposal.change()).collect();
        let command = Command::Recovery(Request::AlterPartitions { changes });
        let was_answered = metadata.submit(command).await.is_ok();
        let (image, proposed) = (metadata.image(), batch.len());
        batch.retain_mut(|one| one.proposal.is_open_after(was_answered, &image));
        let partitions = proposed - batch.len();
        tracing::info!(partitions, "in-sync sets answered");
        for pending in batch {
            tokio::spawn(pending.submit_alone(metadata.clone()));
        }
    }
}
