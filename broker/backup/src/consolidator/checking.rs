//! Reads tiered records back from the store before a replica of this broker deletes its own copy.

use std::collections::HashMap;
use std::time::Duration;

use broker_partition::Handle;
use broker_partition::tier::Check;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use model::TopicPartition;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::jobs::Jobs;
use crate::proof::FRESH;

/// The replicas are asked this often whether they wait for a check.
const REVIEW_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Each has a few blocks in memory.
const CONTENT_CHECKS_MAX: usize = 4;
const PRESENCE_CHECKS_MAX: usize = 16;

pub(super) async fn run(jobs: &Jobs) {
    let mut reviews = interval(REVIEW_INTERVAL);
    reviews.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut of_content, mut of_presence) = (FuturesUnordered::new(), FuturesUnordered::new());
    // The time of each replica's next check. `None` while one runs.
    let mut next_at: HashMap<TopicPartition, Option<Instant>> = HashMap::new();
    loop {
        let ended = tokio::select! {
            Some(ended) = of_content.next() => Some(ended),
            Some(ended) = of_presence.next() => Some(ended),
            _ = reviews.tick() => None,
        };
        let (image, now) = (jobs.metadata.image(), Instant::now());
        if let Some((partition, pause)) = ended {
            next_at.insert(partition, Some(now + pause));
        }
        let is_ready = |partition: &TopicPartition| {
            let at = next_at.get(partition).copied().unwrap_or(Some(now));
            at.is_some_and(|at| at <= now)
        };
        let due = |partition: &TopicPartition| {
            let replica = jobs.tiers.roster().get(*partition)?;
            Some((replica.due_check()?, replica))
        };
        let ready = image.archive.tiers.keys().filter(|at| is_ready(at));
        let mut due: Vec<(Check, Handle)> = ready.filter_map(due).collect();
        // The replica whose last check is oldest comes first, so that none starves.
        due.sort_by_key(|(_, replica)| next_at.get(&replica.partition()).copied());
        for (check, replica) in due {
            let (running, running_max) = match check.has_content {
                true => (&mut of_content, CONTENT_CHECKS_MAX),
                false => (&mut of_presence, PRESENCE_CHECKS_MAX),
            };
            if running.len() < running_max {
                next_at.insert(replica.partition(), None);
                running.push(Box::pin(carry_out(jobs, replica, check)));
            }
        }
        next_at.retain(|of, at| at.is_none() || image.archive.tiers.contains_key(of));
    }
}

/// Returns the pause before the replica's next check.
async fn carry_out(jobs: &Jobs, replica: Handle, check: Check) -> (TopicPartition, Duration) {
    let checked = async {
        // A broker with another store must not report the objects that it lacks as damage.
        match check.has_content {
            true => jobs.proof.ensure_now().await?,
            false => jobs.proof.ensure_within(FRESH).await?,
        }
        jobs.tiers.check(&replica, &check, &jobs.pauses()).await
    };
    let partition = replica.partition();
    match checked.await {
        Ok(()) => {
            replica.pass_check(check.offsets.end);
            (partition, REVIEW_INTERVAL)
        }
        Err(error) => {
            tracing::debug!(%partition, %error, "the replica keeps its copy of tiered records");
            (partition, RETRY_INTERVAL)
        }
    }
}
