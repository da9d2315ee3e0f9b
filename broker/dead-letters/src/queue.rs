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
use broker_metadata::MandateGuard;
use broker_queue::Message;
use broker_queue::browse::BrowseError;
use broker_queue::browse::page::{MESSAGES_MAX, SKIP_MAX};
use broker_queue::replay::{ReplayError, Report, Reservation, Selection, Supervisor};
use futures::future::BoxFuture;
use machine::metadata::feature::Level;
use machine::metadata::image::Queue;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use self::chosen::Chosen;
use self::reservation::Stored;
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
    reservation: Mutex<Reservation>,
    /// The replay waits for `stored`.
    must_store: Notify,
    stored: Notify,
    is_cancelled: AtomicBool,
    /// Examined and refused.
    counts: Mutex<[u64; 2]>,
}

impl Supervisor for Running<'_> {
    fn drops(&self) -> bool {
        self.drops
    }

    fn moves_to(&self) -> Option<&Arc<Queue>> {
        self.moves_to.as_ref()
    }

    fn admits(&self, letter: &Message) -> bool {
        let detail = Detail {
            headers: !self.filter.headers.is_empty(),
            body: false,
        };
        let ids = &self.filter.ids;
        self.filter.selects(&view::of_message(0, letter, detail))
            && (ids.is_empty() || ids.contains(&view::id(letter)))
    }

    fn chooses(&self, letter: &Message) -> bool {
        if !self.chosen.lock().takes(letter) {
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

    fn reservation(&self) -> &Mutex<Reservation> {
        &self.reservation
    }

    fn store(&self) -> BoxFuture<'_, ()> {
        self.must_store.notify_one();
        Box::pin(self.stored.notified())
    }

    fn goes_on(&self, report: &Report) -> bool {
        *self.counts.lock() = [report.examined, report.refused];
        !self.is_cancelled() && self.check_refusals(report).is_ok()
    }

    fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Relaxed)
    }
}

impl Running<'_> {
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
        let (mut rights, mut guard) = (
            self.0.parts.metadata.watch_rights(),
            MandateGuard::default(),
        );
        self.check_rights(job, &mut guard).await?;
        // A job that loses a right ends as a cancelled one does, so that its step is settled.
        let mut allowed = Ok(());
        let is_whole_move = moves_to.is_some() && spec.filter == LetterFilter::default();
        // Neither an id nor the time of a death tells the chosen messages from equal or later ones.
        // Such a job only finishes its step.
        let is_interrupted =
            is_resumed && (!spec.filter.ids.is_empty() || (moves_to.is_some() && !is_whole_move));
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
        let limit = spec.limit.into_iter().chain(named).fold(total, u64::min);
        let stored = Stored::of(job);
        let reservation = stored.reservation(job, if is_interrupted { 0 } else { limit });
        let running = Running {
            service: self,
            moves_to,
            fault: OnceLock::new(),
            chosen: Mutex::new(Chosen::of(&filter)),
            filter,
            drops: spec.action == LetterAction::Drop,
            reservation: Mutex::new(reservation),
            must_store: Notify::new(),
            stored: Notify::new(),
            is_cancelled: AtomicBool::new(false),
            counts: Mutex::default(),
        };
        let selection = Selection {
            limit: total.saturating_sub(done),
            rate: spec.rate,
            ..Selection::default()
        };
        let mut replaying = pin!(self.0.parts.queues.replay_under(
            &queue,
            &selection,
            Some(&running)
        ));
        loop {
            let (ended, is_awaited) = tokio::select! {
                biased;
                Ok(()) = rights.changed() => (None, false),
                ended = &mut replaying => (Some(ended), false),
                () = running.must_store.notified() => (None, true),
                () = sleep(PROGRESS_EVERY) => (None, false),
            };
            let [examined, refused] = match &ended {
                Some(Ok(report)) => [report.examined, report.refused],
                _ => *running.counts.lock(),
            };
            stored.update(job, &running.reservation.lock(), self.image().level);
            let shown = &mut job.shown;
            (shown.examined, shown.refused) = (shown.done.max(done + examined), refused);
            shown.message = (refused > 0)
                .then(|| "the queue of a letter does not exist, or has refused it".to_owned())
                .or_else(|| stored.note(&running.reservation.lock()));
            session
                .change(vec![Change::Job(job.clone().into())])
                .await?;
            if let Some(ended) = ended {
                allowed?;
                running.check_end(&ended.map_err(|error| replay_failed(&error, &job.store))?)?;
                if is_interrupted && job.shown.done < limit {
                    return Err(Error::Invalid(
                        "the job was interrupted; list the messages that are left, and start it again"
                            .to_owned(),
                    ));
                }
                return Ok(());
            }
            if is_awaited {
                running.stored.notify_one();
            }
            let id = id.clone();
            let is_cancelled = session
                .look(move |scope| {
                    scope
                        .job(&id)
                        .is_none_or(|(_, job)| job.shown.state.has_ended())
                })
                .await?;
            if allowed.is_ok() && !is_cancelled {
                allowed = self.check_rights(job, &mut guard).await;
            }
            running
                .is_cancelled
                .store(is_cancelled || allowed.is_err(), Ordering::Relaxed);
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
