//! A `RabbitmqCluster`, or a file `rabbitmq.conf`, as a `BrokerCluster`.

use std::path::Path;

use api::config::{Scope, catalogue};
use operator::local::manifest::Problem;
use serde_json::{Value, json};

use super::super::draft::Envelope;
use super::super::protection::looks_like_security_setting;
use super::super::rabbitmq_conf::{self, Keys, Meaning, below, is_bound};
use super::super::remark::Origin;
use super::collected::Collected;
use super::installation::{self, Installation, VOLUME_BYTES_DEFAULT};
use super::resource::Resource;
use super::shape::Shape::{Flag, List, Mapping, Number, Text};
use super::shape::{self, Shape};
use super::stated::{Fields, copy, items};
use super::users::{self, User};

/// The kind of the document that stands for a file `*.conf`.
pub(super) const FILE_KIND: &str = "rabbitmq.conf";
const ADDITIONAL: &str = "spec.rabbitmq.additionalConfig";
const BUILT_IN_PLUGINS: [&str; 5] = [
    "rabbitmq_auth_mechanism_ssl",
    "rabbitmq_consistent_hash_exchange",
    "rabbitmq_management",
    "rabbitmq_peer_discovery_k8s",
    "rabbitmq_prometheus",
];

const SHAPES: [(&str, Shape); 6] = [
    ("spec", Mapping),
    ("spec.persistence|rabbitmq|service|tls", Mapping),
    ("spec.rabbitmq.additionalConfig|advancedConfig", Text),
    ("spec.rabbitmq.additionalPlugins", List),
    ("spec.replicas", Number),
    ("spec.tls.disableNonTLSListeners", Flag),
];

/// The text of a file `*.conf`, as a document.
pub(super) fn wrapped(path: &Path, text: &str) -> Option<String> {
    let document =
        || json!({ "apiVersion": super::RABBITMQ, "kind": FILE_KIND, "text": text }).to_string();
    path.extension()
        .is_some_and(|extension| extension == "conf")
        .then(document)
}

pub(super) fn file(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let origin = &resource.origin;
    let mut new = begin(origin, all.envelope(None, None, None));
    let keys = read_conf(
        all,
        &mut new,
        "",
        resource.value["text"].as_str().unwrap_or_default(),
    )?;
    new.replicas = below(&keys, "cluster_formation.classic_config.nodes.")
        .count()
        .max(1) as i64;
    all.remarks.push(origin.note(
        "",
        "the file has no size of a volume, so each broker gets 10Gi",
    ));
    end(all, new);
    Ok(())
}

pub(super) fn cluster(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let (origin, metadata, spec) = (
        &resource.origin,
        resource.metadata()?,
        &resource.value["spec"],
    );
    shape::check(resource, &SHAPES)?;
    let name = metadata.name.clone();
    let mut new = begin(origin, metadata.into_envelope(all, Some(&name), None));
    new.replicas = spec["replicas"].as_i64().unwrap_or(1);
    // A size of 0 asks for no volume at all.
    let size = Some(&spec["persistence"]["storage"])
        .filter(|size| !matches!(size.as_str(), Some("0" | "0Gi")) && **size != 0);
    let size = installation::bytes(
        origin,
        "spec.persistence.storage",
        size.unwrap_or(&Value::Null),
    )?;
    new.volume_bytes = size.unwrap_or(VOLUME_BYTES_DEFAULT);
    copy(
        &mut new.spec,
        &["storage", "class"],
        &spec["persistence"]["storageClassName"],
    );
    copy(&mut new.spec, &["resources"], &spec["resources"]);
    copy(&mut new.spec, &["tolerations"], &spec["tolerations"]);
    copy(
        &mut new.spec,
        &["template", "pod", "affinity", "nodeAffinity"],
        &spec["affinity"]["nodeAffinity"],
    );
    read_tls(all, &mut new, &spec["tls"]);
    read_settings(all, &mut new, &spec["rabbitmq"])?;
    if !spec["secretBackend"].is_null() {
        return Err(origin.problem(
            "spec.secretBackend",
            "passwords and certificates come from Secrets only; move them there, and remove it",
        ));
    }
    if spec["service"]["type"]
        .as_str()
        .is_some_and(|kind| kind != "ClusterIP")
    {
        all.remarks.push(origin.left_out(
            "spec.service.type",
            "the cluster is closed to the outside; write a listener in spec.listeners.external",
        ));
    }
    let taken = [
        "affinity",
        "persistence",
        "rabbitmq",
        "replicas",
        "resources",
        "service",
        "tls",
        "tolerations",
    ];
    let needless = [
        "autoEnableAllFeatureFlags",
        "delayStartSeconds",
        "image",
        "imagePullSecrets",
        "skipPostDeploySteps",
        "terminationGracePeriodSeconds",
    ];
    for (path, value, taken, needless) in [
        ("spec", spec, &taken[..], &needless[..]),
        (
            "spec.affinity",
            &spec["affinity"],
            &["nodeAffinity"],
            &["podAntiAffinity"],
        ),
        (
            "spec.persistence",
            &spec["persistence"],
            &["storage", "storageClassName"],
            &[],
        ),
        ("spec.service", &spec["service"], &["type"], &[]),
    ] {
        Fields {
            origin,
            path,
            value,
        }
        .report_unconverted(all, taken, needless);
    }
    let text = format!(
        "the user of the Secret {name}-default-user is not created; write a User that names this Secret in password.secretKeyRef"
    );
    all.remarks.push(origin.note("", text));
    end(all, new);
    Ok(())
}

