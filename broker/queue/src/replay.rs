//! Dead letters go back to the queues that gave them up, as they were: to one queue each, past the exchange, so that
//! nobody else gets them a second time.
//!
//! Each leaves the queue of dead letters when its own queue has confirmed it. What is not asked for stays, in its place.
//! A queue that is deleted confirms what comes to it and has none of it, so a confirm counts only if the queue is still
//! there behind it.
//!
//! A replay holds deliveries, which a conversion of their queue would take back. So the conversion waits for its end.

mod allowance;
mod blocked;
mod pace;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use broker_contract::Stamper;
use machine::metadata::image::Queue;
use machine::value::Value;
use tokio::time::{Instant, sleep_until};

pub use self::allowance::Allowance;
use self::blocked::Keys;
use self::pace::Pace;
use super::message::Message;
use super::session::{ChannelId, Delivery, Event, Events, Receipt, Session};
use super::{Error, Outcome, Queues, Reason};

/// Letters under way at a time.
const UNDER_WAY_MAX: usize = 256;
/// Messages that a move asks for at once. Each round costs a commit of a quorum queue.
const AHEAD_MAX: usize = 32;
/// Bytes of one such round, estimated from the last message.
const AHEAD_BYTES_MAX: usize = 1 << 20;
/// At this pause between two letters or a longer one, the replay waits for each confirm.
const SLOW: Duration = Duration::from_millis(20);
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
    fn chooses(&self, letter: &Message) -> bool;
    /// The replay takes no more letters than this grants.
    fn allowance(&self) -> Option<&Allowance>;
    /// Asked before each letter, with the number of letters chosen so far.
    fn goes_on(&self, report: &Report, chosen: u64) -> bool;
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
    /// Drops that count once the queue has answered a later request.
    unanswered_drops: u64,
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
        let there = replaying.session.stats(queue).await?.ready;
        let limit = selection.limit.min(there);
        let ended = replaying.run(queue, selection, limit, supervisor).await;
        let mut kept = std::mem::take(&mut replaying.kept);
        let open = std::mem::take(&mut replaying.open).into_values();
        kept.extend(open.map(|letter| letter.receipt));
        kept.extend(replaying.ahead.drain(..).map(|delivery| delivery.receipt));
        // In their order, and without a word about them.
        kept.sort_unstable_by_key(|receipt| receipt.position);
        replaying.session.give_back(queue, kept);
        replaying.session.flush();
        ended?;
        // A conversion that holds the last settlements back must still find this session.
        let answer = replaying.session.stats(queue).await;
        if replaying.unanswered_drops > 0 {
            answer?;
        }
        replaying.report.replayed += replaying.unanswered_drops;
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
            unanswered_drops: 0,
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
        let mut pace = Pace::of(selection.rate, Instant::now());
        let is_slow = pace.as_ref().is_some_and(|pace| pace.pause >= SLOW);
        let mut keys = Keys::of(&self.queues.links, queue);
        let (mut chosen, mut round) = (0, 1);
        // A destination with a limit may refuse one message and accept the next.
        let may_overtake = supervisor
            .and_then(Supervisor::moves_to)
            .is_some_and(|to| self.is_bounded(to));
        while self.report.examined < limit
            && supervisor.is_none_or(|it| it.goes_on(&self.report, chosen))
        {
            let wanted = (limit - self.report.examined).min(round);
            let Some(delivery) = self.next(queue, wanted).await? else {
                if keys.is_some() {
                    let keys = keys.as_mut().filter(|_| selection.dry_run);
                    self.survey(queue, selection, limit, supervisor, keys)
                        .await?;
                }
                break;
            };
            let letter = &delivery.message.unpack();
            let moves_to = supervisor.and_then(Supervisor::moves_to);
            if moves_to.is_some() && !is_slow {
                round = (AHEAD_BYTES_MAX / letter.size().max(1)).clamp(1, AHEAD_MAX) as u64;
            }
            let (is_chosen, origin) = self.examine(letter, selection, supervisor);
            if !is_chosen {
                if let Some(keys) = keys.as_mut().filter(|_| selection.dry_run) {
                    keys.block(letter);
                }
                self.kept.push(delivery.receipt);
                continue;
            }
            chosen += 1;
            if let Some(pace) = pace.as_mut().filter(|_| !selection.dry_run)
                && let Some(due) = pace.next(Instant::now())
            {
                sleep_until(due).await;
            }
            if let Some(allowance) = supervisor.and_then(Supervisor::allowance) {
                allowance.reach(chosen).await;
            }
            if supervisor.is_some_and(Supervisor::drops) {
                self.unanswered_drops += 1;
                self.session.settle(vec![delivery.receipt], Outcome::Ack);
                self.session.flush();
                continue;
            }
            // As it is now: a replay may take hours.
            let image = self.queues.links.image();
            let vhost = image.vhosts.get(&queue.vhost);
            match moves_to.or_else(|| vhost?.queues.get(&origin.as_ref()?.queue)) {
                None => {
                    self.report.refused += 1;
                    self.kept.push(delivery.receipt);
                }
                Some(_) if selection.dry_run => {
                    self.report.replayed += 1;
                    self.kept.push(delivery.receipt);
                }
                Some(target) => {
                    let message = match &origin {
                        Some(origin) => as_it_was(letter, origin),
                        // Its delay is over.
                        None => Message {
                            delay_ms: None,
                            stamp: None,
                            ..letter.clone()
                        },
                    };
                    self.send(target, message, delivery.receipt);
                    // A slow replay must not leave confirmed letters unacknowledged for long.
                    self.hear(if may_overtake || is_slow {
                        0
                    } else {
                        UNDER_WAY_MAX
                    })
                    .await?;
                }
            }
        }
        Ok(self.hear(0).await?)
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
        let is_chosen =
            (is_move || origin.is_some()) && supervisor.is_none_or(|it| it.chooses(letter));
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
        // A letter under way holds back the next one of its key.
        if self.ahead.is_empty() && !self.open.is_empty() {
            self.hear(0).await?;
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
        self.report.replayed += std::mem::take(&mut self.unanswered_drops);
        Ok(())
    }

    fn send(&mut self, target: &Arc<Queue>, message: Message, receipt: Receipt) {
        let seq = self.report.examined;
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
                        self.report.replayed += receipts.len() as u64;
                        self.session.settle(receipts, Outcome::Ack);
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
        ..letter.clone()
    }
}

#[cfg(test)]
mod tests;
