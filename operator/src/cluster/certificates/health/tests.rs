use std::time::Duration;

use api::admin::Security;
use serde_json::json;

use super::*;
use crate::cluster::probe::Answer;
use crate::pki::{Authority, Leaf};

const NOW: i64 = 1_800_000_000;

fn answer(fingerprint: &str, trusted: &[&str], problem: Option<&str>) -> Answer {
    Answer::Security(Security {
        certificates: vec![ListenerCertificate {
            listener: "PEER".to_owned(),
            subject: String::new(),
            not_after: 0,
            fingerprint: fingerprint.to_owned(),
            trusted: trusted.iter().map(|ca| (*ca).to_owned()).collect(),
            problem: problem.map(str::to_owned),
        }],
        ..Security::default()
    })
}

#[test]
fn a_broker_is_behind_until_it_has_the_certificate_and_exactly_the_cas() {
    let lifetime = Duration::from_secs(86_400);
    let ca = Authority::generate("a", NOW, lifetime).unwrap();
    let leaf = ca.issue(&Leaf::default(), NOW, lifetime).unwrap();
    let files = Files::from([
        (file::CA.to_owned(), ca.identity().certificate.clone()),
        (
            file::keystore(file::INTERNAL),
            leaf.keystore().expose().to_owned(),
        ),
    ]);
    let (leaf, ca) = (
        &leaf.inspect().unwrap().fingerprint,
        &ca.certificate().fingerprint,
    );
    let answers = [
        answer(leaf, &[ca], None),
        Answer::WithoutTls,
        answer("earlier", &[ca], None),
        answer(leaf, &["old"], None),
        answer(leaf, &[ca, "old"], None),
    ];
    let behind = Behind::of(&files, &(0..).zip(answers).collect(), 6);
    assert_eq!((behind.stale, behind.silent), (vec![2, 3, 4], vec![5]));
}

#[test]
fn the_condition_fails_for_a_brokers_problem_and_in_the_last_week() {
    for (days, problem, holds, reason) in [
        (8, None, true, "Valid"),
        (6, None, false, "Expiring"),
        (8, Some("the key is wrong"), false, "Unusable"),
    ] {
        let status = serde_json::from_value(json!({
            "caBundleSecret": "b", "caFingerprint": "f", "caNotAfter": time(NOW),
            "issued": [
                { "name": "internal", "notAfter": time(NOW + 300 * 86_400) },
                { "name": "clients", "notAfter": time(NOW + days * 86_400) },
            ],
        }));
        let answers = Answers::from([(0, answer("", &[], problem))]);
        let found = finding(Vec::new(), Some(&status.unwrap()), &answers, NOW);
        assert_eq!((found.holds, found.reason.as_str()), (Some(holds), reason));
        assert!(
            found.message.contains(problem.unwrap_or("clients")),
            "{found:?}"
        );
    }
}
