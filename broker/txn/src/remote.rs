//! Requests between brokers: a partition leader asks a coordinator, and a coordinator sends markers to partition leaders.

use std::collections::BTreeSet;
use std::sync::Arc;

use broker_coordinator::Unavailable;
use broker_coordinator_machine::txn::{Command, Partition, Reply, TransactionalId};
use broker_peer::{Encode as _, Json};
use bytes::Bytes;
use model::batch::txn::Producer;

use crate::frame::{Request, decode_joined, encode_joined};
use crate::{Failed, Transactions};

impl Transactions {
    /// Asks the coordinator of `id`, on any broker, which of the partitions are part of the producer's transaction. With
    /// `adds` the coordinator first adds them, as transaction version 2 wants it.
    ///
    /// # Errors
    /// After [`Failed::Unavailable`] the partitions may have been added.
    pub async fn join(
        &self,
        id: TransactionalId,
        producer: Producer,
        adds: bool,
        partitions: Vec<Partition>,
    ) -> Result<Vec<bool>, Failed> {
        let coordinator = self.runtime.coordinator(&id)?;
        if coordinator == self.this {
            return self.join_here(&id, producer, adds, partitions).await;
        }
        let count = partitions.len();
        let request = Request::Join {
            id,
            producer,
            adds,
            partitions,
        };
        let reply: Result<Bytes, _> = self.mesh.ask(coordinator, &request).await;
        decode_joined(&reply.map_err(|_| Unavailable::NotAvailable)?, count)
    }

    async fn join_here(
        &self,
        id: &TransactionalId,
        producer: Producer,
        adds: bool,
        partitions: Vec<Partition>,
    ) -> Result<Vec<bool>, Failed> {
        let count = partitions.len();
        let command = match adds {
            true => Command::Add {
                producer,
                partitions,
                is_version_2: true,
            },
            false => Command::Verify {
                producer,
                partitions,
            },
        };
        Ok(match self.submit(id, command).await? {
            Reply::Verified(verified) => verified,
            Reply::Producer(_) => vec![true; count],
        })
    }

    /// The transactional ids of those producers that this broker coordinates, as JSON.
    async fn name(&self, producer_ids: Vec<i64>) -> Bytes {
        let wanted: Arc<BTreeSet<i64>> = Arc::new(producer_ids.into_iter().collect());
        let (found, _) = self
            .each(move |state| {
                let named = state.all().filter(|(_, t)| wanted.contains(&t.producer.id));
                named
                    .map(|(id, t)| (t.producer.id, id.to_string()))
                    .collect::<Vec<_>>()
            })
            .await;
        Json::encode(&found.concat())
    }

    pub(crate) async fn answer(self, request: Request) -> Option<Bytes> {
        Some(match request {
            Request::Join {
                id,
                producer,
                adds,
                partitions,
            } => encode_joined(&self.join_here(&id, producer, adds, partitions).await),
            Request::Mark { marker, partitions } => {
                self.markers.write_here(marker, &partitions).await
            }
            Request::Name(producer_ids) => self.name(producer_ids).await,
            Request::Know(producer_ids) => self.know(producer_ids).await,
        })
    }
}
