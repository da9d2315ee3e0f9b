//! Strimzi's `KafkaUser`, as a `User` with the same password and ACLs.

use operator_local::manifest::Problem;
use serde_json::{Value, json};

use super::super::remark::Origin;
use super::collected::Collected;
use super::resource::Resource;
use super::shape::Shape::{List, Mapping, Text};
use super::shape::{self, Shape};
use super::stated::{Fields, copy, items};
use super::users::{self, User};
use super::{fields, strimzi};

const QUOTAS: [&str; 4] = [
    "consumerByteRate",
    "controllerMutationRate",
    "producerByteRate",
    "requestPercentage",
];

const SHAPES: [(&str, Shape); 8] = [
    ("spec", Mapping),
    ("spec.authentication|authorization|quotas", Mapping),
    ("spec.authentication.type", Text),
    ("spec.authorization.acls", List),
    ("spec.authorization.acls.*", Mapping),
    ("spec.authorization.acls.*.operations", List),
    ("spec.authorization.acls.*.host|operation|type", Text),
    (
        "spec.authorization.acls.*.resource.name|patternType|type",
        Text,
    ),
];

/// A certificate's user is `CN=NAME` under Strimzi, and `NAME` here.
pub(super) fn principal(name: &str) -> &str {
    let name = name.strip_prefix("User:").unwrap_or(name);
    let common_name = name.strip_prefix("CN=");
    common_name
        .filter(|rest| !rest.contains(','))
        .unwrap_or(name)
}

pub(super) fn user(all: &mut Collected<'_>, resource: &Resource) -> Result<(), Problem> {
    let (origin, theirs) = (&resource.origin, &resource.value["spec"]);
    let mut metadata = resource.metadata()?;
    let cluster = metadata
        .labels
        .remove(strimzi::CLUSTER_LABEL)
        .flatten()
        .unwrap_or_default();
    let name = metadata.name.clone();
    shape::check(resource, &SHAPES)?;
    let kafka = all
        .kafkas
        .get(&resource.key(all, &cluster))
        .cloned()
        .unwrap_or_default();
    if !kafka.is_null() && !has_same_access(all, resource, &name, &kafka["kafka"])? {
        return Ok(());
    }
    let mut spec = read_login(all, resource, &name, &kafka)?;
    let acls = items(&theirs["authorization"]["acls"]).enumerate();
    let acls =
        acls.map(|(index, rule)| acl(origin, &format!("spec.authorization.acls[{index}]"), rule));
    let acls: Vec<Value> = acls.collect::<Result<_, _>>()?;
    // With allow.everyone.if.no.acl.found, an ACL would close its resource to all other users.
    let is_unchecked = !kafka.is_null() && kafka["kafka"]["authorization"].is_null();
    if !acls.is_empty() && is_unchecked {
        let text =
            "its Kafka has no authorization, so these ACLs have no effect and are not copied";
        all.remarks
            .push(origin.note("spec.authorization.acls", text));
    } else if !acls.is_empty() {
        spec["acls"] = acls.into();
    }
    QUOTAS
        .iter()
        .for_each(|quota| copy(&mut spec, &["quotas", quota], &theirs["quotas"][*quota]));
    report_unconverted(
        all,
        Fields {
            origin,
            path: "spec",
            value: theirs,
        },
    );
    let envelope = metadata.into_envelope(all, fields::stated(&cluster), None);
    users::add(
        all,
        User {
            origin: origin.clone(),
            envelope,
            name,
            spec,
        },
    );
    Ok(())
}

