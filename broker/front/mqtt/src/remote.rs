//! Commands for a coordinator on any broker, and this broker's answers to the others.

use std::sync::{Arc, Weak};
use std::time::Duration;

use broker_coordinator::runtime::{Machine, Runtime};

use broker_peer::{Encode as _, Json, Mesh, Service};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use crate::{Mqtt, retained, sessions};

/// The pauses between attempts while no coordinator answers.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(20);
const RETRY_INTERVAL_MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Question {
    Session {
        key: Arc<str>,
        command: Box<sessions::Command>,
    },
    /// A write below level 11.
    Retain {
        scope: Arc<str>,
        writes: Vec<retained::Write>,
    },
    Retained {
        scope: Arc<str>,
        command: retained::Command,
    },
    /// Closes connections of the broker that is asked. Answered when they have ended.
    Evict { connections: Vec<u64> },
}

impl broker_peer::Question for Question {
    const SERVICE: Service = Service::MqttSessions;
    type Codec = Json;
}

pub(crate) fn serve(mesh: &Mesh, mqtt: Weak<Mqtt>) {
    mesh.serve_questions(move |question: Question| {
        let mqtt = mqtt.upgrade();
        async move {
            let mqtt = mqtt?;
            Some(match question {
                Question::Session { key, command } => {
                    Json::encode(&mqtt.sessions.answer(&key, *command).await?)
                }
                Question::Retain { scope, writes } => {
                    let command = retained::Command::Write {
                        token: None,
                        writes,
                    };
                    Json::encode(&mqtt.retained.answer(&scope, command).await?)
                }
                Question::Retained { scope, command } => {
                    Json::encode(&mqtt.retained.answer(&scope, command).await?)
                }
                Question::Evict { connections } => {
                    Json::encode(&mqtt.sessions.evict(&connections).await)
                }
            })
        }
    });
}

/// Repeats `command` until the coordinator of `key` answers. Creates the internal topic at the first call.
pub(crate) async fn ask<M>(
    runtime: &Runtime<M>,
    mesh: &Mesh,
    key: &Arc<str>,
    command: M::Command,
    question: impl Fn(M::Command) -> Question,
) -> M::Reply
where
    M: Machine<Command: Clone + Sync, Reply: DeserializeOwned>,
{
    let mut backoff = Backoff::default();
    loop {
        if let Some(reply) = ask_once(runtime, mesh, key, command.clone(), &question).await {
            return reply;
        }
        backoff.pause().await;
    }
}

/// One attempt of [`ask`]. Without a reply, the command may still take effect.
pub(crate) async fn ask_once<M>(
    runtime: &Runtime<M>,
    mesh: &Mesh,
    key: &Arc<str>,
    command: M::Command,
    question: impl Fn(M::Command) -> Question,
) -> Option<M::Reply>
where
    M: Machine<Reply: DeserializeOwned>,
{
    let coordinator = runtime.find(key).await.ok()?;
    if coordinator == mesh.this_broker() {
        return runtime.submit(key, command).await.ok();
    }
    // A call to a broker that has frozen lasts longer than the election of the next coordinator.
    let replaced = async {
        while runtime.coordinator(key) == Ok(coordinator) {
            sleep(RETRY_INTERVAL_MAX).await;
        }
    };
    let question = question(command);
    tokio::select! {
        reply = mesh.ask(coordinator, &question) => reply.ok(),
        () = replaced => None,
    }
}

/// The last pause between two attempts.
#[derive(Default)]
pub(crate) struct Backoff(Duration);

impl Backoff {
    pub(crate) async fn pause(&mut self) {
        self.0 = (self.0 * 2).clamp(RETRY_INTERVAL_MIN, RETRY_INTERVAL_MAX);
        sleep(self.0).await;
    }
}
