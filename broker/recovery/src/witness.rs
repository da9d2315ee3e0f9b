//! This broker's [`Record`] while it runs: vets each connection, and follows the other brokers' histories.
//!
//! A copy that is less than about a second older than its original may pass unnoticed.

mod tasks;

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use broker_peer::{Encode, Json, Vetting};
use broker_raft::{Groups, Position, Storage, Synced};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::restarted::{Kept, LastLife};
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::task::spawn_blocking;
use uuid::Uuid;

use crate::fingerprint::Fingerprint;
use crate::history::{History, Life};
use crate::judge::{Statement, Stop, Verdict, judge, judge_caller};
use crate::plan::Order;
use crate::record::Record;

pub struct Witness {
    dir: PathBuf,
    record: Mutex<Record>,
    /// As the file has it. Held while the file is written, and taken before `record`.
    stored: Mutex<Record>,
    synced: Synced,
    /// The end of the write-ahead log when this process started.
    started_at: Position,
    is_new: bool,
    is_voter: bool,
    fingerprint: Option<Fingerprint>,
    has_ended_in_order: bool,
    /// The life that has registered, until it is stored.
    unstored: Mutex<Option<Life>>,
    /// The number of the latest order that the metadata must hear of.
    awaited: watch::Sender<u64>,
    is_registered: AtomicBool,
    is_serving: AtomicBool,
    groups: OnceLock<Groups>,
    stop: watch::Sender<Option<Stop>>,
    /// The record has news that should not wait for the next interval.
    news: Notify,
    /// The last logged reason for each refused peer.
    refused: Mutex<BTreeMap<BrokerId, &'static str>>,
}

impl fmt::Debug for Witness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Witness")
    }
}

impl Witness {
    /// `identity` is a file of the directory that never changes. A new `incarnation` begins a new history.
    pub fn new(
        dir: &Path,
        identity: &Path,
        incarnation: Uuid,
        stored: Record,
        storage: &Storage,
        has_ended_in_order: bool,
        is_voter: bool,
    ) -> Arc<Self> {
        let mut record = stored.clone();
        let is_damaged = record.incarnation().is_none() && record.history.is_cut;
        if record.history.incarnation != incarnation || storage.is_blank() {
            record.origin = None;
        }
        if record.history.incarnation != incarnation {
            record.history = History {
                incarnation,
                is_cut: is_damaged,
                ..History::default()
            };
            (record.fingerprint, record.stop) = (None, None);
            record
                .order
                .iter_mut()
                .for_each(|order| order.groups.clear());
        }
        Arc::new(Self {
            dir: dir.to_owned(),
            is_new: is_damaged || (storage.is_blank() && record.history.lives.is_empty()),
            is_voter,
            record: Mutex::new(record),
            stored: Mutex::new(stored),
            started_at: storage.synced().get(),
            synced: storage.synced(),
            fingerprint: Fingerprint::of(identity),
            has_ended_in_order,
            unstored: Mutex::default(),
            awaited: watch::Sender::default(),
            is_registered: AtomicBool::new(false),
            is_serving: AtomicBool::new(false),
            groups: OnceLock::new(),
            stop: watch::Sender::default(),
            news: Notify::new(),
            refused: Mutex::default(),
        })
    }

    /// Whether the directory has no past that a peer could know.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// The epoch of the last life, and how much of its data a crash would have left.
    pub fn last_life(&self) -> Option<LastLife> {
        let record = self.record.lock();
        Some(LastLife {
            epoch: record.history.lives.last()?.epoch,
            kept: record
                .fingerprint
                .as_ref()?
                .kept(self.fingerprint.as_ref()?),
        })
    }

    /// Notes the life that has registered. Peers hear of it only once it is durable; a failed write is repeated. Blocks.
    pub fn begin_life(&self, epoch: i64) -> io::Result<()> {
        *self.unstored.lock() = Some(Life {
            token: Uuid::new_v4().as_u64_pair().1,
            epoch,
            from: self.started_at,
        });
        self.store_now()
    }

    fn store_now(&self) -> io::Result<()> {
        let mut unstored = self.unstored.lock();
        let Some(life) = *unstored else {
            return self.change_durably(|_| {}, || {});
        };
        let begin = |record: &mut Record| {
            record.history.begin(life);
            record.fingerprint.clone_from(&self.fingerprint);
        };
        self.change_durably(begin, || self.is_registered.store(true, Ordering::SeqCst))?;
        *unstored = None;
        Ok(())
    }

    /// Starts a recovery. Blocks.
    pub(crate) fn issue(&self, order: &Order) -> io::Result<()> {
        self.change_durably(|record| record.adopt(order), || self.force(order))
    }

    /// `then` runs in the same step in which the change becomes visible.
    fn change_durably(&self, change: impl Fn(&mut Record), then: impl FnOnce()) -> io::Result<()> {
        let mut stored = self.stored.lock();
        let mut changed = self.record.lock().clone();
        change(&mut changed);
        if changed != *stored {
            changed.store(&self.dir)?;
            *stored = changed;
        }
        let mut record = self.record.lock();
        change(&mut record);
        then();
        Ok(())
    }

