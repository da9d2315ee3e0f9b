//! The sessions of the cluster's MQTT clients: who owns each, what it has subscribed to, its will, and its state of QoS 2.
//!
//! The leader of a partition of the internal topic coordinates the sessions whose keys hash to it. A connection owns its
//! session until it disconnects, another connection takes the session over, or its broker is fenced. The coordinator
//! refuses the commands of a former owner.
//!
//! ```text
//! connection -> Sessions::ask => coordinator -> table -> records, wills, evictions
//!            <- local_owners <= Evict
//! ```

mod coordinator;
mod local_owners;
mod state;
mod table;
mod will;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use broker_coordinator::runtime::Runtime;
use broker_partition::Roster;
use broker_peer::Mesh;
use broker_vhost::Front;
use futures::future::join_all;
use tokio::time::timeout;

use self::coordinator::{Coordinator, Settings};
pub(crate) use self::local_owners::LocalOwner;
use self::local_owners::LocalOwners;
pub(crate) use self::state::{Claim, Command, InFlight, Owner, Previous, Reply, Will, key, split};
pub(crate) use self::will::Wills;
use crate::Config;
use crate::remote::{self, Question};

/// How long a new connection waits for the former owner to save its state and leave.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// The sessions of the cluster may take the memory of one broker's queues divided by this.
const MEMORY_DIVISOR: usize = 2;

pub(crate) struct Sessions {
    runtime: Runtime<Coordinator>,
    local_owners: LocalOwners,
    metadata: broker_metadata::Handle,
    mesh: Mesh,
}

impl Sessions {
    pub(crate) fn start(
        config: &Config,
        front: &Arc<Front>,
        (mesh, roster): (Mesh, Roster),
        wills: Wills,
    ) -> Self {
        let options = config.state_topic();
        let partitions = usize::try_from(options.partitions).unwrap_or(1);
        let settings = Settings {
            limits: table::Limits {
                sessions_max: config.sessions_max.div_ceil(partitions),
                bytes_max: front.queues.memory_bytes_max() / MEMORY_DIVISOR / partitions,
            },
            metadata: front.metadata.clone(),
            mesh: mesh.clone(),
            wills,
        };
        Self {
            runtime: Runtime::start(settings, options, front.metadata.clone(), roster),
            local_owners: LocalOwners::default(),
            metadata: front.metadata.clone(),
            mesh,
        }
    }

    /// A new connection of this broker, and its name as an owner. `None` while the broker is fenced.
    pub(crate) fn enter(&self) -> Option<(LocalOwner, Owner)> {
        let local_owner = self.local_owners.enter();
        let image = self.metadata.image();
        let broker = image
            .brokers
            .get(&self.metadata.this_broker())
            .filter(|broker| !broker.fenced)?;
        let owner = Owner {
            registration: state::Registration::of(broker),
            connection: local_owner.number(),
        };
        Some((local_owner, owner))
    }

    /// Takes the session over. Each former owner first gets time to leave, and `connect` is then given its connection.
    pub(crate) async fn connect(
        &self,
        key: &Arc<str>,
        connect: impl Fn(Option<u64>) -> Command,
    ) -> Reply {
        let mut evicted = None;
        loop {
            let owner = match self.ask(key, connect(evicted)).await {
                Reply::InUse(owner) => owner,
                reply => return reply,
            };
            let evict = Question::Evict {
                connections: vec![owner.connection],
            };
            let broker = owner.registration.broker;
            let evicting = self
                .mesh
                .ask_within::<_, bool>(broker, &evict, TAKEOVER_TIMEOUT);
            if let Err(error) = evicting.await {
                tracing::debug!(%error, "an MQTT session is taken from a broker that does not answer");
            }
            evicted = Some(owner.connection);
        }
    }

    /// Repeats the command until a coordinator answers. The caller sets the deadline.
    pub(crate) async fn ask(&self, key: &Arc<str>, command: Command) -> Reply {
        let question = |command| Question::Session {
            key: key.clone(),
            command: Box::new(command),
        };
        remote::ask(&self.runtime, &self.mesh, key, command, question).await
    }

    /// Asks the coordinator of each partition. The caller sets the deadline.
    pub(crate) async fn ask_all(&self, command: Command) -> Vec<Reply> {
        let partitions = Runtime::<Coordinator>::topic(&self.metadata.image())
            .map_or(0, |topic| topic.partitions.len());
        // Consecutive letters have consecutive hashes, so these keys reach every partition.
        let letters = ('a'..=char::MAX).take(partitions);
        let keys: Vec<Arc<str>> = letters.map(|letter| letter.to_string().into()).collect();
        let mut asking = Vec::new();
        for key in &keys {
            asking.push(self.ask(key, command.clone()));
        }
        join_all(asking).await
    }

    /// The marks of those shared messages that some session has taken. The caller sets the deadline.
    pub(crate) async fn find_taken(&self, marks: Vec<u64>) -> HashSet<u64> {
        let mut taken = HashSet::new();
        for reply in self.ask_all(Command::FindTaken { marks }).await {
            if let Reply::Taken(marks) = reply {
                taken.extend(marks);
            }
        }
        taken
    }

    /// Answers another broker. `None` if this one is not the coordinator.
    pub(crate) async fn answer(&self, key: &Arc<str>, command: Command) -> Option<Reply> {
        self.runtime.submit(key, command).await.ok()
    }

    /// Closes connections of this broker. False if they have not ended in time.
    pub(crate) async fn evict(&self, connections: &[u64]) -> bool {
        timeout(TAKEOVER_TIMEOUT, self.local_owners.evict(connections))
            .await
            .is_ok()
    }

    /// The coordinators end the connections of a fenced broker and send their wills, so the broker closes them too.
    pub(crate) async fn evict_when_fenced(&self) {
        let (mut images, this) = (self.metadata.watch(), self.metadata.this_broker());
        let mut last = None;
        loop {
            let serving = |image: &machine::metadata::image::Image| {
                image
                    .brokers
                    .get(&this)
                    .filter(|broker| !broker.fenced)
                    .map(|broker| broker.epoch)
            };
            let Ok(now) = images
                .wait_for(|image| serving(image) != last)
                .await
                .map(|image| serving(&image))
            else {
                return;
            };
            if std::mem::replace(&mut last, now).is_some() {
                self.local_owners.close_all();
            }
        }
    }
}
