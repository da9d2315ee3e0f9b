//! The listeners and the authorization of Strimzi's `Kafka`, as `spec.security`, external listeners and a network policy.
//!
//! No client gets more access than it had. A secured cluster here always has TLS, logins and ACLs, so some clients get less, and each case is named.

use operator_local::manifest::Problem;
use serde_json::{Value, json};

use super::collected::Collected;
use super::installation::Installation;
use super::kafka_user::principal;
use super::stated::{Fields, copy, items};

/// The port of the first external listener. The ports below it are those of `spec.security`.
const EXTERNAL_PORT: usize = 9_095;
const EXTERNAL_OPTIONS: [(&str, &str); 3] = [
    ("class", "loadBalancerClass"),
    ("externalTrafficPolicy", "externalTrafficPolicy"),
    ("loadBalancerSourceRanges", "loadBalancerSourceRanges"),
];
const TRUSTED: &str = "tlsTrustedCertificates";
/// Their annotations may keep a load balancer private.
const SERVICE_TEMPLATES: [&str; 2] = ["externalBootstrapService", "perPodService"];

pub(super) fn read(
    all: &mut Collected<'_>,
    new: &mut Installation,
    cluster: &str,
    kafka: &Value,
) -> Result<(), Problem> {
    let (origin, listeners) = (
        new.origin.clone(),
        Vec::from_iter(items(&kafka["listeners"])),
    );
    let has_acls = read_authorization(new, &kafka["authorization"])?;
    let is_open =
        |listener: &&Value| listener["tls"] != true && listener["authentication"].is_null();
    if !has_acls && !listeners.iter().all(is_open) {
        new.spec["security"] = json!({});
        new.spec["config"]["allow.everyone.if.no.acl.found"] = true.into();
    }
    let is_internal = |listener: &&Value| listener["type"] == "internal";
    new.keeps_plain_listeners =
        !has_acls && listeners.iter().any(|one| is_open(one) && is_internal(one));
    for (index, value) in listeners.iter().enumerate() {
        let path = format!("spec.kafka.listeners[{index}]");
        let listener = Fields {
            origin: &origin,
            path: &path,
            value,
        };
        read_authentication(all, new, cluster, listener)?;
        if is_open(value) && has_acls {
            all.remarks.push(origin.left_out(
                &path,
                "ACLs need a login here, so its clients need TLS and a User",
            ));
        }
        if !is_internal(value) {
            let has_template = SERVICE_TEMPLATES
                .iter()
                .any(|name| !kafka["template"][*name].is_null());
            read_external(
                all,
                new,
                listener,
                has_template,
                is_open(value) && !has_acls,
            );
        } else {
            let configuration = format!("{path}.configuration");
            Fields {
                path: &configuration,
                value: &value["configuration"],
                ..listener
            }
            .report_unconverted(all, &[], &["useServiceDnsDomain"]);
        }
        let taken = [
            "authentication",
            "configuration",
            "name",
            "networkPolicyPeers",
            "port",
            "tls",
            "type",
        ];
        listener.report_unconverted(all, &taken, &[]);
    }
    read_peers(
        all,
        new,
        &Vec::from_iter(listeners.into_iter().filter(is_internal)),
    );
    Ok(())
}

fn read_authorization(new: &mut Installation, authorization: &Value) -> Result<bool, Problem> {
    if authorization.is_null() {
        return Ok(false);
    }
    if authorization["type"] != "simple" {
        let reason = "only Kafka's ACLs are provided; state the rights as ACLs of KafkaUsers, and set the type simple";
        return Err(new.origin.problem("spec.kafka.authorization.type", reason));
    }
    new.spec["security"] = json!({});
    let names = items(&authorization["superUsers"]).filter_map(Value::as_str);
    let names = Vec::from_iter(names.map(principal));
    if !names.is_empty() {
        new.spec["security"]["superUsers"] = json!(names);
    }
    Ok(true)
}

fn read_authentication(
    all: &mut Collected<'_>,
    new: &mut Installation,
    cluster: &str,
    listener: Fields<'_>,
) -> Result<(), Problem> {
    let (Fields { origin, value, .. }, path) =
        (listener, format!("{}.authentication", listener.path));
    let authentication = &value["authentication"];
    match (authentication["type"].as_str(), value["tls"] == true) {
        (None, _) if !authentication.is_null() => return Err(origin.problem(&path, "needs a type")),
        (None, true) => all.remarks.push(origin.left_out(
            listener.path,
            "TLS needs a login here, so its clients need a User",
        )),
        (None | Some("scram-sha-512"), _) => {}
        (Some("tls"), _) => {
            // Strimzi keeps its clients' CA in this Secret, so their certificates stay valid.
            new.spec["security"]["clientCertificates"] =
                json!({ "caSecretName": format!("{cluster}-clients-ca-cert") });
            let text = format!(
                "the Secret {cluster}-clients-ca-cert must outlive the Kafka; remove its ownerReferences"
            );
            all.remarks.push(origin.note(&path, text));
        }
        (Some("oauth"), _) => read_oauth(
            all,
            new,
            Fields {
                path: &path,
                value: authentication,
                origin,
            },
        )?,
        (Some(_), _) => {
            return Err(origin.problem(
                &path,
                "login plug-ins are not provided; use scram-sha-512, tls or oauth",
            ));
        }
    }
    if !authentication.is_null() && value["tls"] != true {
        all.remarks.push(origin.left_out(
            listener.path,
            "a login needs TLS here, so its clients must turn TLS on",
        ));
    }
    Ok(())
}