    /// Writes the record if it has changed.
    pub fn store(self: &Arc<Self>) -> BoxFuture<'static, io::Result<()>> {
        let this = Arc::clone(self);
        Box::pin(async move { spawn_blocking(move || this.store_now()).await? })
    }

    pub(crate) fn order(&self) -> Option<Order> {
        self.record.lock().order.clone()
    }

    /// Gives these groups the present order, and each later one.
    pub fn attach_groups(&self, groups: Groups) {
        let record = self.record.lock();
        self.groups.get_or_init(|| groups);
        record.order.iter().for_each(|order| self.force(order));
    }

    fn force(&self, order: &Order) {
        if order.resumes {
            self.awaited.send_replace(order.number);
        }
        if let Some(groups) = self.groups.get() {
            groups.force(&order.groups);
        }
    }

    /// Waits until this broker must stop. The verdict is stored by then, if the disk allows.
    pub fn stopped(self: &Arc<Self>) -> BoxFuture<'static, Stop> {
        let (this, mut verdicts) = (Arc::clone(self), self.stop.subscribe());
        Box::pin(async move {
            loop {
                let verdict = verdicts.borrow_and_update().clone();
                if let Some(stop) = verdict {
                    if let Err(error) = this.store().await {
                        tracing::error!(%error, "the reason for this stop is not stored; free space on the disk");
                    }
                    return stop;
                }
                // The sender lives as long as `this`.
                let _changed = verdicts.changed().await;
            }
        })
    }

    /// How much of the last life's data the directory has.
    fn kept(&self) -> Kept {
        match self.last_life().map(|life| life.kept) {
            None | Some(Kept::Synced) if self.has_ended_in_order => Kept::All,
            kept => kept.unwrap_or(Kept::Unknown),
        }
    }

    pub(crate) fn statement_for(&self, peer: BrokerId) -> Statement {
        let kept = self.kept();
        let record = self.record.lock();
        let is_registered = self.is_registered.load(Ordering::SeqCst);
        let end = if is_registered {
            self.synced.get()
        } else {
            self.started_at
        };
        Statement {
            history: History {
                end,
                ..record.history.clone()
            },
            is_registered,
            is_serving: is_registered && self.is_serving.load(Ordering::Relaxed),
            is_new: self.is_new && !is_registered,
            kept: (!is_registered).then_some(kept),
            origin: record.origin,
            is_voter: self.is_voter,
            order: record.order.clone(),
            seen: record.seen.get(&peer).cloned().unwrap_or_default(),
        }
    }

    /// A clone may claim a broker's id, so only the peer at the known address (`is_dialed`) is recorded.
    fn hear(&self, peer: BrokerId, theirs: &Statement, is_dialed: bool) -> Verdict {
        let judge = if is_dialed { judge } else { judge_caller };
        let verdict = judge(&self.statement_for(peer), peer, theirs);
        let mut record = self.record.lock();
        match &verdict {
            Verdict::Admit => {
                let newer = theirs
                    .order
                    .as_ref()
                    .filter(|order| order.is_newer_than(record.order.as_ref()));
                if let Some(order) = newer {
                    tracing::warn!(name = order.name, %peer, "this broker takes part in a forced recovery");
                    record.adopt(order);
                    self.force(order);
                    self.news.notify_one();
                }
                if is_dialed && theirs.is_registered {
                    record.seen.entry(peer).or_default().update(&theirs.history);
                    if let Some(order) = &mut record.order {
                        order.admit(peer, theirs.history.incarnation);
                    }
                }
            }
            Verdict::Stop(stop) if self.stop.borrow().is_none() => {
                record.stop =
                    matches!(stop, Stop::WentBack(_) | Stop::Fenced(_)).then(|| stop.clone());
                // The order keeps this directory, and would not know its next id.
                if matches!(stop, Stop::WentBack(_))
                    && theirs
                        .order
                        .as_ref()
                        .is_some_and(|order| order.is_newer_than(record.order.as_ref()))
                {
                    record.order.clone_from(&theirs.order);
                }
                self.stop.send_replace(Some(stop.clone()));
            }
            Verdict::Stop(_) | Verdict::Refuse(_) => {}
        }
        verdict
    }
}

impl Vetting for Witness {
    fn statement(&self, to: BrokerId) -> Bytes {
        Json::encode(&self.statement_for(to))
    }

    fn admits(&self, peer: BrokerId, statement: Option<&[u8]>, is_dialed: bool) -> bool {
        let verdict = match statement.map(serde_json::from_slice) {
            Some(Ok(theirs)) => self.hear(peer, &theirs, is_dialed),
            Some(Err(_)) => Verdict::Refuse("its statement is unreadable"),
            None if self.order().is_some() => {
                Verdict::Refuse("its release knows no forced recovery; upgrade it")
            }
            None => Verdict::Admit,
        };
        let mut refused = self.refused.lock();
        match verdict {
            Verdict::Refuse(reason) if refused.insert(peer, reason) != Some(reason) => {
                tracing::error!(%peer, reason, "peer refused");
            }
            Verdict::Admit => {
                refused.remove(&peer);
                self.news.notify_one();
            }
            Verdict::Refuse(_) | Verdict::Stop(_) => {}
        }
        verdict == Verdict::Admit && self.stop.borrow().is_none()
    }
}
