//! Fills a new queue with the messages of a queue at a point.
//!
//! A filling publishes each message once. After any doubt it is replaced by another one, which has a new queue.

use std::io;
use std::sync::Arc;

use broker_queue::{Event, Message, Queues, Stats};
use futures::StreamExt as _;
use futures::stream::BoxStream;
use machine::metadata::image::Queue;
use machine::metadata::restore::job::{Job, State, Step};
use tokio::time::sleep;

use super::copy::check_room;
use super::jobs::Worker;
use super::report::Tracked;
use super::trouble::{Trouble, pause};
use super::{contents, directory, guards};
use crate::source::queue_messages;

/// Messages that wait for their confirms together.
const BATCH_MAX: u64 = 4_096;
const BATCH_BYTES_MAX: u64 = 4 << 20;

impl Worker {
    /// An error leaves the queue empty, or is a reason to fail the job.
    pub(super) async fn fill(&self, id: &str, job: &Job, tracked: &Tracked) -> Result<(), Trouble> {
        let State::Publishing {
            queue: new,
            filling: Some(filling),
        } = &job.state
        else {
            return Ok(());
        };
        let image = self.restores.0.metadata.image();
        let queue = image.indexes().queues.get(filling.queue_id).cloned();
        let messages = self.messages(job, new.from).await?;
        let published = match &queue {
            Some(queue) => publish(&self.queues, queue, messages, tracked).await,
            // The metadata fail the job.
            None => Ok((0, Stats::default())),
        };
        let step = match published {
            Ok((messages, stats)) => match job.original.as_ref().zip(queue) {
                Some((original, queue)) => {
                    let image = self.restores.0.metadata.image();
                    Step::Reinstate {
                        filling: *filling,
                        messages,
                        protection: original.protection(&image, &queue, guards::depth(&stats)),
                    }
                }
                None => Step::Filled {
                    filling: *filling,
                    messages,
                },
            },
            Err(Trouble::Passing(problem)) => {
                tracing::warn!(restore = id, %problem, "the queue is filled again");
                tracked.fail(problem);
                sleep(pause(2)).await;
                Step::Fill {
                    before: Some(*filling),
                    by: filling.by,
                    broker_epoch: filling.broker_epoch,
                }
            }
            Err(Trouble::Keys(reason) | Trouble::Damage(reason) | Trouble::Disk(reason)) => {
                Step::Fail { reason }
            }
        };
        // The caller drops this future when the step has had its effect.
        loop {
            drop(self.restores.0.metadata.submit(step.clone().of(id)).await);
            sleep(pause(0)).await;
        }
    }

    async fn messages(
        &self,
        job: &Job,
        queue_id: u64,
    ) -> Result<BoxStream<'static, io::Result<Message>>, Trouble> {
        let own = &self.restores.0;
        let timeline = self.store.timeline(job.source.timeline);
        let catalog = Arc::new(timeline.catalog(job.source.point.number).await?);
        let stored = contents::image(&self.store, &catalog).await?;
        let queue = stored.indexes().queues.get(queue_id).cloned();
        let queue = queue.ok_or_else(|| Trouble::Damage("the point lacks the queue".into()))?;
        let reserve = own.queue_config.disk_free_bytes_min;
        check_room(&self.restores, job.bytes, reserve).await?;
        let scratch = directory::scratch(&own.directory);
        Ok(queue_messages(&timeline, catalog, &queue, &scratch))
    }
}

/// Returns the number of messages, all of which the queue has, and its state.
async fn publish(
    queues: &Queues,
    queue: &Arc<Queue>,
    mut messages: BoxStream<'static, io::Result<Message>>,
    tracked: &Tracked,
) -> Result<(u64, Stats), Trouble> {
    let (mut session, mut events) = queues.open();
    session.mark_as_restoring();
    let (channel, to) = (session.open_channel(), std::slice::from_ref(queue));
    let (mut count, mut bytes) = (0, 0);
    loop {
        let (mut open, batch_end) = (0, bytes + BATCH_BYTES_MAX);
        while open < BATCH_MAX && bytes < batch_end {
            let Some(message) = messages.next().await.transpose()? else {
                break;
            };
            (open, count, bytes) = (open + 1, count + 1, bytes + message.size() as u64);
            let message = Message {
                expiration: None,
                delay_ms: None,
                stamp: None,
                ..message
            };
            session.publish(channel, Some(count), to, message);
        }
        if open == 0 {
            break;
        }
        session.flush();
        while open > 0 {
            for event in events.recv().await {
                let Event::Confirmed { confirms, .. } = event else {
                    continue;
                };
                if confirms.iter().any(|confirm| !confirm.ack) {
                    return Err(Trouble::Passing("the queue has refused a message".into()));
                }
                open = open.saturating_sub(confirms.len() as u64);
            }
        }
        tracked.edit(|of| (of.messages, of.bytes, of.problem) = (count, bytes, None));
        if session.is_blocked() {
            let problem = "a broker is short of memory or disk, so publishers are blocked";
            tracked.edit(|of| of.problem = Some(problem.to_owned()));
        }
        session.capacity().await;
    }
    match queues.stats(queue).await {
        Ok(stats) if stats.messages() >= count => Ok((count, stats)),
        Ok(stats) => Err(Trouble::Disk(format!(
            "the new queue has only {} of {count} messages; check that nothing purges or limits it",
            stats.messages()
        ))),
        Err(error) => Err(Trouble::Passing(error.to_string())),
    }
}
