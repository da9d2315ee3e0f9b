//! Gives a group's ledger the outcomes of its retries and dead letters.
//!
//! A member reports a failure before it commits. The relay tells the ledger of a report before it moves on. So once the relay has
//! passed the reports that preceded a commit, each record below that commit without a reported failure has succeeded.

mod failures;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_coordinator_machine::letter::{Facts, Origin};
use broker_queue::Queues;
use broker_queue::ledger::Handle;
use broker_share::Outcomes;
use machine::ledger::{Event, Failure, Place, Retry};
use machine::metadata::failure::{Role, named};
use model::batch::Record;
use model::{Offset, TopicPartition};
use tokio::time::{sleep, timeout};

pub(crate) use self::failures::Failures;
use crate::counts::COUNT_TIMEOUT;
use crate::remote::Call;
use crate::state::{Session, group_key};
use crate::transfer::STEP_BYTES_MAX;
use crate::{DeadLetters, Error, partitions};

const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
/// Stands for the attempt of an ordered group's delivery. No record of the retry inbox has this number.
const ORDERED_ATTEMPT: u16 = u16::MAX;
const RELAY_POLL: Duration = Duration::from_millis(20);

impl DeadLetters {
    /// Connects the ledgers of this broker with the commits of their groups, and with the outcomes of ordered records.
    pub(crate) fn serve_ledgers(&self) {
        let (weak, queues) = (Arc::downgrade(&self.0), self.0.parts.queues.clone());
        queues.follow_groups(Box::new(move |group, topic| {
            let letters = weak.upgrade().map(Self);
            Box::pin(async move {
                match letters {
                    Some(letters) => letters.decided_commits(&group, &topic).await,
                    None => Vec::new(),
                }
            })
        }));
        self.shares().listen_to_outcomes(Box::new(move |outcomes| {
            let queues = queues.clone();
            Box::pin(async move { tell_ordered(&queues, outcomes).await.is_ok() })
        }));
    }

    /// The group's commits, once its ledgers know of all failures below them.
    async fn decided_commits(&self, group: &str, topic: &str) -> Vec<(i32, i64)> {
        let commits = self.0.parts.groups.committed(group, topic).await;
        let image = self.image();
        let has_reports = image.failure_policies.contains_key(group)
            && image.level >= machine::ledger::OUTCOMES_LEVEL;
        if has_reports && !commits.is_empty() {
            let call = Call::AwaitReports(group.to_owned());
            if self.ask::<()>(&group_key(group), &call).await.is_err() {
                return Vec::new();
            }
        }
        commits
    }

    /// Returns when the relays have passed the present end of the failure topic.
    pub(crate) async fn await_reports_here(&self, group: &str) -> Result<(), Error> {
        let session = Session::open(&self.0.state, group_key(group)).await?;
        let image = self.image();
        let policy = image
            .failure_policies
            .get(group)
            .filter(|policy| !policy.is_share);
        let Some(failed) = policy.and_then(|policy| policy.topic(&image, Role::Failed)) else {
            return Ok(());
        };
        for source in partitions(failed) {
            let end = self.leaders().log_end(source).await?.0;
            let start = self.leaders().ends(source).await?.start.0;
            loop {
                let next =
                    session.look(move |scope| scope.relays.get(&source).map(|relay| relay.next));
                if next.await?.unwrap_or(0).max(start) >= end {
                    break;
                }
                sleep(RELAY_POLL).await;
            }
        }
        Ok(())
    }

    /// Gives receipts for the retries and the replayed dead letters that the group commits.
    pub(crate) async fn follow_retries(&self, group: &str, consumer: &str) -> Result<(), Error> {
        let mut decided = BTreeMap::<TopicPartition, i64>::new();
        while let Some(ledger) = self.0.parts.queues.ledger(consumer) {
            for (source, committed) in self.inbox_commits(group).await {
                let mut next = match decided.get(&source) {
                    Some(next) => *next,
                    None => first_undecided(&ledger, source).await?,
                };
                if next < committed {
                    self.await_reports_here(group).await?;
                }
                while next < committed
                    && let Some(end) = self
                        .commit_retries(&ledger, source, next..committed)
                        .await?
                {
                    next = end;
                }
                decided.insert(source, next);
            }
            sleep(COMMIT_INTERVAL).await;
        }
        Ok(())
    }

