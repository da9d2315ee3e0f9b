//! `millrace restore`.

mod cluster;
mod job;

use anyhow::Result;
use api::admin::{ClusterRestore, RestoreJob, RestoreKind, RestorePhase};
use api::client::Admin;
use clap::Subcommand;
use serde::Serialize;

use super::Target;
use crate::output::{Format, data, done, section};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Show the restore of the cluster, and the restores of topics and queues
    Status,
    /// Bring a topic back from the cluster's backup, under a new name
    Topic(job::Order),
    /// Bring a queue or a stream back from the cluster's backup, under a new name
    Queue {
        #[command(flatten)]
        order: job::Order,
        /// The virtual host of the queue
        #[arg(long, default_value = "/")]
        vhost: String,
    },
    /// Stop the restore of a topic or a queue, and remove what it has written
    Cancel {
        /// As in the column ID of `restore status`
        id: String,
    },
    /// Show what a new cluster would restore from a store, and the settings for it
    Cluster(cluster::Args),
    /// End the hold of a restored cluster, so that retention and TTLs apply again
    Finish,
}

/// The flags that choose a point.
#[derive(clap::Args)]
struct Point {
    /// Use the newest point at or before this time, or this long ago [default: the newest point]
    #[arg(long, value_parser = super::time::ms)]
    time: Option<i64>,
    /// Use the point of this named backup
    #[arg(long, value_name = "NAME", conflicts_with = "time")]
    backup: Option<String>,
}

#[derive(Serialize)]
struct Status {
    cluster: ClusterRestore,
    jobs: Vec<RestoreJob>,
}

pub(crate) async fn run(Args { target, verb }: Args) -> Result<()> {
    let format = target.output;
    match verb {
        Verb::Status => status(&target.admin()?, format).await,
        Verb::Topic(order) => {
            let admin = target.admin()?;
            order.run(&admin, format, (RestoreKind::Topic, None)).await
        }
        Verb::Queue { order, vhost } => {
            let (admin, object) = (target.admin()?, (RestoreKind::Queue, Some(vhost)));
            order.run(&admin, format, object).await
        }
        Verb::Cancel { id } => job::report(format, &target.admin()?.cancel_restore(&id).await?),
        Verb::Cluster(args) => args.run(format).await,
        Verb::Finish => {
            let cluster = target.admin()?.finish_restore().await?;
            done(
                format,
                &cluster,
                &format!("nothing is held: {}", cluster.message),
            )
        }
    }
}

async fn status(admin: &Admin, format: Format) -> Result<()> {
    let cluster = admin.cluster_restore().await?;
    let jobs = match cluster.phase {
        RestorePhase::Preparing | RestorePhase::Copying => Vec::new(),
        _ => admin.restores().await?,
    };
    if format != Format::Table {
        return data(format, &Status { cluster, jobs });
    }
    for line in [&cluster.message].into_iter().chain(&cluster.problem) {
        done(format, &(), line)?;
    }
    section(&job::table(&jobs))
}

/// RFC 3339.
fn time(time_ms: i64) -> String {
    crate::output::known(jiff::Timestamp::from_millisecond(time_ms).ok())
}
