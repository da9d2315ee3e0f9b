//! The dead letters of a queue. A message that is replayed or dropped leaves the queue, so a job needs no offsets.
//!
//! [`LetterAction::ReplayTo`] is a move: it also takes messages that are no dead letters, and ends at the first refusal.

mod chosen;
mod moving;
mod reservation;

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use api::admin::{
    LetterAction, LetterFilter, LetterJob, LetterPage, LetterPosition, LetterSearch, LetterStore,
};
use broker_queue::Message;
use broker_queue::browse::BrowseError;
use broker_queue::browse::page::{MESSAGES_MAX, SKIP_MAX};
use broker_queue::replay::{Allowance, ReplayError, Report, Selection, Supervisor};
use machine::metadata::feature::Level;
use machine::metadata::image::Queue;
use parking_lot::Mutex;
use tokio::time::sleep;

use self::chosen::Chosen;
use self::reservation::Reservation;
use crate::search::PageBudget;
use crate::state::{Change, Job, Session};
use crate::view::{self, Detail};
use crate::{DeadLetters, Error};

const PROGRESS_EVERY: Duration = Duration::from_millis(500);
/// An older broker cannot read a stored job with ids, and fails a move with a filter.
const LETTER_CHOICE_LEVEL: Level = Level(10);

struct Running<'a> {
    service: &'a DeadLetters,
    moves_to: Option<Arc<Queue>>,
    /// Why a check of `moves_to` has refused a message.
    fault: OnceLock<String>,
    filter: LetterFilter,
    chosen: Mutex<Chosen>,
    drops: bool,
    chosen_max: u64,
    reservation: Option<Reservation>,
    is_cancelled: AtomicBool,
    /// Examined, done and refused.
    counts: Mutex<[u64; 3]>,
}

impl Supervisor for Running<'_> {
    fn drops(&self) -> bool {
        self.drops
    }

    fn moves_to(&self) -> Option<&Arc<Queue>> {
        self.moves_to.as_ref()
    }

    fn chooses(&self, letter: &Message) -> bool {
        let detail = Detail {
            headers: !self.filter.headers.is_empty(),
            body: false,
        };
        if !self.filter.selects(&view::of_message(0, letter, detail))
            || !self.chosen.lock().takes(letter)
        {
            return false;
        }
        let fault = self
            .moves_to
            .as_ref()
            .and_then(|to| self.service.fault(to, letter));
        fault
            .map(|fault| self.fault.get_or_init(|| fault))
            .is_none()
    }

    fn allowance(&self) -> Option<&Allowance> {
        self.reservation.as_ref().map(|own| &own.allowance)
    }

    fn goes_on(&self, report: &Report, chosen: u64) -> bool {
        *self.counts.lock() = [report.examined, report.replayed, report.refused];
        chosen < self.chosen_max
            && !self.chosen.lock().is_complete()
            && !self.is_cancelled.load(Ordering::Relaxed)
            && self.check_refusals(report).is_ok()
    }
}

impl Running<'_> {
    /// Waits until the job needs a further reservation.
    async fn used_up(&self) -> &Reservation {
        let Some(reservation) = &self.reservation else {
            return std::future::pending().await;
        };
        reservation.allowance.used_up().await;
        reservation
    }

    fn check_end(&self, report: &Report) -> Result<(), Error> {
        self.check_refusals(report)?;
        match report.blocked {
            0 => Ok(()),
            count => Err(Error::Invalid(format!(
                "the queue has x-group-key, and {count} of the selected messages wait behind an earlier one of their key; select the earlier ones too, or let a consumer settle them"
            ))),
        }
    }

    fn check_refusals(&self, report: &Report) -> Result<(), Error> {
        let why = match (self.fault.get(), &self.moves_to) {
            (Some(fault), _) => fault.clone(),
            (_, Some(to)) if report.refused > 0 => {
                format!("the queue '{}' is full, unavailable or deleted", to.name)
            }
            _ => return Ok(()),
        };
        Err(Error::Invalid(format!(
            "{why}; the remaining messages stay in their queue"
        )))
    }
}

impl DeadLetters {
    pub(crate) fn queue(&self, store: &LetterStore) -> Result<Arc<Queue>, Error> {
        let image = self.image();
        let vhost = image.vhosts.get(store.vhost.as_deref().unwrap_or_default());
        vhost
            .and_then(|vhost| vhost.queues.get(store.name.as_str()).cloned())
            .ok_or_else(|| Error::Missing(store.to_string()))
    }

