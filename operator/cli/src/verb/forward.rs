//! `millrace forward`: a cluster on Kubernetes at local ports.

use std::path::PathBuf;

use anyhow::Result;
use operator_migrate::{parse_cluster, parse_namespace};
use operator_plugin::Selection;
use operator_plugin::forward::{self, OFFSET_MAX, Options};

use crate::{output, plugin};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The name of the BrokerCluster [default: the only one]
    #[arg(value_parser = parse_cluster)]
    cluster: Option<String>,
    /// The cluster's namespace [default: that of the context]
    #[arg(short, long, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// The context of the kubeconfig [default: the current one]
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// The kubeconfig [default: KUBECONFIG, else ~/.kube/config]
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Added to every local port
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u16).range(..=i64::from(OFFSET_MAX)))]
    port_offset: u16,
    /// PEM file with the CAs that verify the brokers [default: the Secret CLUSTER-ca-bundle]
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// PEM file with a client certificate for all Kafka, AMQP, MQTT and STOMP connections, except WebSockets
    #[arg(long, value_name = "FILE")]
    cert_file: Option<PathBuf>,
    /// PEM file with that certificate's key [default: the certificate's file]
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    key_file: Option<PathBuf>,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    plugin::install_log();
    let mut selection = plugin::selection(Selection {
        cluster: args.cluster,
        namespace: args.namespace,
        context: args.context,
        kubeconfig: args.kubeconfig,
    });
    let cluster = if let Some(name) = selection.cluster.clone() {
        name
    } else {
        let found = plugin::find(selection.clone()).await?;
        selection.namespace = Some(found.namespace);
        found.name
    };
    let options = Options {
        cluster,
        port_offset: args.port_offset,
        ca_file: args.ca_file,
        cert_file: args.cert_file,
        key_file: args.key_file,
    };
    match Box::pin(forward::run(&selection, options, output::print)).await? {}
}
