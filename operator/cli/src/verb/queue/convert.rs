//! `millrace queue convert`.

use std::time::Duration;

use anyhow::{Result, ensure};
use api::admin::{OwnedKind, Queue, QueueKind};
use api::client::Admin;

use crate::output::{Consent, Format, Loss, Progress, done, note};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(super) struct Convert {
    name: String,
    /// Return once the conversion has begun
    #[arg(long)]
    no_wait: bool,
    /// Stop a conversion that is under way, and keep the classic queue
    #[arg(long, conflicts_with_all = ["no_wait", "dry_run"])]
    cancel: bool,
    #[command(flatten)]
    consent: Consent,
}

impl Convert {
    pub(super) async fn run(self, admin: &Admin, format: Format, vhost: &str) -> Result<()> {
        let name = &self.name;
        if !self.cancel && !self.is_agreed(admin, format, vhost).await? {
            return Ok(());
        }
        let mut queue = admin.convert_queue(vhost, name, !self.cancel).await?;
        if !self.cancel && !self.no_wait {
            queue = converted(admin, queue).await?;
        }
        let state = match queue.kind {
            _ if queue.converting => "is becoming a quorum queue",
            QueueKind::Quorum => "is a quorum queue",
            QueueKind::Classic | QueueKind::Stream => "keeps its type",
        };
        done(format, &queue, &format!("queue {name} {state}"))
    }

    /// False after a dry run.
    async fn is_agreed(&self, admin: &Admin, format: Format, vhost: &str) -> Result<bool> {
        let name = &self.name;
        // Brokers that keep no owners refuse the conversion too.
        let owners = admin.owners().await.unwrap_or_default();
        let record = owners.iter().find(|record| {
            let object = &record.object;
            object.kind == OwnedKind::Queue && object.vhost == vhost && object.name == *name
        });
        if let Some(record) = record {
            note(&format!(
                "warning: the resource Queue '{}' owns this queue, and cancels a conversion under way while its type is Classic; set spec.type: Quorum",
                record.owner.name
            ));
        }
        let loss = async {
            let lost = match admin.queue(vhost, name).await?.kind {
                QueueKind::Classic => "no message, but the queue cannot become classic again",
                QueueKind::Quorum | QueueKind::Stream => "nothing, because it is no classic queue",
            };
            anyhow::Ok(Loss::new(format!("convert queue '{name}'"), lost))
        };
        self.consent.on_terminal(format, loss).await
    }
}

pub(super) fn note_state(queue: &Queue) {
    let name = &queue.name;
    match &queue.conversion_failure {
        Some(cause) => note(&format!(
            "the conversion of queue {name} is tried again, because its last attempt has failed: {cause}"
        )),
        None if queue.converting => note(&format!("queue {name} is becoming a quorum queue")),
        None => {}
    }
}

async fn converted(admin: &Admin, mut queue: Queue) -> Result<Queue> {
    let (mut progress, mut told) = (Progress::new(), None);
    while queue.converting {
        if queue.conversion_failure.is_some() && queue.conversion_failure != told {
            // Erases the line of the progress.
            progress = Progress::new();
            note_state(&queue);
            told.clone_from(&queue.conversion_failure);
        }
        progress.update("converting");
        tokio::time::sleep(POLL_INTERVAL).await;
        queue = admin.queue(&queue.vhost, &queue.name).await?;
    }
    ensure!(
        queue.kind == QueueKind::Quorum,
        "the conversion of queue '{}' was cancelled",
        queue.name
    );
    Ok(queue)
}
