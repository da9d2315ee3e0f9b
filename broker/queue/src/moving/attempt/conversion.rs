//! One attempt to convert a classic queue into a quorum queue, as its home carries it out.
//!
//! The home copies the bodies into the shard while the queue serves. Then it pauses the deliveries until the consumers
//! have settled what they hold. The hand-over is that of a move, except that the consumers' brokers attach them
//! anew, in the places that the converted machine keeps for them.

use std::collections::BTreeSet;
use std::time::Duration;

use broker_runtime::background;
use broker_runtime::clock::{now, sleep, timeout};
use futures::future::join_all;
use machine::metadata::topology::conversion;
use machine::queue::{Config, Kind, Version};
use model::{BrokerId, ShardId};

use super::{Attempt, LOOK_AGAIN, PART_BYTES_MAX};
use crate::classic::moving::{Frozen, Progress};
use crate::host;
use crate::message::Message;
use crate::moving::MoveError;
use crate::moving::renumbering::Renumbering;
use crate::moving::wire::Call;
use crate::pack::Packed;
use crate::quorum::arriving::{Arrive, Step};
use crate::quorum::command::Command;

/// How long consumers get no deliveries, so that they can settle those that they hold.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(3);
const DRAIN_LOOK_AGAIN: Duration = Duration::from_millis(10);
/// How long the shard may take for one step. Publishers wait for the last steps.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a broker may take to answer a check before the copy.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

struct Conversion<'a> {
    attempt: &'a Attempt<'a>,
    shard: ShardId,
    positions: Renumbering,
    copied_bytes: u64,
}

impl Attempt<'_> {
    pub(super) async fn convert(&self, shard: ShardId) -> Result<(), MoveError> {
        let mut conversion = Conversion {
            attempt: self,
            shard,
            positions: Renumbering::default(),
            copied_bytes: 0,
        };
        let room_bytes = conversion.begin().await?;
        if let Err(error) = conversion.catch_up().await {
            // The copy may have caused the alarm, which blocks all publishers. The next one must not do that again.
            if conversion.has_full_member() {
                let bytes = room_bytes.max(conversion.copied_bytes).saturating_mul(2);
                let failures = &self.links.moves().failures;
                failures.require_room(self.queue.id, bytes);
            }
            conversion.check_no_alarm()?;
            return Err(error);
        }
        self.home.pause().await?;
        let rest = async {
            conversion.drain().await?;
            conversion.hand_over().await
        };
        // The shard or the metadata may be slow, and consumers must not wait for them.
        let bound_pause = async {
            sleep(PAUSE_MAX).await;
            self.home.end_pause().await?;
            std::future::pending().await
        };
        let outcome = tokio::select! {
            biased;
            outcome = rest => outcome,
            failure = bound_pause => failure,
        };
        if outcome.is_err() {
            self.home.end_pause().await?;
        }
        outcome
    }
}

