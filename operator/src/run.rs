//! Composition: clients, watches, one controller per kind, until a signal or a lost lead.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use crds::backup::Backup;
use crds::broker_cluster::BrokerCluster;
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::link::Link;
use crds::queue::Queue;
use crds::restore::Restore;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;
use futures::FutureExt;
use futures::future::Shared;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::events::{Recorder, Reporter};
use kube::runtime::reflector::{self, store::Writer};
use kube::runtime::watcher::Event;
use kube::{Client, ResourceExt};
use prometheus_client::registry::Registry;

use crate::action::{Action, Actor};
use crate::args::Args;
use crate::controller::{self, Reconciler};
use crate::declared::{Claimants, Declared, Declarer, Installation, sweep};
use crate::desk::Desk;
use crate::directory::Directory;
use crate::drift::{self, Resources};
use crate::lease::Election;
use crate::metrics::Metrics;
use crate::parsed::Parsed;
use crate::scope::Scope;
use crate::status::Kind;
use crate::watch::{Requests, Watched};
use crate::{MANAGER, cluster, release, served, telemetry};

/// A reconcile that takes longer to end after SIGTERM is dropped, and mended by the next leader:
/// well below the pod's grace period, so that the lead is always handed over.
const WIND_UP: Duration = Duration::from_secs(10);
const DISCOVERY_RETRY_INTERVAL: Duration = Duration::from_secs(2);

type Stop = Shared<Pin<Box<dyn Future<Output = ()> + Send + Sync>>>;

/// Runs until SIGTERM, Ctrl-C, or until another operator leads.
///
/// # Errors
/// No API server to be found, or no port for `/metrics`.
pub async fn run(args: Args) -> anyhow::Result<()> {
    let client = Client::try_default()
        .await
        .context("cannot find the API server: run in a pod, or set KUBECONFIG")?;
    if args.release {
        return release::all(&client, &Scope::new(client.clone(), &args.namespace))
            .await
            .context("cannot let go of the resources");
    }
    let mut registry = Registry::default();
    let metrics = Metrics::register(&mut registry);
    let kinds = Kinds::default();
    registry.register_collector(Box::new(kinds.resources()));
    let work = lead(client, args.clone(), metrics, kinds);
    tokio::select! {
        ended = telemetry::serve(args.listen, registry) => ended,
        ended = work => ended,
    }
}

async fn lead(client: Client, args: Args, metrics: Metrics, kinds: Kinds) -> anyhow::Result<()> {
    let stop = signal()?;
    let Some(namespace) = &args.lease_namespace else {
        metrics.leads(true);
        Box::pin(work(client, &args, metrics, kinds, stop)).await;
        return Ok(());
    };
    let election = Election::new(
        client.clone(),
        namespace,
        args.lease_name.clone(),
        args.identity.clone(),
    );
    tokio::select! {
        () = election.win() => {}
        () = stop.clone() => return Ok(()),
    }
    tracing::info!(identity = args.identity, "leading");
    metrics.leads(true);
    let overdue = async {
        stop.clone().await;
        tokio::time::sleep(WIND_UP).await;
    };
    let ended = async {
        tokio::select! {
            () = Box::pin(work(client, &args, metrics, kinds, stop.clone())) => {}
            () = overdue => tracing::warn!("a reconcile under way is dropped"),
        }
    };
    tokio::select! {
        () = ended => {
            election.resign().await;
            Ok(())
        }
        // Ends the process: whatever is under way is dropped here, before another one may begin.
        () = election.keep() => anyhow::bail!("another operator leads now, or the API server is away"),
    }
}

/// Asks until the API server answers. With a wrong guess, the operator would write fields that older CRDs drop.
async fn serves_v1(client: &Client) -> bool {
    loop {
        match client.list_api_group_resources("millrace.dev/v1").await {
            Ok(_) => return true,
            Err(kube::Error::Api(status)) if status.code == 404 => return false,
            Err(error) => {
                tracing::warn!(%error, "cannot read the version of the CRDs; trying again")
            }
        }
        tokio::time::sleep(DISCOVERY_RETRY_INTERVAL).await;
    }
}

