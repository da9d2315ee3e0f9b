//! Moves the records of one partition of a group's failure topic, or of a retry tier.

use std::collections::BTreeMap;
use std::time::Duration;

use broker_coordinator_machine::letter::{Facts, Report, Route, has_own_origin, route};
use broker_partition::leaders::Run;
use broker_runtime::clock::wall_ms;
use broker_share::size_bytes;
use machine::metadata::failure::{Policy, Role, named, partition_for};
use machine::metadata::image::Image;
use model::batch::Record;
use model::{Offset, TopicPartition};
use tokio::time::{Instant, sleep, timeout_at};

use crate::receipts::Failures;
use crate::state::{Change, Session, group_key};
use crate::transfer::{Outgoing, STEP_BYTES_MAX, STEP_RECORDS_MAX};
use crate::{DeadLetters, Error, partitions, topic};

/// A record that was moved is deleted after one to two such periods. The leaders that feed an inbox read reports too.
pub(crate) const TRIM_EVERY: Duration = Duration::from_secs(600);
/// Lets further records gather after a wait.
const LINGER: Duration = Duration::from_millis(5);

impl DeadLetters {
    pub(crate) async fn relay(
        &self,
        group: &str,
        source: TopicPartition,
        is_tier: bool,
    ) -> Result<(), Error> {
        let (session, leaders) = (
            Session::open(&self.0.state, group_key(group)).await?,
            self.leaders(),
        );
        let mut transfer = session
            .look(move |scope| scope.relays.get(&source).copied().unwrap_or_default())
            .await?;
        let (mut trim_at, mut trim_to) = (Instant::now() + TRIM_EVERY, transfer.next);
        loop {
            if Instant::now() >= trim_at {
                leaders.trim(source, Offset(trim_to)).await?;
                (trim_at, trim_to) = (Instant::now() + TRIM_EVERY, transfer.next);
            }
            let mut run = leaders
                .read(source, Offset(transfer.next), STEP_BYTES_MAX)
                .await?;
            if run.is_at_end() {
                // After an unclean election the log may end before the stored offset.
                transfer.next = run.next_offset().0;
                let _is_due = timeout_at(trim_at, leaders.moved(source, run.next_offset())).await;
                sleep(LINGER).await;
                continue;
            }
            let image = self.image();
            let Some(policy) = image.failure_policies.get(group) else {
                return Ok(());
            };
            let (records, end) = step(&mut run, transfer.limit());
            let (mut outgoing, starts) = (
                Outgoing::default(),
                self.source_starts(&image, policy, &records).await,
            );
            let ledgers = match is_tier {
                true => Vec::new(),
                false => self.0.parts.queues.ledgers_of_group(group),
            };
            let mut failures = Failures::new(ledgers, &image, policy);
            for record in records {
                let report = failures
                    .has_ledgers()
                    .then(|| (Report::of(&record), Facts::of(&record)));
                let delivered = match is_tier {
                    true => None,
                    false => self.delivery_of_bare_report(policy, &record).await?,
                };
                if let Some((destination, record)) = forward(
                    &image,
                    group,
                    policy,
                    record,
                    is_tier,
                    &starts,
                    delivered.as_ref(),
                )? {
                    if let Some((report, copied)) = report {
                        failures
                            .add(self, report.source.as_ref(), &copied, &record, delivered)
                            .await?;
                    }
                    outgoing.add(destination, record);
                }
            }
            failures.tell().await?;
            if !outgoing.is_empty() {
                transfer.begin(leaders, &outgoing, end).await;
                session
                    .change(vec![Change::Relay(source, transfer)])
                    .await?;
                if let Some((refused, _)) = transfer.send(leaders, &outgoing).await.pop() {
                    return Err(refused.into());
                }
            }
            transfer.finish(end);
            session
                .change(vec![Change::Relay(source, transfer)])
                .await?;
        }
    }