fn begin(origin: &Origin, envelope: Envelope) -> Installation {
    Installation {
        origin: origin.clone(),
        envelope,
        is_kafka: false,
        replicas: 1,
        volume_bytes: VOLUME_BYTES_DEFAULT,
        spec: json!({ "listeners": { "management": { "port": 15_672 } } }),
        keeps_plain_listeners: true,
    }
}

fn end(all: &mut Collected<'_>, new: Installation) {
    if new.keeps_plain_listeners {
        let reason = "RabbitMQ asks every client for a login, and the plain Kafka and admin ports here do not; add spec.networkPolicy, or spec.security without keepPlainListeners";
        all.remarks.push(new.origin.left_out("", reason));
    }
    installation::add(all, new);
}

fn read_tls(all: &mut Collected<'_>, new: &mut Installation, tls: &Value) {
    if tls["secretName"].is_null() {
        return;
    }
    copy(
        &mut new.spec,
        &["security", "certificate", "secretName"],
        &tls["secretName"],
    );
    new.keeps_plain_listeners = tls["disableNonTLSListeners"] != true;
    let name = &new.envelope.cluster.name;
    let text = format!(
        "the certificate must cover {name}.NAMESPACE.svc and *.{name}-brokers.NAMESPACE.svc"
    );
    all.remarks
        .push(new.origin.note("spec.tls.secretName", text));
    let fields = Fields {
        origin: &new.origin,
        path: "spec.tls",
        value: tls,
    };
    fields.report_unconverted(all, &["disableNonTLSListeners", "secretName"], &[]);
}

fn read_settings(
    all: &mut Collected<'_>,
    new: &mut Installation,
    rabbitmq: &Value,
) -> Result<(), Problem> {
    let origin = new.origin.clone();
    read_conf(
        all,
        new,
        ADDITIONAL,
        rabbitmq["additionalConfig"].as_str().unwrap_or_default(),
    )?;
    if rabbitmq["advancedConfig"]
        .as_str()
        .is_some_and(|text| text.contains('{'))
    {
        let reason = rabbitmq_conf::ERLANG_TERMS;
        return Err(origin.problem("spec.rabbitmq.advancedConfig", reason));
    }
    let plugins = items(&rabbitmq["additionalPlugins"]).filter_map(Value::as_str);
    for plugin in plugins.filter(|plugin| !BUILT_IN_PLUGINS.contains(plugin)) {
        let (field, reason) = (
            "spec.rabbitmq.additionalPlugins",
            format!("{plugin} is not provided; remove it"),
        );
        match looks_like_security_setting(plugin) || plugin == "rabbitmq_trust_store" {
            true => return Err(origin.problem(field, reason)),
            false => all.remarks.push(origin.left_out(field, reason)),
        }
    }
    let fields = Fields {
        origin: &origin,
        path: "spec.rabbitmq",
        value: rabbitmq,
    };
    fields.report_unconverted(
        all,
        &["additionalConfig", "additionalPlugins", "advancedConfig"],
        &["erlangInetConfig"],
    );
    Ok(())
}

