//! The counted bindings of a fan-out queue. One task writes them in rounds, so a bind never overtakes an unbind.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use broker_vhost::Front;
use futures::StreamExt as _;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{Destination, Queue};
use machine::value::Table;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

/// Commands that are submitted beside each other, and so share an entry of the metadata.
const COMMANDS_AT_ONCE: usize = 256;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Bindings {
    state: Mutex<State>,
    has_changes: Notify,
    /// Changed after each round.
    rounds: watch::Sender<()>,
}

#[derive(Default)]
struct State {
    /// By binding key.
    wanted: HashMap<String, Wanted>,
    changed: HashSet<String>,
}

#[derive(Default)]
struct Wanted {
    subscribers: usize,
    /// `None` until the metadata has answered. The error is its refusal.
    outcome: Option<Result<(), String>>,
}

impl Bindings {
    pub(super) fn add(&self, key: String) {
        let mut state = self.state.lock();
        let wanted = state.wanted.entry(key.clone()).or_default();
        wanted.subscribers += 1;
        if wanted.outcome.take_if(|outcome| outcome.is_err()).is_some() || wanted.subscribers == 1 {
            state.changed.insert(key);
            self.has_changes.notify_one();
        }
    }

    pub(super) fn remove(&self, key: String) {
        let mut state = self.state.lock();
        let Some(wanted) = state.wanted.get_mut(&key) else {
            return;
        };
        wanted.subscribers -= 1;
        if wanted.subscribers == 0 {
            state.wanted.remove(&key);
            state.changed.insert(key);
            self.has_changes.notify_one();
        }
    }

    /// The caller must have added the keys.
    pub(super) async fn await_bound(
        &self,
        keys: impl Iterator<Item = String>,
    ) -> Result<(), String> {
        let mut rounds = self.rounds.subscribe();
        for key in keys {
            loop {
                let outcome = self
                    .state
                    .lock()
                    .wanted
                    .get(&key)
                    .and_then(|wanted| wanted.outcome.clone());
                match outcome {
                    Some(outcome) => break outcome?,
                    None => rounds.changed().await.map_err(|error| error.to_string())?,
                }
            }
        }
        Ok(())
    }

    /// Never returns.
    pub(super) async fn follow(&self, front: &Front, queue: &Queue, exchange: &str) {
        loop {
            self.has_changes.notified().await;
            let round: Vec<(String, bool)> = {
                let mut state = self.state.lock();
                let changed = std::mem::take(&mut state.changed).into_iter();
                changed
                    .map(|key| (key.clone(), state.wanted.contains_key(&key)))
                    .collect()
            };
            let submit = |(key, is_wanted): (String, bool)| async move {
                let reply = front
                    .metadata
                    .submit(command(queue, exchange, key.clone(), is_wanted))
                    .await;
                (key, is_wanted, reply)
            };
            let replies: Vec<_> = futures::stream::iter(round)
                .map(submit)
                .buffer_unordered(COMMANDS_AT_ONCE)
                .collect()
                .await;
            let mut has_failed = false;
            for (key, is_wanted, reply) in replies {
                let mut state = self.state.lock();
                let outcome = match reply {
                    Ok(Reply::Refused(refusal)) => Err(refusal.to_string()),
                    Ok(_) => Ok(()),
                    Err(_unavailable) => {
                        has_failed = true;
                        state.changed.insert(key);
                        continue;
                    }
                };
                if let Some(wanted) = state.wanted.get_mut(&key).filter(|_| is_wanted) {
                    wanted.outcome = Some(outcome);
                }
            }
            self.rounds.send_replace(());
            if has_failed {
                tokio::time::sleep(RETRY_INTERVAL).await;
                self.has_changes.notify_one();
            }
        }
    }
}

fn command(queue: &Queue, exchange: &str, routing_key: String, is_wanted: bool) -> Command {
    let (vhost, source) = (queue.vhost.to_string(), exchange.to_owned());
    let (destination, arguments) = (Destination::Queue(queue.name.clone()), Table::new());
    match is_wanted {
        true => Command::Bind {
            vhost,
            source,
            destination,
            routing_key,
            arguments,
        },
        false => Command::Unbind {
            vhost,
            source,
            destination,
            routing_key,
            arguments,
        },
    }
}
