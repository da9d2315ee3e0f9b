//! `millrace cluster`: brokers, verdicts, drains, cordons, rebalances and the feature level.

mod advertised;
mod config;
mod health;
mod log_dirs;
mod moves;
mod recover;
mod verdict;

use anyhow::{Result, bail, ensure};
use api::admin::{Cluster, Holdings, Listener};
use clap::Subcommand;
use serde_json::json;

pub(super) use moves::size;

use super::{Target, feature};
use crate::output::{Consent, Loss, Table, done, known, note, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Subcommand)]
enum Verb {
    /// The brokers and what they carry (the default)
    Show,
    /// Ask whether a broker may stop now, and what that would do
    Verdict {
        broker: i32,
        /// Exit with 1 if the broker may not stop
        #[arg(long)]
        exit_code: bool,
    },
    /// Move partition leaderships away from a broker
    Drain {
        broker: i32,
        /// Let a drained broker lead again
        #[arg(long)]
        cancel: bool,
    },
    /// Name the brokers, partitions and queues that are down, full or short of replicas; exit with 1 if there are any
    Health {
        /// Exit with 0 although the cluster is not healthy
        #[arg(long)]
        exit_zero: bool,
    },
    /// Show and change the brokers' configs
    Config(config::Args),
    /// Show the disks of the brokers, and the sizes of their partition replicas
    Logdirs(log_dirs::Args),
    /// Spread replicas, leaders and shard members evenly over zones and brokers
    Rebalance(moves::RebalanceArgs),
    /// Show the moves that are planned or under way
    Moves,
    /// Move everything off brokers, and place nothing new on them
    Cordon {
        /// IDs of the brokers
        #[arg(required = true)]
        brokers: Vec<i32>,
        /// Return when the brokers are empty
        #[arg(long)]
        wait: bool,
    },
    /// Stop emptying a broker
    Uncordon { broker: i32 },
    /// Show what a broker holds, and what exists nowhere else
    Holdings { broker: i32 },
    /// Remove a broker that is empty and has stopped
    Remove {
        broker: i32,
        #[command(flatten)]
        consent: Consent,
    },
    /// Go on from the running brokers, after the metadata or a shard has lost its majority for good
    Recover(recover::Args),
    /// Show the feature level millrace.version, or raise it
    Level {
        /// The new level. It cannot be lowered again
        #[arg(long, value_name = "LEVEL")]
        raise: Option<i16>,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let admin = args.target.admin()?;
    let format = args.target.output;
    match args.verb.unwrap_or(Verb::Show) {
        Verb::Show => {
            let cluster = admin.cluster().await?;
            if cluster.cut_off.is_some() {
                let broker = cluster.answered_by;
                note(&format!(
                    "broker {broker} reaches no majority of the voters, so this is the last state that it knew"
                ));
            }
            show(format, &cluster, brokers)
        }
        Verb::Verdict { broker, exit_code } => {
            verdict::run(&admin, format, broker, exit_code).await
        }
        Verb::Health { exit_zero } => health::run(&admin, format, exit_zero).await,
        Verb::Config(args) => config::run(&admin, format, args).await,
        Verb::Logdirs(args) => log_dirs::run(&admin, format, args).await,
        Verb::Rebalance(args) => moves::rebalance(&admin, format, args).await,
        Verb::Recover(args) => recover::run(&admin, format, args).await,
        Verb::Moves => moves::status(&admin, format).await,
        Verb::Cordon { brokers, wait } => moves::cordon(&admin, format, &brokers, wait).await,
        Verb::Uncordon { broker } => {
            if is_unknown(&admin.holdings(broker).await?) {
                bail!("broker {broker} is not registered; `millrace cluster` lists the brokers");
            }
            admin.uncordon(broker).await?;
            done(
                format,
                &json!({"broker": broker, "cordoned": false}),
                &format!("broker {broker} accepts replicas"),
            )
        }
        Verb::Holdings { broker } => moves::holdings(&admin, format, &[broker]).await,
        Verb::Remove { broker, consent } => {
            let held = admin.holdings(broker).await?;
            let value = json!({"broker": broker, "removed": !is_unknown(&held)});
            if is_unknown(&held) {
                return done(
                    format,
                    &value,
                    &format!("broker {broker} is not registered"),
                );
            }
            let loss = async {
                ensure!(
                    held.is_empty(),
                    "broker {broker} is not empty; cordon it first"
                );
                Ok(Loss::new(
                    format!("remove broker {broker}"),
                    "its registration and its cordon",
                ))
            };
            if !consent.on_terminal(format, loss).await? {
                return Ok(());
            }
            admin.remove_broker(broker).await?;
            done(format, &value, &format!("broker {broker} is removed"))
        }
        Verb::Level { raise: None, .. } => feature::show_level(format, admin.features().await?),
        Verb::Level {
            raise: Some(level),
            consent,
        } => {
            if !consent
                .on_terminal(format, feature::loss(&admin, level))
                .await?
            {
                return Ok(());
            }
            feature::show_level(format, admin.raise_level(level).await?)
        }
        Verb::Drain {
            broker,
            cancel: true,
        } => {
            admin.cancel_drain(broker).await?;
            done(
                format,
                &json!({"broker": broker, "draining": false}),
                &format!("broker {broker} may lead again"),
            )
        }
        Verb::Drain { broker, .. } => show(format, &admin.drain(broker).await?, |d| {
            let mut table = Table::new(["BROKER", "STILL LEADS", "CANNOT MOVE"]);
            table.row([d.broker, count(d.leaders), count(d.stuck)].map(|n| n.to_string()));
            table
        }),
    }
}

/// The brokers that give no answer now. The metadata does not know of them while it has no quorum.
pub(super) async fn unanswered(admin: &api::client::Admin) -> Vec<i32> {
    let figures = figures(admin).await;
    figures
        .map(|figures| figures.unanswered)
        .unwrap_or_default()
}

pub(super) async fn figures(admin: &api::client::Admin) -> Option<api::admin::Figures> {
    // Below this level a broker may be too old for the survey.
    const SURVEY_LEVEL: i16 = 9;
    match admin.features().await {
        Ok(features) if features.supported >= SURVEY_LEVEL => admin.figures().await.ok(),
        _ => None,
    }
}

pub(super) fn note_unanswered(brokers: &[i32]) {
    for broker in brokers {
        note(&format!(
            "broker {broker} does not answer, so its part is missing"
        ));
    }
}

/// Whether the cluster knows nothing of a broker, as after a typing mistake.
fn is_unknown(held: &Holdings) -> bool {
    !(held.registered || held.cordoned || held.voter)
        && held.partitions + held.shards + held.queues == 0
}

fn brokers(cluster: &Cluster) -> Table<7> {
    let mut table = Table::new([
        "BROKER", "RACK", "STATE", "ROLE", "KAFKA", "LEADS", "REPLICAS",
    ]);
    for broker in &cluster.brokers {
        let mut silent = cluster.cut_off.iter().flat_map(|cut_off| &cut_off.silent);
        let state = match (broker.fenced, broker.draining) {
            (true, _) => "fenced",
            _ if silent.any(|id| *id == broker.id) => "unreachable",
            (_, true) => "draining",
            _ => "serving",
        };
        let role = match (
            cluster.controller == Some(broker.id),
            cluster.voters.contains(&broker.id),
        ) {
            (true, _) => "controller",
            (_, true) => "voter",
            _ => "learner",
        };
        let kafka = broker.endpoint(Listener::Kafka);
        table.row([
            broker.id.to_string(),
            known(broker.rack.clone()),
            state.to_owned(),
            role.to_owned(),
            known(kafka.map(|e| format!("{}:{}", e.host, e.port))),
            broker.leaders.to_string(),
            broker.replicas.to_string(),
        ]);
    }
    table
}

fn count(n: usize) -> i32 {
    i32::try_from(n).unwrap_or(i32::MAX)
}
