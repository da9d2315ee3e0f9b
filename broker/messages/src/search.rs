//! One page of a topic's or a queue's messages. The broker keeps nothing between two pages: the cursor has the positions.

mod chunk;
mod cursor;
mod entry;
mod scan;
mod selector;
mod source;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api::admin::{ErrorBody, MessagePage, MessageSearch, MessagesFrom};
use broker_queue::browse::BrowseError;
use broker_runtime::clock;
use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt as _};
use machine::metadata::image::{ConfigResource, Image, QueueKind};
use machine::metadata::topology::retention;
use machine::routing::checks::SUBJECT;
use machine::value::Value;
use model::Offset;
use tokio::time::timeout;

use self::cursor::Cursor;
use self::scan::Scan;
use self::selector::Selector;
use self::source::{Located, Source, Start};
use crate::decode::Decoder;
use crate::{Browser, TURN_TIMEOUT, error, topic};

const LIMIT_DEFAULT: u32 = 100;
const LIMIT_MAX: u32 = 1_000;
const WAIT_MS_MAX: u32 = 5_000;
const SCAN_TIME_MAX: Duration = Duration::from_secs(5);

/// Where a search begins.
struct Plan {
    scope: u32,
    is_backward: bool,
    /// See [`Cursor::time_ms`].
    time_ms: i64,
    starts: BTreeMap<i32, Start>,
    located: BTreeMap<i32, Located>,
    unavailable: Vec<String>,
}

impl Browser {
    pub async fn search_topic(
        &self,
        name: &str,
        search: &MessageSearch,
    ) -> Result<MessagePage, ErrorBody> {
        let image = self.metadata.image();
        let source = Source::Topic(topic::find(&image, name)?);
        if search.retained {
            return Err(error::invalid("retained", "only a queue retains messages"));
        }
        self.search(&source, subject_of(&image, name), search).await
    }

    pub async fn search_queue(
        &self,
        vhost: &str,
        name: &str,
        search: &MessageSearch,
    ) -> Result<MessagePage, ErrorBody> {
        let image = self.metadata.image();
        let vhost = image
            .vhosts
            .get(vhost)
            .ok_or_else(|| error::not_found("virtual host", vhost))?;
        let queue = vhost
            .queues
            .get(name)
            .ok_or_else(|| error::not_found("queue", name))?;
        let stream = |id| image.topics.get(&id).cloned().map(Source::Stream);
        let source = match queue.kind {
            _ if search.retained => retention::topic_of(&image, queue)
                .and_then(stream)
                .ok_or_else(|| {
                    error::invalid("retained", BrowseError::RetainsNothing.to_string())
                })?,
            QueueKind::Stream { topic, .. } => {
                stream(topic).ok_or_else(|| error::not_found("queue", name))?
            }
            _ if matches!(search.from, MessagesFrom::TimeMs(_)) => {
                return Err(error::invalid(
                    "from",
                    "the ready messages of a queue have no index by time; start at the first, the last or a position",
                ));
            }
            _ => Source::Queue(queue.clone()),
        };
        let subject = match (queue.own_arguments().get(SUBJECT), &source) {
            (Some(Value::String(subject)), _) => subject.clone(),
            (_, Source::Stream(topic)) => subject_of(&image, &topic.name),
            _ => String::new(),
        };
        self.search(&source, subject, search).await
    }

    async fn search(
        &self,
        source: &Source,
        subject: String,
        search: &MessageSearch,
    ) -> Result<MessagePage, ErrorBody> {
        let limit = search.limit.unwrap_or(LIMIT_DEFAULT);
        if !(1..=LIMIT_MAX).contains(&limit) {
            return Err(error::invalid("limit", format!("must be 1 to {LIMIT_MAX}")));
        }
        if search.wait_ms > WAIT_MS_MAX {
            return Err(error::invalid(
                "wait_ms",
                format!("must be at most {WAIT_MS_MAX}"),
            ));
        }
        let mut plan = Plan::new(source, search)?;
        self.locate(source, &mut plan, search).await;
        if !plan.is_backward
            && plan.is_at_end()
            && self.await_record(source, &plan, search.wait_ms).await
        {
            self.locate(source, &mut plan, search).await;
        }
        // The image is taken after the wait, so it has the schemas of the records that ended the wait.
        let decoder = Decoder {
            checks: self.queues.checks().clone(),
            image: self.metadata.image(),
            subject,
            visible: search.subjects.clone(),
        };
        let selector = Selector::new(search, decoder)?;
        let unread = plan
            .located
            .iter()
            .map(|(partition, at)| match plan.is_backward {
                true => (*partition, at.offsets.start..at.position),
                false => (*partition, at.position..at.offsets.end),
            });
        let unread = unread.collect();
        let _turn = timeout(TURN_TIMEOUT, self.searches.acquire())
            .await
            .map_err(|_| error::busy())?;
        let mut scan = Scan::new(
            selector,
            plan.is_backward,
            limit,
            Instant::now() + SCAN_TIME_MAX,
            unread,
        );
        loop {
            let reads = scan.reads();
            if reads.is_empty() {
                return Ok(plan.page(scan));
            }
            let chunks = join_all(
                reads
                    .into_iter()
                    .map(|read| async move { (read, source.read(self, read).await) }),
            )
            .await;
            let walk = move || {
                for (read, chunk) in chunks {
                    scan.take(read, chunk);
                }
                scan
            };
            scan = self.compute(walk).await?;
        }
    }

