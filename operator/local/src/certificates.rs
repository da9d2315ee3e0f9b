//! The CA of a local cluster and the files that its brokers read. Each start renews what is due.

use std::path::PathBuf;
use std::time::Duration;

use api::client::Access;
use api::http::{Tls, Trust};
use api::identity::Role;
use operator::pki::{self, Authority, Identity, Leaf};
use operator::user::credentials;

use super::layout::Layout;
use super::private::{self, Directory};
use super::security::{self, Settings};

/// The CA's key and certificate. They share a file so that both are replaced at once.
const AUTHORITY: &str = "ca.pem";
const CA_VALIDITY: Duration = Duration::from_secs(10 * 365 * 86_400);
const VALIDITY: Duration = Duration::from_secs(365 * 86_400);

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    File(#[from] private::Error),
    #[error("{path} cannot be used as the CA: {reason}; restore it, or delete it to get a new CA")]
    Authority { path: PathBuf, reason: String },
}

pub(super) struct Certificates {
    pub(super) authority: Authority,
    /// This process administers the brokers with a certificate that is never stored.
    pub(super) access: Access,
}

pub(super) fn prepare(
    layout: &Layout,
    settings: &Settings,
    now: i64,
) -> Result<Certificates, Error> {
    let dir = Directory::open(layout.tls_dir())?;
    let unusable = |error: pki::Error| Error::Authority {
        path: dir.path().join(AUTHORITY),
        reason: error.to_string(),
    };
    let kept = dir
        .read(AUTHORITY)?
        .map(|pem| Authority::load(Identity::from_keystore(&pem)));
    let authority = match kept.transpose().map_err(unusable)? {
        Some(kept) if now < kept.certificate().renew_at() => kept,
        _ => {
            let new =
                Authority::generate("Millrace local CA", now, CA_VALIDITY).map_err(unusable)?;
            dir.write(AUTHORITY, new.identity().keystore().expose())?;
            new
        }
    };
    let ca = &authority.identity().certificate;
    dir.write(security::CA, ca)?;
    let further = settings.client_ca.as_deref().unwrap_or_default();
    dir.write(security::CLIENT_CAS, &format!("{ca}{further}"))?;
    if let Some(pem) = &settings.jwks_ca {
        dir.write(security::JWKS_CA, pem)?;
    }
    if let Some(secret) = &settings.client_secret {
        dir.write(security::CLIENT_SECRET, secret.expose())?;
    }
    if settings.spec.delegation_tokens && dir.read(security::TOKEN_KEY)?.is_none() {
        dir.write(security::TOKEN_KEY, credentials::generate().expose())?;
    }

    let leaf = |role: Role| Leaf {
        common_name: format!("millrace {}", role.name()),
        uris: vec![role.uri(&layout.cluster_id)],
        is_client: true,
        ..Leaf::default()
    };
    let mut hosts = ["localhost", "127.0.0.1", "::1"].map(String::from).to_vec();
    if !hosts.contains(&layout.reach.name()) {
        hosts.push(layout.reach.name());
    }
    let broker = Leaf {
        hosts: hosts.into_iter().collect(),
        is_server: true,
        ..leaf(Role::Broker)
    };
    let issue = |leaf: &Leaf| authority.issue(leaf, now, VALIDITY).map_err(unusable);
    let held = dir.read(security::KEYSTORE)?;
    if !held.is_some_and(|pem| authority.is_current(&Identity::from_keystore(&pem), &broker, now)) {
        dir.write(security::KEYSTORE, issue(&broker)?.keystore().expose())?;
    }
    let tls = Tls {
        trust: Trust::Pem(ca.clone()),
        identity: Some(issue(&leaf(Role::Operator))?.keystore()),
    };
    let access = Access { tls, login: None };
    Ok(Certificates { authority, access })
}