fn read_oauth(
    all: &mut Collected<'_>,
    new: &mut Installation,
    oauth: Fields<'_>,
) -> Result<(), Problem> {
    let Fields {
        origin,
        path,
        value,
    } = oauth;
    let refused =
        |field: &str, reason: &str| Err(origin.problem(&format!("{path}.{field}"), reason));
    for field in [
        "customClaimCheck",
        "introspectionEndpointUri",
        "maxSecondsWithoutReauthentication",
        "userNamePrefix",
        "validTokenType",
    ] {
        if !value[field].is_null() {
            return refused(
                field,
                "a token is checked by its signature, issuer, audience and time only; remove it",
            );
        }
    }
    if value["checkAudience"] != true {
        return refused(
            "checkAudience",
            "a token must name its audience here; set checkAudience and clientId",
        );
    }
    let mut ours = json!({});
    let fields = [
        ("jwksUrl", "jwksEndpointUri"),
        ("issuer", "validIssuerUri"),
        ("audience", "clientId"),
        ("usernameClaim", "userNameClaim"),
    ];
    fields
        .iter()
        .for_each(|(to, from)| copy(&mut ours, &[*to], &value[*from]));
    match Vec::from_iter(items(&value[TRUSTED]))[..] {
        [] if value[TRUSTED].is_null() => {}
        [one] if one["certificate"] == "ca.crt" && one["secretName"].is_string() => {
            ours["caSecretName"] = one["secretName"].clone();
        }
        _ => {
            return refused(
                TRUSTED,
                "the provider's CAs come from one Secret; put them into its key ca.crt",
            );
        }
    }
    let have = &mut new.spec["security"]["oauth"];
    if !have.is_null() && *have != ours {
        return refused(
            "type",
            "a cluster has one provider of tokens, and another listener has another",
        );
    }
    *have = ours;
    let taken = Vec::from_iter(fields.iter().map(|(_, from)| *from).chain([
        "checkAudience",
        "type",
        TRUSTED,
    ]));
    oauth.report_unconverted(
        all,
        &taken,
        &["clientSecret", "jwksExpirySeconds", "jwksRefreshSeconds"],
    );
    Ok(())
}

/// A listener with a setting that is not converted stays closed, because the setting may restrict who reaches it.
fn read_external(
    all: &mut Collected<'_>,
    new: &mut Installation,
    listener: Fields<'_>,
    has_template: bool,
    admits_everybody: bool,
) {
    let Fields {
        origin,
        path,
        value,
    } = listener;
    let kind = match value["type"].as_str() {
        Some("loadbalancer") => Some("LoadBalancer"),
        Some("nodeport") => Some("NodePort"),
        Some("cluster-ip") => Some("ClusterIP"),
        _ => None,
    };
    let mut options = value["configuration"]
        .as_object()
        .into_iter()
        .flat_map(|options| options.keys());
    let is_simple = !has_template
        && items(&value["networkPolicyPeers"]).next().is_none()
        && options.all(|option| EXTERNAL_OPTIONS.iter().any(|(theirs, _)| theirs == option));
    let access = match value["authentication"]["type"].as_str() {
        _ if admits_everybody => "InsecurePlaintext",
        Some("tls") => "ClientCertificate",
        _ => "Sasl",
    };
    let Some(kind) = kind.filter(|_| is_simple) else {
        let reason = "its type, configuration, networkPolicyPeers or Services' template is not converted, so it is closed; write it in spec.listeners.external";
        return all.remarks.push(origin.left_out(path, reason));
    };
    let mut others = Vec::from_iter(items(&new.spec["listeners"]["external"]).cloned());
    let mut ours = json!({ "name": value["name"], "type": kind, "access": access, "kafka": { "port": EXTERNAL_PORT + others.len() } });
    copy(&mut ours, &["kafka", "servicePort"], &value["port"]);
    for (theirs, field) in EXTERNAL_OPTIONS {
        copy(&mut ours, &[field], &value["configuration"][theirs]);
    }
    others.push(ours);
    new.spec["listeners"]["external"] = others.into();
}

/// One list of peers holds for all listeners here.
fn read_peers(all: &mut Collected<'_>, new: &mut Installation, listeners: &[&Value]) {
    let lists = listeners
        .iter()
        .map(|listener| &listener["networkPolicyPeers"]);
    let (stated, open): (Vec<_>, Vec<_>) = lists.partition(|peers| items(peers).next().is_some());
    let Some(first) = stated.first() else {
        return;
    };
    new.spec["networkPolicy"]["clients"] = (*first).clone();
    if stated.iter().any(|peers| peers != first) {
        let reason = "the listeners admit different networkPolicyPeers, and one list holds for all here; give them the same";
        all.problems
            .push(new.origin.problem("spec.kafka.listeners", reason));
    } else if !open.is_empty() {
        let reason = "the networkPolicyPeers of one listener hold for all here; add the other clients to spec.networkPolicy.clients";
        all.remarks
            .push(new.origin.left_out("spec.kafka.listeners", reason));
    }
}
