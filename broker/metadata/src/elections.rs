//! Elections that compare logs: asks the replicas, and submits the choices of [`machine::metadata::longest`].

use std::collections::BTreeMap;
use std::time::Duration;

use broker_peer::{Json, Mesh, Question, Service};
use futures::future::{BoxFuture, join_all};
use machine::metadata::command::Command;
use machine::metadata::election::Election;
use machine::metadata::image::{Image, Partition};
use machine::metadata::longest::{self, LogEnd, Logs};
use machine::metadata::recovery::{Choice, Request};
use model::{BrokerId, TopicId, TopicPartition};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{Handle, Keeper};

/// How long an election waits for a running broker to open its log, which may be the longest.
const PATIENCE: Duration = Duration::from_secs(30);
/// The same for an election that an administrator waits for.
const FORCED_PATIENCE: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// In one question and in one command.
const PARTITIONS_MAX: usize = 1_000;
/// With more partitions than fit in one question, all are asked for at this interval. In between, one stands for each chunk.
const ASK_ALL_INTERVAL: Duration = Duration::from_secs(5);
/// A chunk's sample moves on by so many places in each round. The number is a prime above [`PARTITIONS_MAX`].
const SAMPLE_STRIDE: usize = 1_381;
/// For each so many offline partitions, a pause lasts another [`RETRY_INTERVAL`]: finding them takes time too.
const PARTITIONS_PER_INTERVAL: usize = 20_000;

/// Partitions with their partition epochs. The answer has an `Option<LogEnd>` for each.
#[derive(Serialize, Deserialize)]
pub struct LogEnds(pub Vec<(TopicPartition, i32)>);

impl Question for LogEnds {
    const SERVICE: Service = Service::LogEnds;
    type Codec = Json;
}

/// The answers for one partition.
#[derive(Default)]
struct Heard {
    logs: Logs,
    /// A running broker has not reported its log, or is not active yet.
    is_incomplete: bool,
}

/// Elects for as long as the group runs; idle while another broker is the controller.
pub(super) async fn supervise(metadata: Handle, mesh: Mesh) {
    let (mut images, mut controller, mut alive) =
        (metadata.watch(), metadata.controllers(), mesh.alive());
    let mut waiting_since = BTreeMap::new();
    let mut ask_all_at = None;
    let mut position = 0_usize;
    loop {
        let leads = *controller.borrow_and_update() == Some(mesh.this_broker());
        let image = images.borrow_and_update().clone();
        alive.mark_unchanged();
        let mut offline = Vec::new();
        if leads && image.compares_logs() {
            let indexes = image.indexes();
            let leaderless = indexes.partitions.leaderless().iter().copied();
            offline.extend(leaderless.filter(|place| longest::awaits_choice(&image, *place)));
        }
        waiting_since.retain(|place, _| offline.binary_search(place).is_ok());
        let asks_all = if offline.len() > PARTITIONS_MAX {
            let now = Instant::now();
            *ask_all_at.get_or_insert_with(|| now + ASK_ALL_INTERVAL) <= now
        } else {
            true
        };
        let mut sampled = BTreeMap::new();
        if !asks_all {
            position = position.wrapping_add(SAMPLE_STRIDE);
            sampled = ask(&mesh, &image, &samples(&offline, position)).await;
        }
        let mut is_settled = sampled.values().all(|heard| !heard.is_incomplete);
        for some in ready_chunks(&offline, &sampled) {
            is_settled &= elect(&metadata, &mesh, &image, some, &mut waiting_since).await;
        }
        if asks_all {
            ask_all_at = None;
        }
        if !offline.is_empty() {
            let intervals = u32::try_from(1 + offline.len() / PARTITIONS_PER_INTERVAL);
            sleep(RETRY_INTERVAL * intervals.unwrap_or(1)).await;
        }
        let is_running = !is_settled
            || tokio::select! {
                changed = controller.changed() => changed.is_ok(),
                changed = images.changed(), if leads => changed.is_ok(),
                changed = alive.changed(), if !offline.is_empty() => changed.is_ok(),
            };
        if !is_running {
            return;
        }
    }
}

/// One partition of each chunk. With a fixed place, one log that cannot be opened would hold up its whole chunk.
fn samples(offline: &[TopicPartition], position: usize) -> Vec<TopicPartition> {
    let chunks = offline.chunks(PARTITIONS_MAX);
    chunks.map(|chunk| chunk[position % chunk.len()]).collect()
}

/// Leaves out the chunks whose sample lacks an answer. Asking for all partitions again and again
/// would take the CPU from brokers that are opening their logs.
fn ready_chunks<'a>(
    offline: &'a [TopicPartition],
    sampled: &BTreeMap<TopicPartition, Heard>,
) -> Vec<&'a [TopicPartition]> {
    let is_ready = |chunk: &&[TopicPartition]| {
        let ends = chunk.first().zip(chunk.last());
        let sample = ends.and_then(|(first, last)| sampled.range(*first..=*last).next());
        sample.is_none_or(|(_, heard)| !heard.is_incomplete)
    };
    offline.chunks(PARTITIONS_MAX).filter(is_ready).collect()
}

