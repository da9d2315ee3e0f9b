//! `BrokerCluster`: the StatefulSet of brokers and all around it.
//!
//! A reconcile observes the cluster once ([`view`]). Each part then takes at most one step and writes
//! its progress into the [`Pass`]. A part that fails adds a fault and does not stop the others. An
//! operation that takes several steps is recorded in the status before its first step.

use std::sync::Arc;
use std::time::Duration;

use crds::broker_cluster::BrokerCluster;
use crds::topic::Topic;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::runtime::reflector::Store;
use kube::{Api, Resource, ResourceExt};

use crate::args::Args;
use crate::controller::Reconciler;
use crate::desk::Desk;
use crate::error::{Doing, Error};
use crate::parsed::Parsed;

mod apply;
mod backup;
mod build;
mod certificates;
pub mod client_access;
mod conditions;
mod config;
mod default_requests;
mod deploy;
mod deployed;
mod exposure;
mod external;
mod fallback;
mod fault_names;
mod hold;
mod level;
pub mod link_config;
mod listeners;
mod live_config;
mod loss;
mod made;
mod network_policy;
mod ownership;
mod pass;
mod peer_tls;
pub mod plugins;
mod pod_check;
mod pod_template;
mod pods;
mod probe;
pub mod proxy;
mod quorum;
mod rebalance;
mod rebuild;
mod recovery;
mod replacement;
mod report;
mod restore;
mod retained;
mod roll;
mod scale_in;
mod scheduling_gate;
pub mod security_config;
mod security_gate;
pub(crate) mod single_replica;
mod spread;
mod standby;
mod stop;
mod storage;
pub mod store_config;
mod store_guard;
mod store_record;
mod tiering;
mod trouble;
mod unconfined;
mod upgrade;
mod validated;
mod view;
pub mod volumes;

use deployed::Deployed;
use pass::{Pass, SOON};
use view::View;

pub use build::RESTART;
pub use certificates::credentials::for_plugin as issue_plugin_credentials;
pub(crate) use certificates::credentials::load as load_credentials;
pub use pod_template::check as check_pod_template;
pub use validated::{check_access, check_cluster_name, check_name, check_resources};

pub(crate) struct Brokers {
    desk: Desk,
    upgrades: upgrade::Upgrades,
    has_new_crds: bool,
    /// The operator's own namespace, if it is known.
    namespace: Option<String>,
    applied: apply::Applied,
    topics: Store<Parsed<Topic>>,
}

impl Reconciler for Brokers {
    type Kind = BrokerCluster;

    async fn reconcile(
        &self,
        cached: Arc<Parsed<BrokerCluster>>,
    ) -> Result<Option<Duration>, Error> {
        let client = &self.desk.client;
        let namespace = cached.namespace().ok_or(Error::Incomplete("namespace"))?;
        let name = cached.name_any();
        // The status records operations under way, and the cache may lack its last write.
        let api: Api<Parsed<BrokerCluster>> = Api::namespaced(client.clone(), &namespace);
        let parsed = api.get_opt(&name).await.doing("read the BrokerCluster")?;
        let Some(parsed) = parsed.filter(|p| p.meta().deletion_timestamp.is_none()) else {
            // Kubernetes deletes the objects that it owns.
            return Ok(None);
        };
        let set = apply::current(client, &namespace, &name).await;
        if let Ok(set) = &set
            && Box::pin(replacement::resume(client, parsed.meta(), set.as_ref())).await?
        {
            return Ok(Some(SOON));
        }
        match &parsed {
            Parsed::Valid(object) => {
                let mut pass = Pass::new(&self.desk, object, self.has_new_crds);
                let converged = match set {
                    Ok(set) => Box::pin(self.converge(&mut pass, set.as_ref())).await,
                    Err(error) => Err(error),
                };
                pass.attempt(converged);
                Box::pin(pass.conclude()).await
            }
            Parsed::Invalid(invalid) => {
                load_credentials(&self.desk, &namespace, &name).await;
                let written = self.desk.refuse_invalid::<BrokerCluster>(invalid).await;
                if let Some(deployed) = set?.as_ref().map(Deployed::of) {
                    let pods = pods::list(client, &namespace, &name).await?;
                    scheduling_gate::lift(client, &deployed, &pods, None).await?;
                    pods::place(client, &deployed, &pods).await?;
                }
                written.map(|()| None)
            }
        }
    }
}

impl Brokers {
    pub(crate) fn new(
        desk: Desk,
        args: &Args,
        clusters: Store<Parsed<BrokerCluster>>,
        topics: Store<Parsed<Topic>>,
        has_new_crds: bool,
    ) -> Self {
        Self {
            desk,
            upgrades: upgrade::Upgrades::new(args, clusters),
            has_new_crds,
            namespace: args.lease_namespace.clone(),
            applied: apply::Applied::default(),
            topics,
        }
    }

