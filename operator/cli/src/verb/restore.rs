//! `millrace restore`.

mod cluster;
mod expiry;
mod job;
mod standby;

use anyhow::Result;
use api::admin::{ClusterRestore, HandoverPhase, RestoreJob, RestoreKind, RestorePhase};
use api::client::Admin;
use clap::Subcommand;
use serde::Serialize;

use super::Target;
use crate::output::{Consent, Format, Loss, counted, data, done, note, section};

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
    /// Bring a topic back from the cluster's backup, under a free name
    Topic(job::Order),
    /// Bring a queue or a stream back from the cluster's backup, under a free name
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
    Finish(Consent),
    /// Start a standby at the final point of its primary, which must have handed over
    Promote,
    /// Start a standby at the newest point that it can read; later writes of the primary are lost
    FailOver(Consent),
    /// Close the primary to its clients, and take the final point for its standby
    HandOver(standby::HandOver),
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
    /// Set for a restored cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<SourceUse>,
    jobs: Vec<RestoreJob>,
}

/// The use that a restored cluster still makes of the store from which it came.
#[derive(Serialize)]
struct SourceUse {
    is_self_contained: bool,
    inherited_partitions: u64,
    problem: Option<String>,
}

impl SourceUse {
    /// `None` unless the cluster was restored.
    async fn of(admin: &Admin, cluster: &ClusterRestore) -> Result<Option<Self>> {
        if !matches!(cluster.phase, RestorePhase::Held | RestorePhase::Finished) {
            return Ok(None);
        }
        let tiering = admin.backup().await?.tiering;
        let is_self_contained = tiering.inherited_partitions == 0;
        Ok(Some(Self {
            is_self_contained,
            inherited_partitions: tiering.inherited_partitions,
            problem: tiering.problem.filter(|_| !is_self_contained),
        }))
    }

    fn sentence(&self) -> String {
        if self.is_self_contained {
            return "the cluster is self-contained, and reads nothing from the source".to_owned();
        }
        let problem = self.problem.as_ref().map(|problem| format!("; {problem}"));
        format!(
            "the source is still needed for the tiered records of {}; keep its objects and the millrace.restore keys until `millrace restore status` shows the cluster as self-contained{}",
            counted(self.inherited_partitions, "partition"),
            problem.unwrap_or_default()
        )
    }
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
        Verb::Finish(consent) => finish(&target.admin()?, format, consent).await,
        Verb::Promote => standby::promote(&target.admin()?, format).await,
        Verb::FailOver(consent) => standby::fail_over(&target.admin()?, format, consent).await,
        Verb::HandOver(args) => args.run(&target.admin()?, format).await,
    }
}

async fn finish(admin: &Admin, format: Format, consent: Consent) -> Result<()> {
    let before = admin.cluster_restore().await?;
    let is_held = before.phase == RestorePhase::Held;
    let loss = async {
        let lost = Box::pin(expiry::describe(admin)).await?;
        Ok(Loss::new(
            "end the hold, so that retention and TTLs apply again",
            lost,
        ))
    };
    if is_held && !consent.on_terminal(format, loss).await? {
        return Ok(());
    }
    let cluster = match consent.dry_run {
        true => before,
        false => admin.finish_restore().await?,
    };
    let sentence = match is_held {
        true => format!(
            "the restore is finished, and retention and TTLs apply again: {}",
            cluster.message
        ),
        false => format!(
            "nothing is held, so nothing was changed: {}",
            cluster.message
        ),
    };
    done(format, &cluster, &sentence)?;
    let source = SourceUse::of(admin, &cluster).await?;
    if let Some(source) = source.filter(|of| !of.is_self_contained) {
        note(&source.sentence());
    }
    Ok(())
}

async fn status(admin: &Admin, format: Format) -> Result<()> {
    let cluster = admin.cluster_restore().await?;
    let is_open = !matches!(
        cluster.phase,
        RestorePhase::Preparing | RestorePhase::Copying | RestorePhase::Following
    );
    let jobs = match is_open {
        true => admin.restores().await?,
        false => Vec::new(),
    };
    let source = SourceUse::of(admin, &cluster).await?;
    if format != Format::Table {
        return data(
            format,
            &Status {
                cluster,
                source,
                jobs,
            },
        );
    }
    let handover = match is_open {
        true => handover_line(admin).await,
        false => None,
    };
    let lines = [cluster.message]
        .into_iter()
        .chain(cluster.problem)
        .chain(cluster.warning)
        .chain(handover);
    for line in lines.chain(source.map(|of| of.sentence())) {
        done(format, &(), &line)?;
    }
    section(&job::table(&jobs))
}

/// `None` without a handover. A broker of an older release lacks the route.
async fn handover_line(admin: &Admin) -> Option<String> {
    let handover = admin.handover().await.ok();
    let handover = handover.filter(|of| of.phase != HandoverPhase::None)?;
    let problem = handover.problem.map(|problem| format!("; {problem}"));
    Some(format!(
        "handover: {}{}",
        handover.message,
        problem.unwrap_or_default()
    ))
}

fn note_distance(asked_ms: Option<i64>, point_ms: i64) {
    if let Some(warning) = asked_ms.and_then(|ms| broker_backup::distance_warning(ms, point_ms)) {
        note(&warning);
    }
}

/// RFC 3339.
fn time(time_ms: i64) -> String {
    crate::output::known(jiff::Timestamp::from_millisecond(time_ms).ok())
}
