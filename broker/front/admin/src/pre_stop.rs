//! `GET /v1/pre-stop?wait_ms=N`: the hook that Kubernetes calls before it stops a broker's pod.
//!
//! The answer waits until the verdict allows the stop and the broker has the restart permit. After its
//! restart, the broker releases the permit once it has caught up. A waiting broker is not ready, which tells the
//! others that it is leaving too: when no broker stays, the whole cluster is stopping and none waits.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use api::client::Admin;
use axum::extract::State;
use broker_metadata as metadata;
use broker_runtime::clock::wall_ms;
use futures::future::join_all;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{Broker, Image, Listener};
use model::BrokerId;
use serde::Deserialize;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::error::Params;
use super::{Api, restart};

#[cfg(test)]
mod tests;

const HOLDER: &str = "the pre-stop hook";
/// Ends the permit of a broker that does not come back. The verdict protects the others from then on.
const PERMIT_TTL_MS: i64 = 180_000;
const WAIT_MS_MAX: u64 = 3_600_000;
/// Between looks at a permit that may expire, and between questions to the other brokers.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// Rounds in a row without another ready broker, after which the whole cluster counts as stopping.
const ROUNDS_ALONE: usize = 3;

/// The number of hooks that wait. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Waiting(Arc<AtomicUsize>);

/// Counts one hook until it is dropped, which also happens when the kubelet hangs up.
struct Counted(Waiting);

impl Waiting {
    pub(super) fn any(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    fn count(&self) -> Counted {
        self.0.fetch_add(1, Ordering::Relaxed);
        Counted(self.clone())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Deserialize)]
pub(super) struct WaitParams {
    wait_ms: u64,
}

/// Always answers 200, because the kubelet stops the broker whatever the status.
pub(super) async fn wait(State(api): State<Api>, Params(params): Params<WaitParams>) -> String {
    let _waiting = api.pre_stops.count();
    let metadata = &api.parts.metadata;
    let this = metadata.this_broker();
    let may_stop = || restart::judge(&api, this).is_ok_and(|verdict| verdict.may_stop);
    let outcome = tokio::select! {
        biased;
        outcome = await_turn(metadata, may_stop) => outcome,
        () = await_all_others_stopping(metadata, answers_plain_probes(&api.parts.config)) => "no other broker stays",
        () = api.parts.stopping.cancelled() => "the broker is stopping already",
        () = sleep(Duration::from_millis(params.wait_ms.min(WAIT_MS_MAX))) => {
            tracing::warn!("the grace period ends, so the broker stops without the restart permit");
            "the time is up"
        }
    };
    tracing::info!(outcome, "the pre-stop hook ends");
    format!("{outcome}\n")
}

/// Returns why the broker may stop now.
async fn await_turn(metadata: &metadata::Handle, may_stop: impl Fn() -> bool) -> &'static str {
    let this = metadata.this_broker();
    let mut images = metadata.watch();
    loop {
        let image = images.borrow_and_update().clone();
        if !image.is_active(this) {
            return "the broker is drained or fenced already";
        }
        if !holds_replicas(&image, this) && !metadata.voters().contains(&this) {
            return "the broker holds no replica";
        }
        let permit = image.restart_permit.as_ref();
        match permit.filter(|permit| permit.expires_at_ms > wall_ms()) {
            Some(permit) if permit.broker == this && &*permit.holder != HOLDER => {
                return "this restart has the permit already";
            }
            Some(permit) if permit.broker != this => {}
            _ if may_stop() && acquire(metadata, &may_stop).await => {
                return "the broker has the restart permit";
            }
            _ => {}
        }
        if let Ok(Err(_closed)) = timeout(RETRY_INTERVAL, images.changed()).await {
            return "the metadata group has stopped";
        }
    }
}

/// Asks for the verdict again with the permit in hand: the image before it may have lacked another stop.
async fn acquire(metadata: &metadata::Handle, may_stop: &impl Fn() -> bool) -> bool {
    let grant = Command::GrantRestartPermit {
        broker: metadata.this_broker(),
        holder: HOLDER.to_owned(),
        token: Uuid::new_v4(),
        ttl_ms: PERMIT_TTL_MS,
    };
    let Ok(Reply::RestartPermit(_)) = metadata.submit(grant).await else {
        return false;
    };
    let may_stop = may_stop();
    if !may_stop {
        release(metadata).await;
    }
    may_stop
}

/// Releases the permit that the broker took before its restart, once it has caught up.
pub(super) async fn release_when_back(
    metadata: metadata::Handle,
    mut caught_up: watch::Receiver<bool>,
) {
    if caught_up.wait_for(|is| *is).await.is_ok() {
        release(&metadata).await;
    }
}

async fn release(metadata: &metadata::Handle) {
    let permit = metadata.image().restart_permit.clone();
    let own = permit.filter(|p| p.broker == metadata.this_broker() && &*p.holder == HOLDER);
    if let Some(token) = own.map(|permit| permit.token)
        && let Err(error) = metadata
            .submit(Command::ReleaseRestartPermit { token })
            .await
    {
        tracing::warn!(%error, "the restart permit is left to expire");
    }
}

/// Brokers are configured alike, so this also says whether the others can be asked.
fn answers_plain_probes(config: &broker_config::Config) -> bool {
    let has_tls = config
        .listener(Listener::Admin)
        .is_some_and(|admin| admin.protocol.has_tls());
    !has_tls
        || matches!(
            config.setting("millrace.admin.plaintext"),
            Some("probes" | "all")
        )
}

async fn await_all_others_stopping(metadata: &metadata::Handle, can_ask: bool) {
    let mut rounds = 0;
    while rounds < ROUNDS_ALONE {
        sleep(RETRY_INTERVAL).await;
        let image = metadata.image();
        let others = image
            .brokers
            .values()
            .filter(|b| b.id != metadata.this_broker());
        let answers = join_all(
            others
                .map(|broker| is_ready(broker, can_ask))
                .collect::<Vec<_>>(),
        )
        .await;
        rounds = if answers.contains(&true) {
            0
        } else {
            rounds + 1
        };
    }
}

async fn is_ready(broker: &Broker, can_ask: bool) -> bool {
    let mut endpoints = broker.endpoints.iter();
    let Some(endpoint) = endpoints.find(|e| can_ask && e.listener == Listener::Admin) else {
        // It cannot be asked.
        return !broker.fenced;
    };
    let address = if endpoint.host.contains(':') {
        format!("[{}]:{}", endpoint.host, endpoint.port)
    } else {
        format!("{}:{}", endpoint.host, endpoint.port)
    };
    let Ok(admin) = Admin::new([address]) else {
        return false;
    };
    matches!(timeout(PROBE_TIMEOUT, admin.ready()).await, Ok(Ok(true)))
}

fn holds_replicas(image: &Image, broker: BrokerId) -> bool {
    let mut partitions = image.topics.values().flat_map(|topic| &topic.partitions);
    let mut shards = image.shards.values();
    partitions.any(|partition| partition.replicas.contains(&broker))
        || shards.any(|shard| shard.members.contains(&broker) || shard.target().contains(&broker))
}
