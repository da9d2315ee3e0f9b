//! `millrace shard`: who carries the quorum queues.

use anyhow::{Result, ensure};
use api::admin::{Shard, ShardDigests};
use api::client::Admin;
use clap::Subcommand;

use super::Target;
use crate::output::{Consent, Format, Loss, Progress, Table, counted, known, list, show};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,
    /// Only this shard, not all of them
    #[arg(long, global = true)]
    shard: Option<u32>,
    #[command(subcommand)]
    verb: Option<Verb>,
}

#[derive(Subcommand)]
enum Verb {
    /// The shards and their members (the default)
    List,
    /// Make a broker a member, of one shard after another; waits until it has caught up
    Grow { broker: i32 },
    /// Take a broker out, whether it runs or not; it deletes its copy
    Shrink {
        broker: i32,
        #[command(flatten)]
        consent: Consent,
    },
    /// Check that all members have the same state; a shard with a long backlog pauses for it
    Verify,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let (admin, format) = (args.target.admin()?, args.target.output);
    let ids = match args.shard {
        Some(id) => vec![id],
        None => admin.shards().await?.iter().map(|shard| shard.id).collect(),
    };
    let is_shrink = matches!(args.verb, Some(Verb::Shrink { .. }));
    match args.verb.unwrap_or(Verb::List) {
        Verb::List => {}
        Verb::Grow { broker } => {
            let mut progress = Progress::new();
            for (count, id) in ids.iter().enumerate() {
                progress.update(&format!("{count} of {} shards changed", ids.len()));
                admin.add_member(*id, broker).await?;
                admin.await_member(*id, broker, true).await?;
            }
        }
        Verb::Shrink { broker, consent } => {
            check_known(&admin, broker).await?;
            if !consent
                .on_terminal(format, loss(&admin, &ids, broker))
                .await?
            {
                return Ok(());
            }

            let mut progress = Progress::new();
            for (count, id) in ids.iter().enumerate() {
                progress.update(&format!("{count} of {} shards changed", ids.len()));
                admin.remove_member(*id, broker).await?;
                admin.await_member(*id, broker, false).await?;
            }
        }
        Verb::Verify => return verify(&admin, &ids, format).await,
    }
    let mut shards = admin.shards().await?;
    shards.retain(|shard| ids.contains(&shard.id));
    show(format, &shards, |shards| members(shards))?;
    let few = shards.iter().filter(|shard| shard.members.len() < 3);
    let few: Vec<String> = few.map(|shard| shard.id.to_string()).collect();
    if is_shrink && !few.is_empty() {
        eprintln!(
            "warning: shards {} have fewer than three members and stop when one fails; `millrace shard grow BROKER` adds one",
            few.join(", ")
        );
    }
    Ok(())
}

/// To take out who is no member is done already, so a mistyped number would pass for a success.
async fn check_known(admin: &Admin, broker: i32) -> Result<()> {
    let (cluster, shards) = (admin.cluster().await?, admin.shards().await?);
    let carries = |shard: &Shard| shard.members.contains(&broker) || shard.joining == Some(broker);
    ensure!(
        cluster.brokers.iter().any(|known| known.id == broker) || shards.iter().any(carries),
        "there is no broker {broker}; `millrace shard` lists the members"
    );
    Ok(())
}

async fn loss(admin: &Admin, ids: &[u32], broker: i32) -> Result<Loss> {
    let mut shards = admin.shards().await?;
    shards.retain(|shard| {
        ids.contains(&shard.id)
            && (shard.members.contains(&broker) || shard.joining == Some(broker))
    });
    let queues: u64 = shards.iter().map(|shard| shard.queues as u64).sum();
    Ok(Loss::new(
        format!(
            "take broker {broker} out of {}",
            counted(shards.len() as u64, "shard")
        ),
        format!("its copy of {}", counted(queues, "quorum queue")),
    ))
}

async fn verify(admin: &Admin, ids: &[u32], format: Format) -> Result<()> {
    let mut all = Vec::new();
    for id in ids {
        all.push(admin.digests(*id).await?);
    }
    show(format, &all, |all| digests(all))?;
    ensure!(
        !all.iter().any(ShardDigests::differ),
        "members differ; shrink that shard by the broker that stands alone, then grow it again"
    );
    ensure!(
        all.iter().all(ShardDigests::is_complete),
        "some member is away or behind; verify again when it has caught up"
    );
    eprintln!("all members agree");
    Ok(())
}

fn members(shards: &[Shard]) -> Table<6> {
    let mut table = Table::new(["SHARD", "MEMBERS", "LEADER", "JOINING", "LEAVING", "QUEUES"]);
    for shard in shards {
        table.row([
            shard.id.to_string(),
            list(&shard.members),
            known(shard.leader),
            known(shard.joining),
            known(shard.leaving),
            shard.queues.to_string(),
        ]);
    }
    table
}

fn digests(all: &[ShardDigests]) -> Table<4> {
    let mut table = Table::new(["SHARD", "INDEX", "BROKER", "DIGEST"]);
    for shard in all {
        for member in &shard.members {
            table.row([
                shard.shard.to_string(),
                shard.index.to_string(),
                member.broker.to_string(),
                known(member.digest.as_ref()),
            ]);
        }
    }
    table
}
