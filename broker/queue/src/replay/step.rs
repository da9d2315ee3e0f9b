//! Sends or drops the chosen letters, a step at a time. See [`super::Reservation`].

use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::Queue;
use tokio::time::{Instant, sleep, sleep_until};

use super::pace::Pace;
use super::{AHEAD_MAX, Replaying, Selection, Shown, Supervisor, UNDER_WAY_MAX, as_it_was};
use crate::message::Message;
use crate::session::Receipt;
use crate::{Error, Outcome};

const LETTERS_MAX: usize = 512;
const BYTES_MAX: usize = 4 << 20;
/// A step of a replay with a rate has the letters of this many seconds.
const SECONDS: f64 = 0.1;
/// At this pause between two letters or a longer one, a move does not read ahead.
const SLOW: Duration = Duration::from_millis(20);
/// A queue has taken back the deliveries of a dead broker by then.
const RETURN_TIMEOUT: Duration = Duration::from_secs(15);
const RETURN_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Letter {
    pub(super) receipt: Receipt,
    pub(super) message: Message,
    /// `None` in a move.
    pub(super) origin: Option<Shown>,
}

/// How one run sends its letters.
pub(super) struct Sending {
    pace: Option<Pace>,
    letters_max: usize,
    open_max: usize,
    pub(super) is_slow: bool,
}

impl Sending {
    /// With `may_overtake` the destination may refuse one message and accept the next.
    pub(super) fn new(selection: &Selection, may_overtake: bool) -> Self {
        let pace = Pace::of(selection.rate, Instant::now());
        let is_slow = pace.as_ref().is_some_and(|pace| pace.pause >= SLOW);
        let most = if may_overtake { AHEAD_MAX } else { LETTERS_MAX };
        let of_rate = |rate: f64| ((rate * SECONDS) as usize).clamp(1, most);
        Self {
            letters_max: selection
                .rate
                .filter(|_| pace.is_some())
                .map_or(most, of_rate),
            open_max: if may_overtake { 0 } else { UNDER_WAY_MAX },
            pace,
            is_slow,
        }
    }
}

impl Replaying {
    /// Waits until the letters that an interrupted run held are ready again.
    pub(super) async fn await_return(
        &mut self,
        queue: &Arc<Queue>,
        supervisor: &dyn Supervisor,
    ) -> Result<(), Error> {
        let deadline = Instant::now() + RETURN_TIMEOUT;
        let owes = supervisor.reservation().lock().owes();
        while owes && self.session.stats(queue).await?.unacked > 0 {
            if Instant::now() >= deadline {
                supervisor.reservation().lock().mark_unsure();
                break;
            }
            sleep(RETURN_POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits until the letter is due. Returns whether the step is full.
    pub(super) async fn add_to_step(&mut self, letter: Letter, sending: &mut Sending) -> bool {
        if let Some(due) = sending
            .pace
            .as_mut()
            .and_then(|pace| pace.next(Instant::now()))
        {
            sleep_until(due).await;
        }
        self.step_bytes += letter.message.size();
        self.step.push_back(letter);
        self.step.len() >= sending.letters_max || self.step_bytes >= BYTES_MAX
    }

    pub(super) async fn take_step(
        &mut self,
        queue: &Arc<Queue>,
        sending: &Sending,
        supervisor: Option<&dyn Supervisor>,
    ) -> Result<(), Error> {
        if self.step.is_empty() {
            return Ok(());
        }
        if let Some(supervisor) = supervisor {
            supervisor.store().await;
        }
        let kept_before = self.kept.len();
        let sent = self.send_step(queue, sending, supervisor).await;
        self.kept
            .extend(self.step.drain(..).map(|letter| letter.receipt));
        self.step_bytes = 0;
        // The queue answers behind the acknowledgements.
        self.session.stats(queue).await?;
        let taken = std::mem::take(&mut self.taken);
        self.report.replayed += taken.len() as u64;
        if let Some(supervisor) = supervisor {
            let kept = self
                .kept
                .iter()
                .skip(kept_before)
                .map(|receipt| receipt.position);
            supervisor.reservation().lock().end_step(&taken, kept);
        }
        sent
    }

    async fn send_step(
        &mut self,
        queue: &Queue,
        sending: &Sending,
        supervisor: Option<&dyn Supervisor>,
    ) -> Result<(), Error> {
        let moves_to = supervisor.and_then(Supervisor::moves_to);
        while !self.step.is_empty() && (moves_to.is_none() || self.report.refused == 0) {
            let is_cancelled = supervisor.is_some_and(Supervisor::is_cancelled);
            let Some(letter) = self.step.pop_front_if(|_| !is_cancelled) else {
                break;
            };
            if supervisor.is_some_and(Supervisor::drops) {
                self.acknowledge(vec![letter.receipt]);
                self.session.flush();
                continue;
            }
            let Some(target) = self.target(queue, &letter, moves_to) else {
                self.report.refused += 1;
                self.kept.push(letter.receipt);
                continue;
            };
            let message = match &letter.origin {
                Some(origin) => as_it_was(&letter.message, origin),
                // Its delay is over.
                None => Message {
                    delay_ms: None,
                    stamp: None,
                    ..letter.message
                },
            };
            self.send(&target, message, letter.receipt);
            self.hear(sending.open_max).await?;
        }
        self.hear(0).await
    }

    /// As it is now: a replay may take hours.
    pub(super) fn target(
        &self,
        queue: &Queue,
        letter: &Letter,
        moves_to: Option<&Arc<Queue>>,
    ) -> Option<Arc<Queue>> {
        let image = self.queues.links.image();
        let vhost = image.vhosts.get(&queue.vhost);
        moves_to
            .or_else(|| vhost?.queues.get(&letter.origin.as_ref()?.queue))
            .cloned()
    }

    pub(super) fn acknowledge(&mut self, receipts: Vec<Receipt>) {
        self.taken
            .extend(receipts.iter().map(|receipt| receipt.position));
        self.session.settle(receipts, Outcome::Ack);
    }
}
