//! The shards that this broker is a member of, and who leads which.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use broker_raft::{Group, GroupId, Groups, ProposeError};
use bytes::Bytes;
use model::{BrokerId, ShardId};
use parking_lot::RwLock;
use tokio::sync::watch;

use super::frame::Proposed;
use crate::codec::Malformed;
use crate::links::Links;
use crate::metrics::Metrics;
use crate::progress::Progress;
use crate::protocol::QueueId;
use crate::quorum::command::Command;
use crate::quorum::keeper::{self, Outlook};

mod carrying;

const SURVEY_TIMEOUT: Duration = Duration::from_millis(500);

/// Cheap to clone.
#[derive(Clone)]
pub(crate) struct Shards(Arc<Inner>);

struct Inner {
    links: Arc<Links>,
    groups: Groups,
    metrics: Metrics,
    /// Of the bodies of all shards.
    dir: PathBuf,
    here: RwLock<BTreeMap<ShardId, Carried>>,
    /// Changes when one more is here.
    started: watch::Sender<()>,
    /// Held by the shard that frees its bodies.
    reclaiming: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Clone)]
struct Carried {
    group: Group,
    outlook: Arc<Outlook>,
}

impl Shards {
    pub(super) fn new(links: Arc<Links>, groups: Groups, metrics: Metrics, dir: PathBuf) -> Self {
        Self(Arc::new(Inner {
            links,
            groups,
            metrics,
            dir,
            here: RwLock::default(),
            started: watch::Sender::default(),
            reclaiming: Arc::default(),
        }))
    }

    pub(crate) fn group(&self, shard: ShardId) -> Option<Group> {
        Some(self.0.here.read().get(&shard)?.group.clone())
    }

    /// Closes the files of a simulated process that has been killed.
    #[cfg(test)]
    pub(crate) fn abandon(&self) {
        self.0.here.write().clear();
        self.0.groups.abandon();
    }

    /// Largest command that a shard takes, in bytes.
    pub(super) fn command_bytes_max(&self) -> usize {
        self.0.groups.command_bytes_max()
    }

    pub(super) fn is_wal_full(&self) -> bool {
        self.0.groups.is_wal_full()
    }

    /// Who leads, as far as is known here. The sender is gone when this broker does not carry the shard.
    pub(super) fn leader(&self, shard: ShardId) -> watch::Receiver<Option<BrokerId>> {
        let here = self.0.here.read();
        match here.get(&shard) {
            Some(carried) => carried.group.leader(),
            None => watch::channel(None).1,
        }
    }

    /// Asks the other brokers for the leaders of the shards that this one does not carry. Asks nothing if it carries all.
    pub(super) async fn distant_leaders(&self) -> BTreeMap<ShardId, BrokerId> {
        let mut distant: Vec<ShardId> = self.0.links.image().shards.keys().copied().collect();
        distant.retain(|shard| !self.0.here.read().contains_key(shard));
        if distant.is_empty() {
            return BTreeMap::new();
        }
        let answers = self.0.groups.survey(SURVEY_TIMEOUT).await;
        let leader = |shard: ShardId| {
            let reports = answers
                .iter()
                .flat_map(|(broker, reports)| reports.iter().map(move |one| (*broker, one)));
            let leading =
                reports.filter(|(_, one)| one.group == GroupId::shard(shard) && one.leads);
            Some((shard, leading.max_by_key(|(_, one)| one.term)?.0))
        };
        distant.into_iter().filter_map(leader).collect()
    }

    /// Of all that are here.
    pub(super) fn progress(&self) -> Vec<Progress> {
        let here = self.0.here.read();
        let all = here.iter();
        all.map(|(shard, carried)| Progress::of(*shard, &carried.group))
            .collect()
    }

    /// Follows who leads, whenever this broker carries the shard.
    pub(super) fn leaders(&self, shard: ShardId) -> Leaders {
        Leaders {
            started: self.0.started.subscribe(),
            leader: self.leader(shard),
            shards: self.clone(),
            shard,
        }
    }

