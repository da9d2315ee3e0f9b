//! Asks each broker for the certificates that it uses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{ListenerCertificate, Security};
use api::client::{Access, Admin};
use api::http::Tls;
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;

use super::pods;
use crate::directory::{Scheme, admin_address, schemes};

/// For one attempt. A broker on a dead node must not hold up the reconcile.
const TIMEOUT: Duration = Duration::from_secs(3);

/// By broker id. A broker that does not answer has no entry.
pub(super) type Answers = BTreeMap<i32, Answer>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// A broker of release 0.1.0 lacks the route, and TLS too.
    WithoutTls,
    Security(Security),
}

impl Answer {
    pub(super) fn certificates(&self) -> &[ListenerCertificate] {
        match self {
            Self::WithoutTls => &[],
            Self::Security(security) => &security.certificates,
        }
    }

    pub(super) fn has_tls(&self) -> bool {
        !self.certificates().is_empty()
    }

    pub(super) fn requires_peer_tls(&self) -> bool {
        matches!(self, Self::Security(security) if security.requires_peer_tls)
    }
}

/// `tls` holds the operator's certificate.
pub(super) async fn all(pods: &[Arc<Pod>], tls: Option<&Tls>) -> Answers {
    let started = pods.iter().filter(|pod| pods::has_started(pod));
    let asked = started.map(|pod| one(pod, tls));
    join_all(asked).await.into_iter().flatten().collect()
}

async fn one(pod: &Pod, tls: Option<&Tls>) -> Option<(i32, Answer)> {
    let id = pods::ordinal(pod)?;
    for &scheme in schemes(pod) {
        let tls = match (scheme, tls) {
            (Scheme::Http, _) => Tls::default(),
            (Scheme::Https, Some(tls)) => tls.clone(),
            (Scheme::Https, None) => continue,
        };
        let access = Access { tls, login: None };
        let admin = Admin::with_access([admin_address(pod, scheme)?], access).ok()?;
        match tokio::time::timeout(TIMEOUT, admin.security()).await.ok()? {
            Ok(security) => return Some((id, Answer::Security(security))),
            Err(error) if error.is_not_found() => return Some((id, Answer::WithoutTls)),
            Err(error) => tracing::debug!(%error, "a broker does not tell its certificates"),
        }
    }
    None
}
