//! `millrace convert`: manifests for the resources of other operators and for RabbitMQ's definitions.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use operator_migrate::convert::{self, Options};
use operator_migrate::{Deletion, parse_cluster, parse_namespace};

use crate::manifests::Files;
use crate::migration::{self, Brokers};

#[derive(clap::Args)]
#[command(mut_arg("paths", |paths| paths
    .required(true)
    .help("File or directory of resources or definitions, or - for standard input; may be repeated")))]
pub(crate) struct Args {
    #[command(flatten)]
    files: Files,
    /// The BrokerCluster of all resources [default: the cluster that each names, else main]
    #[arg(long, value_name = "NAME", value_parser = parse_cluster)]
    cluster: Option<String>,
    /// The namespace of all resources and of their cluster [default: that of each]
    #[arg(short, long, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// The virtual host of definitions that name none
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    vhost: Option<String>,
    /// Write users, permissions, policies and all else without a resource to this new file, for
    /// amqpctl import_definitions
    #[arg(long, value_name = "FILE")]
    definitions: Option<PathBuf>,
    /// The deletionPolicy of all resources [default: it follows from each]
    #[arg(long, value_name = "POLICY", value_enum, ignore_case = true)]
    deletion_policy: Option<Deletion>,
    /// Write nothing and exit with 1 if anything is left out
    #[arg(long)]
    strict: bool,
}

pub(crate) fn run(args: Args) -> Result<()> {
    let sources = args.files.sources();
    let options = Options {
        cluster: args.cluster,
        namespace: args.namespace,
        vhost: args.vhost,
        deletion: args.deletion_policy.map(Into::into),
        definitions: args.definitions.is_some(),
    };
    let converted = convert::convert(&sources, &options, &Brokers::new()?)?;
    migration::report(&converted.output, args.strict)?;
    // A wrong path in a pipeline must not pass for a conversion.
    ensure!(
        converted.output.resources + converted.defined > 0,
        "{sources}: nothing was converted; give resources of Strimzi or of rabbitmq.com, definitions or a rabbitmq.conf"
    );
    if let (Some(path), Some(text)) = (&args.definitions, &converted.definitions) {
        create(path, text).with_context(|| {
            format!(
                "cannot create {}; give --definitions a new file",
                path.display()
            )
        })?;
    }
    migration::print(&converted.output)
}

/// Never replaces a file, which could be the input. Only the owner can read it, because it holds passwords.
fn create(path: &Path, text: &str) -> std::io::Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    file.write_all(text.as_bytes())
}
