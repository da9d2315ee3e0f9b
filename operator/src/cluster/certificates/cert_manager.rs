//! Asks cert-manager for a certificate.

use std::net::IpAddr;

use crds::broker_cluster::{BrokerCluster, IssuerRef};
use kube::api::{ApiResource, DeleteParams, DynamicObject, GroupVersionKind, Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::{Value, json};

use super::wanted::Server;
use crate::MANAGER;
use crate::cluster::{build, ownership};
use crate::error::{Doing, Error};

const GROUP: &str = "cert-manager.io";
/// X.509's bound.
const COMMON_NAME_BYTES_MAX: usize = 64;
const KIND: &str = "Certificate";

/// The name of the Certificate, and of the Secret that cert-manager writes for it.
pub(super) fn name(cluster: &str, certificate: &str) -> String {
    format!("{cluster}-{certificate}-certificate")
}

/// Applies the Certificate if it differs. Returns cert-manager's reason while it is not ready.
pub(super) async fn request(
    client: &Client,
    cluster: &BrokerCluster,
    server: &Server,
    issuer: &IssuerRef,
) -> Result<Option<String>, Error> {
    if server.hosts.is_empty() {
        return Ok(Some("the listener has no address yet".to_owned()));
    }
    let (api, name) = (
        api(client, cluster),
        name(&cluster.name_any(), &server.name),
    );
    let (spec, metadata) = (spec(&name, server, issuer), build::owned(cluster, &name));
    let there = get(&api, &name).await?;
    if let Some(there) = &there {
        ownership::check(&cluster.name_any(), KIND, &there.metadata)?;
        if has(there, &spec) && there.metadata.owner_references == metadata.owner_references {
            return Ok(reason(there));
        }
    }
    let object = json!({ "apiVersion": format!("{GROUP}/v1"), "kind": KIND, "metadata": metadata, "spec": spec });
    let mut params = PatchParams::apply(MANAGER);
    params.force = there.is_some();
    match api.patch(&name, &params, &Patch::Apply(object)).await {
        Err(kube::Error::Api(e)) if e.code == 404 => {
            Ok(Some("cert-manager is not installed".to_owned()))
        }
        answer => answer.doing("apply a Certificate").map(|_| None),
    }
}

/// Deletes a Certificate of the cluster. cert-manager leaves its Secret.
pub(super) async fn withdraw(
    client: &Client,
    cluster: &BrokerCluster,
    name: &str,
) -> Result<(), Error> {
    let api = api(client, cluster);
    let there = get(&api, name).await?;
    if there.is_some_and(|there| ownership::is_of(&cluster.name_any(), &there.metadata)) {
        let deleted = api.delete(name, &DeleteParams::default()).await;
        deleted.doing("delete a Certificate")?;
    }
    Ok(())
}

fn api(client: &Client, cluster: &BrokerCluster) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, "v1", KIND));
    let namespace = cluster.namespace().unwrap_or_default();
    Api::namespaced_with(client.clone(), &namespace, &resource)
}

/// Without the definition the API server answers 404 with a body that `get_opt` does not recognize.
async fn get(api: &Api<DynamicObject>, name: &str) -> Result<Option<DynamicObject>, Error> {
    match api.get(name).await {
        Err(kube::Error::Api(e)) if e.code == 404 => Ok(None),
        answer => answer.doing("read a Certificate").map(Some),
    }
}

fn spec(secret: &str, server: &Server, issuer: &IssuerRef) -> Value {
    let is_address = |host: &&String| host.parse::<IpAddr>().is_ok();
    let (addresses, names): (Vec<_>, Vec<_>) = server.hosts.iter().partition(is_address);
    // Vault and Venafi refuse a request without a subject. ACME asks that the common name is one of the other names.
    let common_name = names
        .iter()
        .chain(&addresses)
        .find(|name| name.len() <= COMMON_NAME_BYTES_MAX);
    let mut spec = json!({
        "secretName": secret,
        "dnsNames": names,
        "ipAddresses": addresses,
        "usages": ["server auth", "digital signature", "key encipherment"],
        "privateKey": { "encoding": "PKCS8", "rotationPolicy": "Always" },
        "issuerRef": {
            "name": issuer.name,
            "kind": issuer.kind.as_deref().unwrap_or("Issuer"),
            "group": issuer.group.as_deref().unwrap_or(GROUP),
        },
    });
    match common_name {
        Some(name) => spec["commonName"] = json!(name),
        None => spec["subject"] = json!({ "organizations": ["Millrace"] }),
    }
    spec
}

/// Others may have added fields to the spec, and an empty list may be left out.
fn has(certificate: &DynamicObject, spec: &Value) -> bool {
    let mut fields = spec.as_object().into_iter().flatten();
    fields.all(|(key, wanted)| {
        let found = certificate.data.get("spec").and_then(|spec| spec.get(key));
        found.map_or_else(|| *wanted == json!([]), |found| found == wanted)
    })
}

fn reason(certificate: &DynamicObject) -> Option<String> {
    let conditions = certificate.data.pointer("/status/conditions")?.as_array()?;
    let is =
        |condition: &Value, key, value| condition.get(key).and_then(Value::as_str) == Some(value);
    let mut conditions = conditions.iter();
    let ready = conditions.find(|c| is(c, "type", "Ready") && !is(c, "status", "True"))?;
    Some(format!(
        "cert-manager says: {}",
        ready.get("message")?.as_str()?
    ))
}

#[cfg(test)]
mod tests {
    use super::super::wanted::Source;
    use super::*;

    #[test]
    fn the_common_name_is_the_first_dns_name_that_fits() {
        let issuer: IssuerRef = serde_json::from_value(json!({"name": "vault"})).unwrap();
        let server = Server {
            name: "clients".to_owned(),
            source: Source::Issuer(issuer.clone()),
            hosts: ["10.0.0.1", &"a".repeat(65), "main.shop.svc", "main"]
                .map(String::from)
                .into(),
            advertised: Vec::new(),
        };
        assert_eq!(spec("s", &server, &issuer)["commonName"], "main.shop.svc");
        let longest = Server {
            hosts: ["a".repeat(64)].into(),
            ..server
        };
        assert_eq!(spec("s", &longest, &issuer)["commonName"], "a".repeat(64));
    }
}
