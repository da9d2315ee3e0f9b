//! Arguments of `millrace operator`.

use std::net::SocketAddr;

use clap::value_parser;
use crds::window::Window;

/// Watches resources of millrace.dev and reconciles them.
#[derive(Clone, Debug, clap::Args)]
pub struct Args {
    /// Namespaces to watch, separated by commas; all of them when left out.
    #[arg(long, env = "MILLRACE_NAMESPACE", value_delimiter = ',', value_parser = namespace)]
    pub namespace: Vec<String>,
    /// Image of brokers whose BrokerCluster names none.
    #[arg(long, env = "MILLRACE_BROKER_IMAGE", default_value = "millrace:latest")]
    pub broker_image: String,
    /// When clusters without spec.update.upgradeWindow may begin to move to a new --broker-image, in UTC, such as
    /// "Sat,Sun 02:00-06:00"; at any time when left out.
    #[arg(long, env = "MILLRACE_UPGRADE_WINDOW")]
    pub upgrade_window: Option<Window>,
    /// Where /metrics and /healthz are served. [::] is every address, IPv4 and IPv6.
    #[arg(long, default_value = "[::]:8080")]
    pub listen: SocketAddr,
    /// Namespace of the Lease by which one of several operators leads; without it this one leads.
    #[arg(long, env = "MILLRACE_LEASE_NAMESPACE")]
    pub lease_namespace: Option<String>,
    #[arg(long, default_value = "millrace-operator")]
    pub lease_name: String,
    /// Remove the finalizer from every resource and end, for uninstalling. What they stand for in
    /// the brokers stays.
    #[arg(long)]
    pub release: bool,
    /// Topics, queues and groups with data that may be deleted in one cluster within the window. Further deletions
    /// wait for the annotation millrace.dev/confirm-deletion. 0 turns the guard off.
    #[arg(long, env = "MILLRACE_DELETION_LIMIT", default_value_t = 10, value_parser = value_parser!(u16).range(..=10_000))]
    pub deletion_limit: u16,
    /// The window of --deletion-limit.
    #[arg(long, env = "MILLRACE_DELETION_WINDOW_MINUTES", default_value_t = 10, value_parser = value_parser!(u16).range(1..))]
    pub deletion_window_minutes: u16,
    /// Time for which the ownership record of a deleted resource stays, so that a restored resource inherits it.
    #[arg(long, env = "MILLRACE_OWNER_GRACE_SECONDS", default_value_t = 3600, value_parser = value_parser!(u32).range(1..))]
    pub owner_grace_seconds: u32,
    /// This operator among several; its pod's name.
    #[arg(long, env = "POD_NAME", default_value = "operator")]
    pub identity: String,
}

fn namespace(name: &str) -> Result<String, &'static str> {
    let name = name.trim();
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    ((1..=63).contains(&name.len()) && name.chars().all(is_allowed))
        .then(|| name.to_owned())
        .ok_or("a namespace has 1 to 63 of a-z, 0-9 and '-'; leave the option out to watch all")
}
