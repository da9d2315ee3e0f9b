//! The dead letters of a queue. A message that is replayed or dropped leaves the queue, so a job needs no offsets.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use api::admin::{
    LetterAction, LetterFilter, LetterJob, LetterPage, LetterPosition, LetterSearch, LetterStore,
};
use broker_queue::Message;
use broker_queue::browse::BrowseError;
use broker_queue::browse::page::{MESSAGES_MAX, SKIP_MAX};
use broker_queue::replay::{Report, Selection, Supervisor};
use machine::metadata::image::Queue;
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::search::PageBudget;
use crate::state::{Change, Job, Session};
use crate::view::{self, Detail};
use crate::{DeadLetters, Error};

const PROGRESS_EVERY: Duration = Duration::from_millis(500);

struct Running {
    filter: LetterFilter,
    drops: bool,
    chosen_max: u64,
    is_cancelled: AtomicBool,
    /// Examined, done and refused.
    counts: Mutex<[u64; 3]>,
}

impl Supervisor for Running {
    fn drops(&self) -> bool {
        self.drops
    }

    fn chooses(&self, letter: &Message) -> bool {
        self.filter.selects(&view::of_message(
            0,
            letter,
            Detail {
                headers: !self.filter.headers.is_empty(),
                body: false,
            },
        ))
    }

    fn goes_on(&self, report: &Report, chosen: u64) -> bool {
        *self.counts.lock() = [report.examined, report.replayed, report.refused];
        chosen < self.chosen_max && !self.is_cancelled.load(Ordering::Relaxed)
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
            .map(|action| check_action(action, filter))
            .transpose()?;
        let detail = Detail {
            headers: search.contents || !filter.headers.is_empty(),
            body: search.contents,
        };
        let (mut next, mut page) = (
            filter.at.unwrap_or(search.from).offset,
            LetterPage::default(),
        );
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
                if !filter.selects(&letter) {
                    continue;
                }
                let exists = |name: &str| {
                    self.queue(&LetterStore {
                        name: name.to_owned(),
                        ..store.clone()
                    })
                    .is_ok()
                };
                match (&search.dry_run, &letter.source) {
                    (None, _) => {}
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
            if messages.is_empty() || filter.at.is_some() {
                return Ok(page);
            }
        }
    }

    pub(crate) async fn plan_queue_job(&self, job: &mut Job) -> Result<(), Error> {
        check_action(&job.shown.spec.action, &job.shown.spec.filter)?;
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
        let mut filter = spec.filter;
        // The stored progress may be behind, so the count alone would reach letters that came after the job.
        if is_resumed {
            filter.until_ms = Some(
                filter
                    .until_ms
                    .map_or(created_ms, |until_ms| until_ms.min(created_ms)),
            );
        }
        let chosen_max = spec.limit.unwrap_or(u64::MAX).saturating_sub(done);
        let running = Running {
            filter,
            drops: spec.action == LetterAction::Drop,
            chosen_max,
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
            let ended = timeout(PROGRESS_EVERY, &mut replaying).await.ok();
            let [examined, now_done, refused] = match &ended {
                Some(Ok(report)) => [report.examined, report.replayed, report.refused],
                _ => *running.counts.lock(),
            };
            let shown = &mut job.shown;
            (shown.examined, shown.done, shown.refused) =
                (done + examined, done + now_done, refused);
            shown.message = (refused > 0)
                .then(|| "the queue of a letter does not exist, or has refused it".to_owned());
            session
                .change(vec![Change::Job(job.clone().into())])
                .await?;
            if let Some(ended) = ended {
                return ended.map(drop).map_err(|error| failed(&error, &job.store));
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

fn check_action(action: &LetterAction, filter: &LetterFilter) -> Result<(), Error> {
    let problem = match action {
        LetterAction::ReplayTo(_) => {
            "a dead letter of a queue can only go back to the queue that it came from"
        }
        _ if filter.at.is_some() => {
            "positions in a queue change; select its letters by key, header or time"
        }
        _ => return Ok(()),
    };
    Err(Error::Invalid(problem.to_owned()))
}

fn failed(error: &broker_queue::Error, store: &LetterStore) -> Error {
    match error {
        broker_queue::Error::NotFound(_) => Error::Missing(store.to_string()),
        error => Error::NotAnswered(error.to_string()),
    }
}
