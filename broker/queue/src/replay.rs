//! Dead letters go back to the queues that gave them up, as they were: to one queue each, past the exchange, so that
//! nobody else gets them a second time.
//!
//! Each leaves the queue of dead letters when its own queue has confirmed it. What is not asked for stays, in its place.
//! A queue that is deleted confirms what comes to it and has none of it, so a confirm counts only if the queue is still
//! there behind it.
//!
//! A replay holds deliveries, which a conversion of their queue would take back. So the conversion waits for its end.

mod blocked;
mod pace;
mod reservation;
mod step;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use broker_contract::Stamper;
use futures::future::BoxFuture;
use machine::metadata::image::Queue;
use machine::value::Value;
use parking_lot::Mutex;

use self::blocked::Keys;
pub use self::reservation::Reservation;
use self::step::{Letter, Sending};
use super::message::Message;
use super::session::{ChannelId, Delivery, Event, Events, Receipt, Session};
use super::{Error, Queues, Reason};

/// Letters under way at a time.
const UNDER_WAY_MAX: usize = 256;
/// Messages that a move asks for at once. Each round costs a commit of a quorum queue.
const AHEAD_MAX: usize = 32;
/// Bytes of one such round, estimated from the last message.
const AHEAD_BYTES_MAX: usize = 1 << 20;
/// Examples of a report.
const SHOWN_MAX: usize = 20;

/// Which dead letters, how many and how fast.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// That this queue gave up; `None`: whichever.
    pub from: Option<String>,
    pub reason: Option<Reason>,
    /// With these headers, as text.
    pub headers: BTreeMap<String, String>,
    /// Letters that are looked at.
    pub limit: u64,
    /// A second.
    pub rate: Option<f64>,
    /// Nothing is published.
    pub dry_run: bool,
}

/// What has become of them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    pub examined: u64,
    /// Back in their queues; of a dry run, those that would be.
    pub replayed: u64,
    /// Asked for, but of a queue that is not there or refused them.
    pub refused: u64,
    /// Asked for, but behind a message of their `x-group-key` that stays; of a dry run, also those that a ledger keeps.
    pub blocked: u64,
    /// The first of those that were asked for.
    pub shown: Vec<Shown>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Shown {
    pub queue: Arc<str>,
    pub reason: Reason,
    pub exchange: Arc<str>,
    pub routing_key: Arc<str>,
    pub bytes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    #[error(
        "the queue '{0}' has a ledger, which would record each message that a replay or a drop takes as handled or uncertain; let its consumer take the messages, and use millrace ledger replay for refused events"
    )]
    HasLedger(Arc<str>),
    #[error(
        "the queue '{0}' is being restored; wait until `millrace restore status` shows it as done"
    )]
    IsFilling(Arc<str>),
    #[error(transparent)]
    Queue(#[from] Error),
}

/// Narrows a replay further, and follows its progress.
pub trait Supervisor: Send + Sync {
    /// The chosen letters are acknowledged and sent nowhere.
    fn drops(&self) -> bool;
    /// The chosen messages go to this queue as they are, whether they are dead letters or not.
    fn moves_to(&self) -> Option<&Arc<Queue>>;
    /// Whether the job's filter admits the letter, also if the job has chosen it before.
    fn admits(&self, letter: &Message) -> bool;
    /// Asked once for each new letter that is admitted.
    fn chooses(&self, letter: &Message) -> bool;
    /// The replay takes no more letters than this allows.
    fn reservation(&self) -> &Mutex<Reservation>;
    /// Returns when the reservation is stored.
    fn store(&self) -> BoxFuture<'_, ()>;
    /// Asked before each letter is examined.
    fn goes_on(&self, report: &Report) -> bool;
    /// The letters that are chosen and not sent stay too.
    fn is_cancelled(&self) -> bool;
}

