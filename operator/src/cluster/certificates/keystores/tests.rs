use serde_json::{Value, json};

use super::super::authority::Situation;
use super::super::wanted;
use super::*;
use crate::cluster::validated::tests::with_storage;

const NOW: i64 = 1_800_000_000;
const DAY: i64 = 86_400;
const LIFETIME: Duration = Duration::from_secs(90 * 86_400);
const ALL_NAMES: [&str; 2] = ["main.shop.svc", "*.main-brokers.shop.svc"];

fn ca() -> Ca {
    let at = Situation {
        cluster: "main",
        now: NOW,
        request: None,
        grace: 0,
        is_loaded: false,
    };
    Ca::generate("id", &at, None).unwrap()
}

fn inputs(security: &Value) -> Inputs {
    Inputs {
        internal: wanted::internal("shop", "main", "id"),
        servers: wanted::servers(&with_storage(json!({ "security": security })), &[]),
        supplied: BTreeMap::new(),
        in_use: Vec::new(),
        lifetime: LIFETIME,
        now: NOW,
    }
}

fn given(files: Result<Files, String>) -> Inputs {
    let mut inputs = inputs(&json!({ "certificate": { "secretName": "own" } }));
    let subject = "Secret own".to_owned();
    inputs.supplied = [("clients".to_owned(), Supplied { subject, files })].into();
    inputs
}

fn secret(issuer: &Ca, hosts: &[&str], now: i64) -> Files {
    let leaf = Leaf {
        hosts: hosts.iter().map(|host| (*host).to_owned()).collect(),
        is_server: true,
        ..Leaf::default()
    };
    let identity = issuer.signer.issue(&leaf, now, LIFETIME).unwrap();
    let files = [
        ("tls.crt", identity.certificate),
        ("tls.key", identity.key.expose().to_owned()),
        ("ca.crt", issuer.bundle()),
    ];
    files.map(|(key, text)| (key.to_owned(), text)).into()
}

fn changed(before: &Files, after: &Files) -> Vec<String> {
    let differing = after.iter().filter(|(k, v)| before.get(*k) != Some(v));
    differing.map(|(key, _)| key.clone()).collect()
}

#[test]
fn a_certificate_is_reissued_only_for_its_age_its_names_or_its_ca() {
    let (ca, secured) = (ca(), json!({}));
    let held = plan(&ca, &Files::new(), &inputs(&secured)).unwrap().brokers;
    let after =
        |ca: &Ca, inputs: Inputs| changed(&held, &plan(ca, &held, &inputs).unwrap().brokers);
    let aged = |days| Inputs {
        now: NOW + days * DAY,
        ..inputs(&secured)
    };
    assert_eq!(after(&ca, aged(59)), [""; 0]);
    assert_eq!(after(&ca, aged(61)), ["clients.pem", "internal.pem"]);
    let named = json!({ "certificate": { "extraNames": ["kafka.example.com"] } });
    assert_eq!(after(&ca, inputs(&named)), ["clients.pem"]);
    let all = ["ca.crt", "clients-ca.crt", "clients.pem", "internal.pem"];
    assert_eq!(after(&self::ca(), aged(0)), all);
}

#[test]
fn a_file_of_a_removed_listener_stays_while_a_pod_names_it() {
    let (ca, mut plain) = (ca(), inputs(&Value::Null));
    let held = plan(&ca, &Files::new(), &inputs(&json!({})))
        .unwrap()
        .brokers;
    let has = |inputs: &Inputs| {
        plan(&ca, &held, inputs)
            .unwrap()
            .brokers
            .contains_key("clients.pem")
    };
    assert!(!has(&plain));
    plain.in_use = vec![file::path("clients.pem")];
    assert!(has(&plain));
}

#[test]
fn the_built_in_ca_signs_until_the_given_secret_can_be_used() {
    let (ca, corporate) = (ca(), ca());
    let waiting = plan(&ca, &Files::new(), &given(Err("does not exist".into()))).unwrap();
    assert!(waiting.is_incomplete);
    assert_eq!(waiting.bundle[CA_BUNDLE_KEY], ca.bundle());
    let files = secret(&corporate, &ALL_NAMES, NOW);
    let good = plan(&ca, &waiting.brokers, &given(Ok(files.clone()))).unwrap();
    assert!(good.problems.is_empty() && !good.is_incomplete);
    assert!(good.brokers["clients.pem"].contains(files["tls.crt"].trim()));
    assert_eq!(good.bundle[CA_BUNDLE_KEY], corporate.bundle());
    let back = plan(&ca, &good.brokers, &inputs(&json!({}))).unwrap();
    assert_eq!(back.bundle[CA_BUNDLE_KEY], ca.bundle());
}