async fn work(client: Client, args: &Args, metrics: Metrics, kinds: Kinds, stop: Stop) {
    let scope = Scope::new(client.clone(), &args.namespace);
    let resources = kinds.resources();
    let clusters = &resources.clusters;
    let (pods, pod_writer) = reflector::store::<Pod>();
    let (_, set_writer) = reflector::store::<StatefulSet>();
    let reporter = Reporter {
        controller: MANAGER.to_owned(),
        instance: Some(args.identity.clone()),
    };
    let desk = Desk {
        client: client.clone(),
        directory: Directory::new(clusters.store.clone(), pods.clone()),
        recorder: Recorder::new(client, reporter.clone()),
        reporter,
        metrics,
    };
    let has_new_crds = tokio::select! {
        is_served = serves_v1(&desk.client) => is_served,
        () = stop.clone() => return,
    };
    if !has_new_crds {
        tracing::warn!(
            "the CRDs are older than this operator, so clusters upgrade all at once, or with an upgrade window not at all; update the CRDs, then restart the operator"
        );
    }
    let brokers = cluster::Brokers::new(
        desk.clone(),
        args,
        clusters.store.clone(),
        resources.topics.store.clone(),
        has_new_crds,
    );
    let controllers = async {
        // Without the stores everything would look gone.
        if let Err(e) = pods.wait_until_ready().await {
            tracing::error!(error = %e, "a watch ended");
            return;
        }
        tracing::info!(
            namespace = %scope,
            "reconciling"
        );
        let declared = async {
            let own = tokio::select! {
                own = Installation::identify(desk.client.clone(), args) => Arc::new(own),
                () = stop.clone() => return,
            };
            if clusters.store.wait_until_ready().await.is_err() {
                return;
            }
            // Without its certificate the operator would report every secured cluster as unreachable.
            for object in clusters.store.state() {
                let namespace = object.namespace().unwrap_or_default();
                cluster::load_credentials(&desk, &namespace, &object.name_any()).await;
            }

            let all = async {
                tokio::join!(
                    kinds.topics.declare(&scope, &desk, &own, stop.clone()),
                    kinds.queues.declare(&scope, &desk, &own, stop.clone()),
                    kinds.exchanges.declare(&scope, &desk, &own, stop.clone()),
                    kinds.groups.declare(&scope, &desk, &own, stop.clone()),
                    kinds
                        .users
                        .declare_once_served(&scope, &desk, &own, stop.clone()),
                    kinds
                        .schemas
                        .declare_once_served(&scope, &desk, &own, stop.clone()),
                    kinds
                        .contracts
                        .declare_once_served(&scope, &desk, &own, stop.clone()),
                    kinds.backups.act(&scope, &desk, &own, stop.clone()),
                    kinds.restores.act(&scope, &desk, &own, stop.clone()),
                    kinds.links.act(&scope, &desk, &own, stop.clone()),
                )
            };
            let grace = Duration::from_secs(args.owner_grace_seconds.into());
            tokio::select! {
                _ = all => {}
                () = sweep::run(&resources, &desk.directory, &own, grace) => {}
            }
        };
        tokio::join!(
            kinds
                .clusters
                .run(brokers, |_| {}, &scope, &desk, stop.clone()),
            declared
        );
    };
    tokio::select! {
        () = controllers => {}
        () = clusters.fill_labelled(scope.apis(), pod_writer) => {}
        () = clusters.fill_labelled(scope.apis(), set_writer) => {}
        () = drift::follow(&resources, &desk.directory) => {}
    }
}

/// The controllers of all kinds, before they run.
#[derive(Default)]
struct Kinds {
    clusters: Controller<BrokerCluster>,
    topics: Controller<Topic>,
    queues: Controller<Queue>,
    exchanges: Controller<Exchange>,
    groups: Controller<ConsumerGroup>,
    users: Controller<User>,
    schemas: Controller<Schema>,
    contracts: Controller<EventContract>,
    backups: Controller<Backup>,
    restores: Controller<Restore>,
    links: Controller<Link>,
}

