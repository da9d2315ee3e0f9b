//! One attempt to move a queue, as its home carries it out.

mod conversion;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use broker_runtime::background::{Kind, Pacer};
use broker_runtime::clock::{now, sleep, timeout};
use futures::future::join_all;
use machine::metadata::image::Queue;
use machine::metadata::topology::moving;
use model::BrokerId;

use super::wire::{self, Answer, Call, Piece};
use super::{MoveError, is_under_way, pace};
use crate::classic::moving::{OnDriver, Progress};
use crate::links::Links;

/// Bytes of one part. Under a low limit a part is smaller, so that the copy flows evenly.
const PART_BYTES_MAX: usize = 1 << 20;
const PART_BYTES_MIN: usize = 16 << 10;
const PARTS_PER_SECOND: u64 = 4;

/// Between two looks at the limit while a copy waits.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
/// How long the hand-over waits for dead letters that are under way. The target sends the rest again.
const LETTERS_TIMEOUT: Duration = Duration::from_secs(1);
const LETTERS_LOOK_AGAIN: Duration = Duration::from_millis(10);
/// How long a broker may take to hold its requests back.
const HOLD_TIMEOUT: Duration = Duration::from_secs(5);
/// Between two log lines about a copy that is still running.
const REPORT_EVERY: Duration = Duration::from_secs(300);

/// The pause after the first failure. It doubles with each further one.
const RETRY_MIN: Duration = Duration::from_millis(250);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Runs until the metadata show that the attempt has ended.
pub(super) async fn run(links: Arc<Links>, queue: Arc<Queue>) {
    let Some(mut images) = links.images() else {
        return;
    };
    // If one of the two is fenced, its return begins the next attempt.
    let Some((_, target)) = moving::brokers(&links.image(), &queue) else {
        return;
    };
    let ended = async { drop(images.wait_for(|image| !is_under_way(image, &queue)).await) };
    let attempt = Attempt {
        links: &links,
        queue: &queue,
        home: OnDriver::new(&links, &queue),
        target,
    };
    tokio::select! {
        biased;
        () = ended => {}
        () = attempt.run() => {}
    }
}

struct Attempt<'a> {
    links: &'a Links,
    queue: &'a Arc<Queue>,
    home: OnDriver<'a>,
    target: BrokerId,
}