    /// Returns the destination of a move.
    fn check_action(
        &self,
        store: &LetterStore,
        action: &LetterAction,
        filter: &LetterFilter,
    ) -> Result<Option<Arc<Queue>>, Error> {
        if filter.at.is_some() {
            return Err(Error::Invalid(
                "positions in a queue change; select its letters by id, key, header or time"
                    .to_owned(),
            ));
        }
        let is_narrow_move =
            matches!(action, LetterAction::ReplayTo(_)) && *filter != LetterFilter::default();
        if (is_narrow_move || !filter.ids.is_empty()) && self.image().level < LETTER_CHOICE_LEVEL {
            return Err(Error::Invalid(format!(
                "a choice of letters by id, or a move with a filter, needs feature level {} of millrace.version; upgrade the brokers, then raise the level",
                LETTER_CHOICE_LEVEL.0
            )));
        }
        let LetterAction::ReplayTo(name) = action else {
            let checked = self.0.parts.queues.check_replay(&*self.queue(store)?);
            return checked
                .map(|()| None)
                .map_err(|error| replay_failed(&error, store));
        };
        let from = self.queue(store)?;
        let to = self.queue(&LetterStore {
            name: name.clone(),
            ..store.clone()
        })?;
        self.check_move(&from, &to)?;
        Ok(Some(to))
    }

    pub(crate) async fn search_queue(
        &self,
        store: &LetterStore,
        search: &LetterSearch,
        mut budget: PageBudget,
    ) -> Result<LetterPage, Error> {
        let (queue, filter) = (self.queue(store)?, &search.filter);
        search
            .dry_run
            .as_ref()
            .map(|action| self.check_action(store, action, filter))
            .transpose()?;
        let detail = Detail {
            headers: search.contents || !filter.headers.is_empty(),
            body: search.contents,
        };
        let (mut next, mut page) = (
            filter.at.unwrap_or(search.from).offset,
            LetterPage::default(),
        );
        let mut chosen = Chosen::of(filter);
        loop {
            let skip = u32::try_from(next).ok().filter(|skip| *skip <= SKIP_MAX);
            let skip = skip.ok_or_else(|| {
                Error::Invalid(format!(
                    "only the first {SKIP_MAX} messages of a queue can be listed"
                ))
            })?;
            let messages = self
                .0
                .parts
                .queues
                .browse(
                    &queue,
                    skip,
                    if filter.at.is_some() { 1 } else { MESSAGES_MAX },
                )
                .await;
            let messages = messages.map_err(|error| match error {
                BrowseError::Queue(error) => failed(&error, store),
                error => Error::Invalid(error.to_string()),
            })?;
            for shown in &messages {
                if budget.is_used_up() {
                    return Ok(LetterPage {
                        next: Some(LetterPosition {
                            partition: 0,
                            offset: shown.place,
                        }),
                        ..page
                    });
                }
                next = shown.place + 1;
                let mut letter = view::of_message(shown.place, &shown.message, detail);
                if !filter.selects(&letter) || !chosen.takes(&shown.message) {
                    continue;
                }
                letter.id = Some(view::id(&shown.message));
                letter.excerpt = Some(view::excerpt(&shown.message.body));
                let exists = |name: &str| {
                    self.queue(&LetterStore {
                        name: name.to_owned(),
                        ..store.clone()
                    })
                    .is_ok()
                };
                match (&search.dry_run, &letter.source) {
                    (None, _) => {}
                    (Some(LetterAction::ReplayTo(to)), _) => {
                        letter.destination = Some(format!("queue {to}"))
                    }
                    (_, None) => {
                        letter.refusal = Some("the message is not a dead letter".to_owned())
                    }
                    (Some(LetterAction::Drop), _) => {
                        letter.destination = Some("dropped".to_owned())
                    }
                    (_, Some(source)) if exists(source) => {
                        letter.destination = Some(format!("queue {source}"))
                    }
                    (_, Some(source)) => {
                        letter.refusal = Some(format!("the queue '{source}' does not exist"))
                    }
                }
                budget.take(if search.contents {
                    shown.message.size()
                } else {
                    0
                });
                page.letters.push(letter);
            }
            if messages.is_empty() || filter.at.is_some() || chosen.is_complete() {
                return Ok(page);
            }
        }
    }

