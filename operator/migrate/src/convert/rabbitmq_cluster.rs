//! A `RabbitmqCluster`, or a file `rabbitmq.conf`, as a `BrokerCluster`.
//!
//! RabbitMQ asks every client for a login, and only a secured cluster does so on its Kafka and admin ports. So the cluster is
//! always secured, and an external listener serves the AMQP clients that have no TLS.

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
use super::{pod, rabbitmq_logins};

/// The kind of the document that stands for a file `*.conf`.
pub(super) const FILE_KIND: &str = "rabbitmq.conf";
const ADDITIONAL: &str = "spec.rabbitmq.additionalConfig";
const BUILT_IN_PLUGINS: [&str; 6] = [
    "rabbitmq_auth_backend_oauth2",
    "rabbitmq_auth_mechanism_ssl",
    "rabbitmq_consistent_hash_exchange",
    "rabbitmq_management",
    "rabbitmq_peer_discovery_k8s",
    "rabbitmq_prometheus",
];

const SHAPES: [(&str, Shape); 8] = [
    ("spec", Mapping),
    (
        "spec.override.statefulSet.spec.template.spec.containers|topologySpreadConstraints|volumes",
        List,
    ),
    (
        "spec.override.statefulSet.spec.template.spec.containers.*.env|volumeMounts",
        List,
    ),
    ("spec.override|persistence|rabbitmq|service|tls", Mapping),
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
    rabbitmq_logins::add_default_user(all, &new, &keys, None);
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
    let keys = read_settings(all, &mut new, &spec["rabbitmq"])?;
    if !spec["secretBackend"].is_null() {
        return Err(origin.problem(
            "spec.secretBackend",
            "passwords and certificates come from Secrets only; move them there, and remove it",
        ));
    }
    read_service(all, &mut new, spec);
    read_override(
        all,
        &mut new,
        Fields {
            origin,
            path: "spec.override",
            value: &spec["override"],
        },
    );
    let taken = [
        "affinity",
        "override",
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
    let secret = resource.key(all, &format!("{name}-default-user"));
    rabbitmq_logins::add_default_user(all, &new, &keys, Some(secret));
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
        spec: json!({ "listeners": { "management": { "port": 15_672 } }, "security": {} }),
        keeps_plain_listeners: false,
        plain_amqp: Some(json!({
            "name": "amqp", "type": "ClusterIP", "access": "InsecurePlaintext", "amqp": { "port": 5_672 },
        })),
        has_only_tokens: false,
    }
}

fn end(all: &mut Collected<'_>, new: Installation) {
    if new.plain_amqp.is_some() {
        let name = &new.envelope.cluster.name;
        let text = format!(
            "AMQP clients without TLS connect to the Service {name}-amqp-bootstrap; the management API has TLS, on port 15671"
        );
        all.remarks.push(new.origin.note("", text));
    }
    installation::add(all, new);
}

/// A Service with further settings stays inside, because they may restrict who reaches it.
fn read_service(all: &mut Collected<'_>, new: &mut Installation, spec: &Value) {
    let service = &spec["service"];
    let Some(kind) = service["type"].as_str().filter(|kind| *kind != "ClusterIP") else {
        return;
    };
    let is_simple = service.as_object().is_some_and(|fields| fields.len() == 1)
        && spec["override"]["service"].is_null()
        && spec["tls"]["secretName"].is_null();
    match new.plain_amqp.as_mut().filter(|_| is_simple) {
        Some(listener) => listener["type"] = kind.into(),
        None => all.remarks.push(new.origin.left_out(
            "spec.service.type",
            "the cluster is closed to the outside; write a listener in spec.listeners.external",
        )),
    }
}

/// Only the pod template of the StatefulSet has a counterpart.
fn read_override(all: &mut Collected<'_>, new: &mut Installation, of: Fields<'_>) {
    let (mut path, mut value) = (of.path.to_owned(), of.value);
    for taken in [&["statefulSet"][..], &["spec"], &["template"]] {
        pod::at(of, &path, value).report_unconverted(all, taken, &[]);
        (path, value) = (format!("{path}.{}", taken[0]), &value[taken[0]]);
    }
    pod::at(of, &path, value).report_unconverted(all, &["metadata", "spec"], &[]);
    for field in ["annotations", "labels"] {
        copy(
            &mut new.spec,
            &["template", "pod", field],
            &value["metadata"][field],
        );
    }
    let path = format!("{path}.spec");
    let own = pod::at(of, &path, &value["spec"]);
    for field in ["priorityClassName", "securityContext"] {
        copy(
            &mut new.spec,
            &["template", "pod", field],
            &own.value[field],
        );
    }
    pod::read_pod(all, new, own);
    for (path, value) in pod::entries(own, "containers") {
        let container = pod::at(of, &path, value);
        if value["name"] != "rabbitmq" {
            pod::read_sidecar(all, new, container);
            continue;
        }
        pod::read_broker(all, new, container);
        copy(
            &mut new.spec,
            &["template", "pod", "containerSecurityContext"],
            &value["securityContext"],
        );
        container.report_unconverted(
            all,
            &["env", "name", "securityContext", "volumeMounts"],
            &[],
        );
    }
    let taken = [
        "containers",
        "priorityClassName",
        "securityContext",
        "topologySpreadConstraints",
        "volumes",
    ];
    own.report_unconverted(all, &taken, &["imagePullSecrets"]);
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
    if tls["disableNonTLSListeners"] == true {
        new.plain_amqp = None;
    }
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
) -> Result<Keys, Problem> {
    let origin = new.origin.clone();
    let keys = read_conf(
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
    Ok(keys)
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
        let meaning = match rabbitmq_conf::meaning(&keys, key, value) {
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
            Some(Meaning::Deployment | Meaning::Provider) | None => {}
        }
    }
    if keys
        .get("listeners.tcp")
        .is_some_and(|value| value == "none")
    {
        if !rabbitmq_conf::has_tls(&keys) && new.spec["security"]["certificate"].is_null() {
            let reason =
                "listeners.tcp: it closes the plain listener, and there is none with TLS; add one";
            return Err(origin.problem(field, reason));
        }
        new.plain_amqp = None;
    }
    rabbitmq_logins::read_provider(all, new, field, &keys)?;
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
            Ignored("a secured cluster has no guest; write a User")
        }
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
