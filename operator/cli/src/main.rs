//! The one binary: argument parsing and hand-over. The only place where broker and operator meet.
#![forbid(unsafe_code)]

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

mod access;
mod log;
mod manifests;
mod migration;
mod output;
mod runtime;
mod verb;

/// Logs and queues for unmodified Kafka and AMQP clients.
#[derive(Parser)]
#[command(name = "millrace", version, max_term_width = 100)]
struct Args {
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Run one broker of a cluster
    Broker(verb::broker::Args),
    /// Reconcile the resources of millrace.dev in Kubernetes
    Operator(operator::args::Args),
    /// Wait until a broker's pod carries its rack
    #[command(hide = true)]
    AwaitRack { file: PathBuf },
    /// Wait until the broker of this pod may stop
    #[command(hide = true)]
    PreStop(verb::pre_stop::Args),
    /// Run a cluster on this machine from manifests, without Kubernetes
    Local(verb::local::Args),
    /// Serve a cluster on Kubernetes at local ports, for Kafka and AMQP clients
    Forward(verb::forward::Args),
    /// Check manifests without running anything
    Check(verb::check::Args),
    /// Print manifests for the topics, queues, exchanges and groups of a cluster
    Export(verb::export::Args),
    /// Turn Strimzi's and RabbitMQ's resources, and RabbitMQ's definitions, into manifests
    Convert(verb::convert::Args),
    /// Show the cluster; ask whether a broker may stop; drain one
    Cluster(verb::cluster::Args),
    /// List, show, create, change and delete topics
    Topic(verb::topic::Args),
    /// List, show, declare and delete queues
    Queue(verb::queue::Args),
    /// List the shards that carry quorum queues; add and remove their members; compare them
    Shard(verb::shard::Args),
    /// List, show and delete consumer groups
    Group(verb::group::Args),
    /// Show how far consumer groups are behind, in records and seconds
    Lag(verb::group::LagArgs),
    /// List, show, replay and drop the dead letters of a topic or a queue
    Dlq(verb::dlq::Args),
    /// Register, show, check, delete, export and import schemas
    Schema(verb::schema::Args),
    /// Show the ledgers of consumers, resolve uncertain effects, and replay events
    Ledger(verb::ledger::Args),
    /// List, show and delete users
    User(verb::user::Args),
    /// Make a line of the users file that AMQP clients log in by
    AmqpUser(verb::amqp_user::Args),
    /// Do what rabbitmqctl does, through the management API
    #[command(name = "amqpctl")]
    AmqpCtl(verb::amqpctl::Args),
}

fn main() -> ExitCode {
    let result = match Args::parse().verb {
        Verb::Broker(args) => verb::broker::run(args),
        Verb::Operator(args) => verb::operator::run(args),
        Verb::AwaitRack { file } => verb::operator::await_rack(&file),
        Verb::PreStop(args) => runtime::one_thread(verb::pre_stop::run(args)),
        Verb::Local(args) => verb::local::run(args),
        Verb::Forward(args) => runtime::one_thread(verb::forward::run(args)),
        Verb::Check(args) => verb::check::run(&args),
        Verb::Export(args) => runtime::one_thread(verb::export::run(args)),
        Verb::Convert(args) => verb::convert::run(args),
        Verb::Cluster(args) => runtime::one_thread(verb::cluster::run(args)),
        Verb::Topic(args) => runtime::one_thread(verb::topic::run(args)),
        Verb::Queue(args) => runtime::one_thread(verb::queue::run(args)),
        Verb::Shard(args) => runtime::one_thread(verb::shard::run(args)),
        Verb::Group(args) => runtime::one_thread(verb::group::run(args)),
        Verb::Lag(args) => runtime::one_thread(verb::group::lag(args)),
        Verb::Dlq(args) => runtime::one_thread(verb::dlq::run(args)),
        Verb::Ledger(args) => runtime::one_thread(verb::ledger::run(args)),
        Verb::Schema(args) => runtime::one_thread(verb::schema::run(args)),
        Verb::User(args) => runtime::one_thread(verb::user::run(args)),
        Verb::AmqpUser(args) => verb::amqp_user::run(&args),
        Verb::AmqpCtl(args) => runtime::one_thread(verb::amqpctl::run(args)),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{}", output::sentence(&error));
            ExitCode::FAILURE
        }
    }
}
