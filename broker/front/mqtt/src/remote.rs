//! Commands for a coordinator on any broker, and this broker's answers to the others.

use std::convert::Infallible;
use std::future::ready;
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
    Retain {
        scope: Arc<str>,
        writes: Vec<retained::Write>,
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
                    Json::encode(&mqtt.retained.answer(&scope, writes).await?)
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
    let check = || ready(Ok::<_, Infallible>(()));
    let Ok(reply) = ask_checking(runtime, mesh, key, command, question, check).await;
    reply
}

/// As [`ask`]. `check` precedes each attempt that has a coordinator, and its error ends the attempts.
pub(crate) async fn ask_checking<M, E, C>(
    runtime: &Runtime<M>,
    mesh: &Mesh,
    key: &Arc<str>,
    command: M::Command,
    question: impl Fn(M::Command) -> Question,
    check: impl Fn() -> C,
) -> Result<M::Reply, E>
where
    M: Machine<Command: Clone + Sync, Reply: DeserializeOwned>,
    C: Future<Output = Result<(), E>>,
{
    let mut pause = RETRY_INTERVAL_MIN;
    loop {
        let found = runtime.find(key).await;
        if found.is_ok() {
            check().await?;
        }
        let reply = match found {
            Ok(coordinator) if coordinator == mesh.this_broker() => {
                runtime.submit(key, command.clone()).await.ok()
            }
            Ok(coordinator) => {
                // A call to a broker that has frozen lasts longer than the election of the next coordinator.
                let replaced = async {
                    while runtime.coordinator(key) == Ok(coordinator) {
                        sleep(RETRY_INTERVAL_MAX).await;
                    }
                };
                let question = question(command.clone());
                tokio::select! {
                    reply = mesh.ask(coordinator, &question) => reply.ok(),
                    () = replaced => None,
                }
            }
            Err(_) => None,
        };
        if let Some(reply) = reply {
            return Ok(reply);
        }
        sleep(pause).await;
        pause = (pause * 2).min(RETRY_INTERVAL_MAX);
    }
}
