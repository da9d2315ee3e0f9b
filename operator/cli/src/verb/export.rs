//! `millrace export`: manifests for a live cluster.

use anyhow::{Result, anyhow};
use api::client::Admin;
use api::manifest::Exported;
use operator_migrate::export::{self, Kind, Options, Snapshot};
use operator_migrate::{CLUSTER_DEFAULT, Deletion, parse_cluster, parse_namespace};

use super::Connection;
use crate::migration::{self, Brokers};
use crate::output::print;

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
    let admin = args.connection.admin()?;
    let options = Options {
        cluster: cluster_or(&args.cluster),
        namespace: args.namespace,
        kinds: args.kinds,
        vhosts: args.vhosts,
        unmanaged: args.unmanaged,
        deletion: args.deletion_policy.into(),
    };
    let snapshot = Snapshot::read(&admin, &options).await?;
    let output = export::export(&snapshot, &options, &Brokers::new()?)?;
    migration::report(&output, args.strict)?;
    migration::print(&output)
}

/// `-o yaml` of `list`: the manifests of one kind. A comment names each row of the table that has no manifest.
pub(super) async fn manifests(
    admin: &Admin,
    kind: Kind,
    vhost: Option<&str>,
    has_internal: bool,
) -> Result<()> {
    let options = Options {
        cluster: cluster_or(CLUSTER_DEFAULT),
        namespace: None,
        kinds: vec![kind],
        vhosts: vhost.map(str::to_owned).into_iter().collect(),
        unmanaged: false,
        deletion: Deletion::Retain.into(),
    };
    let snapshot = Snapshot::read(admin, &options).await?;
    let output = export::export(&snapshot, &options, &Brokers::new()?)?;
    migration::report(&output, false)?;
    for name in rows(&snapshot, kind, has_internal) {
        if !output.objects.contains(name) {
            let name = api::escape::line(name);
            print(&format!("# '{name}' has no manifest; -o json shows it\n"))?;
        }
    }
    print(&output.manifests)
}

/// The names in the table of `list`.
fn rows(snapshot: &Snapshot, kind: Kind, has_internal: bool) -> Vec<&String> {
    match kind {
        Kind::Topic => {
            let topics = snapshot.topics.iter();
            let listed = topics.filter(|topic| has_internal || !topic.internal);
            listed.map(|topic| &topic.name).collect()
        }
        Kind::Queue => snapshot.queues.iter().map(|listed| &listed.name).collect(),
        Kind::Exchange => snapshot
            .exchanges
            .iter()
            .map(|listed| &listed.name)
            .collect(),
        Kind::Group => snapshot
            .groups
            .iter()
            .map(|listed| &listed.summary.id)
            .collect(),
    }
}

/// `-o yaml` of `show`.
pub(super) async fn manifest(admin: &Admin, kind: Kind, vhost: &str, name: &str) -> Result<()> {
    let (brokers, cluster) = (Brokers::new()?, cluster_or(CLUSTER_DEFAULT));
    let one = |object: Exported<'_>| export::one(object, &cluster, &brokers);
    let text = match kind {
        Kind::Topic => one(Exported::Topic(&admin.topic(name).await?)),
        Kind::Queue => one(Exported::Queue(&admin.queue(vhost, name).await?)),
        Kind::Exchange => one(Exported::Exchange(&admin.exchange(vhost, name).await?)),
        Kind::Group => one(Exported::Group(&admin.group(name).await?)),
    };
    print(&text.map_err(|why| anyhow!("'{name}' has no manifest: {why}; -o json shows it"))?)
}

/// `kubectl millrace` knows the name of the cluster once it has connected.
fn cluster_or(name: &str) -> String {
    crate::plugin::cluster_name().unwrap_or_else(|| name.to_owned())
}
