//! Lists the open dead letters of a topic, a page at a time.

use std::time::Duration;

use api::admin::{LetterFilter, LetterPage, LetterPosition, LetterSearch, LetterStore};
use broker_coordinator_machine::letter::Cause;
use broker_share::size_bytes;
use model::Offset;
use tokio::time::Instant;

use crate::destination::{Destination, Router};
use crate::state::{Session, store_key};
use crate::view::{self, Detail};
use crate::{DeadLetters, Error, partitions, topic};

const LETTERS_MAX: u32 = 1_000;
/// A page ends after letters of this size, or after this time.
const PAGE_BYTES: usize = 1 << 20;
const PAGE_TIME: Duration = Duration::from_secs(3);
const QUEUE_REASONS: [&str; 4] = ["rejected", "delivery_limit", "expired", "maxlen"];

/// The letters, bytes and time that a page may still use.
pub(crate) struct PageBudget {
    letters: u32,
    bytes: usize,
    until: Instant,
}

impl PageBudget {
    pub(crate) fn take(&mut self, bytes: usize) {
        (self.letters, self.bytes) = (self.letters - 1, self.bytes.saturating_sub(bytes));
    }

    pub(crate) fn is_used_up(&self) -> bool {
        self.letters == 0 || self.bytes == 0 || Instant::now() >= self.until
    }
}

pub(crate) fn check_filter(store: &LetterStore, filter: &LetterFilter) -> Result<(), Error> {
    let reasons: &[&str] = if store.vhost.is_some() {
        &QUEUE_REASONS
    } else {
        &Cause::ALL.map(Cause::name)
    };
    let problem = if filter
        .reason
        .as_deref()
        .is_some_and(|reason| !reasons.contains(&reason))
    {
        format!("the reason is one of {}", reasons.join(", "))
    } else if store.vhost.is_some() && (filter.group.is_some() || filter.error.is_some()) {
        "the dead letters of a queue have no group and no error text".to_owned()
    } else if store.vhost.is_none() && !filter.ids.is_empty() {
        "the dead letters of a topic have no ids; select one by its position".to_owned()
    } else if filter
        .at
        .is_some_and(|at| at.partition < 0 || !(0..i64::MAX).contains(&at.offset))
    {
        "a partition and an offset are 0 or more".to_owned()
    } else {
        return Ok(());
    };
    Err(Error::Invalid(problem))
}

impl DeadLetters {
    pub(crate) async fn search_here(
        &self,
        store: &LetterStore,
        search: &LetterSearch,
    ) -> Result<LetterPage, Error> {
        check_filter(store, &search.filter)?;
        let letters = search.limit.unwrap_or(100);
        if !(1..=LETTERS_MAX).contains(&letters) {
            return Err(Error::Invalid(format!(
                "a page has 1 to {LETTERS_MAX} letters"
            )));
        }
        let budget = PageBudget {
            letters,
            bytes: PAGE_BYTES,
            until: Instant::now() + PAGE_TIME,
        };
        let mut page = match store.vhost {
            Some(_) => self.search_queue(store, search, budget).await?,
            None => self.search_topic(store, search, budget).await?,
        };
        if !search.contents {
            page.letters
                .iter_mut()
                .for_each(|letter| letter.headers.clear());
        }
        Ok(page)
    }

    async fn search_topic(
        &self,
        store: &LetterStore,
        search: &LetterSearch,
        mut budget: PageBudget,
    ) -> Result<LetterPage, Error> {
        let (filter, all) = (
            &search.filter,
            partitions(self.dead_letter_topic(store)?.as_ref()),
        );
        let session = Session::open(&self.0.state, store_key(store)).await?;
        let mut router = search
            .dry_run
            .as_ref()
            .map(|action| Router::new(self, &store.name, action))
            .transpose()?;
        let detail = Detail {
            headers: search.contents || !filter.headers.is_empty(),
            body: search.contents,
        };
        let (from, mut page) = (filter.at.unwrap_or(search.from), LetterPage::default());
        for partition in all.filter(|of| {
            of.partition >= from.partition
                && filter.at.is_none_or(|at| at.partition == of.partition)
        }) {
            let (number, settled) = (partition.partition, session.settled(partition).await?);
            let mut next = if number == from.partition {
                from.offset.max(0)
            } else {
                0
            };
            let end = self
                .leaders()
                .ends(partition)
                .await?
                .end
                .0
                .min(filter.at.map_or(i64::MAX, |at| at.offset + 1));
            while settled.first_open(next) < end {
                let run = self
                    .leaders()
                    .read(partition, Offset(settled.first_open(next)), PAGE_BYTES)
                    .await?;
                next = if run.is_at_end() {
                    end
                } else {
                    run.next_offset().0
                };
                for record in
                    run.filter(|record| record.offset.0 < end && !settled.contains(record.offset.0))
                {
                    if budget.is_used_up() {
                        return Ok(LetterPage {
                            next: Some(LetterPosition {
                                partition: number,
                                offset: record.offset.0,
                            }),
                            ..page
                        });
                    }
                    let mut letter = view::of_record(number, &record, detail);
                    if !filter.selects(&letter) {
                        continue;
                    }
                    letter.excerpt = record.value.as_deref().map(view::excerpt);
                    if let Some(router) = &mut router {
                        match router.destination(number, &record).await? {
                            Destination::Refused(why) => letter.refusal = Some(why),
                            destination => letter.destination = Some(destination.to_string()),
                        }
                    }
                    budget.take(
                        size_bytes(&record)
                            - if search.contents {
                                0
                            } else {
                                letter.bytes as usize
                            },
                    );
                    page.letters.push(letter);
                }
            }
        }
        Ok(page)
    }

    /// The cluster's own topics hold no dead letters, and are not shown.
    pub(crate) fn dead_letter_topic(
        &self,
        store: &LetterStore,
    ) -> Result<std::sync::Arc<machine::metadata::image::Topic>, Error> {
        let found = topic(&self.image(), &store.name)?.clone();
        match found.internal {
            true => Err(Error::Invalid(format!(
                "the topic '{}' belongs to the cluster",
                found.name
            ))),
            false if crate::has_dead_letters(&self.image(), &found.name) => Ok(found),
            false => Err(Error::Invalid(format!(
                "'{}' is not a dead-letter topic; millrace dlq list shows those, and the topic config millrace.dead.letter=true adds one",
                found.name
            ))),
        }
    }
}
