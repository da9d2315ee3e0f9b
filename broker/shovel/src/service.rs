//! The handle through which the management API stores, lists and restarts shovels and federation links.

mod storing;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use broker_auth::Security;
use broker_metadata as metadata;
use broker_peer::{Encode as _, Json, Mesh};
use broker_queue_store::values::json;
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::image::Image;
use model::BrokerId;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::catalog::{self, Wanted};
use crate::client::Network;
use crate::question::Question;
use crate::supervisor::Running;
use crate::transfer::{Progress, State};
use crate::{Demand, Key, Subject, parameter, placement};
pub use storing::Refused;

const ASK_TIMEOUT: Duration = Duration::from_secs(3);

pub struct Parts {
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub network: Network,
    pub security: Security,
    /// Tells at which of this broker's queues a consumer waits.
    pub queue_metrics: broker_queue::Metrics,
    /// As the AMQP front names the cluster. Federation finds cycles by it.
    pub cluster_name: String,
}

/// The shovels and federation links of the cluster, from this broker. Cheap to clone.
#[derive(Clone)]
pub struct Shovels(pub(crate) Arc<Shared>);

pub(crate) struct Shared {
    pub(crate) metadata: metadata::Handle,
    pub(crate) mesh: Mesh,
    pub(crate) network: Network,
    security: Security,
    queue_metrics: broker_queue::Metrics,
    pub(crate) cluster_name: Arc<str>,
    pub(crate) demand: Demand,
    /// The transfers that are placed on this broker.
    pub(crate) running: Mutex<BTreeMap<Key, Running>>,
    /// The transfers whose pump runs here, also those that are stopping.
    pub(crate) active: Mutex<BTreeSet<Key>>,
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
}

#[derive(Clone, Debug)]
pub struct Status {
    pub key: Key,
    /// `None` if no broker that answers has the transfer.
    pub broker: Option<BrokerId>,
    /// Its URIs are the first configured ones until the pump has connected.
    pub progress: Progress,
    /// The parameter's value, without passwords.
    pub definition: serde_json::Value,
}

impl Shovels {
    /// The future runs this broker's share of the transfers until `stop`, and then lets them settle their messages.
    pub fn start(parts: Parts, stop: CancellationToken) -> (Self, BoxFuture<'static, ()>) {
        let shovels = Self(Arc::new(Shared {
            metadata: parts.metadata,
            demand: Demand::new(parts.mesh.clone()),
            mesh: parts.mesh,
            network: parts.network,
            security: parts.security,
            queue_metrics: parts.queue_metrics,
            cluster_name: parts.cluster_name.into(),
            running: Mutex::default(),
            active: Mutex::default(),
            tasks: TaskTracker::new(),
            stop,
        }));
        let weak = Arc::downgrade(&shovels.0);
        shovels.0.mesh.serve_questions(move |question: Question| {
            std::future::ready(weak.upgrade().map(|shared| Self(shared).answer(&question)))
        });
        (shovels.clone(), Box::pin(shovels.supervise()))
    }

    pub fn network(&self) -> &Network {
        &self.0.network
    }

    pub fn demand(&self) -> &Demand {
        &self.0.demand
    }

    /// Every transfer of the image, by key.
    pub fn statuses(&self) -> BoxFuture<'_, Vec<Status>> {
        Box::pin(async move {
            let image = self.0.metadata.image();
            let vhosts = image.vhosts.iter();
            let wanted: Vec<_> = vhosts
                .flat_map(|(name, of)| catalog::of_vhost(name, of))
                .collect();
            let mut reported = BTreeMap::new();
            if !wanted.is_empty() {
                let answers: Vec<(BrokerId, Vec<(Key, Progress)>)> =
                    self.0.mesh.ask_all(&Question::Statuses, ASK_TIMEOUT).await;
                for (broker, all) in answers {
                    reported.extend(all.into_iter().map(|(key, of)| (key, (broker, of))));
                }
            }
            let status = |(key, wanted): (Key, Wanted)| {
                let (broker, progress) = reported.remove(&key).unzip();
                let progress = progress.unwrap_or_else(|| unreported(&image));
                Status::new(key, &wanted, broker, progress)
            };
            wanted.into_iter().map(status).collect()
        })
    }

    /// False if no broker that answers has the transfer.
    pub fn restart(&self, key: Key) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let question = Question::Restart(key);
            let answers = self.0.mesh.ask_all::<_, bool>(&question, ASK_TIMEOUT).await;
            answers.into_iter().any(|(_, has_it)| has_it)
        })
    }

    fn answer(&self, question: &Question) -> Bytes {
        match question {
            Question::Awaited(queues) => {
                let queues = queues.iter().enumerate();
                let awaited = queues.filter(|(_, (vhost, queue))| {
                    self.0.queue_metrics.has_waiting_consumer(vhost, queue)
                });
                Json::encode(&awaited.map(|(index, _)| index).collect::<Vec<_>>())
            }
            Question::Statuses => {
                let running = self.0.running.lock();
                let all = running
                    .iter()
                    .map(|(key, of)| (key, of.progress.borrow().clone()));
                Json::encode(&all.collect::<Vec<_>>())
            }
            Question::Runs(key) => Json::encode(&self.0.active.lock().contains(key)),
            Question::Restart(key) => Json::encode(&self.restart_here(key)),
        }
    }
}

fn unreported(image: &Image) -> Progress {
    let state = match placement::disabled_reason(image) {
        Some(why) => State::Paused(why.to_owned()),
        None => State::Starting,
    };
    Progress {
        state,
        since_ms: broker_runtime::clock::wall_ms(),
        ..Progress::default()
    }
}

impl Status {
    fn new(key: Key, wanted: &Wanted, broker: Option<BrokerId>, mut progress: Progress) -> Self {
        let configured = |key| parameter::public_uri(&wanted.definition, key);
        let source = match key.subject {
            Subject::Shovel => "src-uri",
            Subject::Queue | Subject::Exchange => "uri",
        };
        progress.source_uri = progress.source_uri.or_else(|| configured(source));
        progress.destination_uri = progress.destination_uri.or_else(|| configured("dest-uri"));
        Self {
            key,
            broker,
            progress,
            definition: json::object(&wanted.definition),
        }
    }
}