    pub(crate) async fn plan_queue_job(&self, job: &mut Job) -> Result<(), Error> {
        self.check_action(&job.store, &job.shown.spec.action, &job.shown.spec.filter)?;
        let stats = self.0.parts.queues.stats(&self.queue(&job.store)?).await;
        job.shown.total = stats.map_err(|error| failed(&error, &job.store))?.ready;
        Ok(())
    }

    pub(crate) async fn run_queue_job(
        &self,
        session: &Session,
        job: &mut Job,
        is_resumed: bool,
    ) -> Result<(), Error> {
        let (
            queue,
            LetterJob {
                id,
                spec,
                done,
                total,
                created_ms,
                ..
            },
        ) = (self.queue(&job.store)?, job.shown.clone());
        let moves_to = self.check_action(&job.store, &spec.action, &spec.filter)?;
        let is_whole_move = moves_to.is_some() && spec.filter == LetterFilter::default();
        // Neither an id nor the time of a death tells the chosen messages from equal or later ones.
        if is_resumed && (!spec.filter.ids.is_empty() || (moves_to.is_some() && !is_whole_move)) {
            return Err(Error::Invalid(
                "the job was interrupted; list the messages that are left, and start it again"
                    .to_owned(),
            ));
        }
        let mut filter = spec.filter;
        // The stored progress may be behind, so the count alone would reach letters that came after the job.
        if is_resumed && !is_whole_move {
            filter.until_ms = Some(
                filter
                    .until_ms
                    .map_or(created_ms, |until_ms| until_ms.min(created_ms)),
            );
        }
        let named = (!filter.ids.is_empty()).then_some(filter.ids.len() as u64);
        let reservation = Reservation::of(job);
        let chosen_max = spec
            .limit
            .into_iter()
            .chain(named)
            .min()
            .unwrap_or(u64::MAX)
            .saturating_sub(reservation.as_ref().map_or(done, |own| own.spent));
        let running = Running {
            service: self,
            moves_to,
            fault: OnceLock::new(),
            chosen: Mutex::new(Chosen::of(&filter)),
            filter,
            drops: spec.action == LetterAction::Drop,
            chosen_max,
            reservation,
            is_cancelled: AtomicBool::new(false),
            counts: Mutex::default(),
        };
        let selection = Selection {
            // A move reads ahead. Without a filter it chooses all that it reads.
            limit: total.saturating_sub(done).min(if is_whole_move {
                chosen_max
            } else {
                u64::MAX
            }),
            rate: spec.rate,
            ..Selection::default()
        };
        let mut replaying = pin!(self.0.parts.queues.replay_under(
            &queue,
            &selection,
            Some(&running)
        ));
        loop {
            let (ended, grant) = tokio::select! {
                biased;
                ended = &mut replaying => (Some(ended), None),
                own = running.used_up() => (None, Some((&own.allowance, own.extend(job)))),
                () = sleep(PROGRESS_EVERY) => (None, None),
            };
            let [examined, now_done, refused] = match &ended {
                Some(Ok(report)) => [report.examined, report.replayed, report.refused],
                _ => *running.counts.lock(),
            };
            let shown = &mut job.shown;
            (shown.examined, shown.done, shown.refused) =
                (done + examined, done + now_done, refused);
            shown.message = (refused > 0)
                .then(|| "the queue of a letter does not exist, or has refused it".to_owned())
                .or_else(|| running.reservation.as_ref()?.note());
            session
                .change(vec![Change::Job(job.clone().into())])
                .await?;
            if let Some(ended) = ended {
                return running
                    .check_end(&ended.map_err(|error| replay_failed(&error, &job.store))?);
            }
            if let Some((allowance, more)) = grant {
                allowance.grant(more);
            }
            let id = id.clone();
            let is_cancelled = session
                .look(move |scope| {
                    scope
                        .job(&id)
                        .is_none_or(|(_, job)| job.shown.state.has_ended())
                })
                .await?;
            running.is_cancelled.store(is_cancelled, Ordering::Relaxed);
        }
    }
}

fn replay_failed(error: &ReplayError, store: &LetterStore) -> Error {
    match error {
        ReplayError::HasLedger(_) | ReplayError::IsFilling(_) => Error::Invalid(error.to_string()),
        ReplayError::Queue(error) => failed(error, store),
    }
}

fn failed(error: &broker_queue::Error, store: &LetterStore) -> Error {
    match error {
        broker_queue::Error::NotFound(_) => Error::Missing(store.to_string()),
        broker_queue::Error::SingleActiveConsumer(_) => Error::Invalid(error.to_string()),
        error => Error::NotAnswered(error.to_string()),
    }
}