    /// The digest that this member took at that index, once it has come there. `None` when it does not carry the shard,
    /// received the entry in a snapshot, recovered it from its log after a restart, or has taken a later digest.
    pub(super) async fn digest(&self, shard: ShardId, index: u64) -> Option<Bytes> {
        let Carried { group, outlook } = self.0.here.read().get(&shard).cloned()?;
        let mut applied = group.applied();
        // A shard that stops waits for its last handle.
        drop(group);
        applied.wait_for(|applied| *applied >= index).await.ok()?;
        let (taken_at, digest) = outlook.digest.lock().clone()?;
        (taken_at == index).then_some(digest)
    }

    /// Waits until the shard has written down where a queue begins in its topic. `None` when it is not carried here.
    pub(super) async fn begun(&self, shard: ShardId, queue: QueueId) -> Option<()> {
        let outlook = self.0.here.read().get(&shard)?.outlook.clone();
        outlook.begun(queue).await;
        Some(())
    }

    /// One member after another.
    pub(super) fn member(&self, shard: ShardId, turn: usize) -> Option<BrokerId> {
        let image = self.0.links.image();
        let members = &image.shards.get(&shard)?.members;
        let at = turn.checked_rem(members.len())?;
        members.get(at).copied()
    }

    /// Has a batch applied, if this broker leads the shard. Queues that it names are declared first: a
    /// batch must never find a queue missing that the metadata has.
    pub(super) async fn propose(&self, shard: ShardId, command: Bytes) -> Proposed {
        let carried = self.0.here.read().get(&shard).cloned();
        let Some(carried) = carried else {
            return Proposed::Elsewhere(None);
        };
        let leader = *carried.group.leader().borrow();
        if leader != Some(self.0.links.broker()) {
            return Proposed::Elsewhere(leader);
        }
        let queues = match named(&command) {
            Ok(queues) => queues,
            Err(error) => {
                tracing::error!(%shard, %error, "a command is refused that no member of the shard could carry out");
                return Proposed::Never;
            }
        };
        if !self.declare(&carried, &queues).await {
            return Proposed::Unknown;
        }
        match carried.group.propose(command).await {
            Ok(reply) => Proposed::Applied(reply),
            Err(ProposeError::NotLeader { hint }) => Proposed::Elsewhere(hint),
            Err(ProposeError::TooLarge { .. }) => Proposed::Never,
            Err(
                ProposeError::Overloaded
                | ProposeError::NoRoom
                | ProposeError::Unknown
                | ProposeError::Stopped,
            ) => Proposed::Unknown,
        }
    }

    /// Has the shard know these queues, in the order of their ids. False when it could not be done.
    async fn declare(&self, carried: &Carried, queues: &[QueueId]) -> bool {
        if carried.outlook.declares(queues.iter().copied()) {
            return true;
        }
        let newest = queues.last().copied().unwrap_or(0);
        let Some(mut images) = self.0.links.images() else {
            return false;
        };
        // An image that has not come to the newest declaration cannot say that its queue is gone.
        let image = images.wait_for(|image| image.has_declared(newest)).await;
        let Ok(image) = image.map(|image| image.clone()) else {
            return false;
        };
        let indexes = image.indexes();
        let named = queues.iter().filter_map(|id| indexes.queues.get(*id));
        let policies = self.0.links.policies();
        let commands = keeper::declarations(&carried.outlook, named, &image, policies);
        keeper::propose_all(&carried.group, &commands).await
    }
}

/// The leaders of one shard, one after another.
pub(super) struct Leaders {
    shards: Shards,
    shard: ShardId,
    started: watch::Receiver<()>,
    leader: watch::Receiver<Option<BrokerId>>,
}

impl Leaders {
    /// Waits until somebody has begun to lead; for as long as the shard is not carried here. Cancel-safe.
    pub(super) async fn elected(&mut self) {
        loop {
            if self.leader.changed().await.is_err() {
                // The sender lives as long as `shards`.
                let _started = self.started.changed().await;
                self.leader = self.shards.leader(self.shard);
            }
            if self.leader.borrow_and_update().is_some() {
                return;
            }
        }
    }
}

/// The queues that a batch of requests names, each once, by id. Other commands say themselves when one is missing.
fn named(command: &Bytes) -> Result<Vec<QueueId>, Malformed> {
    let Command::Batch(_, batches) = Command::decode(command.clone())? else {
        return Ok(Vec::new());
    };
    let requests = batches.iter().flat_map(|(_, requests)| requests);
    let mut queues: Vec<QueueId> = requests.map(|request| request.queue).collect();
    queues.sort_unstable();
    queues.dedup();
    Ok(queues)
}