impl Kinds {
    fn resources(&self) -> Resources {
        Resources {
            clusters: self.clusters.watched.clone(),
            topics: self.topics.watched.clone(),
            queues: self.queues.watched.clone(),
            exchanges: self.exchanges.watched.clone(),
            groups: self.groups.watched.clone(),
            users: self.users.watched.clone(),
            schemas: self.schemas.watched.clone(),
            contracts: self.contracts.watched.clone(),
            backups: self.backups.watched.clone(),
            restores: self.restores.watched.clone(),
            links: self.links.watched.clone(),
        }
    }
}

struct Controller<K: Kind> {
    watched: Watched<K>,
    writer: Writer<Parsed<K>>,
    requests: Requests<K>,
}

impl<K: Kind> Default for Controller<K> {
    fn default() -> Self {
        let (watched, writer, requests) = Watched::new();
        Self {
            watched,
            writer,
            requests,
        }
    }
}

impl<K: Kind> Controller<K> {
    async fn run(
        self,
        reconciler: impl Reconciler<Kind = K>,
        index: impl Fn(&Event<Parsed<K>>),
        scope: &Scope,
        desk: &Desk,
        stop: Stop,
    ) {
        let (store, metrics) = (self.watched.store.clone(), desk.metrics.clone());
        tokio::select! {
            () = Box::pin(controller::run(reconciler, store, self.requests, metrics, stop)) => {}
            () = Box::pin(self.watched.fill(scope.apis(), self.writer, index)) => {}
        }
        tracing::debug!(kind = %K::kind(&()), "stopped");
    }
}

impl<K: Declared> Controller<K> {
    /// For a kind whose definition an older installation lacks.
    async fn declare_once_served(
        self,
        scope: &Scope,
        desk: &Desk,
        own: &Arc<Installation>,
        stop: Stop,
    ) {
        let apis = scope.apis::<Parsed<K>>();
        tokio::select! {
            () = served::wait(&apis) => {}
            () = stop.clone() => return,
        }
        Box::pin(self.declare(scope, desk, own, stop)).await;
    }

    async fn declare(self, scope: &Scope, desk: &Desk, own: &Arc<Installation>, stop: Stop) {
        let claimants = Claimants::new(self.watched.clone());
        let declarer = Declarer::new(desk.clone(), claimants.clone(), own.clone());
        let index = |event: &Event<Parsed<K>>| {
            claimants.note(event);
            crate::declared::manifest::withdraw_deleted(&desk.directory, event);
        };
        self.run(declarer, index, scope, desk, stop).await;
    }
}

impl<K: Action> Controller<K> {
    /// An older installation lacks the definitions of these kinds.
    async fn act(self, scope: &Scope, desk: &Desk, own: &Arc<Installation>, stop: Stop) {
        let apis = scope.apis::<Parsed<K>>();
        tokio::select! {
            () = served::wait(&apis) => {}
            () = stop.clone() => return,
        }
        let actor = Actor::<K>::new(desk.clone(), own.clone());
        Box::pin(self.run(actor, |_| {}, scope, desk, stop)).await;
    }
}

/// Resolves at SIGTERM or Ctrl-C.
fn signal() -> anyhow::Result<Stop> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut term = signal(SignalKind::terminate()).context("cannot wait for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("cannot wait for Ctrl-C")?;
    let stop: Pin<Box<dyn Future<Output = ()> + Send + Sync>> = Box::pin(async move {
        tokio::select! {
            _ = term.recv() => {}
            _ = interrupt.recv() => {}
        }
    });
    Ok(stop.shared())
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::http::StatusCode;
    use serde_json::json;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_failed_discovery_is_repeated() {
        for (last, is_served) in [(200, true), (404, false)] {
            let asked = Arc::new(AtomicUsize::new(0));
            let answer = move || {
                let code: u16 = match asked.fetch_add(1, Ordering::Relaxed) {
                    0 => 500,
                    _ => last,
                };
                let body = match code {
                    200 => json!({ "groupVersion": "millrace.dev/v1", "resources": [] }),
                    _ => json!({ "status": "Failure", "code": code }),
                };
                std::future::ready((StatusCode::from_u16(code).unwrap(), body.to_string()))
            };
            let server =
                axum::Router::new().route("/apis/millrace.dev/v1", axum::routing::get(answer));
            assert_eq!(serves_v1(&Client::new(server, "shop")).await, is_served);
        }
    }
}
