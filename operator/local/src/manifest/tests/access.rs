//! Users, their Secrets and the security block.

use super::*;

fn user(metadata: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: millrace.dev/v1alpha1, kind: User, metadata: {{{metadata}}}, \
         spec: {{clusterRef: {{name: market, namespace: kafka}}, {spec}}}}}\n"
    )
}

fn secret(metadata: &str, rest: &str) -> String {
    format!("---\n{{apiVersion: v1, kind: Secret, metadata: {{{metadata}}}, {rest}}}\n")
}

fn manifests(yaml: &str) -> Manifests {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("m.yaml"), yaml).unwrap();
    read(dir.path()).unwrap()
}

#[test]
fn a_password_comes_from_a_secret_of_the_same_namespace() {
    let app = user(
        "name: app, namespace: kafka",
        "password: {secretKeyRef: {name: s}}",
    );
    for (metadata, data, expected) in [
        ("name: s", "stringData: {password: hunter2}", Ok("hunter2")),
        ("name: s", "data: {password: aHVudGVyMgo=}", Ok("hunter2")),
        (
            "name: s",
            "data: {password: YQ==}, stringData: {password: b}",
            Ok("b"),
        ),
        (
            "name: s",
            "data: {password: hunter2!}",
            Err("data.password: is not base64"),
        ),
        (
            "name: s",
            "stringData: {password: 1234}",
            Err("put it in quotes"),
        ),
        (
            "name: s",
            "stringData: {password: \"hunter2\\nx\"}",
            Err("several lines"),
        ),
        (
            "name: s",
            "stringData: {other: hunter2}",
            Err("has no key 'password'"),
        ),
        (
            "name: t",
            "stringData: {password: hunter2}",
            Err("no Secret 's'"),
        ),
        (
            "name: s, namespace: other",
            "stringData: {password: hunter2}",
            Err("no Secret 's'"),
        ),
    ] {
        let manifests = manifests(&(secret(metadata, data) + &app));
        assert!(!format!("{manifests:?}").contains("hunter2"));
        match (manifests.given_password(&manifests.users[0]), expected) {
            (Ok(password), Ok(expected)) => {
                assert_eq!(password.unwrap().expose(), expected);
                assert_eq!(manifests.skipped, []);
            }
            (Err(problem), Err(expected)) => {
                let text = problem.to_string();
                assert!(
                    text.contains(expected) && !text.contains("hunter2"),
                    "{text}"
                );
            }
            (answer, _) => panic!("{data}: {answer:?}"),
        }
    }
}

#[test]
fn users_that_the_operator_would_stall_are_problems() {
    let cluster = format!("{CLUSTER}  allowedNamespaces: [shop]\n  security: {{}}\n");
    let tenant = |spec| user("name: shop.app, namespace: shop", spec);
    let both = |a, b| user("name: a", a) + &user("name: b", b);
    assert_eq!(
        problems(&(cluster.clone() + &tenant("tags: [management]"))),
        [""; 0]
    );
    for (users, expected) in [
        (
            tenant("tags: [administrator]"),
            "spec.tags: the tag administrator needs shop in spec.trustedNamespaces",
        ),
        (
            tenant("authentication: Certificate"),
            "needs spec.security.clientCertificates",
        ),
        (
            tenant("quotas: {producerByteRate: 0}"),
            "spec.quotas: a quota must be above 0",
        ),
        (both("name: x", "name: x"), "user 'x' is defined before"),
        (
            both("", "secret: {name: a-credentials}"),
            "the Secret 'a-credentials' is defined before",
        ),
    ] {
        let problems = problems(&(cluster.clone() + &users));
        assert!(
            problems.len() == 1 && problems[0].contains(expected),
            "{problems:?}"
        );
    }
}

#[test]
fn a_config_key_that_asks_for_protection_points_to_the_security_block() {
    let problems = problems(&format!(
        "{CLUSTER}  config:\n    ssl.client.auth: required\n"
    ));
    assert!(
        problems[0].starts_with("m.yaml:9: spec.config.ssl.client.auth: "),
        "{problems:?}"
    );
    assert!(problems[0].contains("spec.security"), "{problems:?}");
}

#[test]
fn local_mode_obeys_a_security_block_or_refuses_it() {
    let with = |block: &str| format!("{CLUSTER}  security: {block}\n");
    let certified = user("name: app", "authentication: Certificate");
    let foreign_ca = with("{clientCertificates: {caSecretName: ca}}");
    let bad_ca = secret("name: ca", "stringData: {ca.crt: x}");
    for (yaml, tls, expected) in [
        (CLUSTER.to_owned(), false, Ok(None)),
        (CLUSTER.to_owned(), true, Ok(Some(true))),
        (with("{}"), false, Ok(Some(true))),
        (user("name: admin", ""), true, Ok(Some(false))),
        (certified.clone(), true, Ok(Some(true))),
        (certified, false, Err("a certificate needs --tls")),
        (
            with("{keepPlainListeners: true}"),
            true,
            Err("cannot keep plain ones"),
        ),
        (with("{keepPlainListeners: true}"), false, Ok(Some(true))),
        (foreign_ca.clone(), false, Err("no Secret 'ca'")),
        (foreign_ca + &bad_ca, false, Err("no valid PEM certificate")),
    ] {
        match (manifests(&yaml).local_security(tls), expected) {
            (Ok(settings), Ok(expected)) => {
                assert_eq!(
                    settings.map(|s| s.generates_administrator),
                    expected,
                    "{yaml}"
                );
            }
            (Err(error), Err(expected)) => assert!(error.to_string().contains(expected), "{error}"),
            (answer, _) => panic!("{yaml}: {answer:?}"),
        }
    }
}