    /// The record of the inbox that a report names, if the report has not copied that record's headers.
    async fn delivery_of_bare_report(
        &self,
        policy: &Policy,
        report: &Record,
    ) -> Result<Option<Record>, Error> {
        let source = Report::of(report).source;
        match source.filter(|at| at.topic == policy.name(Role::Inbox) && !has_own_origin(report)) {
            Some(at) => self.record_at(&at.topic, at.partition, at.offset).await,
            None => Ok(None),
        }
    }

    /// The log start of each source partition from which an ordered group has got one of these records.
    async fn source_starts(
        &self,
        image: &Image,
        policy: &Policy,
        records: &[Record],
    ) -> BTreeMap<TopicPartition, i64> {
        let mut starts = BTreeMap::new();
        for record in records.iter().filter(|_| policy.feeds_inbox()) {
            if let Some((source, _)) = held_in(image, policy, &Facts::of(record))
                && !starts.contains_key(&source)
                && let Ok(ends) = self.leaders().ends(source).await
            {
                starts.insert(source, ends.start.0);
            }
        }
        starts
    }
}

/// The place of an ordered record, if the policy still orders its topic and that topic was not created again.
fn held_in(image: &Image, policy: &Policy, facts: &Facts) -> Option<(TopicPartition, i64)> {
    let origin = facts
        .origin
        .as_ref()
        .filter(|origin| policy.sources.contains(&origin.topic))?;
    let source = named(image, &origin.topic)
        .filter(|topic| facts.ordered_in == Some(topic.id.to_string()))?;
    partitions(source)
        .find(|of| of.partition == origin.partition)
        .zip(Some(origin.offset))
}

/// The records of one step, and the offset after them.
fn step(run: &mut Run, limit: i64) -> (Vec<Record>, i64) {
    let (mut records, mut bytes) = (Vec::new(), 0);
    let end = run.next_offset().0;
    for record in run {
        bytes += size_bytes(&record);
        if record.offset.0 >= limit {
            break;
        } else if !records.is_empty()
            && (records.len() == STEP_RECORDS_MAX || bytes > STEP_BYTES_MAX)
        {
            return (records, record.offset.0);
        }
        records.push(record);
    }
    (records, end.min(limit))
}

fn forward(
    image: &Image,
    group: &str,
    policy: &Policy,
    record: Record,
    is_tier: bool,
    starts: &BTreeMap<TopicPartition, i64>,
    delivered: Option<&Record>,
) -> Result<Option<(TopicPartition, Record)>, Error> {
    let (role, mut facts) = match is_tier {
        true => (Role::Inbox, Facts::of(&record)),
        false => match route(
            &record,
            group,
            &policy.name(Role::Inbox),
            &policy.tiers_ms,
            policy.attempts_max,
            |facts| {
                held_in(image, policy, facts).is_some_and(|(source, offset)| {
                    starts.get(&source).is_some_and(|start| *start <= offset)
                })
            },
        ) {
            Route::Retry(0, facts) => (Role::Inbox, facts),
            Route::Retry(delay_ms, facts) => (Role::Tier(delay_ms), facts),
            Route::DeadLetter(facts) => (Role::DeadLetters, facts),
            Route::Ordered => return Ok(None),
        },
    };
    // No leader delivers this record again, so its letter is the only copy. It needs its origin for a replay.
    let same = delivered
        .filter(|delivered| (&delivered.key, &delivered.value) == (&record.key, &record.value));
    if let Some(earlier) = same
        .map(Facts::of)
        .filter(|earlier| earlier.ordered_in.is_none())
    {
        facts.origin = facts.origin.or(earlier.origin);
    }
    let partition = facts.origin.as_ref().map_or(0, |origin| origin.partition);
    let record = Record {
        timestamp: wall_ms(),
        ..record
    };
    Ok(Some((
        partition_for(topic(image, &policy.name(role))?, partition),
        if is_tier { record } else { facts.stamp(record) },
    )))
}
