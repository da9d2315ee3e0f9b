//! What brokers, or the operator before them, would refuse of a manifest that an API server takes: config
//! keys and values by the catalogue, a name that pods cannot carry, topics larger than the cluster.

use std::collections::BTreeMap;

use api::config::{Scope, catalogue};
use crds::argument::{Argument, check_property};
use crds::broker_cluster::{BrokerCluster, Defaults};
use crds::topic::Topic;
use kube::ResourceExt;

use super::{Error, Located, Manifests, Problem, refuse};
use crate::BROKERS_DEFAULT;
use crate::layout::{self, Layout, Ports};
use crate::reach::Reach;

/// Judged by itself.
#[derive(Default)]
pub(super) struct Verdict {
    pub(super) refused: Vec<Problem>,
    /// Keys that are taken and that nothing reads.
    pub(super) unread: Vec<Problem>,
}

pub(super) fn judge_cluster(cluster: &Located<BrokerCluster>) -> Verdict {
    let Located { resource, document } = cluster;
    let mut verdict = Verdict::default();
    if let Err(refusal) = operator::cluster::check_name(&resource.name_any()) {
        let problem = document.problem("metadata.name", refusal.message);
        verdict.refused.push(problem);
    }
    if let Some(resources) = &resource.spec.resources
        && let Err(refusal) = operator::cluster::check_resources(resources)
    {
        let problem = document.problem("spec.resources", refusal.message);
        verdict.refused.push(problem);
    }
    if let Err(refusal) = operator::cluster::check_pod_template(&resource.spec) {
        let problem = document.problem("spec.template.pod", refusal.message);
        verdict.refused.push(problem);
    }
    for (key, value) in &resource.spec.config {
        let field = format!("spec.config.{key}");
        if let Err(rule) = check_property(key, value) {
            verdict.refused.push(document.problem(&field, rule));
            continue;
        }
        match catalogue(Scope::Broker).check_given(key, &value.to_string()) {
            Ok(None) => {}
            Ok(Some(unknown)) => {
                let reason = match unknown.nearest {
                    Some(nearest) => format!("no broker reads this; write {nearest} or remove it"),
                    None => "no broker reads this".to_owned(),
                };
                verdict.unread.push(document.problem(&field, reason));
            }
            Err(refused) => {
                let problem = document.problem(&field, refused.to_string());
                verdict.refused.push(problem);
            }
        }
    }
    // A key that is refused above would be reported twice.
    if verdict.refused.is_empty()
        && let Err(refusal) = operator::cluster::check_access(&resource.spec)
    {
        let mut words = refusal.message.split([' ', ':']);
        let field = match words.find(|word| resource.spec.config.contains_key(*word)) {
            Some(key) if refusal.field == "config" => format!("spec.config.{key}"),
            _ => format!("spec.{}", refusal.field),
        };
        verdict
            .refused
            .push(document.problem(&field, refusal.message));
    }
    verdict
}

pub(super) fn judge_topic(topic: &Located<Topic>) -> Vec<Problem> {
    let Located { resource, document } = topic;
    let check = |(key, value): (&String, &Argument)| {
        let refused = catalogue(Scope::Topic)
            .check(key, &value.to_string())
            .err()?;
        Some(document.problem(&format!("spec.config.{key}"), refused.to_string()))
    };
    let config: &BTreeMap<String, Argument> = &resource.spec.config;
    config.iter().filter_map(check).collect()
}

impl Manifests {
    /// Brokers that the BrokerCluster asks for; `None` without one.
    #[must_use]
    pub fn brokers(&self) -> Option<u16> {
        let cluster = &self.cluster.as_ref()?.resource;
        u16::try_from(cluster.spec.replicas).ok()
    }

    /// Whether all of it can be on so many brokers, known before any of them runs.
    ///
    /// # Errors
    /// Everything that cannot.
    pub fn fit(&self, brokers: u16) -> Result<(), Error> {
        refuse(self.too_large_for(brokers))
    }

    /// The configuration file of a broker of this cluster, with local mode's addresses.
    #[must_use]
    pub fn broker_properties(&self) -> String {
        let brokers = self.brokers().unwrap_or(BROKERS_DEFAULT);
        let layout = Layout {
            cluster_id: "check".to_owned(),
            brokers,
            voters: layout::voters(brokers),
            data: "data".into(),
            ports: Ports::DEFAULT,
            plugins: crate::plugins::defaults(),
            reach: Reach::default(),
            queue_memory_bytes: usize::from(brokers) << 30,
            security: self.settings(false),
        };
        let spec = self.cluster.as_ref().map(|c| &c.resource.spec);
        let stores = crate::store::properties(spec, &layout.data);
        layout.properties(0, spec) + stores.as_str()
    }

    /// Everything that cannot be on so many brokers.
    #[must_use]
    pub fn too_large_for(&self, brokers: u16) -> Vec<Problem> {
        let brokers = i32::from(brokers);
        let mut problems = Vec::new();
        let needs = |factor: i32| {
            format!("{factor} replicas need {factor} brokers; this cluster has {brokers}")
        };
        let defaults = self.cluster.as_ref().and_then(|cluster| {
            let defaults = cluster.resource.spec.defaults.as_ref()?;
            if let Some(factor) = defaults.replication_factor.filter(|f| *f > brokers) {
                let field = "spec.defaults.replicationFactor";
                problems.push(cluster.document.problem(field, needs(factor)));
            }
            Some(defaults.clone())
        });
        let factor = replication_factor(defaults.as_ref(), brokers);
        for Located { resource, document } in &self.topics {
            let spec = &resource.spec;
            if let Some(factor) = spec.replication_factor.filter(|f| *f > brokers) {
                problems.push(document.problem("spec.replicationFactor", needs(factor)));
            }
            // With a factor of its own the topic is judged by itself.
            if let (None, Some(min)) = (spec.replication_factor, spec.min_in_sync)
                && min > factor
            {
                let reason = format!(
                    "{min} is more than the {factor} replicas that topics of this cluster have; state replicationFactor"
                );
                problems.push(document.problem("spec.minInSync", reason));
            }
            let zones = spec
                .placement
                .as_ref()
                .map_or(0, |p| p.required_zones.len());
            if spec.replication_factor.is_none() && usize::try_from(factor).is_ok_and(|f| zones > f)
            {
                let reason = format!(
                    "{zones} zones are required, topics of this cluster have {factor} replicas; state replicationFactor"
                );
                problems.push(document.problem("spec.placement.requiredZones", reason));
            }
        }
        problems
    }
}

/// Of a topic that does not say.
fn replication_factor(defaults: Option<&Defaults>, brokers: i32) -> i32 {
    defaults
        .and_then(|d| d.replication_factor)
        .unwrap_or_else(|| brokers.min(3))
}
