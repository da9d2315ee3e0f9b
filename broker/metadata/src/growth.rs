//! The controller adds metadata voters, shard members and replicas of the offsets topic when the cluster has grown.
//!
//! Voters are added two at a time, in one joint consensus: 1 to 3, then 3 to 5. The group never rests at an even size,
//! so an even size means that an administrator has removed a voter, and the controller leaves it alone.

use std::time::Duration;

use broker_peer::Mesh;
use broker_raft::Group;
use futures::future::join_all;
use machine::metadata::command::{Command, Reply};
use machine::metadata::growth;
use machine::metadata::image::{Image, Topic};
use model::BrokerId;
use tokio::time::{sleep, timeout};

use super::Handle;
use super::voters::caught_up;

/// Between two attempts while something is short, unless the metadata change sooner.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Least time between two attempts.
const PAUSE: Duration = Duration::from_millis(100);
/// The internal topics, each with the key of its replication factor.
pub(crate) const INTERNAL_TOPICS: [(&str, &str); 6] = [
    ("__consumer_offsets", "offsets.topic.replication.factor"),
    (
        "__transaction_state",
        "transaction.state.log.replication.factor",
    ),
    (
        "__share_group_state",
        "share.coordinator.state.topic.replication.factor",
    ),
    (
        machine::metadata::failure::STATE_TOPIC,
        "share.coordinator.state.topic.replication.factor",
    ),
    (
        machine::metadata::MQTT_SESSIONS_TOPIC,
        "millrace.mqtt.state.topic.replication.factor",
    ),
    (
        machine::metadata::MQTT_RETAINED_TOPIC,
        "millrace.mqtt.state.topic.replication.factor",
    ),
];

/// How far the cluster replicates its own state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Growth {
    /// `millrace.quorum.size`.
    pub size: usize,
    /// The replication factor of each internal topic.
    pub topic_factors: [usize; 6],
}

impl Growth {
    /// What the controller still has to replicate, one phrase each.
    pub fn pending(self, image: &Image, voters: usize) -> Vec<String> {
        let target = growth::target(image, self.size);
        let mut pending = Vec::new();
        if self.lacks_voters(image, voters) {
            pending.push(format!("the metadata has {voters} of {target} voters"));
        }
        let shards = growth::short_shards(image, self.size).count();
        if shards > 0 {
            pending.push(format!("{shards} shards have fewer than {target} members"));
        }
        for (topic, factor) in self.topics(image) {
            let (name, partitions) = (&topic.name, growth::short_partitions(topic, factor));
            if partitions > 0 {
                pending.push(format!(
                    "{partitions} partitions of {name} have fewer than {factor} replicas"
                ));
            }
        }
        pending
    }

    fn lacks_voters(self, image: &Image, voters: usize) -> bool {
        !voters.is_multiple_of(2) && voters < growth::target(image, self.size)
    }

    /// The internal topics that exist, with the number of replicas that they should have now.
    fn topics(self, image: &Image) -> impl Iterator<Item = (&Topic, usize)> {
        let target = growth::target(image, self.size);
        let wanted = INTERNAL_TOPICS.into_iter().zip(self.topic_factors);
        wanted.filter_map(move |((name, _), factor)| {
            let topic = image.topics.get(image.topic_names.get(name)?)?;
            Some((&**topic, factor.min(target)))
        })
    }

    fn commands(self, image: &Image) -> Vec<Command> {
        let mut commands = growth::grow_shards(image, self.size);
        for (topic, factor) in self.topics(image) {
            commands.extend(growth::grow_topic(image, topic, factor));
        }
        commands
    }
}

/// Runs as long as the group does; idle while another broker is the controller.
pub(super) async fn supervise(metadata: Handle, group: Group, mesh: Mesh, growth: Growth) {
    let this = Some(metadata.this_broker());
    let mut leader = group.leader();
    let mut images = metadata.watch();
    let mut warned = false;
    while leader.wait_for(|leader| *leader == this).await.is_ok() {
        group.await_replay().await;
        let image = images.borrow_and_update().clone();
        let status = group.status();
        if !status.changing && growth.lacks_voters(&image, status.voters.len()) {
            add_voters(&group, &mesh, &image, &status.voters, &mut warned).await;
        }
        for command in growth.commands(&metadata.image()) {
            match metadata.submit_as_leader(command).await {
                Ok(Reply::Refused(refusal)) => tracing::debug!(%refusal, "replicas not added yet"),
                Ok(_) => {}
                Err(_) => break,
            }
        }
        sleep(PAUSE).await;
        let change = async {
            tokio::select! {
                changed = images.changed() => changed.is_ok(),
                changed = leader.changed() => changed.is_ok(),
            }
        };
        // A change of the voters, or a candidate that catches up, changes no image.
        let is_short = !growth.pending(&image, status.voters.len()).is_empty();
        let goes_on = match is_short || status.changing {
            true => timeout(RETRY_INTERVAL, change).await.unwrap_or(true),
            false => change.await,
        };
        if !goes_on {
            return;
        }
    }
}

/// Adds two voters, if two candidates are active and have caught up.
async fn add_voters(
    group: &Group,
    mesh: &Mesh,
    image: &Image,
    voters: &[BrokerId],
    warned: &mut bool,
) {
    let spare: Vec<BrokerId> = growth::spare(image, voters).collect();
    let asking = spare.iter().map(|id| group.is_candidate(mesh, *id));
    let answers = spare.iter().zip(join_all(asking).await);
    let mut candidates = answers.filter_map(|(id, is_candidate)| is_candidate.then_some(*id));
    let (Some(first), Some(second)) = (candidates.next(), candidates.next()) else {
        if spare.len() >= 2 && !std::mem::replace(warned, true) {
            tracing::warn!(
                ?voters,
                "the cluster has brokers for more metadata voters; two of them become voters once they name themselves in controller.quorum.voters and have restarted"
            );
        }
        return;
    };
    if !caught_up(group, first).await || !caught_up(group, second).await {
        return;
    }
    match group.add_voters(&[first, second]).await {
        Ok(()) => tracing::info!(%first, %second, "two brokers became metadata voters"),
        Err(error) => tracing::debug!(%error, "metadata voters not added yet"),
    }
}
