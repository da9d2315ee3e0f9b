//! `millrace local --tls`, `User` manifests, and the verbs' flags for TLS and logins.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use serde_json::Value;

use super::{Cluster, Offset, Place, TOPIC, logs, one_sentence, refused};

fn user(name: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: millrace.dev/v1alpha1, kind: User, metadata: {{name: {name}}}, \
         spec: {{clusterRef: {{name: shop}}, {spec}}}}}\n"
    )
}

fn one_broker(spec: &str) -> String {
    format!(
        "---\n{{apiVersion: millrace.dev/v1alpha1, kind: BrokerCluster, metadata: {{name: shop}}, \
         spec: {{replicas: 1, storage: {{size: 1Gi}}, {spec}}}}}\n"
    )
}

impl Place {
    /// `millrace` with these words, in this directory.
    fn verb(&self, words: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_millrace"));
        command.current_dir(self.dir.path()).args(words.split(' '));
        command
    }

    fn printed(&self, words: &str) -> String {
        let output = self.verb(words).output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{words}: {text}");
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn refuses(&self, words: &str, advice: &str) {
        let text = refused(&mut self.verb(words));
        one_sentence(&text);
        assert!(text.contains(advice), "{words}: {text}");
    }

    fn text(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }
}

#[test]
fn the_certificate_covers_the_bound_address() {
    let (place, offset) = (Place::with(&one_broker("security: {}")), Offset::claim());
    place.refuses("local --bind 192.0.2.1", "no address of this machine");
    let _cluster = Cluster::start_with(&place, &offset, &["--bind", "127.0.0.2"]);
    let uri = format!("https://127.0.0.2:{}", 15672 + offset.offset);
    assert_eq!(place.text("data/users/admin/management-uri"), uri);
    let users = place.printed("amqpctl --credentials data/users/admin list_users");
    assert!(users.contains("admin"), "{users}");
}

#[test]
fn a_secured_cluster_gives_each_user_its_role_and_prints_no_password() {
    let acl = "acls: [{resource: Topic, name: orders, operations: [Read]}]";
    let users = [
        user(
            "app",
            &format!("{acl}, permissions: [{{vhost: shop, read: '.*'}}]"),
        ),
        user("watcher", "tags: [monitoring]"),
        user(
            "deployer",
            "authentication: Certificate, tags: [editor, management]",
        ),
    ];
    let (place, offset) = (
        Place::with(&format!("{TOPIC}{}", users.concat())),
        Offset::claim(),
    );
    let cluster = Cluster::start_with(&place, &offset, &["--tls"]);
    let admin = format!("--admin localhost:{}", 9644 + offset.offset);

    let brokers = place.printed("cluster --credentials data/users/watcher");
    assert_eq!(brokers.matches("serving").count(), 3, "{brokers}");
    assert!(
        place
            .printed("export --credentials data/users/watcher")
            .contains("name: orders")
    );
    place.refuses(
        "topic delete orders --credentials data/users/watcher",
        "has this right",
    );
    place.refuses("topic list --credentials data/users/app", "has this right");
    place.printed("topic --credentials data/users/deployer create bills");
    place.refuses(
        "user delete app --credentials data/users/deployer",
        "has this right",
    );
    let rights = place.printed("user show app --credentials data/users/admin");
    assert!(
        rights.contains("ACL allow Read on Topic 'orders'"),
        "{rights}"
    );

    let ca = format!("topic list {admin} --ca-file data/tls/ca.crt");
    place.printed(&format!(
        "{ca} --user watcher --password-file data/users/watcher/password"
    ));
    place.printed(&format!(
        "{ca} --cert-file data/users/deployer/tls.crt --key-file data/users/deployer/tls.key"
    ));
    place.refuses(
        &format!("{ca} --user watcher --password-file data/users/app/password"),
        "log in with",
    );
    place.refuses(&ca, "log in with --credentials");
    place.refuses(&format!("topic list {admin}"), "--credentials");
    place.refuses(
        &format!("topic list {}", admin.replace(' ', " https://")),
        "--ca-file",
    );

    assert!(
        place
            .printed("amqpctl --credentials data/users/admin list_vhosts")
            .contains("shop")
    );
    place.printed("amqpctl --credentials data/users/deployer ping");
    place.refuses(
        "amqpctl --credentials data/users/watcher list_users",
        "has this right",
    );
    let guest = format!("https://guest:guest@localhost:{}", 15672 + offset.offset);
    place.refuses(
        &format!("amqpctl --management {guest} --ca-file data/tls/ca.crt ping"),
        "Login failed",
    );

    let printed = cluster.stop();
    let audit = place.text("data/broker-0.audit.log");
    assert!(audit.contains("deployer"), "{audit}");
    let public = [
        printed,
        audit,
        logs(&place.path("data")),
        place.text("data/broker-0.properties"),
    ];
    for name in ["admin", "app", "watcher"] {
        let password = place.text(&format!("data/users/{name}/password"));
        assert!(
            public.iter().all(|text| !text.contains(&password)),
            "{name}"
        );
    }
    for dir in ["data/tls", "data/users/admin", "data/users/deployer"] {
        for file in fs::read_dir(place.path(dir)).unwrap().map(Result::unwrap) {
            let mode = file.metadata().unwrap().permissions().mode();
            assert_eq!(mode & 0o077, 0, "{file:?}");
        }
    }
}

#[test]
fn a_restart_keeps_the_ca_and_rotates_passwords_with_their_overlap() {
    let manifest = |password: &str, revision: u8| {
        let secret = format!(
            "{{apiVersion: v1, kind: Secret, metadata: {{name: s}}, stringData: {{password: {password}}}}}"
        );
        let given = "tags: [monitoring], password: {secretKeyRef: {name: s}}";
        let leaked = format!("tags: [monitoring], password: {{revision: {revision}, overlap: 0s}}");
        let resources = [
            one_broker("security: {}"),
            user("given", given),
            user("leaked", &leaked),
        ];
        format!("{}---\n{secret}\n", resources.concat())
    };
    let (place, offset) = (Place::with(&manifest("first", 1)), Offset::claim());
    Cluster::start(&place, &offset).stop();
    let kept = || {
        ["tls/ca.crt", "tls/broker.pem", "users/admin/password"]
            .map(|f| place.text(&format!("data/{f}")))
    };
    let before = kept();
    for name in ["given", "leaked"] {
        fs::copy(
            place.path(&format!("data/users/{name}/password")),
            place.path(name),
        )
        .unwrap();
    }

    fs::write(place.path("manifests/shop.yaml"), manifest("second", 2)).unwrap();
    let cluster = Cluster::start(&place, &offset);
    assert_eq!(kept(), before);
    assert_eq!(place.text("data/users/given/password"), "second");
    let with_old = |name: &str| {
        format!("cluster --credentials data/users/{name} --user {name} --password-file {name}")
    };
    place.printed("cluster --credentials data/users/given");
    place.printed(&with_old("given"));
    place.printed("cluster --credentials data/users/leaked");
    place.refuses(&with_old("leaked"), "log in with");
    assert_eq!(cluster.stop().matches("altered").count(), 2);

    let cluster = Cluster::start(&place, &offset);
    place.printed(&with_old("given"));
    place.printed("user delete given --credentials data/users/admin");
    place.refuses("cluster --credentials data/users/given", "log in with");
    assert_eq!(cluster.stop().matches("unchanged").count(), 2);
}

#[test]
fn a_plain_cluster_takes_users_and_is_secured_by_a_restart() {
    let spec = "tags: [management], acls: [{resource: Group, name: g, operations: [Read], host: 'fd00::1'}], \
                permissions: [{read: '.*'}], topicPermissions: [{exchange: amq.topic, write: '^a'}], \
                quotas: {producerByteRate: 1Mi}, limits: {maxChannels: 5}, driftPolicy: Report";
    let (place, offset) = (
        Place::with(&(one_broker("") + &user("app", spec))),
        Offset::claim(),
    );
    let cluster = Cluster::start(&place, &offset);
    place.printed("amqpctl --credentials data/users/app ping");
    let shown = place.printed("user show app -o json --credentials data/users/app");
    let shown: Value = serde_json::from_str(&shown).unwrap();
    assert_eq!(shown["grants"]["quotas"]["producer_byte_rate"], 1_048_576.0);
    let printed = cluster.stop();
    assert!(
        printed.contains("ACLs restrict nobody without --tls"),
        "{printed}"
    );

    // With driftPolicy Report, a right that the brokers report in another form would make the row say `differs`.
    let cluster = Cluster::start_with(&place, &offset, &["--tls"]);
    assert!(place.text("data/users/app/uri").starts_with("amqps://app:"));
    place.printed("amqpctl --credentials data/users/app ping");
    let printed = cluster.stop();
    assert!(printed.contains("unchanged"), "{printed}");
}

#[test]
fn check_finds_a_pattern_that_the_brokers_would_refuse() {
    let place = Place::with(&user("app", "topicPermissions: [{exchange: e, read: '('}]"));
    let text = refused(&mut place.verb("check -f manifests"));
    assert!(
        text.contains("spec.topicPermissions: '(' is not a regular expression"),
        "{text}"
    );
}

#[test]
fn a_missing_secret_or_a_broken_ca_stops_the_start() {
    let place = Place::with(&user("app", "password: {secretKeyRef: {name: s}}"));
    let text = refused(&mut place.local(0));
    assert!(
        text.contains("shop.yaml:2: spec.password.secretKeyRef: "),
        "{text}"
    );
    assert!(!place.path("data").exists());
    assert_eq!(place.printed("check -f manifests"), "1 resource is right\n");

    let (place, offset) = (Place::with(&one_broker("security: {}")), Offset::claim());
    Cluster::start(&place, &offset).stop();
    fs::write(place.path("data/tls/ca.pem"), "cut off").unwrap();
    let text = refused(&mut place.local(offset.offset));
    one_sentence(&text);
    assert!(text.contains("ca.pem cannot be used as the CA"), "{text}");
}
