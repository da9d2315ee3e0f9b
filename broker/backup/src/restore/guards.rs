//! Ends the guard of a restored queue as soon as the queue's own settings would drop nothing.

use std::sync::Arc;
use std::time::Duration;

use broker_queue::Stats;
use machine::metadata::image::Image;
use machine::metadata::restore::job::{Job, Step};
use machine::metadata::restore::original::Depth;
use tokio::time::{sleep, timeout};

use super::jobs::Worker;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// One queue that does not answer must not hold up the others.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) fn depth(stats: &Stats) -> Depth {
    Depth {
        ready: stats.ready,
        ready_bytes: stats.ready_bytes,
        consumers: stats.consumers,
    }
}

impl Worker {
    /// It is idle while another broker is the controller.
    pub(super) async fn release_guards(&self) {
        let metadata = &self.restores.0.metadata;
        let mut images = metadata.watch();
        let has_guard =
            |image: &Arc<Image>| image.restore.jobs.values().any(|of| of.guard.is_some());
        while images.wait_for(has_guard).await.is_ok() {
            if metadata.controller() == Some(self.restores.this()) {
                let image = metadata.image();
                for (id, job) in &image.restore.jobs {
                    if self.has_idle_guard(&image, job).await {
                        // A step that fails is decided again.
                        drop(metadata.submit_as_leader(Step::Release.of(id)).await);
                    }
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn has_idle_guard(&self, image: &Image, job: &Job) -> bool {
        let (Some(original), Some(guard)) = (&job.original, &job.guard) else {
            return false;
        };
        let Some(queue) = image.indexes().queues.get(guard.queue_id).cloned() else {
            return true;
        };
        match timeout(ANSWER_TIMEOUT, self.queues.stats(&queue)).await {
            Ok(Ok(stats)) => original.protection(image, &queue, depth(&stats)).is_empty(),
            _ => false,
        }
    }
}
