//! The open connections of the cluster: who lists them, counts them or has them closed.
//!
//! Each broker knows its own, and asks the others over the mesh. What changes while a connection is open is
//! asked of the connection itself, so that nothing is counted for nobody; but for the number of its channels, which
//! every `channel.open` of a user with a limit needs.

mod connection;
mod controls;
mod entry;
mod question;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use broker_peer::{Handler, Mesh, Service};
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use model::BrokerId;
use parking_lot::RwLock;
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use connection::{Activity, Channel, Connection, Consumer};
pub use controls::{Control, Controls};
use entry::Entry;
use question::Question;
pub use question::Which;

/// Time for a connection to say what it is at. One that is closing says nothing any more.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Time for another broker to answer for all of its connections.
const ASK_TIMEOUT: Duration = Duration::from_secs(5);

/// Cheap to clone.
#[derive(Clone)]
pub struct Tracking(Arc<Inner>);

struct Inner {
    mesh: Mesh,
    here: RwLock<Here>,
}

#[derive(Default)]
struct Here {
    /// Number of the newest connection.
    last: u64,
    open: BTreeMap<u64, Arc<Entry>>,
}

/// A connection's place among the open ones; given up when dropped.
pub struct Tracked {
    tracking: Tracking,
    number: u64,
    entry: Arc<Entry>,
    pub controls: Controls,
}

// === impl Tracking ===

impl Tracking {
    /// Answers other brokers from now on.
    pub fn start(mesh: Mesh) -> Self {
        let tracking = Self(Arc::new(Inner {
            mesh: mesh.clone(),
            here: RwLock::default(),
        }));
        mesh.serve(Service::Connections, Arc::new(tracking.clone()));
        tracking
    }

    /// Counts a connection in. Its number is given here.
    pub fn enter(&self, connection: Connection) -> Tracked {
        let (sender, controls) = controls::channel();
        let mut here = self.0.here.write();
        here.last += 1;
        let number = here.last;
        let entry = Arc::new(Entry::new(
            Connection {
                number,
                ..connection
            },
            sender,
        ));
        here.open.insert(number, entry.clone());
        Tracked {
            tracking: self.clone(),
            number,
            entry,
            controls,
        }
    }

    /// Every connection of the cluster, by broker and number, with what it is at.
    pub async fn list(&self) -> Vec<Connection> {
        let told = self.ask::<Vec<serde_json::Value>>(&Question::List).await;
        // One that cannot be read hides no others.
        let read = told.into_iter().flatten().filter_map(|connection| {
            serde_json::from_value::<Connection>(connection)
                .inspect_err(|error| tracing::error!(%error, "connection is malformed"))
                .ok()
        });
        let mut all: Vec<Connection> = read.collect();
        all.sort_by_key(|connection| (connection.broker, connection.number));
        all
    }

    /// How many there are in the cluster.
    pub async fn count(&self, which: Which) -> usize {
        self.ask::<usize>(&Question::Count(which))
            .await
            .iter()
            .sum()
    }

    /// How many channels they have open.
    pub async fn count_channels(&self, which: Which) -> usize {
        let question = Question::CountChannels(which);
        self.ask::<usize>(&question).await.iter().sum()
    }

    /// Has them closed with RabbitMQ's 320, wherever they are; how many there were.
    pub async fn close(&self, which: Which, reason: &str) -> usize {
        let question = Question::Close(which, reason.to_owned());
        self.ask::<usize>(&question).await.iter().sum()
    }

    async fn ask<T: serde::de::DeserializeOwned>(&self, question: &Question) -> Vec<T> {
        let mesh = &self.0.mesh;
        let asked = mesh.call_all(Service::Connections, question.encode(), ASK_TIMEOUT);
        let answers = asked.await.into_iter().filter_map(|(broker, answer)| {
            let answer = serde_json::from_slice(&answer);
            answer
                .inspect_err(|error| tracing::error!(%broker, %error, "answer is malformed"))
                .ok()
        });
        answers.collect()
    }

    fn entries(&self, which: &Which) -> Vec<Arc<Entry>> {
        let here = self.0.here.read();
        let open = here.open.values();
        open.filter(|entry| entry.is(which)).cloned().collect()
    }

    fn count_here(&self, which: &Which) -> usize {
        let here = self.0.here.read();
        let open = here.open.values();
        open.filter(|entry| entry.is(which)).count()
    }

    async fn list_here(&self) -> Vec<Connection> {
        let described = self
            .entries(&Which::All)
            .into_iter()
            .map(|entry| async move {
                let (asked, answer) = oneshot::channel();
                let connection = entry.connection();
                if !entry.controls.offer(Control::Describe(asked)) {
                    return connection;
                }
                let activity = timeout(DESCRIBE_TIMEOUT, answer).await;
                Connection {
                    activity: activity.ok().and_then(Result::ok),
                    ..connection
                }
            });
        join_all(described).await
    }

    fn channels_here(&self, which: &Which) -> usize {
        let entries = self.entries(which).into_iter();
        entries.map(|e| e.channels.load(Ordering::Relaxed)).sum()
    }

    fn close_here(&self, which: &Which, reason: &str) -> usize {
        let closing = self.entries(which).into_iter().filter(|entry| {
            let close = Control::Close(reason.to_owned());
            entry.controls.offer(close)
        });
        closing.count()
    }
}

impl Handler for Tracking {
    fn call(&self, from: BrokerId, request: Bytes) -> BoxFuture<'static, Bytes> {
        let tracking = self.clone();
        async move {
            let answer = match Question::decode(&request) {
                Ok(Question::List) => serde_json::to_vec(&tracking.list_here().await),
                Ok(Question::Count(which)) => serde_json::to_vec(&tracking.count_here(&which)),
                Ok(Question::CountChannels(which)) => {
                    serde_json::to_vec(&tracking.channels_here(&which))
                }
                Ok(Question::Close(which, reason)) => {
                    serde_json::to_vec(&tracking.close_here(&which, &reason))
                }
                Err(error) => {
                    tracing::error!(%from, %error, "question about connections is malformed");
                    return Bytes::new();
                }
            };
            answer.unwrap_or_default().into()
        }
        .boxed()
    }
}

// === impl Tracked ===

impl Tracked {
    pub fn set_channels(&self, count: usize) {
        self.entry.channels.store(count, Ordering::Relaxed);
    }
}

impl Drop for Tracked {
    fn drop(&mut self) {
        self.tracking.0.here.write().open.remove(&self.number);
    }
}

#[cfg(test)]
mod tests;
