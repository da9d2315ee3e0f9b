//! The controller asks the brokers who votes and who leads in each shard, and logs the changes.
//!
//! Health, verdicts, holdings and the placement of new queues then read the image.

use std::collections::BTreeMap;
use std::time::Duration;

use broker_raft::{GroupId, Groups, Report};
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::recovery::{Request, ShardView};
use machine::metadata::shard::Shard;
use model::{BrokerId, ShardId};
use tokio::time::{Instant, sleep};

use super::Handle;

#[cfg(test)]
mod tests;

const INTERVAL: Duration = Duration::from_secs(1);
/// While a broker has just started, since its readiness waits for this.
const QUICK_INTERVAL: Duration = Duration::from_millis(50);
const QUICK_FOR: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// A fault is logged when it has lasted longer than an election or the start of a new shard.
const FAULT_AFTER: Duration = Duration::from_secs(5);

/// When each present fault was first seen: a member without a vote, or with `None` the lack of a leader.
type Faults = BTreeMap<(ShardId, Option<BrokerId>), Instant>;

/// Runs for as long as the metadata group; idle while another broker is the controller.
pub(super) async fn supervise(metadata: Handle, groups: Groups) {
    let this = Some(metadata.this_broker());
    let (mut controller, mut images) = (metadata.controllers(), metadata.watch());
    let mut faults = Faults::new();
    let mut quick_until = Instant::now();
    loop {
        if *controller.borrow() != this {
            faults.clear();
            quick_until = Instant::now() + QUICK_FOR;
        }
        let has_shards =
            |image: &std::sync::Arc<Image>| image.observes_shards() && !image.shards.is_empty();
        if images.wait_for(has_shards).await.is_err()
            || controller.wait_for(|id| *id == this).await.is_err()
        {
            return;
        }
        let image = metadata.image();
        let reports = groups.survey(ANSWER_TIMEOUT).await.into_iter().collect();
        let shards = changes(&image, &reports, &mut faults, Instant::now());
        if !shards.is_empty() && metadata.outage().is_none() {
            let observe = Request::ObserveShards {
                shards: shards.clone(),
            };
            if metadata
                .submit_as_leader(Command::Recovery(observe))
                .await
                .is_ok()
            {
                shards.iter().for_each(log);
            }
        }
        let is_behind = image.shards.values().any(|shard| !shard.behind.is_empty());
        let pause = if is_behind && Instant::now() < quick_until {
            QUICK_INTERVAL
        } else {
            INTERVAL
        };
        let registered = async {
            images
                .wait_for(|now| now.next_broker_epoch != image.next_broker_epoch)
                .await
                .is_ok()
        };
        tokio::select! {
            () = sleep(pause) => {}
            true = registered => quick_until = Instant::now() + QUICK_FOR,
        }
    }
}

fn log(view: &ShardView) {
    let without_vote = view.members.iter().filter(|(.., votes)| !votes);
    let without_vote: Vec<i32> = without_vote.map(|(id, ..)| id.0).collect();
    if view.is_leaderless {
        tracing::warn!(shard = %view.shard, "the shard has no leader, so its queues do not serve");
    } else if !without_vote.is_empty() {
        tracing::warn!(shard = %view.shard, brokers = ?without_vote, "these members of the shard do not vote");
    }
}

/// The shards whose state differs from the image. `image` must not be newer than the `reports`.
fn changes(
    image: &Image,
    reports: &BTreeMap<BrokerId, Vec<Report>>,
    faults: &mut Faults,
    now: Instant,
) -> Vec<ShardView> {
    let before = std::mem::take(faults);
    // A fault that the image has stays until it is seen to end.
    let mut is_faulty = |key, is_seen: bool, is_logged: bool| {
        is_seen && {
            let since = *faults
                .entry(key)
                .or_insert_with(|| before.get(&key).copied().unwrap_or(now));
            is_logged || now - since >= FAULT_AFTER
        }
    };
    let mut view = |shard: &Shard| {
        let group = GroupId::shard(shard.id);
        let (mut members, mut voting, mut is_led) = (Vec::new(), 0, false);
        for (id, reports) in reports.iter().filter(|(id, _)| shard.is_carried_by(**id)) {
            let report = reports.iter().find(|report| report.group == group);
            let votes = report.is_some_and(|report| report.is_running && report.remembers);
            is_led |= votes && report.is_some_and(|report| report.leads);
            if !shard.members.contains(id) {
                continue;
            }
            voting += usize::from(votes);
            let was_behind = shard.behind.contains(id);
            if is_faulty((shard.id, Some(*id)), !votes, was_behind) != was_behind {
                members.extend(
                    image
                        .brokers
                        .get(id)
                        .map(|broker| (*id, broker.epoch, votes)),
                );
            }
        }
        let serves = is_led && voting * 2 > shard.members.len();
        let is_leaderless = is_faulty((shard.id, None), !serves, shard.is_leaderless);
        (!members.is_empty() || is_leaderless != shard.is_leaderless).then_some(ShardView {
            shard: shard.id,
            members,
            is_leaderless,
        })
    };
    image
        .shards
        .values()
        .filter_map(|shard| view(shard))
        .collect()
}