#[test]
fn a_broken_secret_is_one_sentence_and_the_last_good_certificate_stays() {
    let (ca, corporate) = (ca(), ca());
    let files = secret(&corporate, &ALL_NAMES, NOW);
    let good = plan(&ca, &Files::new(), &given(Ok(files.clone()))).unwrap();
    let with = |key: &str, text: &str| {
        let mut files = files.clone();
        files.insert(key.to_owned(), text.to_owned());
        files
    };
    let other_key = &secret(&corporate, &ALL_NAMES, NOW)["tls.key"];
    for (broken, words) in [
        (Files::new(), "has no key tls.crt"),
        (with("tls.crt", "x"), "has no PEM certificate in tls.crt"),
        (with("tls.crt", &"x".repeat(40_000)), "has more than"),
        (with("tls.key", other_key), "has no unencrypted tls.key"),
        (
            with("ca.crt", "x"),
            "has no valid PEM certificate in ca.crt",
        ),
        (with("ca.crt", other_key), "has a private key in ca.crt"),
        (
            secret(&corporate, &ALL_NAMES, NOW - 91 * DAY),
            "has a certificate that expired",
        ),
        (
            secret(&corporate, &ALL_NAMES, NOW + DAY),
            "has a certificate that is not valid before",
        ),
    ] {
        let kept = plan(&ca, &good.brokers, &given(Ok(broken))).unwrap();
        assert_eq!(changed(&good.brokers, &kept.brokers), [""; 0], "{words}");
        assert_eq!(kept.bundle, good.bundle);
        assert!(!kept.is_incomplete);
        let [problem] = &kept.problems[..] else {
            panic!("{words}: {:?}", kept.problems);
        };
        assert!(
            problem.starts_with(&format!("Secret own {words}")),
            "{problem}"
        );
    }
}

#[test]
fn a_given_certificate_that_lacks_an_advertised_name_is_reported() {
    let files = secret(&ca(), &["*.shop.svc", "main-0.main-brokers.shop.svc"], NOW);
    let found = plan(&ca(), &Files::new(), &given(Ok(files))).unwrap();
    let names = "main-1.main-brokers.shop.svc, main-2.main-brokers.shop.svc";
    assert_eq!(
        found.problems,
        [format!("the certificate clients lacks the names {names}")]
    );
}

#[test]
fn clients_trust_the_ca_of_a_removed_listener_while_a_pod_serves_it() {
    let (ca, corporate) = (ca(), ca());
    let files = secret(&corporate, &ALL_NAMES, NOW);
    let before = plan(&ca, &Files::new(), &given(Ok(files))).unwrap();
    let mut removed = inputs(&Value::Null);
    removed.in_use = vec![file::path("clients.pem")];
    let after = plan(&ca, &before.brokers, &removed).unwrap();
    assert_eq!(after.bundle[CA_BUNDLE_KEY], corporate.bundle());
    assert_eq!(changed(&after.brokers, &before.brokers), [""; 0]);
}

#[test]
fn the_consoles_client_secret_is_copied_and_survives_a_broken_secret() {
    let ca = ca();
    let with = |held: &Files, key: &str| {
        let mut inputs = inputs(&json!({}));
        let supplied = Supplied {
            subject: "Secret own".to_owned(),
            files: Ok([(key.to_owned(), "s3cret".to_owned())].into()),
        };
        inputs.supplied = [(file::CLIENT_SECRET.to_owned(), supplied)].into();
        plan(&ca, held, &inputs).unwrap()
    };
    let waiting = with(&Files::new(), "other");
    let good = with(&waiting.brokers, "client-secret");
    let broken = with(&good.brokers, "other");
    for (planned, expected) in [
        (waiting, ("", true, 1)),
        (good, ("s3cret", false, 0)),
        (broken, ("s3cret", false, 1)),
    ] {
        let text = planned.brokers[file::CLIENT_SECRET].as_str();
        assert_eq!(
            (text, planned.is_incomplete, planned.problems.len()),
            expected
        );
    }
}