struct Replaying {
    queues: Queues,
    session: Session,
    events: Events,
    channel: ChannelId,
    /// Published and not confirmed, by sequence number.
    open: BTreeMap<u64, UnderWay>,
    /// Taken from the queue, and not examined yet.
    ahead: VecDeque<Delivery>,
    /// What stays.
    kept: Vec<Receipt>,
    /// Chosen, and not sent yet.
    step: VecDeque<Letter>,
    step_bytes: usize,
    /// The acknowledged positions of this step. They count once the queue has answered a later request.
    taken: Vec<u64>,
    next_seq: u64,
    report: Report,
}

/// A letter on its way back.
struct UnderWay {
    receipt: Receipt,
    target: Arc<Queue>,
}

impl Queues {
    /// Replays dead letters that are in `queue` now. Whoever stops waiting stops it; letters under way arrive.
    ///
    /// # Errors
    /// [`ReplayError`] when a queue cannot be asked. Letters that were under way to it then may come twice.
    pub async fn replay(
        &self,
        queue: &Arc<Queue>,
        selection: &Selection,
    ) -> Result<Report, ReplayError> {
        self.replay_under(queue, selection, None).await
    }

    /// As [`Self::replay`].
    ///
    /// # Errors
    /// As [`Self::replay`].
    pub async fn replay_under(
        &self,
        queue: &Arc<Queue>,
        selection: &Selection,
        supervisor: Option<&dyn Supervisor>,
    ) -> Result<Report, ReplayError> {
        let mut replaying = Replaying::new(self);
        replaying.session.mark_as_replaying(queue);
        if let Some(supervisor) = supervisor {
            replaying.await_return(queue, supervisor).await?;
        }
        let there = replaying.session.stats(queue).await?.ready;
        let limit = selection.limit.min(there);
        let ended = replaying.run(queue, selection, limit, supervisor).await;
        let mut kept = std::mem::take(&mut replaying.kept);
        let open = std::mem::take(&mut replaying.open).into_values();
        kept.extend(open.map(|letter| letter.receipt));
        kept.extend(replaying.step.drain(..).map(|letter| letter.receipt));
        kept.extend(replaying.ahead.drain(..).map(|delivery| delivery.receipt));
        // In their order, and without a word about them.
        kept.sort_unstable_by_key(|receipt| receipt.position);
        replaying.session.give_back(queue, kept);
        replaying.session.flush();
        ended?;
        // A conversion that holds the last settlements back must still find this session.
        drop(replaying.session.stats(queue).await);
        Ok(replaying.report)
    }

    /// # Errors
    /// No replay or drop may take the messages of `queue`.
    pub fn check_replay(&self, queue: &Queue) -> Result<(), ReplayError> {
        if self.links.image().restore.is_filling(queue.id) {
            return Err(ReplayError::IsFilling(queue.name.clone()));
        }
        match self.ledger_of(queue) {
            Some(_) => Err(ReplayError::HasLedger(queue.name.clone())),
            None => Ok(()),
        }
    }

    fn ledger_of(&self, queue: &Queue) -> Option<Stamper> {
        Stamper::of_queue(self.checks(), &self.links.image(), queue)
    }
}

impl Replaying {
    fn new(queues: &Queues) -> Self {
        let (mut session, events) = queues.open();
        session.mark_as_moving_messages();
        Self {
            queues: queues.clone(),
            channel: session.open_channel(),
            session,
            events,
            open: BTreeMap::new(),
            ahead: VecDeque::new(),
            kept: Vec::new(),
            step: VecDeque::new(),
            step_bytes: 0,
            taken: Vec::new(),
            next_seq: 1,
            report: Report::default(),
        }
    }

