//! `millrace partition`.

mod moves;

use anyhow::{Result, ensure};
use api::admin::{Elections, PartitionChange, PartitionStates};
use api::client::Admin;
use clap::Subcommand;

use super::Target;
use super::cluster::{note_unanswered, size};
use crate::output::{Consent, Format, Loss, Table, counted, known, list, note, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Leaders, replicas and sizes
    List {
        /// Only this topic
        topic: Option<String>,
        /// Only partitions with a replica on this broker
        #[arg(long, value_name = "ID")]
        broker: Option<i32>,
        /// Only partitions that are offline or under-replicated
        #[arg(long)]
        unhealthy: bool,
    },
    /// Move replicas to other brokers
    Move(moves::Args),
    /// The moves that are under way
    Status {
        /// Only this topic
        topic: Option<String>,
        /// Return when no partition moves
        #[arg(long)]
        wait: bool,
    },
    /// Take moves back; the partitions keep their old replicas
    Cancel {
        #[command(flatten)]
        selection: Selection,
        #[command(flatten)]
        consent: Consent,
    },
    /// Make the preferred replicas the leaders
    Elect {
        #[command(flatten)]
        selection: Selection,
        /// Give offline partitions any live replica as leader; this can lose records
        #[arg(long)]
        unclean: bool,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args)]
struct Selection {
    /// Name of the topic
    #[arg(required_unless_present = "all")]
    topic: Option<String>,
    /// Only these partitions, separated by commas
    #[arg(
        short,
        long = "partition",
        value_name = "NUMBER",
        value_delimiter = ','
    )]
    partitions: Vec<i32>,
    /// All topics
    #[arg(long, conflicts_with_all = ["topic", "partitions"])]
    all: bool,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    match args.verb {
        Verb::List {
            topic,
            broker,
            unhealthy,
        } => {
            let mut found = admin.partitions(topic.as_deref(), false).await?;
            found.partitions.retain(|one| {
                let is_unhealthy =
                    one.leader.is_none() || one.isr.len() + one.adding.len() < one.replicas.len();
                broker.is_none_or(|id| one.replicas.contains(&id)) && (is_unhealthy || !unhealthy)
            });
            note_unanswered(&found.unanswered);
            show(format, &found, states)
        }
        Verb::Move(asked) => moves::start(&admin, format, asked).await,
        Verb::Status { topic, wait } => moves::status(&admin, format, topic.as_deref(), wait).await,
        Verb::Cancel { selection, consent } => {
            moves::cancel(&admin, format, selection, consent).await
        }
        Verb::Elect {
            selection,
            unclean,
            consent,
        } => {
            let asked = Elections {
                topic: selection.topic,
                partitions: selection.partitions,
                unclean,
                dry_run: consent.dry_run,
            };
            let changes = match unclean && !consent.dry_run {
                true => elect_unclean(&admin, format, asked, consent).await?,
                false => admin.elect_leaders(&asked).await?,
            };
            if changes.is_empty() {
                note("no partition needs an election");
            }
            report(format, &changes, consent.dry_run)
        }
    }
}

/// Elects only in the partitions that the confirmation has counted.
async fn elect_unclean(
    admin: &Admin,
    format: Format,
    asked: Elections,
    consent: Consent,
) -> Result<Vec<PartitionChange>> {
    let plan = admin
        .elect_leaders(&Elections {
            dry_run: true,
            ..asked
        })
        .await?;
    let (possible, mut changes): (Vec<_>, Vec<_>) =
        plan.into_iter().partition(|one| one.error.is_none());
    if !possible.is_empty() {
        let action = format!(
            "hold an unclean election in {}",
            counted(possible.len() as u64, "partition")
        );
        let loss = Loss::new(action, "the acknowledged records that the new leaders lack");
        consent.required(format, async { Ok(loss) }).await?;
    }
    for of_topic in possible.chunk_by(|a, b| a.topic == b.topic) {
        let confirmed = Elections {
            topic: Some(of_topic[0].topic.clone()),
            partitions: of_topic.iter().map(|one| one.partition).collect(),
            unclean: true,
            dry_run: false,
        };
        changes.extend(admin.elect_leaders(&confirmed).await?);
    }
    Ok(changes)
}

/// Fails if a partition was refused.
fn report(format: Format, changes: &[PartitionChange], dry_run: bool) -> Result<()> {
    show(format, &changes, |changes| {
        let mut table = Table::new(["TOPIC", "PARTITION", "FROM", "TO", "ERROR"]);
        for one in *changes {
            table.row([
                one.topic.clone(),
                one.partition.to_string(),
                list(&one.from),
                list(&one.to),
                known(one.error.as_ref()),
            ]);
        }
        table
    })?;
    if dry_run {
        note("dry run: nothing was changed");
    }
    let failed = changes.iter().filter(|one| one.error.is_some()).count();
    ensure!(
        failed == 0,
        "{} could not be changed",
        counted(failed as u64, "partition")
    );
    Ok(())
}

fn states(found: &PartitionStates) -> Table<7> {
    let mut table = Table::new([
        "TOPIC",
        "PARTITION",
        "LEADER",
        "REPLICAS",
        "ISR",
        "SIZE",
        "MOVING",
    ]);
    for one in &found.partitions {
        table.row([
            one.topic.clone(),
            one.partition.to_string(),
            known(one.leader),
            list(&one.replicas),
            list(&one.isr),
            known(one.bytes.map(size)),
            known(one.is_moving().then_some("yes")),
        ]);
    }
    table
}
