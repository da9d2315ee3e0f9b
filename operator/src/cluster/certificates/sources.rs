//! Reads the Secrets that a spec names, and those that cert-manager writes.

use std::collections::BTreeMap;

use crds::broker_cluster::BrokerCluster;
use kube::{Client, ResourceExt};

use super::keystores::Supplied;
use super::wanted::{Server, Source};
use super::{cert_manager, file, store};
use crate::error::Error;

/// A source that cannot be read is a problem of its certificate, and holds up no other.
///
/// # Errors
/// The API server does not answer.
pub(super) async fn read(
    client: &Client,
    cluster: &BrokerCluster,
    servers: &[Server],
) -> Result<BTreeMap<String, Supplied>, Error> {
    let mut named = Vec::new();
    for server in servers {
        match &server.source {
            Source::BuiltIn | Source::Held => {}
            Source::Secret(secret) => named.push((server.name.as_str(), secret.clone(), None)),
            Source::Issuer(issuer) => {
                let requested = cert_manager::request(client, cluster, server, issuer).await;
                let reason = requested.or_else(|error| refusal(error).map(Some))?;
                let secret = cert_manager::name(&cluster.name_any(), &server.name);
                named.push((server.name.as_str(), secret, reason));
            }
        }
    }
    let security = cluster.spec.security.as_ref();
    let of_clients = security.and_then(|s| s.client_certificates.as_ref()?.ca_secret_name.clone());
    let of_issuer = security.and_then(|s| s.oauth.as_ref()?.ca_secret_name.clone());
    named.extend(of_clients.map(|secret| (file::CLIENTS_CA, secret, None)));
    named.extend(of_issuer.map(|secret| (file::JWKS_CA, secret, None)));
    let of_console = security.and_then(|s| s.oauth.as_ref()?.client_secret_name());
    named.extend(of_console.map(|secret| (file::CLIENT_SECRET, secret.to_owned(), None)));

    let namespace = cluster.namespace().unwrap_or_default();
    let mut supplied = BTreeMap::new();
    for (name, secret, reason) in named {
        let files = match (store::given(client, &namespace, &secret).await, reason) {
            (Err(error), _) => Err(format!("cannot be read ({})", refusal(error)?)),
            (Ok(_), Some(reason)) => Err(format!("is not issued ({reason})")),
            (Ok(files), None) => files.ok_or_else(|| "does not exist".to_owned()),
        };
        let subject = format!("Secret {secret}");
        supplied.insert(name.to_owned(), Supplied { subject, files });
    }
    Ok(supplied)
}

/// The words of an error that a retry does not cure.
fn refusal(error: Error) -> Result<String, Error> {
    let is_lasting = error.answer().is_some() && !error.is_conflict();
    if is_lasting || matches!(error, Error::Stalled { .. }) {
        Ok(error.chain())
    } else {
        Err(error)
    }
}
