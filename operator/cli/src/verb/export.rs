//! `millrace export`: manifests for a live cluster.

use anyhow::Result;
use operator::migrate::export::{self, Kind, Options, Snapshot};
use operator::migrate::{CLUSTER_DEFAULT, Deletion, parse_cluster, parse_namespace};

use super::Connection;
use crate::migration::{self, Brokers};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    connection: Connection,
    /// The BrokerCluster that the resources name
    #[arg(long, value_name = "NAME", default_value = CLUSTER_DEFAULT, value_parser = parse_cluster)]
    cluster: String,
    /// The namespace of the resources [default: none is stated]
    #[arg(short, long, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// Only these kinds, separated by commas
    #[arg(
        long = "kind",
        value_name = "KIND",
        value_enum,
        ignore_case = true,
        value_delimiter = ','
    )]
    kinds: Vec<Kind>,
    /// Only the queues and exchanges of this virtual host; may be repeated
    #[arg(long = "vhost", value_name = "VHOST")]
    vhosts: Vec<String>,
    /// Leave out the objects that a resource manages already
    #[arg(long)]
    unmanaged: bool,
    /// The deletionPolicy of topics, queues and exchanges
    #[arg(long, value_name = "POLICY", value_enum, ignore_case = true, default_value_t = Deletion::Retain)]
    deletion_policy: Deletion,
    /// Print no manifests and exit with 1 if anything is left out
    #[arg(long)]
    strict: bool,
}

pub(crate) async fn run(args: Args) -> Result<()> {
    let options = Options {
        cluster: args.cluster,
        namespace: args.namespace,
        kinds: args.kinds,
        vhosts: args.vhosts,
        unmanaged: args.unmanaged,
        deletion: args.deletion_policy.into(),
    };
    let snapshot = Snapshot::read(&args.connection.admin()?, &options).await?;
    let output = export::export(&snapshot, &options, &Brokers::new()?)?;
    migration::report(&output, args.strict)?;
    migration::print(&output)
}
