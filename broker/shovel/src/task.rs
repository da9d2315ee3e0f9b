//! The life of one shovel or federation link on the broker that runs it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use broker_outbound::ClientTls;
use broker_runtime::clock::wall_ms;
use machine::metadata::command::Command;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::catalog::{Object, Wanted};
use crate::client::{Dialer, Target, Uri};
use crate::federation::{self, UpstreamExchange};
use crate::parameter::{self, Endpoint, Passwords, SHOVEL, Shovel, UPSTREAM, Upstream};
use crate::question::Question;
use crate::transfer::{End, Plan, Progress, State};
use crate::{Key, Shovels, Subject, shovel};

const TURN_POLL_INTERVAL: Duration = Duration::from_millis(100);
const ASK_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Task {
    pub(crate) shovels: Shovels,
    pub(crate) key: Key,
    pub(crate) wanted: Arc<Wanted>,
    pub(crate) progress: watch::Sender<Progress>,
    pub(crate) stop: CancellationToken,
    /// Set before `stop` when the image has the transfer no more. A move or a restart does not set it.
    pub(crate) is_removed: Arc<AtomicBool>,
}

struct Prepared {
    plan: Plan,
    dialers: [Dialer; 2],
    to_clean_up: Option<UpstreamExchange>,
}

/// Keeps a later task with the same key waiting, on any broker.
struct Turn<'a>(&'a Task);

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.shovels.0.active.lock().remove(&self.0.key);
    }
}

impl Task {
    pub(crate) async fn run(self) {
        let ready = async { (self.await_preparation().await, self.await_turn().await) };
        let Some((prepared, _turn)) = Box::pin(self.stop.run_until_cancelled(ready)).await else {
            return;
        };
        tracing::info!(transfer = %self.key, "starts on this broker");
        let end = (prepared.plan)
            .run(self.progress.clone(), self.stop.clone())
            .await;
        if let Some(upstream) = prepared.to_clean_up
            && self.is_removed.load(Ordering::Acquire)
            && let Ok(Err(error)) = timeout(CLEAN_UP_TIMEOUT, Box::pin(upstream.clean_up())).await
        {
            tracing::warn!(transfer = %self.key, %error, "the queue at the upstream is not deleted");
        }
        let [source, destination] = &prepared.dialers;
        tokio::join!(source.close(), destination.close());
        if end == End::LimitReached {
            self.stop.run_until_cancelled(self.delete_shovel()).await;
        }
    }