    async fn run(
        &mut self,
        queue: &Arc<Queue>,
        selection: &Selection,
        limit: u64,
        supervisor: Option<&dyn Supervisor>,
    ) -> Result<(), ReplayError> {
        let ledger = self.queues.ledger_of(queue);
        if selection.dry_run && ledger.is_some_and(|ledger| !ledger.consumer().external) {
            return self.survey(queue, selection, limit, None, None).await;
        }
        self.queues.check_replay(queue)?;
        let mut keys = Keys::of(&self.queues.links, queue);
        let moves_to = supervisor.and_then(Supervisor::moves_to);
        let mut sending = Sending::new(selection, moves_to.is_some_and(|to| self.is_bounded(to)));
        let reservation = supervisor.map(Supervisor::reservation);
        let mut round = 1;
        let is_at_end = loop {
            let left = limit.saturating_sub(self.report.examined);
            let wanted = reservation.map_or(left, |own| own.lock().wanted().min(left));
            if wanted == 0 || supervisor.is_some_and(|it| !it.goes_on(&self.report)) {
                break left == 0;
            }
            let Some(delivery) = self.next(queue, wanted.min(round)).await? else {
                // A chosen letter holds back the next one of its key.
                if !self.step.is_empty() {
                    self.take_step(queue, &sending, supervisor).await?;
                    continue;
                }
                if keys.is_some() {
                    let keys = keys.as_mut().filter(|_| selection.dry_run);
                    self.survey(queue, selection, limit, supervisor, keys)
                        .await?;
                }
                break true;
            };
            let (receipt, message) = (delivery.receipt, delivery.message.unpack());
            if moves_to.is_some() && !sending.is_slow {
                round = (AHEAD_BYTES_MAX / message.size().max(1)).clamp(1, AHEAD_MAX) as u64;
            }
            let (is_chosen, origin) =
                self.choose(receipt.position, &message, selection, supervisor);
            let letter = Letter {
                receipt,
                message,
                origin,
            };
            if !is_chosen {
                if let Some(keys) = keys.as_mut().filter(|_| selection.dry_run) {
                    keys.block(&letter.message);
                }
                self.kept.push(letter.receipt);
            } else if selection.dry_run {
                match self.target(queue, &letter, moves_to) {
                    Some(_) => self.report.replayed += 1,
                    None => self.report.refused += 1,
                }
                self.kept.push(letter.receipt);
            } else if self.add_to_step(letter, &mut sending).await {
                self.take_step(queue, &sending, supervisor).await?;
            }
        };
        self.take_step(queue, &sending, supervisor).await?;
        if let Some(reservation) = reservation {
            reservation.lock().end_run(is_at_end);
        }
        Ok(())
    }

    /// As [`Self::examine`], within the reservation.
    fn choose(
        &mut self,
        position: u64,
        letter: &Message,
        selection: &Selection,
        supervisor: Option<&dyn Supervisor>,
    ) -> (bool, Option<Shown>) {
        let Some(job) = supervisor else {
            return self.examine(letter, selection, None);
        };
        let mut reservation = job.reservation().lock();
        // A queue that has lost its transient messages, or that was declared again, reuses positions.
        let is_admitted =
            || (job.moves_to().is_some() || origin(letter).is_some()) && job.admits(letter);
        let is_reserved = reservation.reclaim(position, is_admitted);
        if is_reserved || reservation.room() == 0 {
            self.report.examined += u64::from(is_reserved);
            return (
                is_reserved,
                origin(letter).filter(|_| job.moves_to().is_none()),
            );
        }
        let (is_chosen, origin) = self.examine(letter, selection, supervisor);
        if is_chosen {
            reservation.choose(position);
        }
        (is_chosen, origin)
    }

    /// Counts the letter. Returns whether it is chosen, and where a replay sends it.
    fn examine(
        &mut self,
        letter: &Message,
        selection: &Selection,
        supervisor: Option<&dyn Supervisor>,
    ) -> (bool, Option<Shown>) {
        self.report.examined += 1;
        let is_move = supervisor.and_then(Supervisor::moves_to).is_some();
        let origin = origin(letter).filter(|origin| !is_move && selection.asks_for(letter, origin));
        let is_chosen = (is_move || origin.is_some())
            && supervisor.is_none_or(|it| it.admits(letter) && it.chooses(letter));
        if is_chosen && self.report.shown.len() < SHOWN_MAX {
            self.report.shown.extend(origin.clone());
        }
        (is_chosen, origin)
    }

    /// Asks for `count` messages if none is at hand.
    async fn next(
        &mut self,
        queue: &Arc<Queue>,
        count: u64,
    ) -> Result<Option<Delivery>, ReplayError> {
        if self.ahead.is_empty() {
            self.take(queue, count).await?;
        }
        Ok(self.ahead.pop_front())
    }

