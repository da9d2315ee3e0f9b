//! `millrace local`: a cluster on this machine.

use std::net::IpAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use api::listener::Plugin;
use clap::builder::FalseyValueParser;
use operator_local::plugins::{Wanted, parse_port};
use operator_local::reach::{Reach, parse_host};
use operator_local::{self as local, Options, manifest};

use crate::access::is_loopback;
use crate::manifests::{Files, refused_by_brokers};
use crate::output::note;
use crate::{container, runtime};

#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    files: Files,
    /// Number of brokers [default: as the BrokerCluster or the data says, else 3]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=i64::from(local::layout::BROKERS_MAX)))]
    brokers: Option<u16>,
    /// Where data is kept and found again
    #[arg(long, value_name = "DIR", default_value = "millrace-data")]
    data: PathBuf,
    /// Added to every port
    #[arg(long, value_name = "N", default_value_t = 0)]
    port_offset: u16,
    /// The IP address of the listeners for clients, or 0.0.0.0 for all [default: loopback]
    #[arg(long, value_name = "IP")]
    bind: Option<IpAddr>,
    /// The host by which clients reach this machine [default: the bound address, or localhost for all]
    #[arg(long, value_name = "HOST", value_parser = parse_host)]
    advertise: Option<String>,
    /// Serve no schema registry, and leave its ports to another
    #[arg(long)]
    no_registry: bool,
    /// Serve no MQTT, and leave its ports to another
    #[arg(long, env = "MILLRACE_NO_MQTT", value_parser = FalseyValueParser::new())]
    no_mqtt: bool,
    /// Serve no STOMP, and leave its ports to another
    #[arg(long, env = "MILLRACE_NO_STOMP", value_parser = FalseyValueParser::new())]
    no_stomp: bool,
    /// Serve mqtt, mqtt_ws, stomp or stomp_ws at this port of broker 0, whatever the offset; may be given more than once
    #[arg(long = "port", value_name = "NAME=PORT", value_parser = parse_port)]
    ports: Vec<(Plugin, u16)>,
    /// Use TLS, logins and ACLs on every listener, with a CA and an administrator in the data directory
    #[arg(long)]
    tls: bool,
    /// Written once everything is served, with the addresses; removed at the stop
    #[arg(long, value_name = "FILE")]
    ready_file: Option<PathBuf>,
}

pub(crate) fn run(args: Args) -> Result<()> {
    crate::log::install("warn");
    warn_of_mistakes(&args);
    let manifests = manifest::read(&args.files.sources())?;
    manifest::refuse(refused_by_brokers(&manifests)?)?;
    let options = Options {
        brokers: args.brokers,
        data: args.data,
        port_offset: args.port_offset,
        reach: Reach {
            bound: args.bind,
            advertised: args.advertise,
        },
        serves_registry: !args.no_registry,
        plugins: Wanted {
            is_without_mqtt: args.no_mqtt,
            is_without_stomp: args.no_stomp,
            ports: args.ports,
        },
        tls: args.tls,
        ready_file: args.ready_file,
        queue_memory_bytes: broker::queue::Config::default().memory_bytes_max,
        program: std::env::current_exe().context("cannot find this program's own file")?,
    };
    runtime::one_thread(async move { Ok(local::run(options, manifests, std::io::stdout()).await?) })
}

fn warn_of_mistakes(args: &Args) {
    let ignored = container::broker_variable_names();
    if !ignored.is_empty() {
        note(&format!(
            "warning: local mode ignores {}; give it manifests with -f, or run millrace broker",
            ignored.join(", ")
        ));
    }
    if let (None, Some(host)) = (args.bind, &args.advertise)
        && !is_loopback(host)
    {
        note(&format!(
            "warning: Kafka clients are sent to {host}, but the brokers listen on loopback only; add --bind 0.0.0.0"
        ));
    }
}