    /// Decides the first of these offsets, and returns the next one. `None` at the end of the log.
    async fn commit_retries(
        &self,
        ledger: &Handle,
        source: TopicPartition,
        offsets: std::ops::Range<i64>,
    ) -> Result<Option<i64>, Error> {
        let run = self
            .leaders()
            .read(source, Offset(offsets.start), STEP_BYTES_MAX)
            .await?;
        let end = run.next_offset().0.min(offsets.end);
        if end <= offsets.start {
            return Ok(None);
        }
        let mut events = Vec::new();
        for record in run.filter(|record| record.offset.0 < end) {
            let (facts, offset) = (Facts::of(&record), record.offset.0.unsigned_abs());
            // The leader of the source decides the deliveries of an ordered group.
            let is_decided_here =
                |origin: &Origin| origin.topic == ledger.inbox() && facts.ordered_in.is_none();
            let origin = facts.origin.as_ref();
            if origin.is_some_and(is_decided_here)
                && let Some(event) = self.event_of(ledger, record, origin).await?
            {
                events.push(Retry {
                    offset,
                    attempt: facts.attempts.unwrap_or(0).unsigned_abs(),
                    event,
                });
            }
        }
        let end = place(short_id(source.topic), source.partition, end);
        Ok(Some(
            ledger.commit_retries(end, events).await?.cast_signed(),
        ))
    }

    /// The event of a report or a retry. If the member has removed the event's id, the record at its origin has it.
    async fn event_of(
        &self,
        ledger: &Handle,
        record: Record,
        origin: Option<&Origin>,
    ) -> Result<Option<Event>, Error> {
        let at = origin.map(|origin| (origin.partition, origin.offset));
        let event = ledger.event(record, at);
        let (None, Some((partition, offset))) = (&event, at) else {
            return Ok(event);
        };
        let original = self.record_at(ledger.inbox(), partition, offset).await?;
        Ok(original.and_then(|record| ledger.event(record, at)))
    }

    pub(crate) async fn record_at(
        &self,
        topic: &str,
        partition: i32,
        offset: i64,
    ) -> Result<Option<Record>, Error> {
        let source = named(&self.image(), topic)
            .and_then(|topic| partitions(topic).find(|of| of.partition == partition));
        let Some(source) = source else {
            return Ok(None);
        };
        let mut run = self.leaders().read(source, Offset(offset), 1).await?;
        Ok(run.find(|record| record.offset.0 == offset))
    }

    /// The records of the retry inbox whose outcome a ledger of the group still awaits. `None` while a broker does not answer.
    pub async fn undecided_retries(&self, group: &str) -> Option<i64> {
        let image = self.image();
        let policy = image.failure_policies.get(group)?;
        // An ordered group's records are delivered again from their source.
        let inbox = policy
            .topic(&image, Role::Inbox)
            .filter(|_| !policy.holds_in_place());
        let sources = Vec::from_iter(inbox.into_iter().flat_map(|inbox| partitions(inbox)));
        let counting = async {
            let mut count = 0;
            for source in sources {
                let first = self.needed_by_ledgers(group, source).await.ok()?;
                let ends = self.leaders().ends(source).await.ok()?;
                count += (ends.end.0 - first.max(ends.start.0)).max(0);
            }
            Some(count)
        };
        timeout(COUNT_TIMEOUT, counting).await.ok()?
    }

    /// The offset of the retry inbox from which a ledger of the group still needs the records.
    pub(crate) async fn needed_by_ledgers(
        &self,
        group: &str,
        source: TopicPartition,
    ) -> Result<i64, Error> {
        let mut first = i64::MAX;
        for ledger in self.0.parts.queues.ledgers_of_group(group) {
            first = first.min(first_undecided(&ledger, source).await?);
        }
        Ok(first)
    }
}

async fn first_undecided(ledger: &Handle, source: TopicPartition) -> Result<i64, Error> {
    let start = place(short_id(source.topic), source.partition, 0);
    Ok(ledger
        .commit_retries(start, Vec::new())
        .await?
        .cast_signed())
}

async fn tell_ordered(queues: &Queues, outcomes: Outcomes) -> Result<(), Error> {
    let mut ledgers = queues.ledgers_of_group(&outcomes.group).into_iter();
    let Some(ledger) = ledgers.find(|ledger| *ledger.inbox() == *outcomes.topic) else {
        return Ok(());
    };
    let (mut succeeded, mut failures) = (Vec::new(), Vec::new());
    for (record, cause) in outcomes.records {
        let (partition, offset) = (outcomes.partition, record.offset.0);
        match (ledger.event(record, Some((partition, offset))), cause) {
            (Some(event), Some(cause)) => failures.push(Failure {
                event,
                place: Some(place(Place::INBOX, partition, offset)),
                attempt: ORDERED_ATTEMPT,
                rejection: Some(cause.name().to_owned()),
            }),
            (event, _) => succeeded.extend(event),
        }
    }
    ledger.fail(failures).await?;
    Ok(ledger.succeed(succeeded).await?)
}

fn place(topic: [u8; 4], partition: i32, offset: i64) -> Place {
    Place {
        topic,
        partition: partition.unsigned_abs(),
        offset: offset.unsigned_abs(),
    }
}

/// The first bytes of the topic's id. They differ after the topic is deleted and created again.
fn short_id(topic: model::TopicId) -> [u8; 4] {
    topic.0.as_fields().0.to_be_bytes()
}

impl From<broker_queue::ledger::Error> for Error {
    fn from(error: broker_queue::ledger::Error) -> Self {
        Self::NotAnswered(error.to_string())
    }
}