    async fn locate(&self, source: &Source, plan: &mut Plan, search: &MessageSearch) {
        let asking = plan
            .starts
            .clone()
            .into_iter()
            .map(|(partition, start)| async move {
                (partition, source.locate(self, partition, start).await)
            });
        plan.unavailable.clear();
        for (partition, answer) in join_all(asking).await {
            match answer {
                Ok(located) => {
                    plan.starts
                        .insert(partition, Start::Offset(located.position));
                    plan.located.insert(partition, located);
                }
                Err(why) => plan.unavailable.push(why),
            }
        }
        for until in &search.until {
            if let Some(at) = plan.located.get_mut(&until.partition) {
                at.offsets.end = at.offsets.end.min(until.offset).max(at.offsets.start);
                if plan.is_backward {
                    at.position = at.position.min(at.offsets.end);
                }
            }
        }
    }

    /// Returns whether a partition may have a new record.
    async fn await_record(&self, source: &Source, plan: &Plan, wait_ms: u32) -> bool {
        let (Source::Topic(topic) | Source::Stream(topic), 1..) = (source, wait_ms) else {
            return false;
        };
        let mut waits = FuturesUnordered::new();
        for (partition, at) in &plan.located {
            waits.push(
                self.leaders
                    .moved(topic::place(topic, *partition), Offset(at.position)),
            );
        }
        timeout(Duration::from_millis(wait_ms.into()), waits.next()).await == Ok(Some(()))
    }
}

impl Plan {
    fn new(source: &Source, search: &MessageSearch) -> Result<Self, ErrorBody> {
        let partitions = topic::select(source.partitions(), search.partition)?;
        let scope = source.scope(search.partition);
        let mut cursor = Cursor {
            is_backward: search.from == MessagesFrom::Last,
            offsets: Vec::new(),
            time_ms: clock::wall_ms(),
        };
        let unlisted = match &search.from {
            MessagesFrom::First => Start::Offset(0),
            MessagesFrom::Last | MessagesFrom::Next => Start::End,
            MessagesFrom::Offset(..0) => {
                return Err(error::invalid("from", "an offset is 0 or more"));
            }
            MessagesFrom::Offset(offset) => Start::Offset(*offset),
            MessagesFrom::TimeMs(time_ms) => {
                cursor.time_ms = *time_ms;
                Start::TimeMs(*time_ms)
            }
            MessagesFrom::Cursor(text) => {
                cursor = Cursor::decode(text, scope)?;
                // The partition is newer than the cursor.
                Start::Offset(0)
            }
        };
        let listed = cursor
            .offsets
            .iter()
            .map(|offset| offset.map_or(Start::TimeMs(cursor.time_ms), Start::Offset));
        Ok(Self {
            scope,
            is_backward: cursor.is_backward,
            time_ms: cursor.time_ms,
            starts: partitions
                .into_iter()
                .zip(listed.chain(std::iter::repeat(unlisted)))
                .collect(),
            located: BTreeMap::new(),
            unavailable: Vec::new(),
        })
    }

    fn is_at_end(&self) -> bool {
        self.located
            .values()
            .all(|at| at.position >= at.offsets.end)
    }

    fn page(mut self, scan: Scan) -> MessagePage {
        let is_done = scan
            .lanes
            .values()
            .all(|lane| lane.unread.is_empty() || lane.failure.is_some());
        let lane = |partition| scan.lanes.get(&partition);
        let (next, older, at_end) = if self.is_backward {
            let next = self.cursor(false, |partition| {
                Some(self.located.get(&partition)?.position)
            });
            let older = self.cursor(true, |partition| Some(lane(partition)?.unread.end));
            (next, (!is_done).then_some(older), self.is_at_end())
        } else {
            (
                self.cursor(false, |partition| Some(lane(partition)?.unread.start)),
                None,
                is_done,
            )
        };
        self.unavailable
            .extend(scan.lanes.values().filter_map(|lane| lane.failure.clone()));
        MessagePage {
            next,
            older,
            at_end,
            examined: scan.examined,
            examined_bytes: scan.examined_bytes,
            unavailable: self.unavailable,
            messages: scan.into_messages(),
        }
    }

    /// A partition that has not answered keeps its start.
    fn cursor(&self, is_backward: bool, position: impl Fn(i32) -> Option<i64>) -> String {
        let offsets =
            self.starts
                .iter()
                .map(|(partition, start)| match (position(*partition), *start) {
                    (Some(offset), _) | (None, Start::Offset(offset)) => Some(offset),
                    (None, Start::TimeMs(_) | Start::End) => None,
                });
        Cursor {
            is_backward,
            offsets: offsets.collect(),
            time_ms: self.time_ms,
        }
        .encode(self.scope)
    }
}

pub(crate) fn subject_of(image: &Image, topic: &str) -> String {
    let configs = image.configs.get(&ConfigResource::Topic(topic.into()));
    let subject = configs.and_then(|configs| configs.get("millrace.schema.subject"));
    subject
        .map(|subject| subject.trim().to_owned())
        .unwrap_or_default()
}
