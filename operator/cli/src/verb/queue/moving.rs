//! `millrace queue move`: a job in the brokers, like a replay of dead letters.

use anyhow::Result;
use api::admin::{LetterAction, LetterFilter, LetterSearch, LetterStore};
use api::client::Admin;
use serde_json::json;

use crate::output::{Format, counted, done};
use crate::verb::dlq::JobOptions;

#[derive(clap::Args)]
pub(super) struct Move {
    name: String,
    /// The queue that gets the messages, in the same virtual host
    #[arg(long, value_name = "QUEUE")]
    to: String,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    job: JobOptions,
}

impl Move {
    pub(super) async fn run(self, admin: &Admin, format: Format, vhost: &str) -> Result<()> {
        let Self {
            name,
            to,
            dry_run,
            job,
        } = self;
        let store = LetterStore {
            name: name.clone(),
            vhost: Some(vhost.to_owned()),
        };
        let action = LetterAction::ReplayTo(to.clone());
        if !dry_run {
            return job
                .run(admin, format, &store, action, LetterFilter::default())
                .await;
        }
        // The brokers check both queues as for the job.
        let search = LetterSearch {
            dry_run: Some(action),
            limit: Some(1),
            ..LetterSearch::default()
        };
        admin.search_letters(&store, &search).await?;
        let ready = admin.queue(vhost, &name).await?.ready;
        let messages = ready.map(|ready| ready.min(job.limit.unwrap_or(u64::MAX)));
        let action = format!(
            "move {} from queue '{name}' to queue '{to}'",
            counted(messages, "message")
        );
        done(
            format,
            &json!({ "dry_run": true, "action": action, "messages": messages }),
            &format!("would {action}"),
        )
    }
}
