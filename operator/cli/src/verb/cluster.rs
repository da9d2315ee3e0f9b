//! `millrace cluster`: brokers, verdicts, drains, cordons, rebalances and the feature level.

mod moves;

use anyhow::{Result, bail};
use api::admin::{Cluster, Health, Holdings, Listener, Named, Verdict};
use clap::Subcommand;

use super::Target;
use crate::output::{Table, known, print, show};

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
    Verdict { broker: i32 },
    /// Move partition leaderships away from a broker
    Drain {
        broker: i32,
        /// Let a drained broker lead again
        #[arg(long)]
        cancel: bool,
    },
    /// Name the partitions and queues that are unavailable, short of replicas or misplaced
    Health,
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
    Remove { broker: i32 },
    /// Show the feature level millrace.version, or raise it
    Level {
        /// The new level. It cannot be lowered again
        #[arg(long, value_name = "LEVEL")]
        raise: Option<i16>,
    },
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let admin = args.target.admin()?;
    let format = args.target.output;
    match args.verb.unwrap_or(Verb::Show) {
        Verb::Show => show(format, &admin.cluster().await?, brokers),
        Verb::Verdict { broker } => show(format, &admin.verdict(broker).await?, verdict),
        Verb::Health => show(format, &admin.health().await?, health),
        Verb::Rebalance(args) => moves::rebalance(&admin, format, args).await,
        Verb::Moves => moves::status(&admin, format).await,
        Verb::Cordon { brokers, wait } => moves::cordon(&admin, format, &brokers, wait).await,
        Verb::Uncordon { broker } => {
            if is_unknown(&admin.holdings(broker).await?) {
                bail!("broker {broker} is not registered; `millrace cluster` lists the brokers");
            }
            admin.uncordon(broker).await?;
            print(&format!("broker {broker} accepts replicas\n"))
        }
        Verb::Holdings { broker } => moves::holdings(&admin, format, &[broker]).await,
        Verb::Remove { broker } => {
            if is_unknown(&admin.holdings(broker).await?) {
                return print(&format!("broker {broker} is not registered\n"));
            }
            admin.remove_broker(broker).await?;
            print(&format!("broker {broker} is removed\n"))
        }
        Verb::Level { raise } => {
            let features = match raise {
                Some(level) => admin.raise_level(level).await?,
                None => admin.features().await?,
            };
            show(format, &features, |features| {
                let mut table = Table::new(["LEVEL", "ALL BROKERS SUPPORT"]);
                table.row([features.level, features.supported].map(|n| n.to_string()));
                table
            })
        }
        Verb::Drain {
            broker,
            cancel: true,
        } => {
            admin.cancel_drain(broker).await?;
            print(&format!("broker {broker} may lead again\n"))
        }
        Verb::Drain { broker, .. } => show(format, &admin.drain(broker).await?, |d| {
            let mut table = Table::new(["BROKER", "STILL LEADS", "CANNOT MOVE"]);
            table.row([d.broker, count(d.leaders), count(d.stuck)].map(|n| n.to_string()));
            table
        }),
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
        let state = match (broker.fenced, broker.draining) {
            (true, _) => "fenced",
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

fn health(health: &Health) -> Table<3> {
    fn row<T: std::fmt::Display>(fault: &str, named: &Named<T>) -> [String; 3] {
        [fault.to_owned(), named.count.to_string(), named.to_string()]
    }
    let mut table = Table::new(["FAULT", "COUNT", "NAMES"]);
    table.row(row("partitions offline", &health.offline));
    table.row(row("partitions under min ISR", &health.under_min_isr));
    table.row(row("partitions under-replicated", &health.under_replicated));
    table.row(row("partitions misplaced", &health.misplaced));
    table.row(row("queues unavailable", &health.queues_unavailable));
    table.row(row("queues degraded", &health.queues_degraded));
    table
}

fn verdict(verdict: &Verdict) -> Table<2> {
    let word = if verdict.may_stop { "yes" } else { "no" };
    let mut table = Table::new(["MAY STOP", word]);
    let mut line = |what: &str, names: Vec<String>| {
        if !names.is_empty() {
            table.row([what.to_owned(), names.join(" ")]);
        }
    };
    let names = |partitions: &[api::admin::PartitionName]| {
        partitions.iter().map(ToString::to_string).collect()
    };
    line("would go offline", names(&verdict.would_go_offline));
    line("would block writes", names(&verdict.would_block_writes));
    line("would lose a majority", groups(&verdict.quorum_critical));
    line("leads", names(&verdict.would_lose_acks));
    line("tolerated", names(&verdict.tolerated));
    line("tolerated groups", groups(&verdict.tolerated_groups));
    table
}

fn groups(groups: &[api::admin::QuorumGroup]) -> Vec<String> {
    groups.iter().map(ToString::to_string).collect()
}

fn count(n: usize) -> i32 {
    i32::try_from(n).unwrap_or(i32::MAX)
}