    /// Applies the certificates and the spec. Returns `None` if the spec was not applied.
    async fn deploy(
        &self,
        pass: &mut Pass<'_>,
        view: &View,
        set: Option<&StatefulSet>,
    ) -> Option<deploy::Deployment> {
        // A pod template must not name files that the brokers' Secret lacks.
        let mut certificates = None;
        if let Some(set) = set {
            certificates = Some(certificates::step(pass, view, &Deployed::of(set)).await?);
        }
        if pass.is_paused() {
            return None;
        }
        let outcome = Box::pin(deploy::run(self, pass, view, set)).await;
        let deployment = pass.attempt(outcome)?;
        // A new cluster that is refused gets no Secrets. The pods of another wait for theirs.
        if set.is_none() {
            certificates = certificates::step(pass, view, &Deployed::of(&deployment.set)).await;
        }
        let cluster = &deployment.cluster;
        let restricted = network_policy::step(self, pass.object, cluster).await;
        pass.attempt(restricted);
        let is_loading = certificates.is_none_or(|outcome| outcome.is_loading);
        let exposed = external::step(&self.applied, pass, view, cluster, is_loading);
        let exposed = Box::pin(exposed).await;
        pass.attempt(exposed);
        Some(deployment)
    }

    /// `set` is the StatefulSet before this reconcile.
    async fn converge(&self, pass: &mut Pass<'_>, set: Option<&StatefulSet>) -> Result<(), Error> {
        // First: a name that is too long is no label value to search for either.
        check_name(&pass.object.name_any())?;
        let client = &self.desk.client;
        let (namespace, name) = (
            pass.object.namespace().unwrap_or_default(),
            pass.object.name_any(),
        );
        if pass.is_paused() || self.desk.directory.credentials(&namespace, &name).is_none() {
            load_credentials(&self.desk, &namespace, &name).await;
        }
        let view = Box::pin(View::read(&self.desk, pass.object)).await?;
        if Box::pin(stop::step(pass, &view, set)).await? {
            return Ok(());
        }
        restore::observe(pass, &view);
        let finished = Box::pin(hold::step(pass, &view)).await;
        pass.attempt(finished);
        let requested = rebalance::step(pass, &view).await;
        pass.attempt(requested);

        let deployment = Box::pin(self.deploy(pass, &view, set)).await;
        let cluster = deployment.as_ref().map(|d| &d.cluster);
        let Some(set) = deployment.as_ref().map(|d| &d.set).or(set) else {
            return Ok(());
        };
        let deployed = Deployed::of(set);
        let started = stop::start(pass, &deployed).await;
        pass.attempt(started);
        pass.attempt(pods::place(client, &deployed, &view.pods).await);
        let recovered = Box::pin(recovery::step(pass, &view, &deployed)).await;
        pass.attempt(recovered);
        let marked = retained::step(pass, &view, set).await;
        pass.attempt(marked);
        let recorded = Box::pin(store_record::step(pass, &view, &deployed)).await;
        pass.attempt(recorded);
        if let Some(cluster) = cluster {
            let configured = live_config::step(pass, &view, &cluster.properties).await;
            pass.attempt(configured);
        }
        storage::report(pass, &view, &deployed);
        let losses = Box::pin(loss::find(client, &view)).await;
        let losses = pass.attempt(losses);
        report::brokers(pass, &view, &deployed, losses.as_ref());
        single_replica::report(pass, &view, &self.topics);
        let spread = Box::pin(spread::step(pass, &view, &deployed, cluster)).await;
        pass.attempt(spread);
        let (held, gated) = (spread::held(pass, &view), spread::gated(pass, &view));
        pass.attempt(scheduling_gate::lift(client, &deployed, &view.pods, gated).await);
        let may_rebuild = !pass.is_paused() && !restore::is_under_way(&pass.status);
        if let Some(mut losses) = losses.filter(|_| may_rebuild) {
            losses.extend(held.map(|id| (id, spread::loss())));
            let rebuilt = Box::pin(rebuild::step(pass, &view, &deployed, &losses)).await;
            pass.attempt(rebuilt);
        }
        let rolled = Box::pin(roll::step(pass, &view, &deployed, cluster.is_some())).await;
        pass.attempt(rolled);
        let raised = level::step(pass, &view).await;
        pass.attempt(raised);
        let required = peer_tls::step(pass, &view, &deployed).await;
        pass.attempt(required);

        let refusal = pod_check::refusal(client, &deployed, &view.pods).await;
        let refusal = pass.attempt(refusal).flatten();
        report::state(pass, &view, &deployed, refusal);
        backup::report(pass, &view);
        restore::report(pass, &view);
        Box::pin(standby::step(pass, &view)).await;
        tiering::report(pass, &view);
        // While a pod is missing, or may be made anew as before, its configuration is unknown.
        let complete = (0..deployed.replicas).all(|id| view.pod(id).is_some());
        if cluster.is_some() && deployed.in_use && complete && !pass.replacing {
            apply::prune(client, pass.object, &deployed, &view).await?;
        }
        Ok(())
    }
}