    /// Never returns for a paused transfer. A change of its parameter starts a new task.
    async fn await_preparation(&self) -> Prepared {
        loop {
            let state = match self.prepare().await {
                Ok(prepared) => return prepared,
                Err(state) => state,
            };
            let is_paused = matches!(state, State::Paused(_));
            if self.progress.borrow().state != state {
                tracing::warn!(transfer = %self.key, ?state, "does not start");
                (self.progress).send_modify(|of| (of.state, of.since_ms) = (state, wall_ms()));
            }
            if is_paused {
                std::future::pending::<()>().await;
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Waits until the predecessor has settled its messages. A broker that does not answer counts as gone.
    async fn await_turn(&self) -> Turn<'_> {
        let (shared, question) = (&self.shovels.0, Question::Runs(self.key.clone()));
        loop {
            let answers = shared.mesh.ask_all::<_, bool>(&question, ASK_TIMEOUT).await;
            if answers.iter().all(|(_, runs)| !runs)
                && shared.active.lock().insert(self.key.clone())
            {
                return Turn(self);
            }
            sleep(TURN_POLL_INTERVAL).await;
        }
    }

    async fn prepare(&self) -> Result<Prepared, State> {
        let (key, definition, shared) = (&self.key, &self.wanted.definition, &self.shovels.0);
        if parameter::is_paused(definition) {
            let why = "its parameter has \"paused\": true; put it again without that key";
            return Err(State::Paused(why.to_owned()));
        }
        let passwords = self.passwords().await?;
        if key.subject == Subject::Shovel {
            let shovel = Shovel::read(&key.name, definition).map_err(State::Failed)?;
            let dialers = [
                self.dialer(&shovel.source, &passwords)?,
                self.dialer(&shovel.destination, &passwords)?,
            ];
            return Ok(Prepared {
                plan: shovel::plan(key, &shared.cluster_name, shovel, dialers.clone()),
                dialers,
                to_clean_up: None,
            });
        }
        let upstream = Upstream::read(&key.upstream, definition).map_err(State::Failed)?;
        let here = Endpoint {
            uris: Vec::from_iter(Uri::parse("amqp://").ok()),
            ca: None,
        };
        let dialers = [
            self.dialer(&upstream.endpoint, &passwords)?,
            self.dialer(&here, &passwords)?,
        ];
        Ok(self.federate(upstream, dialers))
    }

    fn federate(&self, upstream: Upstream, dialers: [Dialer; 2]) -> Prepared {
        let (key, shared, [remote, local]) = (&self.key, &self.shovels.0, dialers.clone());
        let (plan, to_clean_up) = match &self.wanted.object {
            Object::Exchange(exchange) => {
                let source = UpstreamExchange {
                    key: key.clone(),
                    upstream,
                    exchange: Arc::clone(exchange),
                    cluster_name: Arc::clone(&shared.cluster_name),
                    metadata: shared.metadata.clone(),
                    dialer: remote,
                };
                let cleans_up = source.upstream.options.cleans_up;
                (source.plan(local), cleans_up.then_some(source))
            }
            object => {
                let arguments = match object {
                    Object::Queue { arguments, .. } => Arc::clone(arguments),
                    _ => Arc::default(),
                };
                let (demand, ends) = (&shared.demand, [remote, local]);
                (
                    federation::queue_plan(key, &upstream, &arguments, demand, ends),
                    None,
                )
            }
        };
        Prepared {
            plan,
            dialers,
            to_clean_up,
        }
    }

    async fn passwords(&self) -> Result<Passwords, State> {
        let (component, name) = match self.key.subject {
            Subject::Shovel => (SHOVEL, &self.key.name),
            Subject::Queue | Subject::Exchange => (UPSTREAM, &self.key.upstream),
        };
        let context = parameter::sealing_context(&self.key.vhost, component, name);
        match self.shovels.open(&context, &self.wanted.record).await {
            Ok(passwords) => Ok(passwords),
            Err(broker_outbound::Error::NoKey) => Err(State::Paused(
                "no broker can decrypt its password, as after a restore; put the parameter again with the password"
                    .to_owned(),
            )),
            Err(error) => Err(State::Failed(error.to_string())),
        }
    }

    fn dialer(&self, endpoint: &Endpoint, passwords: &Passwords) -> Result<Dialer, State> {
        let has_tls = endpoint.uris.iter().any(|uri| uri.is_tls);
        let tls = has_tls.then(|| ClientTls::new(endpoint.ca.as_deref(), None));
        let tls = tls
            .transpose()
            .map_err(|error| State::Failed(error.to_string()))?;
        let (tls, mut targets) = (tls.map(Arc::new), Vec::new());
        for mut uri in endpoint.uris.iter().cloned() {
            uri.password = passwords.get(&uri.without_password).cloned();
            if uri.lacks_password() {
                return Err(State::Paused(format!(
                    "{} has no password; put the parameter again with the password",
                    uri.without_password
                )));
            }
            // As in RabbitMQ, an upstream's default is the federated object's virtual host, and a shovel's is `/`.
            if self.key.subject != Subject::Shovel {
                uri.vhost.get_or_insert_with(|| self.key.vhost.to_string());
            }
            targets.push(Target {
                uri,
                tls: tls.clone(),
                author: Some(self.wanted.record.author.clone()),
            });
        }
        let name = match self.key.subject {
            Subject::Shovel => format!("Shovel {}", self.key.name),
            _ => format!("Federation link (upstream: {})", self.key.upstream),
        };
        Ok(Dialer::new(self.shovels.0.network.clone(), targets, name))
    }

    /// `src-delete-after` is reached. A change of the parameter cancels this.
    async fn delete_shovel(&self) {
        let delete = Command::SetParameter {
            vhost: Some(self.key.vhost.to_string()),
            component: SHOVEL.to_owned(),
            name: self.key.name.to_string(),
            value: None,
        };
        tracing::info!(transfer = %self.key, "has moved its messages, and is deleted");
        while self
            .shovels
            .0
            .metadata
            .submit(delete.clone())
            .await
            .is_err()
        {
            sleep(RETRY_INTERVAL).await;
        }
    }
}
