//! The variables, volumes, sidecars and spread constraints of an installation's pods, as `spec.template.pod`.
//!
//! The operator's own check judges each entry. An entry that it would refuse is left out with its reason.

use crds::broker_cluster::BrokerClusterSpec;
use serde_json::{Value, json};

use super::super::protection::{UNKNOWN, looks_like_security_setting};
use super::collected::Collected;
use super::installation::Installation;
use super::stated::{Fields, copy, items};

/// Variables with these prefixes configure the other product.
const FOREIGN_VARIABLES: [&str; 3] = ["KAFKA_", "RABBITMQ_", "STRIMZI_"];
/// A variable with one of these words binds an address, or names a file that may ask for protection.
const GUARDING_WORDS: [&str; 4] = ["CONF_ENV_FILE", "CONFIG_FILE", "DEFINITIONS", "IP_ADDRESS"];
const SIDECAR: [&str; 8] = [
    "args",
    "command",
    "env",
    "image",
    "name",
    "ports",
    "resources",
    "volumeMounts",
];
/// A sidecar has the pull policy and the restricted security context of the brokers.
const SIDECAR_NEEDLESS: [&str; 2] = ["imagePullPolicy", "securityContext"];

/// Takes `volumes` and `topologySpreadConstraints` of a PodSpec.
pub(super) fn read_pod(all: &mut Collected<'_>, new: &mut Installation, pod: Fields<'_>) {
    for (path, volume) in entries(pod, "volumes") {
        add(all, new, ("volumes", "name"), pod.at(&path, volume));
    }
    let list = "topologySpreadConstraints";
    for (path, constraint) in entries(pod, list) {
        // The old labels select no pod. Without a selector, a constraint counts this cluster's brokers.
        let own = filtered(constraint, |field| {
            !matches!(field, "labelSelector" | "matchLabelKeys")
        });
        add(all, new, (list, "topologyKey"), pod.at(&path, &own));
    }
}

/// Takes `env` and `volumeMounts` of the broker's container, after [`read_pod`].
pub(super) fn read_broker(all: &mut Collected<'_>, new: &mut Installation, container: Fields<'_>) {
    let origin = container.origin;
    for (path, variable) in entries(container, "env") {
        let [name, value] =
            ["name", "value"].map(|field| variable[field].as_str().unwrap_or_default());
        if !FOREIGN_VARIABLES
            .iter()
            .any(|prefix| name.starts_with(prefix))
        {
            add(all, new, ("env", "name"), container.at(&path, variable));
        } else if GUARDING_WORDS.iter().any(|word| name.contains(word)) {
            let reason = format!(
                "{name} is not read, and may ask for protection; state its settings as keys, and remove it"
            );
            all.problems.push(origin.problem(&path, reason));
        } else if looks_like_security_setting(name) || looks_like_security_setting(value) {
            all.problems
                .push(origin.problem(&path, format!("{name}: {UNKNOWN}")));
        } else {
            let reason = format!("the brokers do not read {name}; state its key in spec.config");
            all.remarks.push(origin.left_out(&path, reason));
        }
    }
    for (path, mount) in entries(container, "volumeMounts") {
        let place = mount["mountPath"].as_str().unwrap_or_default();
        let below = place.trim_end_matches('/').strip_prefix("/etc/rabbitmq");
        if below.is_some_and(|rest| rest.is_empty() || rest.contains("conf")) {
            let reason = "a mounted configuration is not read, and may ask for protection; move its keys to spec.rabbitmq.additionalConfig";
            all.problems.push(origin.problem(&path, reason));
        } else {
            add(
                all,
                new,
                ("volumeMounts", "mountPath"),
                container.at(&path, mount),
            );
        }
    }
}

/// After [`read_pod`].
pub(super) fn read_sidecar(all: &mut Collected<'_>, new: &mut Installation, container: Fields<'_>) {
    container.report_unconverted(all, &SIDECAR, &SIDECAR_NEEDLESS);
    let own = filtered(container.value, |field| SIDECAR.contains(&field));
    add(
        all,
        new,
        ("sidecars", "name"),
        container.at(container.path, &own),
    );
}

/// The items of a list, each with its path.
pub(super) fn entries<'a>(of: Fields<'a>, list: &str) -> Vec<(String, &'a Value)> {
    let numbered = items(&of.value[list]).enumerate();
    Vec::from_iter(numbered.map(|(index, item)| (format!("{}.{list}[{index}]", of.path), item)))
}

fn filtered(object: &Value, is_kept: impl Fn(&str) -> bool) -> Value {
    let fields = object.as_object().into_iter().flatten();
    let kept = fields.filter(|(field, _)| is_kept(field));
    kept.map(|(field, value)| (field.clone(), value.clone()))
        .collect()
}

/// `identity` is the field that tells the entries of `list` apart.
fn add(
    all: &mut Collected<'_>,
    new: &mut Installation,
    (list, identity): (&str, &str),
    entry: Fields<'_>,
) {
    let mut pod = Value::clone(&new.spec["template"]["pod"]);
    let mut known = Vec::from_iter(items(&pod[list]).cloned());
    let verdict = match known
        .iter()
        .find(|one| one[identity] == entry.value[identity])
    {
        Some(same) if same == entry.value => return,
        Some(_) => Err(format!(
            "all brokers are alike here, and another entry has this {identity}"
        )),
        None => {
            known.push(entry.value.clone());
            pod[list] = known.into();
            check(&pod)
        }
    };
    match verdict {
        Ok(()) => copy(&mut new.spec, &["template", "pod"], &pod),
        Err(reason) => all.remarks.push(entry.origin.left_out(entry.path, reason)),
    }
}

fn check(pod: &Value) -> Result<(), String> {
    let spec = json!({ "storage": { "size": "1Gi" }, "template": { "pod": pod } });
    let spec: BrokerClusterSpec =
        serde_json::from_value(spec).map_err(|error| error.to_string())?;
    operator::cluster::check_pod_template(&spec).map_err(|refusal| refusal.message)
}
