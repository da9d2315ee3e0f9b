//! The keys of the PROXY protocol in `spec.config`. Pure.

use std::net::IpAddr;

use crds::broker_cluster::BrokerClusterSpec;

use super::listeners;
use crate::plan::Refusal;

pub const LISTENERS: &str = "millrace.proxy.listeners";
pub const SOURCES: &str = "millrace.proxy.sources";

/// The names in [`LISTENERS`], in upper case.
pub fn listener_names(spec: &BrokerClusterSpec) -> Vec<String> {
    let names = items(spec, LISTENERS);
    names.iter().map(|name| name.to_ascii_uppercase()).collect()
}

/// # Errors
/// No broker would start with these keys.
pub(super) fn check(spec: &BrokerClusterSpec) -> Result<(), Refusal> {
    let (names, sources) = (listener_names(spec), items(spec, SOURCES));
    let all = listeners::of(spec);
    let mut known = Vec::from_iter(all.iter().map(|listener| listener.name.as_str()));
    known.push("ADMIN");
    let message = if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        format!(
            "{LISTENERS} names {name}, which is no listener for clients of this cluster: choose from {}",
            known.join(", ")
        )
    } else if let Some(source) = sources.iter().find(|source| !is_range(source)) {
        format!(
            "{SOURCES} has {source:?}, which is no IP address or CIDR range: write it like 10.0.0.0/24"
        )
    } else if sources.is_empty() && !names.is_empty() {
        format!("{LISTENERS} needs the addresses of the proxies: set {SOURCES}")
    } else if names.is_empty() && !sources.is_empty() {
        format!("{SOURCES} has no effect alone: set {LISTENERS}")
    } else {
        return Ok(());
    };
    Err(Refusal {
        field: "config",
        reason: "InvalidConfig",
        message,
    })
}

fn items(spec: &BrokerClusterSpec, key: &str) -> Vec<String> {
    let value = spec.config.get(key).map(ToString::to_string);
    let value = value.unwrap_or_default();
    let items = value.split(',').map(str::trim);
    Vec::from_iter(items.filter(|item| !item.is_empty()).map(str::to_owned))
}

fn is_range(text: &str) -> bool {
    let (address, length) = text.split_once('/').unwrap_or((text, "0"));
    address.parse::<IpAddr>().is_ok_and(|address| {
        let bits: u8 = if address.is_ipv4() { 32 } else { 128 };
        (0..=bits).any(|valid| valid.to_string() == length)
    })
}
