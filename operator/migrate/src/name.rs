//! Kubernetes names for the objects of brokers.
//!
//! An object keeps its name if that is a Kubernetes name and the object is not in another virtual host than `/`. Any
//! other object gets the readable part of its name and a digest of the whole. So a name does not depend on which other
//! objects exist.

use std::collections::{BTreeMap, BTreeSet};

use api::admin::{Binding, Destination};
use serde_json::json;
use sha2::{Digest, Sha256};

#[cfg(test)]
mod tests;

const SUBDOMAIN_BYTES_MAX: usize = 253;
/// Also the limit of a derived name, so that it can be the value of a label.
const LABEL_BYTES_MAX: usize = 63;
const DIGEST_CHARS: usize = 10;

/// The names of the resources so far.
#[derive(Default)]
pub(super) struct Names {
    /// The namespaces of each kind and name.
    taken: BTreeMap<(&'static str, String), BTreeSet<Option<String>>>,
}

impl Names {
    /// A free name: `wished`, or else the one derived from `vhost` and `name`. `vhost` is `/` for a topic or a group.
    pub(super) fn take(
        &mut self,
        kind: &'static str,
        namespace: Option<&str>,
        wished: Option<&str>,
        (vhost, name): (&str, &str),
    ) -> String {
        let own = Some(name).filter(|name| vhost == "/" && !ends_in_digest(name));
        let plain = wished.into_iter().chain(own).filter(|n| is_subdomain(n));
        let readable = match vhost {
            "/" => name.to_owned(),
            vhost => format!("{vhost}-{name}"),
        };
        let derived = derived(&readable, json!([vhost, name]).to_string());
        let mut candidates = plain.map(str::to_owned).chain(derived);
        let namespace = namespace.map(str::to_owned);
        let free = candidates.find(|candidate| {
            let used = self.taken.entry((kind, candidate.clone())).or_default();
            // A resource without a namespace can be applied to any.
            let is_free = used.is_empty() || (namespace.is_some() && !used.contains(&None));
            is_free && used.insert(namespace.clone())
        });
        free.unwrap_or_default()
    }
}

/// A name for an entry of `spec.bindings` that is not in `taken`.
pub(super) fn of_binding(
    taken: &mut BTreeSet<String>,
    wished: Option<&str>,
    binding: &Binding,
) -> String {
    let (Destination::Queue(destination) | Destination::Exchange(destination)) =
        &binding.destination;
    let identity = json!([binding.destination, binding.routing_key, binding.arguments]);
    let wished = wished.filter(|name| (1..=LABEL_BYTES_MAX).contains(&name.len()));
    let derived = derived(destination, identity.to_string());
    let mut candidates = wished.map(str::to_owned).into_iter().chain(derived);
    let free = candidates.find(|candidate| taken.insert(candidate.clone()));
    free.unwrap_or_default()
}

/// Endless. Only a collision needs more than the first.
fn derived(readable: &str, identity: String) -> impl Iterator<Item = String> + use<> {
    let words = readable.split(|c: char| !c.is_ascii_alphanumeric());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let mut prefix = words.join("-").to_ascii_lowercase();
    prefix.truncate(LABEL_BYTES_MAX - DIGEST_CHARS - 1);
    if !prefix.ends_with('-') {
        prefix.push_str(if prefix.is_empty() { "x-" } else { "-" });
    }
    (0_u64..).map(move |attempt| {
        let digest = Sha256::digest(format!("{identity}{attempt}"));
        let bytes = digest.iter().take(DIGEST_CHARS / 2);
        let hex: String = bytes.map(|byte| format!("{byte:02x}")).collect();
        format!("{prefix}{hex}")
    })
}

/// Such a name could be the derived name of another object.
fn ends_in_digest(name: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(_, end)| {
        end.len() == DIGEST_CHARS && end.bytes().all(|b| b.is_ascii_hexdigit())
    })
}

/// RFC 1123.
fn is_subdomain(name: &str) -> bool {
    name.len() <= SUBDOMAIN_BYTES_MAX && name.split('.').all(is_word)
}

fn is_word(word: &str) -> bool {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
    !word.is_empty() && !word.starts_with('-') && !word.ends_with('-') && word.bytes().all(fits)
}

/// The value of `--namespace`.
///
/// # Errors
/// The rule for the name.
pub fn parse_namespace(name: &str) -> Result<String, String> {
    if name.len() <= LABEL_BYTES_MAX && is_word(name) {
        return Ok(name.to_owned());
    }
    Err(format!(
        "a namespace has at most {LABEL_BYTES_MAX} lower case letters, digits and inner '-'"
    ))
}

/// The value of `--cluster`.
///
/// # Errors
/// The rule for the name.
pub fn parse_cluster(name: &str) -> Result<String, String> {
    operator::cluster::check_cluster_name(name)?;
    if !is_word(name) {
        return Err("a cluster's name has lower case letters, digits and inner '-'".to_owned());
    }
    Ok(name.to_owned())
}