/// Returns false if another try may elect more, although neither the image nor the live brokers change.
async fn elect(
    metadata: &Handle,
    mesh: &Mesh,
    image: &Image,
    places: &[TopicPartition],
    waiting_since: &mut BTreeMap<TopicPartition, Instant>,
) -> bool {
    let (mut choices, mut is_settled) = (Vec::new(), true);
    for (place, heard) in ask(mesh, image, places).await {
        let choice = longest::choose(image, place, &heard.logs, false);
        is_settled &= !heard.is_incomplete;
        // The wait begins when an election is possible.
        let Some(choice) = choice else {
            waiting_since.remove(&place);
            continue;
        };
        let since = waiting_since.entry(place).or_insert_with(Instant::now);
        if !heard.is_incomplete || since.elapsed() >= PATIENCE {
            choices.push(choice);
        }
    }
    // Clean and unclean choices go into separate commands, because brokers count unclean elections by command.
    let (clean, unclean): (Vec<_>, Vec<_>) =
        choices.into_iter().partition(|choice| choice.is_clean);
    for choices in [clean, unclean]
        .into_iter()
        .filter(|choices| !choices.is_empty())
    {
        tracing::info!(
            partitions = choices.len(),
            "offline partitions get the replica with the longest log as leader"
        );
        is_settled &= metadata.submit_as_leader(command(choices)).await.is_ok();
    }
    is_settled
}

fn command(choices: Vec<Choice>) -> Command {
    Command::Recovery(Request::Elect { choices })
}

fn partition(image: &Image, place: TopicPartition) -> Option<&Partition> {
    let partitions = &image.topics.get(&place.topic)?.partitions;
    Some(partitions.get(usize::try_from(place.partition).ok()?)?)
}

async fn ask(
    mesh: &Mesh,
    image: &Image,
    places: &[TopicPartition],
) -> BTreeMap<TopicPartition, Heard> {
    let alive = mesh.alive().borrow().clone();
    let is_running = |id: &&BrokerId| {
        let is_stopping = image
            .brokers
            .get(*id)
            .is_some_and(|broker| broker.in_controlled_shutdown && !broker.fenced);
        !is_stopping && (**id == mesh.this_broker() || alive.is_alive(**id))
    };
    let mut questions: BTreeMap<BrokerId, Vec<_>> = BTreeMap::new();
    for (place, known) in places
        .iter()
        .filter_map(|place| Some((*place, partition(image, *place)?)))
    {
        for id in known.replicas.iter().filter(is_running) {
            questions
                .entry(*id)
                .or_default()
                .push((place, known.partition_epoch));
        }
    }
    let asking = questions.into_iter().map(|(id, asked)| async move {
        let question = LogEnds(asked);
        let mut ends: Vec<Option<LogEnd>> = Vec::new();
        if image.is_active(id) {
            ends = mesh
                .ask_within(id, &question, ANSWER_TIMEOUT)
                .await
                .unwrap_or_default();
        }
        (id, question.0, ends)
    });
    let mut all: BTreeMap<TopicPartition, Heard> = BTreeMap::new();
    for (id, asked, ends) in join_all(asking).await {
        let mut ends = ends.into_iter();
        for (place, _) in asked {
            let heard = all.entry(place).or_default();
            match ends.next().flatten() {
                Some(end) => drop(heard.logs.insert(id, end)),
                None => heard.is_incomplete = true,
            }
        }
    }
    all
}

impl Handle {
    /// The command for an election that an administrator asks for. An unclean one takes the longest log.
    pub fn election(
        &self,
        election: Election,
        partitions: Vec<(TopicId, i32)>,
    ) -> BoxFuture<'_, Command> {
        Box::pin(async move {
            let compares = election == Election::Unclean && self.image().compares_logs();
            let (Keeper::Group { mesh, .. }, true) = (&self.0.keeper, compares) else {
                return election.command(partitions);
            };
            let places = partitions
                .into_iter()
                .map(|(topic, partition)| TopicPartition { topic, partition });
            let places: Vec<_> = places.collect();
            let began = Instant::now();
            loop {
                let image = self.image();
                let heard = ask(mesh, &image, &places).await;
                if heard.values().all(|one| !one.is_incomplete)
                    || began.elapsed() >= FORCED_PATIENCE
                {
                    let choose =
                        |(place, one): (_, Heard)| longest::choose(&image, place, &one.logs, true);
                    return command(heard.into_iter().filter_map(choose).collect());
                }
                sleep(RETRY_INTERVAL).await;
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunk_is_asked_for_unless_its_sample_lacks_an_answer() {
        let place = |partition| TopicPartition {
            topic: TopicId::default(),
            partition,
        };
        let offline: Vec<_> = (0..2500).map(place).collect();
        let asked = |sampled: &[(i32, bool)]| -> usize {
            let sampled = sampled.iter().map(|&(number, is_incomplete)| {
                let heard = Heard {
                    is_incomplete,
                    ..Heard::default()
                };
                (place(number), heard)
            });
            ready_chunks(&offline, &sampled.collect()).concat().len()
        };
        assert_eq!(asked(&[]), 2500);
        assert_eq!(asked(&[(0, true), (1000, true), (2000, true)]), 0);
        assert_eq!(asked(&[(0, true), (1000, false)]), 1500);
        assert_eq!(asked(&[(999, true), (2400, true)]), 1000);
        let rounds = (0..1000).flat_map(|round| samples(&offline, round * SAMPLE_STRIDE));
        let distinct: std::collections::BTreeSet<_> = rounds.collect();
        assert_eq!(distinct.len(), 2500, "every partition becomes a sample");
    }
}