impl Conversion<'_> {
    /// Returns the bytes for which each member has room.
    async fn begin(&self) -> Result<u64, MoveError> {
        let Attempt { links, queue, .. } = self.attempt;
        let failures = &links.moves().failures;
        self.check()?;
        self.check_no_alarm()?;
        self.check_no_replay().await?;
        let bytes = self.attempt.home.begin_leaving().await?;
        let bytes = bytes.max(failures.of(queue.id).room_bytes);
        self.check_room(bytes).await?;
        let level = links.image().level.0;
        self.propose(&Command::Adopt { level }).await?;
        let (vhost, name) = (queue.vhost.to_string(), queue.name.to_string());
        self.send(Step::Begin { vhost, name }, Vec::new()).await?;
        failures.clear_cause(queue.id);
        Ok(bytes)
    }

    fn check_no_alarm(&self) -> Result<(), MoveError> {
        let links = self.attempt.links;
        let full = links.pressure().full_disks(links.broker());
        full.first()
            .map_or(Ok(()), |id| Err(MoveError::DiskAlarm(*id)))
    }

    /// The copy fills only the disks of the shard's members.
    fn has_full_member(&self) -> bool {
        let (links, members) = (self.attempt.links, self.members());
        let full = links.pressure().full_disks(links.broker());
        full.iter().any(|broker| members.contains(broker))
    }

    fn members(&self) -> BTreeSet<BrokerId> {
        let image = self.attempt.links.image();
        let shard = image.shards.get(&self.shard);
        let members = shard.into_iter().flat_map(|shard| &shard.members);
        members.copied().collect()
    }

    /// Spares a copy that the hand-over would refuse.
    async fn check_no_replay(&self) -> Result<(), MoveError> {
        let brokers = self.attempt.links.answering_brokers();
        self.ask_each(brokers, || Call::NoReplay).await
    }

    async fn check_room(&self, bytes: u64) -> Result<(), MoveError> {
        let brokers = &self.members() & &self.attempt.links.answering_brokers();
        self.ask_each(brokers, || Call::Room { bytes }).await
    }

    /// Fails with the first refusal. A silent broker does not hold the conversion up.
    async fn ask_each(
        &self,
        brokers: BTreeSet<BrokerId>,
        call: impl Fn() -> Call,
    ) -> Result<(), MoveError> {
        let ask = |broker| timeout(ANSWER_TIMEOUT, self.attempt.call(broker, call()));
        let calls = Vec::from_iter(brokers.into_iter().map(ask));
        let mut answers = join_all(calls).await.into_iter().flatten();
        let refusal = answers.find(|answer| matches!(answer, Err(MoveError::Refused(..))));
        refusal.transpose().map(drop)
    }

    fn check(&self) -> Result<(), MoveError> {
        let image = self.attempt.links.image();
        let queue = crate::moving::current(&image, self.attempt.queue).ok_or(MoveError::Ended)?;
        conversion::check(&image, queue).map_err(MoveError::Unfit)
    }

    async fn catch_up(&mut self) -> Result<(), MoveError> {
        let links = self.attempt.links;
        let pressure = links.pressure();
        let mut pacer = links.background().pacer(background::Kind::Rebalance);
        loop {
            self.check_no_alarm()?;
            let pause = self.attempt.count_sent(0);
            if pressure.episode().is_some() || pause > LOOK_AGAIN {
                sleep(LOOK_AGAIN).await;
                continue;
            }
            sleep(pause).await;
            let before = self.copied_bytes;
            let progress = self.copy_part(self.attempt.part_bytes()).await?;
            let bytes = usize::try_from(self.copied_bytes - before).unwrap_or(usize::MAX);
            self.attempt.pace(&mut pacer, bytes, progress).await;
            if progress != Progress::Behind {
                return Ok(());
            }
        }
    }

    async fn drain(&mut self) -> Result<(), MoveError> {
        let deadline = now() + DRAIN_TIMEOUT;
        loop {
            let awaits_consumers = self.attempt.home.is_draining().await?;
            let progress = self.copy_part(PART_BYTES_MAX).await?;
            if now() >= deadline || (!awaits_consumers && progress == Progress::CaughtUp) {
                return Ok(());
            }
            if progress != Progress::Behind {
                sleep(DRAIN_LOOK_AGAIN).await;
            }
        }
    }

    async fn hand_over(&mut self) -> Result<(), MoveError> {
        let attempt = self.attempt;
        attempt.hold(&BTreeSet::new()).await?;
        let consumers = attempt.home.freeze().await?;
        // The second round proves that every delivery has reached its consumer's broker.
        tokio::try_join!(attempt.hold(&consumers), self.send_rest())?;
        attempt.home.check_undisturbed().await
    }

    async fn send_rest(&mut self) -> Result<(), MoveError> {
        while self.copy_part(PART_BYTES_MAX).await? == Progress::Behind {}
        let Attempt { links, queue, .. } = self.attempt;
        let image = links.image();
        let queue = crate::moving::current(&image, queue).ok_or(MoveError::Ended)?;
        let queue = conversion::converted(queue, self.shard);
        let arguments = links.policies().arguments_of(&image, &queue);
        let (config, _) = Config::fitting(Kind::Quorum, &arguments);
        let frozen = self.attempt.home.frozen().await?;
        if frozen.machine.has_ordered_deliveries() {
            return Err(MoveError::Unsettled);
        }
        let positions = std::mem::take(&mut self.positions);
        let renumbered = tokio::task::spawn_blocking(move || renumber(&frozen, config, &positions));
        let renumbered = renumbered.await.map_err(|_| MoveError::Stopping)??;
        let mut machine = Vec::new();
        for piece in renumbered.machine.chunks(PART_BYTES_MAX) {
            let piece = Message {
                body: piece.to_vec().into(),
                ..Message::default()
            };
            let step = Step::Bodies { floor: 0 };
            machine.push(self.send(step, vec![(&piece).into()]).await?);
        }
        let finish = Step::Finish {
            arguments: serde_json::to_string(&arguments).map_err(|_| MoveError::Malformed)?,
            machine,
            letters: renumbered.letters,
        };
        self.send(finish, Vec::new()).await.map(drop)
    }

    async fn copy_part(&mut self, bytes: usize) -> Result<Progress, MoveError> {
        let (part, progress) = self.attempt.home.read(bytes).await?;
        self.attempt.count_sent(part.bytes());
        self.copied_bytes += part.bytes() as u64;
        let floor = self.positions.forget_below(part.needed_from);
        // A message of the largest size fills a command.
        let is_small = |message: &Packed| message.encoded().len() < PART_BYTES_MAX / 8;
        for run in (part.messages).chunk_by(|a, b| is_small(&a.message) && is_small(&b.message)) {
            let bodies = run.iter().map(|copied| copied.message.clone()).collect();
            let first = self.send(Step::Bodies { floor }, bodies).await?;
            for (copied, new) in run.iter().zip(first..) {
                self.positions.add(copied.position, new);
            }
        }
        Ok(progress)
    }

    async fn send(&self, step: Step, bodies: Vec<Packed>) -> Result<u64, MoveError> {
        let command = Command::Arrive(Arrive {
            queue: self.attempt.queue.id,
            attempt: self.attempt.queue.move_attempt,
            step,
            bodies,
        });
        let reply = self.propose(&command).await?;
        Arrive::first_position(reply).ok_or(MoveError::ShardRefused(self.shard))
    }

    async fn propose(&self, command: &Command) -> Result<bytes::Bytes, MoveError> {
        let reply = self.attempt.links.command(self.shard, command.encode());
        let reply = timeout(STEP_TIMEOUT, reply).await.ok().flatten();
        reply.ok_or(MoveError::Shard(self.shard))
    }
}

/// A frozen queue with the shard's positions.
struct Renumbered {
    machine: Vec<u8>,
    letters: Vec<(u64, machine::queue::Reason)>,
}

fn renumber(
    frozen: &Frozen,
    config: Config,
    positions: &Renumbering,
) -> Result<Renumbered, MoveError> {
    let mut missing = 0;
    let mut find = |old| {
        let new = positions.get(old);
        missing += u64::from(new.is_none());
        new
    };
    let letters = frozen.letters.iter();
    let letters = letters.filter_map(|(old, reason)| Some((find(*old)?, *reason)));
    let (letters, mut machine) = (letters.collect(), Vec::new());
    let converted = frozen.machine.converted(config, host::now_ms(), find);
    if missing > frozen.lost {
        return Err(crate::store::Error::Incomplete(missing).into());
    }
    converted.encode(Version::Packed, &mut machine);
    Ok(Renumbered { machine, letters })
}
