//! The cluster's keys, of which every broker keeps all.
//!
//! Two brokers exchange all their keys when they meet, so a new disk gets them before it needs one. A key is never deleted.
//! A cluster has one key, or a few if brokers made their first ones at the same time.

mod files;
mod key;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use broker_metadata as metadata;
use broker_peer::{Encode as _, Json, Mesh, Question, Service};
use machine::metadata::link::LEVEL;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use uuid::Uuid;

use super::Error;
use files::Files;
use key::Key;

const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(super) struct Keys {
    files: Arc<Files>,
    metadata: metadata::Handle,
    mesh: Mesh,
}

/// All keys of the sender. The answer has all keys of the receiver, once it has synced the new ones.
#[derive(Serialize, Deserialize)]
struct Exchange {
    keys: Vec<Key>,
}

impl Question for Exchange {
    const SERVICE: Service = Service::Keys;
    type Codec = Json;
}

impl Keys {
    pub(super) fn start(directory: &Path, metadata: metadata::Handle, mesh: Mesh) -> Self {
        let files = Arc::new(Files::load(directory));
        let served = Arc::clone(&files);
        mesh.serve_questions(move |Exchange { keys }| {
            let files = Arc::clone(&served);
            async move {
                files.store(keys).await.ok()?;
                Some(Json::encode(&Exchange { keys: files.all() }))
            }
        });
        Self {
            files,
            metadata,
            mesh,
        }
    }

    /// A key that a majority of the voters has on disk.
    pub(super) async fn spread(&self) -> Result<Key, Error> {
        if self.metadata.image().level < LEVEL {
            let message = format!("credentials need level {} of millrace.version", LEVEL.0);
            return Err(Error::Invalid(message));
        }
        let key = match self.files.all().into_iter().next() {
            Some(key) => key,
            None => Key::random()?,
        };
        self.files.store(vec![key.clone()]).await?;
        let holders = self.exchange().await?;
        let voters = self.metadata.voters();
        let holding = voters.iter().filter(|id| holders.contains(id)).count();
        if holding * 2 <= voters.len() && !voters.is_empty() {
            return Err(Error::KeyNotStored(format!(
                "only {holding} of {} voters answer; start the others, and try again",
                voters.len()
            )));
        }
        Ok(key)
    }

    pub(super) async fn find(&self, id: Uuid) -> Result<Key, Error> {
        if let Some(key) = self.files.get(id) {
            return Ok(key);
        }
        let answered = self.exchange().await?;
        self.files.get(id).ok_or_else(|| {
            let image = self.metadata.image();
            let silent = image.brokers.keys().find(|id| !answered.contains(id));
            silent.map_or(Error::NoKey, |id| Error::KeyAway(*id))
        })
    }

    /// Exchanges keys now and whenever a peer comes or goes. A broker without a key has nothing to offer, so it never retries.
    pub(super) async fn share(self) {
        // A broker of an earlier level does not know the service.
        let mut images = self.metadata.watch();
        if images.wait_for(|image| image.level >= LEVEL).await.is_err() {
            return;
        }
        drop(images);
        let mut alive = self.mesh.alive();
        loop {
            let peers = alive.borrow_and_update().peers.clone();
            let is_done = self.exchange().await.is_ok_and(|answered| {
                let mut peers = peers.iter();
                peers.all(|(id, is_alive)| !*is_alive || answered.contains(id))
            });
            tokio::select! {
                changed = alive.changed() => if changed.is_err() {
                    return;
                },
                () = sleep(RETRY_INTERVAL), if !is_done && !self.files.all().is_empty() => {}
            }
        }
    }

    /// Returns the brokers that have every key that this one had. This broker is among them, and has all of theirs.
    async fn exchange(&self) -> Result<Vec<BrokerId>, Error> {
        let keys = self.files.all();
        let question = Exchange { keys };
        let answers: Vec<(BrokerId, Exchange)> =
            self.mesh.ask_all(&question, EXCHANGE_TIMEOUT).await;
        let mut answered = Vec::new();
        for (broker, answer) in answers {
            self.files.store(answer.keys).await?;
            answered.push(broker);
        }
        Ok(answered)
    }
}
