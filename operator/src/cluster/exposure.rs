//! The condition `Secured`, from the configuration that the pods run with. Pure.

use std::collections::BTreeSet;

use crds::broker_cluster::{ADMIN_PORT, BrokerClusterStatus, PeerTls, SECURED};
use crds::condition::Finding;

use super::live_config::Properties;
use super::security_config::{ADMIN_PLAINTEXT, PROTOCOL_MAP};
use super::security_gate::LEVEL;

/// `files` are those of the pods and of the pod template.
pub(super) fn finding(files: &[Properties], status: &BrokerClusterStatus) -> Finding {
    let plain: BTreeSet<String> = files.iter().flat_map(plain_listeners).collect();
    let needs_login = |file: &Properties| file.get(ADMIN_PLAINTEXT).is_some_and(|v| v == "probes");
    let mut open = Vec::new();
    if !plain.is_empty() {
        let names = Vec::from_iter(plain).join(", ");
        let message = format!("no TLS, and no login for Kafka, on {names}");
        open.push(("PlainListeners", message));
    }
    if !files.iter().all(needs_login) {
        let message = format!("the admin API on port {ADMIN_PORT} needs no login");
        open.push(("AdminOpen", message));
    }
    let peer_tls = status.peer_tls.filter(|_| !files.is_empty());
    let peers = match peer_tls {
        Some(PeerTls::Required) | None => None,
        Some(PeerTls::Off) => Some("some brokers have no TLS between them".to_owned()),
        Some(PeerTls::Optional) if status.feature_level < Some(LEVEL) => Some(format!(
            "brokers accept peers without TLS until spec.featureLevel is {LEVEL}"
        )),
        Some(PeerTls::Optional) => Some("brokers still accept peers without TLS".to_owned()),
    };
    open.extend(peers.map(|message| ("PlainPeers", message)));
    let messages: Vec<&str> = open.iter().map(|(_, words)| words.as_str()).collect();
    let (holds, reason, message) = match (open.first(), peer_tls) {
        (Some((reason, _)), _) => (Some(false), *reason, messages.join("; ")),
        (None, None) => (None, "NotObserved", "not every broker has answered".into()),
        (None, _) => (
            Some(true),
            SECURED,
            "every listener needs TLS and a login".into(),
        ),
    };
    Finding {
        kind: SECURED,
        holds,
        reason: reason.to_owned(),
        message,
    }
}

/// The client listeners of `file` that have no TLS, each with its port.
fn plain_listeners(file: &Properties) -> Vec<String> {
    let items = |key: &str| file.get(key).into_iter().flat_map(|list| list.split(','));
    let has_tls = |name: &str| {
        let mut map = items(PROTOCOL_MAP).filter_map(|entry| entry.split_once(':'));
        map.any(|(listener, protocol)| listener == name && protocol.ends_with("SSL"))
    };
    let listeners = items("listeners").filter_map(|listener| listener.split_once("://:"));
    listeners
        .filter(|(name, _)| !matches!(*name, "ADMIN" | "PEER") && !has_tls(name))
        .map(|(name, port)| format!("{name} (port {port})"))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::validated::tests::validated;

    fn told(specs: &[&Value], peer_tls: PeerTls) -> (Option<bool>, String) {
        let files = specs.iter().map(|s| validated((*s).clone()).properties);
        let status = BrokerClusterStatus {
            peer_tls: Some(peer_tls),
            feature_level: Some(8),
            ..BrokerClusterStatus::default()
        };
        let found = finding(&files.collect::<Vec<_>>(), &status);
        (found.holds, found.message)
    }

    #[test]
    fn the_condition_names_all_that_any_pod_has_open() {
        let secured = json!({ "security": {} });
        let keeping = json!({ "security": { "keepPlainListeners": true } });
        let open = json!({ "name": "old", "type": "NodePort", "access": "InsecurePlaintext", "kafka": { "port": 9095 } });
        let outside = json!({ "security": {}, "listeners": { "external": [open] } });
        assert_eq!(told(&[&secured], PeerTls::Required).0, Some(true));
        let both =
            "on AMQP (port 5672), KAFKA (port 9092); the admin API on port 9644 needs no login";
        for (specs, peers, words) in [
            (vec![&json!({})], PeerTls::Required, both),
            (vec![&secured, &keeping], PeerTls::Required, both),
            (
                vec![&outside],
                PeerTls::Required,
                "on EXTERNAL_OLD (port 9095)",
            ),
            (vec![&secured], PeerTls::Optional, "spec.featureLevel is 9"),
        ] {
            let (holds, message) = told(&specs, peers);
            assert_eq!(holds, Some(false), "{message}");
            assert!(message.ends_with(words), "{message}");
        }
    }
}
