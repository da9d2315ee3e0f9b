//! Moves a cluster to mutual TLS between its brokers.
//!
//! A pod gets its certificate when it is created. Brokers accept plain text until all have one. Then a dynamic config
//! makes them refuse it, and later pods refuse it from their start.

use api::admin::ConfigChanges;
use crds::broker_cluster::PeerTls;
use k8s_openapi::api::core::v1::Pod;

use super::deployed::Deployed;
use super::pass::Pass;
use super::probe::{Answer, Answers};
use super::security_config::PEER_TLS_REQUIRED;
use super::security_gate::LEVEL;
use super::view::View;
use crate::desk::Note;
use crate::directory::has_certificate;
use crate::error::{Doing, Error};

/// Whether a pod that is created now refuses brokers without TLS.
pub(super) fn is_required(before: Option<&Deployed>, known: Option<PeerTls>, view: &View) -> bool {
    let was_required = before.map_or(view.pods.is_empty(), |before| before.requires_peer_tls);
    match observe(known, &view.answers, before.map_or(0, |b| b.replicas)) {
        Some(PeerTls::Off) => false,
        Some(PeerTls::Required) => true,
        Some(PeerTls::Optional) | None => was_required,
    }
}

/// The pod was created by an earlier operator, and its image can use a certificate.
pub(super) fn needs_restart(pod: &Pod, answer: Option<&Answer>) -> bool {
    !has_certificate(pod) && matches!(answer, Some(Answer::Security(_)))
}

/// `known` holds until every broker has answered, or one has no TLS.
fn observe(known: Option<PeerTls>, answers: &Answers, replicas: i32) -> Option<PeerTls> {
    if !answers.values().all(Answer::has_tls) {
        Some(PeerTls::Off)
    } else if answers.is_empty() || (0..replicas).any(|id| !answers.contains_key(&id)) {
        known
    } else if answers.values().all(Answer::requires_peer_tls) {
        Some(PeerTls::Required)
    } else {
        Some(PeerTls::Optional)
    }
}

/// Writes `status.peerTls`. Runs after the feature level's step.
pub(super) async fn step(
    pass: &mut Pass<'_>,
    view: &View,
    deployed: &Deployed,
) -> Result<(), Error> {
    let now = observe(None, &view.answers, deployed.replicas);
    let known = pass.status.peer_tls;
    pass.status.peer_tls = now.or(known);
    // The operator's choice of http or https follows this field.
    pass.more |= pass.status.peer_tls != known;
    let is_due = now == Some(PeerTls::Optional) && pass.status.feature_level >= Some(LEVEL);
    let Some(admin) = view.admin.as_ref().filter(|_| is_due && !pass.is_paused()) else {
        return Ok(());
    };
    pass.working(
        "RequiringTls",
        "the brokers begin to refuse peers without TLS",
    );
    let set = admin.configs().await.doing("list their configs")?.configs;
    if set
        .get(PEER_TLS_REQUIRED)
        .is_none_or(|value| value != "true")
    {
        let configs = [(PEER_TLS_REQUIRED.to_owned(), Some("true".to_owned()))].into();
        let changed = admin.alter_configs(&ConfigChanges { configs }).await;
        changed.doing("require TLS of each other")?;
        let message = "the brokers now require mutual TLS of each other";
        pass.took(Note::normal("PeerTlsRequired", message)).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use api::admin::{ListenerCertificate, Security};

    use super::*;
    use crate::cluster::build::statefulset;
    use crate::cluster::validated::tests::validated;

    /// One character a broker: `r` requires TLS, `o` offers it, `p` has no TLS, `-` is silent.
    fn answers(brokers: &str) -> Answers {
        let certificate = ListenerCertificate {
            listener: "PEER".to_owned(),
            subject: String::new(),
            not_after: 0,
            fingerprint: String::new(),
            trusted: Vec::new(),
            problem: None,
        };
        let answer = |state| match state {
            'p' => Answer::WithoutTls,
            _ => Answer::Security(Security {
                certificates: vec![certificate.clone()],
                requires_peer_tls: state == 'r',
                ..Security::default()
            }),
        };
        let answering = (0..).zip(brokers.chars()).filter(|(_, s)| *s != '-');
        answering.map(|(id, state)| (id, answer(state))).collect()
    }

    #[test]
    fn a_new_pod_requires_tls_only_if_no_broker_may_lack_it() {
        use PeerTls::{Off, Optional, Required};
        for (was_required, known, brokers, status, expected) in [
            (false, None, "ppp", Some(Off), false),
            (false, Some(Off), "oo-", Some(Off), false),
            (false, Some(Off), "ooo", Some(Optional), false),
            (false, Some(Optional), "rro", Some(Optional), false),
            (false, Some(Optional), "rrr", Some(Required), true),
            (true, Some(Required), "r--", Some(Required), true),
            (true, None, "---", None, true),
            // A new cluster whose spec pins release 0.1.0.
            (true, None, "p--", Some(Off), false),
        ] {
            let mut cluster = validated(serde_json::json!({}));
            cluster.requires_peer_tls = was_required;
            let before = Deployed::of(&statefulset::build(&cluster).unwrap());
            let view = View {
                answers: answers(brokers),
                ..View::default()
            };
            assert_eq!(observe(known, &view.answers, 3), status, "{brokers}");
            assert_eq!(
                is_required(Some(&before), known, &view),
                expected,
                "{brokers}"
            );
        }
        assert!(is_required(None, None, &View::default()));
    }
}