/// No remark quotes a value, which may be a password.
fn read_conf(
    all: &mut Collected<'_>,
    new: &mut Installation,
    field: &str,
    text: &str,
) -> Result<Keys, Problem> {
    let origin = new.origin.clone();
    let keys = rabbitmq_conf::parse(text)
        .map_err(|line| origin.problem(field, format!("line {line} is not key = value")))?;
    if rabbitmq_conf::refuses_passwords(&keys) {
        return Err(origin.problem(
            field,
            format!("auth_mechanisms: {}", rabbitmq_conf::NEEDS_PASSWORDS),
        ));
    }
    for (key, value) in &keys {
        let told = |why: &str| format!("{key}: {why}");
        let meaning = match rabbitmq_conf::meaning(key, value) {
            Meaning::Deployment => deployment(key, value),
            Meaning::Setting(..) if key == "anonymous_login_pass" => {
                Some(Meaning::Ignored("a manifest holds no password"))
            }
            other => Some(other),
        };
        match meaning {
            Some(Meaning::Setting(ours, value)) => {
                let checked = catalogue(Scope::Broker).check(ours, &value);
                checked.map_err(|refused| origin.problem(field, told(&refused.to_string())))?;
                new.spec["config"][ours] = value
                    .parse::<i64>()
                    .map_or_else(|_| value.clone().into(), Value::from);
            }
            Some(Meaning::Refused(why)) => all.problems.push(origin.problem(field, told(why))),
            Some(Meaning::Ignored(why)) => all.remarks.push(origin.left_out(field, told(why))),
            Some(Meaning::Deployment) | None => {}
        }
    }
    if rabbitmq_conf::has_tls(&keys) {
        new.spec["security"] = new
            .spec
            .get("security")
            .cloned()
            .unwrap_or_else(|| json!({}));
    }
    new.keeps_plain_listeners &= keys
        .get("listeners.tcp")
        .is_none_or(|value| value != "none");
    if !new.keeps_plain_listeners && new.spec.get("security").is_none() {
        return Err(origin.problem(
            field,
            "listeners.tcp: it closes the plain listener, and there is none with TLS; add one",
        ));
    }
    add_default_user(all, new, &keys);
    Ok(keys)
}

/// `None` for a key that the conversion carries over in another form.
fn deployment(key: &str, value: &str) -> Option<Meaning> {
    use Meaning::{Ignored, Refused};
    let option = key
        .strip_prefix("ssl_options.")
        .or_else(|| key.strip_prefix("management.ssl."));
    Some(match (key, option, value) {
        (_, Some("fail_if_no_peer_cert"), "true") => Refused(
            "a client may always log in with its password alone; give the users only certificates, and remove the key",
        ),
        (_, Some("crl_check"), _) if value != "false" => {
            Refused("revocation lists are not checked; remove the key")
        }
        (_, Some(option), _)
            if option.starts_with("versions.") || option.starts_with("ciphers.") =>
        {
            Refused(
                "state it as ssl.enabled.protocols or ssl.cipher.suites in spec.config of the output, and remove the key",
            )
        }
        (_, Some(_), _) => Ignored(
            "the cluster's CA signs the certificate; name your own in spec.security.certificate",
        ),
        ("loopback_users.guest", ..) | ("loopback_users", ..) => {
            Ignored("guest logs in from loopback only")
        }
        ("default_pass", ..) => Ignored(
            "a manifest holds no password, so the User gets a new one; to keep it, name a Secret in password.secretKeyRef",
        ),
        _ if key.contains("definitions") => Ignored("convert that file too, with another -f"),
        ("listeners.tcp", ..) => return None,
        _ if (key.starts_with("listeners.") && is_bound(value))
            || (key.ends_with(".ip") && is_bound(&format!("{value}:0"))) =>
        {
            Refused(
                "a pod's listeners are bound to all its addresses; remove the address, and restrict the clients with spec.networkPolicy",
            )
        }
        _ if key.starts_with("default_") || key.starts_with("cluster_formation.") => return None,
        (_, _, "5671" | "5672" | "15672") => return None,
        _ => Ignored(
            "the cluster has the usual ports; set others in spec.listeners or spec.security.ports",
        ),
    })
}

fn add_default_user(all: &mut Collected<'_>, new: &Installation, keys: &Keys) {
    let Some(name) = keys.get("default_user").cloned() else {
        return;
    };
    let permission = rabbitmq_conf::default_permission(keys);
    let spec = json!({ "tags": rabbitmq_conf::default_tags(keys), "permissions": [permission] });
    let envelope = Envelope {
        cluster: new.envelope.cluster.clone(),
        namespace: new.envelope.namespace.clone(),
        ..Envelope::default()
    };
    users::add(
        all,
        User {
            origin: new.origin.clone(),
            envelope,
            name,
            spec,
        },
    );
}
