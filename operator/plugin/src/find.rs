//! Finds the `BrokerCluster` that the user means.

use std::path::PathBuf;

use anyhow::{Context as _, Result, bail};
use crds::broker_cluster::BrokerCluster;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};

use super::{Cluster, answer, is_hidden, kubeconfig};
use operator::Parsed;
use operator_migrate::{parse_cluster, parse_namespace};

const HEADING: &str = "Kubernetes";

#[derive(clap::Args, Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// The name of the BrokerCluster [default: the only one]
    #[arg(long, value_name = "NAME", value_parser = parse_cluster, help_heading = HEADING)]
    pub cluster: Option<String>,
    /// The cluster's namespace [default: that of the context]
    #[arg(short, long, value_parser = parse_namespace, help_heading = HEADING)]
    pub namespace: Option<String>,
    /// The context of the kubeconfig [default: the current one]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub context: Option<String>,
    /// The kubeconfig [default: KUBECONFIG, else ~/.kube/config]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub kubeconfig: Option<PathBuf>,
}

impl Selection {
    /// A client, and the namespace to look in.
    pub(crate) async fn connect(&self) -> Result<(Client, String)> {
        let config = Box::pin(kubeconfig::load(
            self.kubeconfig.as_deref(),
            self.context.as_deref(),
        ))
        .await;
        let config = config.context("cannot load the kubeconfig; KUBECONFIG names its file")?;
        let namespace = self.namespace.as_ref();
        let namespace = namespace.unwrap_or(&config.default_namespace).clone();
        let client = Client::try_from(config).map_err(kubeconfig::unusable)?;
        Ok((client, namespace))
    }

    /// Takes a cluster of another namespace only if neither a flag nor the context has chosen a namespace.
    ///
    /// # Errors
    /// No cluster matches, or several do. The error lists the clusters.
    pub async fn find(&self) -> Result<Cluster> {
        let (client, namespace) = self.connect().await?;
        let (here, all) = (
            Api::namespaced(client.clone(), &namespace),
            ListParams::default(),
        );
        let found = match &self.cluster {
            Some(name) => answer(here.get_opt(name)).await.map(Vec::from_iter),
            None => answer(here.list(&all)).await.map(|list| list.items),
        };
        let mut found: Vec<Parsed<BrokerCluster>> = found.with_context(|| {
            format!("cannot read the BrokerClusters of the namespace {namespace}")
        })?;
        let is_elsewhere = found.is_empty();
        if is_elsewhere {
            found = match answer(Api::all(client.clone()).list(&all)).await {
                Err(error) if is_hidden(&error) => Vec::new(),
                listed => listed.context("cannot list the BrokerClusters")?.items,
            };
            let advice = advice(&found);
            let is_open = self.namespace.is_none() && namespace == "default";
            found.retain(|c| is_open && self.cluster.as_ref().is_none_or(|n| *n == c.name_any()));
            if found.is_empty() {
                let name: String = self
                    .cluster
                    .iter()
                    .flat_map(|name| [" ", name.as_str()])
                    .collect();
                bail!("the namespace {namespace} has no BrokerCluster{name}; {advice}");
            }
        }
        match <[_; 1]>::try_from(found) {
            Ok([Parsed::Valid(object)]) => Ok(Cluster {
                client,
                namespace: object.namespace().unwrap_or_default(),
                name: object.name_any(),
                object,
                is_elsewhere,
            }),
            Ok([Parsed::Invalid(invalid)]) => {
                bail!("cannot read the BrokerCluster: {}", invalid.error)
            }
            Err(found) => bail!(
                "there are {} BrokerClusters; {}",
                found.len(),
                advice(&found)
            ),
        }
    }
}

fn advice(clusters: &[Parsed<BrokerCluster>]) -> String {
    if clusters.is_empty() {
        return "name its namespace with --namespace, or another --context".to_owned();
    }
    let flags = |cluster: &Parsed<BrokerCluster>| {
        let namespace = cluster.namespace().unwrap_or_default();
        format!("--namespace {namespace} --cluster {}", cluster.name_any())
    };
    let choices: Vec<_> = clusters.iter().map(flags).collect();
    format!("choose one: {}", choices.join(", "))
}
