//! Whether a running cluster may take `spec.security` and external listeners now. Pure.

use crds::broker_cluster::BrokerClusterSpec;

use super::deployed::Deployed;
use super::security_config;
use crate::plan::{NEEDS_LEVEL, Refusal};

/// The first feature level with ACLs, SCRAM users and several Kafka listeners.
pub(super) const LEVEL: i32 = crate::user::LEVEL as i32;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Gate {
    Open,
    /// The spec also raises the level. The rest of the edit goes ahead.
    AwaitsLevel,
    /// The rest of the edit goes ahead, since it may bring the image that the level needs.
    NeedsLevel(Refusal),
    /// Nothing of the edit is applied.
    Refused(Refusal),
}

/// `level` is absent for brokers of release 0.1.0, and before any broker has answered.
pub(super) fn judge(spec: &BrokerClusterSpec, before: &Deployed, level: Option<i32>) -> Gate {
    let security = spec.security.as_ref();
    if !before.is_secured && security.is_some_and(|s| s.keep_plain_listeners.is_none()) {
        return Gate::Refused(Refusal {
            field: "security",
            reason: "PlainListenersInUse",
            message: "it would close the plain listeners of a running cluster: set keepPlainListeners to true while clients move, or to false to close them now".to_owned(),
        });
    }
    // The API server's rule does not see a resource that was deleted without its objects and created again.
    if security.is_none() && !before.has_plain_listeners {
        return Gate::Refused(Refusal {
            field: "security",
            reason: "SecurityRemoved",
            message: "without it a secured cluster would be open to everybody: restore it, or first apply it with keepPlainListeners: true".to_owned(),
        });
    }
    // Only new brokers require TLS, and a new cluster starts at the newest level.
    let has_level = level.map_or(before.requires_peer_tls, |level| level >= LEVEL);
    if has_level || before.is_secured || security_config::is_basic(spec) {
        return Gate::Open;
    }
    if spec.feature_level >= Some(LEVEL) {
        return Gate::AwaitsLevel;
    }
    Gate::NeedsLevel(Refusal {
        field: security.map_or("listeners.external", |_| "security"),
        reason: NEEDS_LEVEL,
        message: format!(
            "it is not in effect, because it needs feature level {LEVEL}: set spec.featureLevel: {LEVEL}, with an image that supports it"
        ),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::build::statefulset;
    use crate::cluster::validated::tests::{validated, with_storage};

    fn verdict(running: Value, spec: Value, level: Option<i32>) -> &'static str {
        let before = Deployed::of(&statefulset::build(&validated(running)).unwrap());
        match judge(&with_storage(spec).spec, &before, level) {
            Gate::Open => "open",
            Gate::AwaitsLevel => "waits",
            Gate::NeedsLevel(refusal) | Gate::Refused(refusal) => refusal.reason,
        }
    }

    #[test]
    fn a_running_cluster_is_secured_only_at_level_9_and_with_a_word_on_its_plain_listeners() {
        let (plain, secured) = (json!({}), json!({ "security": {} }));
        let keeping = json!({ "security": { "keepPlainListeners": true } });
        let closing = json!({ "security": { "keepPlainListeners": false } });
        let raising = json!({ "security": keeping["security"], "featureLevel": 9 });
        for (running, spec, level, expected) in [
            (&plain, &plain, Some(8), "open"),
            (&plain, &secured, Some(9), "PlainListenersInUse"),
            (&plain, &keeping, Some(9), "open"),
            (&plain, &closing, Some(9), "open"),
            (&keeping, &secured, Some(9), "open"),
            (&secured, &secured, None, "open"),
            (&secured, &plain, Some(9), "SecurityRemoved"),
            (&keeping, &plain, Some(9), "open"),
            (&plain, &keeping, Some(8), "NeedsFeatureLevel"),
            (&plain, &keeping, None, "NeedsFeatureLevel"),
            (&plain, &raising, Some(8), "waits"),
        ] {
            let found = verdict(running.clone(), spec.clone(), level);
            assert_eq!(found, expected, "{running} to {spec} at {level:?}");
        }
    }
}
