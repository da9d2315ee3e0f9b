//! The operator's certificate for one cluster. It exists in memory only.

use std::time::Duration;

use api::http::{Tls, Trust};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;

use super::authority::Ca;
use super::store::{self, Stored};
use super::wanted;
use crate::cluster::client_access;
use crate::desk::Desk;
use crate::pki;

const LIFETIME: Duration = Duration::from_secs(30 * 86_400);
/// Outlasts a verb that follows a topic for a working day.
const PLUGIN_LIFETIME: Duration = Duration::from_secs(12 * 3_600);

/// Takes the certificate from the CA as it is stored. The cluster's reconcile reports why that fails.
pub(crate) async fn load(desk: &Desk, namespace: &str, cluster: &str) {
    let name = client_access::ca_secret(cluster);
    let stored = Stored::read(&desk.client, namespace, cluster, name).await;
    if let Some(files) = stored.ok().and_then(|stored| stored.files())
        && let Err(error) = Ca::read(&files).and_then(|ca| renew(desk, namespace, cluster, &ca))
    {
        tracing::debug!(namespace, cluster, %error, "the operator has no certificate");
    }
}

/// A key and a certificate with the operator's role, for a user of `kubectl millrace` who may read the CA's Secret.
pub fn for_plugin(ca: &Secret) -> anyhow::Result<api::secret::Secret> {
    let ca = Ca::read(&store::files(ca))?;
    let leaf = pki::Leaf {
        common_name: "kubectl millrace".to_owned(),
        ..wanted::operator(&ca.cluster_id)
    };
    let now = Timestamp::now().as_second();
    Ok(ca.signer.issue(&leaf, now, PLUGIN_LIFETIME)?.keystore())
}

/// Keeps a certificate that is still current, so that the connections to the brokers stay.
pub(super) fn renew(
    desk: &Desk,
    namespace: &str,
    cluster: &str,
    ca: &Ca,
) -> Result<(), pki::Error> {
    let (leaf, now) = (
        wanted::operator(&ca.cluster_id),
        Timestamp::now().as_second(),
    );
    let held = desk.directory.credentials(namespace, cluster);
    let identity = match held.and_then(|tls| tls.identity) {
        Some(held)
            if (ca.signer).is_current(&pki::Identity::from_keystore(held.expose()), &leaf, now) =>
        {
            held
        }
        _ => ca.signer.issue(&leaf, now, LIFETIME)?.keystore(),
    };
    let trust = Trust::Named {
        pem: ca.bundle(),
        name: wanted::internal_name(namespace, cluster),
    };
    let identity = Some(identity);
    let tls = Tls { trust, identity };
    desk.directory.set_credentials(namespace, cluster, tls);
    Ok(())
}
