//! `millrace dlq`.

mod filter;
mod job;
mod letters;
mod stores;

use anyhow::{Result, bail};
use api::admin::{LetterAction, LetterStore};
use api::client::Admin;
use clap::Subcommand;

use self::filter::{Filter, position_or_id};
pub(super) use self::job::Options as JobOptions;
use super::Target;

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    /// The name is that of a topic [default: whichever exists]
    #[arg(long, global = true, conflicts_with_all = ["queue", "vhost"])]
    topic: bool,
    /// The name is that of a queue [default: whichever exists]
    #[arg(long, global = true)]
    queue: bool,
    /// The virtual host of the queue [default: /]
    #[arg(long, global = true)]
    vhost: Option<String>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// The dead letters that were neither replayed nor dropped; without a name, the topics and queues that hold them
    List {
        /// A dead-letter topic or queue
        name: Option<String>,
        /// List at most this many
        #[arg(long, default_value_t = 100, value_name = "N")]
        limit: u64,
        #[command(flatten)]
        filter: Filter,
    },
    /// One dead letter with its headers and its body
    Show {
        /// A dead-letter topic or queue
        name: String,
        /// As in the column AT or LETTER of the list [default: the first letter]
        #[arg(value_parser = position_or_id)]
        at: Option<String>,
    },
    /// Send dead letters back to the group or the queue that failed
    Replay {
        #[command(flatten)]
        job: job::Args,
        /// Send them to this topic instead, and so to all its readers. Of a queue: move the selected messages to this queue
        #[arg(long, value_name = "NAME")]
        to: Option<String>,
    },
    /// Remove dead letters for good
    Drop {
        #[command(flatten)]
        job: job::Args,
        /// Needed to drop without a filter
        #[arg(long)]
        all: bool,
        /// Do not ask for confirmation; MILLRACE_YES=1 does the same
        #[arg(short, long)]
        yes: bool,
    },
    /// The replays, drops and moves of a topic or a queue, with their progress
    Jobs {
        /// A dead-letter topic or queue
        name: String,
    },
    /// Stop a replay, a drop or a move
    Cancel {
        /// A dead-letter topic or queue
        name: String,
        /// The id of the job
        id: String,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    let store = async |name: &str| store(&admin, &args, name).await;
    match &args.verb {
        Verb::List {
            name: None, filter, ..
        } if !filter.is_empty() => bail!("name the topic or the queue whose letters to filter"),
        Verb::List { name: None, .. } => stores::list(&admin, format, &args).await,
        Verb::List {
            name: Some(name),
            limit,
            filter,
        } => letters::list(&admin, format, &store(name).await?, filter.to_api(), *limit).await,
        Verb::Show { name, at } => {
            letters::one(&admin, format, &store(name).await?, at.as_deref()).await
        }
        Verb::Replay { job, to } => {
            let store = store(&job.name).await?;
            job.run(
                &admin,
                format,
                &store,
                to.clone()
                    .map_or(LetterAction::Replay, LetterAction::ReplayTo),
            )
            .await
        }
        Verb::Drop {
            job, all: false, ..
        } if job.filter.is_empty() && !job.dry_run => {
            bail!("this would drop every dead letter; give a filter, or add --all")
        }
        Verb::Drop { job, yes, .. } => {
            job.drop_letters(&admin, format, &store(&job.name).await?, *yes)
                .await
        }
        Verb::Jobs { name } => {
            let store = store(name).await?;
            job::list(format, &store, &admin.letter_jobs(&store).await?)
        }
        Verb::Cancel { name, id } => {
            let store = store(name).await?;
            job::list(
                format,
                &store,
                &[admin.cancel_letter_job(&store, id).await?],
            )
        }
    }
}

async fn store(admin: &Admin, args: &Args, name: &str) -> Result<LetterStore> {
    let vhost = args.vhost.as_deref().unwrap_or("/");
    let is_queue = match (args.topic, args.queue || args.vhost.is_some()) {
        (false, false) => match (
            exists(admin.topic(name).await)?,
            exists(admin.queue(vhost, name).await)?,
        ) {
            (true, true) => bail!("'{name}' is both a topic and a queue; add --topic or --queue"),
            (false, false) => bail!(
                "there is no topic or queue '{name}'; millrace dlq list shows those with dead letters"
            ),
            (_, is_queue) => is_queue,
        },
        (_, is_queue) => is_queue,
    };
    Ok(LetterStore {
        name: name.to_owned(),
        vhost: is_queue.then(|| vhost.to_owned()),
    })
}

fn exists<T>(answer: Result<T, api::client::Error>) -> Result<bool> {
    match answer {
        Err(error) if error.is_not_found() => Ok(false),
        answer => Ok(answer.map(|_| true)?),
    }
}
