//! Stands in for the leader of a topic's partitions, for simulations of its readers.

use bytes::Bytes;
use model::batch::Builder;
use model::{Offset, TopicPartition};
use tokio::sync::watch;

use super::Ends;
use super::frame::{Answer, Notice, Question};

/// Batches of one answer, so that a reader needs several reads.
const BATCHES_MAX: usize = 3;

/// Each batch has one record, so its index is its offset.
pub struct Leader(Vec<watch::Sender<Vec<Bytes>>>);

impl Leader {
    pub fn new(partitions: usize) -> Self {
        Self((0..partitions).map(|_| watch::Sender::default()).collect())
    }

    pub fn append(&self, partition: usize, value: &[u8]) {
        if let Some(log) = self.0.get(partition) {
            log.send_modify(|batches| {
                let mut batch = Builder::new(end_of(batches));
                batch.push(0, None, Some(value));
                batches.extend(batch.build());
            });
        }
    }

    /// Answers a call of [`broker_peer::Service::Leader`].
    pub fn answer(&self, request: Bytes) -> Bytes {
        let answer = Question::decode(request)
            .ok()
            .and_then(|(partition, question)| {
                let batches = self.log(partition)?.borrow();
                match question {
                    Question::Read { from, .. } => {
                        let rest = batches.get(usize::try_from(from.0).ok()?..)?;
                        Some(Answer::Read(
                            rest.iter().take(BATCHES_MAX).cloned().collect(),
                        ))
                    }
                    Question::Ends => Some(Answer::Ends(Ends {
                        start: Offset(0),
                        end: end_of(&batches),
                    })),
                    _ => None,
                }
            });
        answer.unwrap_or(Answer::Again).encode()
    }

    /// Takes the message of a reader that waits. Returns the message that wakes it, once there is more to read.
    pub async fn wake(&self, message: Bytes) -> Option<Bytes> {
        let Ok(Notice::Waiting { partition, beyond }) = Notice::decode(message) else {
            return None;
        };
        let mut log = self.log(partition)?.subscribe();
        log.wait_for(|batches| end_of(batches) > beyond)
            .await
            .ok()?;
        Some(Notice::Moved { partition }.encode())
    }

    fn log(&self, place: TopicPartition) -> Option<&watch::Sender<Vec<Bytes>>> {
        self.0.get(usize::try_from(place.partition).ok()?)
    }
}

fn end_of(batches: &[Bytes]) -> Offset {
    Offset(i64::try_from(batches.len()).unwrap_or(i64::MAX))
}