    fn is_bounded(&self, queue: &Queue) -> bool {
        self.queues
            .links
            .image()
            .vhosts
            .get(&queue.vhost)
            .is_some_and(|vhost| {
                let arguments = machine::policy::Matcher::new(vhost).queue_arguments(queue);
                arguments.contains_key("x-max-length")
                    || arguments.contains_key("x-max-length-bytes")
            })
    }

    async fn take(&mut self, queue: &Arc<Queue>, count: u64) -> Result<(), ReplayError> {
        // A contract may name the queue during a replay.
        self.queues.check_replay(queue)?;
        // All requests are sent before the first answer is awaited.
        let gets: Vec<_> = (0..count)
            .map(|_| self.session.get(self.channel, queue, false))
            .collect();
        for get in gets {
            let got = get.await?;
            self.ahead.extend(got.map(|(delivery, _)| delivery));
        }
        Ok(())
    }

    fn send(&mut self, target: &Arc<Queue>, message: Message, receipt: Receipt) {
        let seq = self.next_seq;
        self.next_seq += 1;
        let to = std::slice::from_ref(target);
        self.session.publish(self.channel, Some(seq), to, message);
        self.session.flush();
        let target = target.clone();
        self.open.insert(seq, UnderWay { receipt, target });
    }

    /// Waits until no more than `open_max` letters are under way.
    async fn hear(&mut self, open_max: usize) -> Result<(), Error> {
        while self.open.len() > open_max {
            let mut arrived: BTreeMap<_, (Arc<Queue>, Vec<Receipt>)> = BTreeMap::new();
            for event in self.events.recv().await {
                let Event::Confirmed { confirms, .. } = event else {
                    continue;
                };
                for confirm in confirms {
                    let Some(UnderWay { receipt, target }) = self.open.remove(&confirm.seq) else {
                        continue;
                    };
                    if confirm.ack {
                        let arrived = arrived.entry(target.id);
                        let (_, receipts) = arrived.or_insert_with(|| (target, Vec::new()));
                        receipts.push(receipt);
                    } else {
                        self.report.refused += 1;
                        self.kept.push(receipt);
                    }
                }
            }
            let mut ended = Ok(());
            for (target, receipts) in arrived.into_values() {
                match self.session.stats(&target).await {
                    Ok(_) => {
                        self.acknowledge(receipts);
                        continue;
                    }
                    Err(Error::NotFound(_)) => self.report.refused += receipts.len() as u64,
                    Err(error) => ended = Err(error),
                }
                self.kept.extend(receipts);
            }
            self.session.flush();
            ended?;
        }
        Ok(())
    }
}

impl Selection {
    fn asks_for(&self, letter: &Message, origin: &Shown) -> bool {
        if self
            .from
            .as_ref()
            .is_some_and(|from| *from != *origin.queue)
            || self.reason.is_some_and(|reason| reason != origin.reason)
        {
            return false;
        }
        if self.headers.is_empty() {
            return true;
        }
        let headers = letter.headers();
        self.headers
            .iter()
            .all(|(name, text)| match headers.get(name) {
                Some(Value::String(value)) => value == text,
                Some(Value::Int(value)) => value.to_string() == *text,
                Some(Value::Bool(value)) => value.to_string() == *text,
                _ => false,
            })
    }
}

/// The queue that gave the letter up last, and how the message had come there.
fn origin(letter: &Message) -> Option<Shown> {
    let death = letter.deaths.as_ref()?.entries.first()?;
    Some(Shown {
        queue: death.queue.clone(),
        reason: death.reason,
        exchange: death.exchange.clone(),
        routing_key: death.routing_keys.first()?.clone(),
        bytes: letter.size(),
    })
}

/// Without its death, which is over; its time to live is too.
fn as_it_was(letter: &Message, origin: &Shown) -> Message {
    Message {
        exchange: origin.exchange.clone(),
        routing_key: origin.routing_key.clone(),
        expiration: None,
        deaths: None,
        ..letter.clone().without_failures()
    }
}

#[cfg(test)]
mod tests;