impl Attempt<'_> {
    async fn run(&self) {
        let (moves, queue) = (self.links.moves(), self.queue);
        if let Some(doublings) = moves.failures.of(queue.id).count.checked_sub(1) {
            let pause = RETRY_MIN.saturating_mul(2_u32.saturating_pow(doublings));
            sleep(pause.min(RETRY_MAX)).await;
        }
        let _turn = moves.copies.acquire().await;
        let copied = async {
            if let Some(shard) = queue.converting_to {
                return self.convert(shard).await;
            }
            self.copy().await?;
            self.hand_over().await
        };
        let copied = copied.await;
        if let Err(error) = &copied {
            if queue.converting_to.is_some() {
                tracing::warn!(
                    vhost = %queue.vhost, queue = %queue.name, %error,
                    "a queue could not be converted; it stays in service and the conversion is tried again"
                );
            } else {
                tracing::warn!(
                    vhost = %queue.vhost, queue = %queue.name, to = %self.target, %error,
                    "a queue could not be moved; it stays in service and the move is tried again"
                );
            }
            moves.failures.add(queue.id, error);
        }
        // Until the metadata have decided, the queue stays frozen: an unanswered switch may still be carried out.
        let end = moving::end_command(queue, copied.is_ok());
        while self.links.submit(end.clone()).await.is_err() {
            sleep(RETRY_MIN).await;
        }
    }

    /// Copies while the queue serves, until the target's disk has all but the newest messages.
    async fn copy(&self) -> Result<(), MoveError> {
        let bytes = self.home.begin_leaving().await?;
        let mut pause = self.send(Piece::Begin { bytes }).await?;
        let (mut caught_up_at, mut reported_at) = (None, now());
        let mut pacer = self.links.background().pacer(Kind::Rebalance);
        loop {
            self.await_turn(pause).await?;
            let (part, progress) = self.home.read(self.part_bytes()).await?;
            let syncs = progress != Progress::Behind;
            let bytes = part.bytes();
            pause = self.send(Piece::Messages { part, syncs }).await?;
            self.pace(&mut pacer, bytes, progress).await;
            match progress {
                Progress::CaughtUp => return Ok(()),
                Progress::AwaitsLetters => {
                    if now() - *caught_up_at.get_or_insert_with(now) >= LETTERS_TIMEOUT {
                        return Ok(());
                    }
                    sleep(LETTERS_LOOK_AGAIN).await;
                }
                Progress::Behind if now() - reported_at >= REPORT_EVERY => {
                    reported_at = now();
                    tracing::info!(
                        vhost = %self.queue.vhost, queue = %self.queue.name, to = %self.target,
                        "a queue is still being copied; it moves only if millrace.rebalance.bytes.per.second exceeds what is published to it"
                    );
                }
                Progress::Behind => {}
            }
        }
    }

    /// Yields to live traffic after a part. A copy that has caught up does not wait, because it would fall behind again.
    async fn pace(&self, pacer: &mut Pacer, bytes: usize, progress: Progress) {
        // A move may be what ends a disk alarm.
        if progress == Progress::Behind && !self.links.pressure().lacks_disk() {
            pacer.pace(bytes).await;
        } else {
            pacer.count(bytes);
        }
    }

    fn part_bytes(&self) -> usize {
        let share = usize::try_from(pace::limit(self.links) / PARTS_PER_SECOND);
        let bytes = share.unwrap_or(PART_BYTES_MAX);
        bytes.clamp(PART_BYTES_MIN, PART_BYTES_MAX)
    }

    /// Stops the queue and gives the target the rest. Clients wait meanwhile, so the limit delays only later copies.
    async fn hand_over(&self) -> Result<(), MoveError> {
        self.hold(&BTreeSet::new()).await?;
        let consumers = self.home.freeze().await?;
        // The second round proves that every delivery has reached its consumer's broker.
        tokio::try_join!(self.hold(&consumers), self.send_rest())?;
        self.home.check_undisturbed().await
    }

    async fn send_rest(&self) -> Result<(), MoveError> {
        loop {
            let (part, progress) = self.home.read(PART_BYTES_MAX).await?;
            if !part.messages.is_empty() {
                self.send(Piece::Messages { part, syncs: false }).await?;
            }
            if progress != Progress::Behind {
                break;
            }
        }
        let mut state = self.home.state().await?;
        loop {
            let bytes = state.split_to(state.len().min(PART_BYTES_MAX));
            let is_last = state.is_empty();
            self.send(Piece::State { bytes, is_last }).await?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// Has every broker that answers hold its requests back. Only those that are `needed` must: the publishes of
    /// another one are refused until it learns of the new home.
    async fn hold(&self, needed: &BTreeSet<BrokerId>) -> Result<(), MoveError> {
        let mut brokers = self.links.answering_brokers();
        brokers.extend(needed);
        let calls = brokers.into_iter().map(|broker| async move {
            let held = timeout(HOLD_TIMEOUT, self.call(broker, Call::Hold)).await;
            match held.unwrap_or(Err(MoveError::Silent(broker))) {
                Err(error) if needed.contains(&broker) => Err(error),
                _ => Ok(()),
            }
        });
        join_all(calls).await.into_iter().collect()
    }

    /// Waits until the limits of both brokers allow another part. `pause` is what the target has asked for.
    async fn await_turn(&self, mut pause: Duration) -> Result<(), MoveError> {
        loop {
            let longer = pause.max(self.count_sent(0));
            sleep(longer.min(LOOK_AGAIN)).await;
            if longer <= LOOK_AGAIN {
                return Ok(());
            }
            pause = self.call(self.target, Call::Pause).await?;
        }
    }

    fn count_sent(&self, bytes: usize) -> Duration {
        let limit = pace::limit(self.links);
        self.links.moves().sent.lock().add(bytes, limit, now())
    }

    async fn send(&self, piece: Piece) -> Result<Duration, MoveError> {
        self.count_sent(piece.bytes());
        self.call(self.target, Call::Copy(piece)).await
    }

    async fn call(&self, broker: BrokerId, call: Call) -> Result<Duration, MoveError> {
        let request = wire::encode(self.queue, &call);
        drop(call);
        let answer = self.links.ask_about_move(broker, request).await;
        let answer = answer.and_then(|answer| serde_json::from_slice::<Answer>(&answer).ok());
        match answer.ok_or(MoveError::Silent(broker))? {
            Ok(pause_ms) => Ok(Duration::from_millis(pause_ms)),
            Err(why) => Err(MoveError::Refused(broker, why)),
        }
    }
}

#[cfg(test)]
mod tests;