/// The spec of a `User` with the same kind of login. `kafka` is the spec of its cluster, or null.
fn read_login(
    all: &mut Collected<'_>,
    resource: &Resource,
    name: &str,
    kafka: &Value,
) -> Result<Value, Problem> {
    let (origin, theirs) = (&resource.origin, &resource.value["spec"]);
    let mut spec = json!({});
    match theirs["authentication"]["type"].as_str() {
        Some("scram-sha-512") => {
            let given = &theirs["authentication"]["password"]["valueFrom"]["secretKeyRef"];
            let prefix = kafka["entityOperator"]["userOperator"]["secretPrefix"].as_str();
            let generated = format!("{}{name}", prefix.unwrap_or_default());
            let secret = &mut spec["password"]["secretKeyRef"];
            *secret = json!({ "name": given["name"].as_str().unwrap_or(&generated) });
            copy(secret, &["key"], &given["key"]);
            if given.is_null() {
                let text = format!(
                    "it keeps the password of the Secret {generated}; remove that Secret's ownerReferences before you delete the KafkaUser"
                );
                all.remarks.push(origin.note("", text));
            }
        }
        Some("tls") => spec["authentication"] = "Certificate".into(),
        Some("tls-external") | None => spec["authentication"] = "External".into(),
        Some(_) => {
            return Err(origin.problem(
                "spec.authentication.type",
                "must be scram-sha-512, tls or tls-external",
            ));
        }
    }
    Ok(spec)
}

fn report_unconverted(all: &mut Collected<'_>, spec: Fields<'_>) {
    spec.report_unconverted(all, &["authentication", "authorization", "quotas"], &[]);
    let authorization = spec.at("spec.authorization", &spec.value["authorization"]);
    authorization.report_unconverted(all, &["acls", "type"], &[]);
    let quotas = spec.at("spec.quotas", &spec.value["quotas"]);
    quotas.report_unconverted(all, &QUOTAS, &[]);
}

/// False if the user could not log in to its Kafka, and would here.
fn has_same_access(
    all: &mut Collected<'_>,
    resource: &Resource,
    name: &str,
    kafka: &Value,
) -> Result<bool, Problem> {
    let (origin, spec) = (&resource.origin, &resource.value["spec"]);
    let login = spec["authentication"]["type"]
        .as_str()
        .map(|login| login.trim_end_matches("-external"));
    let own = if login == Some("tls") {
        format!("CN={name}")
    } else {
        name.to_owned()
    };
    let super_users = items(&kafka["authorization"]["superUsers"]).filter_map(Value::as_str);
    let alike = Vec::from_iter(super_users.filter(|listed| principal(listed) == name));
    if !alike.is_empty()
        && alike
            .iter()
            .all(|listed| listed.trim_start_matches("User:") != own)
    {
        return Err(origin.problem("", "a super user with another kind of login has this name, and both would be one user here; rename one"));
    }
    if login.is_some_and(|login| {
        items(&kafka["listeners"]).all(|listener| listener["authentication"]["type"] != login)
    }) {
        all.remarks.push(origin.left_out(
            "",
            "no listener of its Kafka takes its kind of login, so it has no access; remove it",
        ));
        return Ok(false);
    }
    Ok(true)
}

/// An unknown field fails the conversion, because a misspelt `type: deny` would allow.
fn acl(origin: &Origin, path: &str, rule: &Value) -> Result<Value, Problem> {
    let resource = &rule["resource"];
    for (object, known) in [
        (
            rule,
            &["host", "operation", "operations", "resource", "type"][..],
        ),
        (resource, &["name", "patternType", "type"]),
    ] {
        let mut stated = object
            .as_object()
            .into_iter()
            .flat_map(|fields| fields.keys());
        if let Some(field) = stated.find(|field| !known.contains(&field.as_str())) {
            return Err(origin.problem(
                path,
                format!("unknown field {field}; check its spelling and indentation"),
            ));
        }
    }
    let capitalized = |value: &Value| {
        let mut letters = value.as_str()?.chars();
        Some(String::from_iter(
            letters.next()?.to_uppercase().chain(letters),
        ))
    };
    let operations = items(&rule["operations"]).chain(rule.get("operation"));
    let mut ours = json!({ "resource": capitalized(&resource["type"]), "operations": Vec::from_iter(operations) });
    if resource["type"] != "cluster" {
        copy(&mut ours, &["name"], &resource["name"]);
        copy(
            &mut ours,
            &["pattern"],
            &json!(capitalized(&resource["patternType"]).filter(|pattern| pattern != "Literal")),
        );
    }
    copy(
        &mut ours,
        &["effect"],
        &json!(capitalized(&rule["type"]).filter(|effect| effect != "Allow")),
    );
    copy(
        &mut ours,
        &["host"],
        &json!(rule.get("host").filter(|host| *host != "*")),
    );
    Ok(ours)
}
