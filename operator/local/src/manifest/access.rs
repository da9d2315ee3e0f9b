//! Users and the security block: the operator's verdict on them, and the inputs that local mode needs for them.

use api::secret::Secret;
use crds::broker_cluster::{BrokerCluster, OAuth};
use crds::user::User;
use kube::ResourceExt;
use operator::plan::{self, Refusal};
use operator::user::credentials::parse_password;
use operator::user::{no_certificates, tenancy};
use operator::{credential_key, pki};

use super::set::once;
use super::{Document, Error, Located, Manifests, Place, Problem, Seen, refuse};
use crate::security::{ADMINISTRATOR, Plain, Settings};

const PASSWORD_FIELD: &str = "spec.password.secretKeyRef";
const CLIENT_CA_FIELD: &str = "spec.security.clientCertificates.caSecretName";
const JWKS_CA_FIELD: &str = "spec.security.oauth.caSecretName";
const CLIENT_SECRET_FIELD: &str = "spec.security.oauth.console.clientSecretName";

/// The reason for which the operator would stall `user`, as far as the manifests tell.
pub(super) fn judge_user(user: &Located<User>, cluster: Option<&BrokerCluster>) -> Option<Problem> {
    let Located { resource, document } = user;
    let verdict = plan::user::grants(resource).and_then(|_| {
        let Some(cluster) = cluster else {
            return Ok(());
        };
        let namespaces = resource
            .namespace()
            .zip(resource.spec.cluster_ref.namespace.clone());
        if namespaces.is_some_and(|(own, target)| own != target) {
            tenancy::check(resource, cluster, false)?;
        }
        // Without the block, `millrace local --tls` still issues certificates.
        let security = cluster.spec.security.as_ref();
        if resource.spec.authentication.has_certificate()
            && security.is_some_and(|s| s.client_certificates.is_none())
        {
            return Err(no_certificates());
        }
        Ok(())
    });
    verdict.err().map(|refusal| at_field(document, refusal))
}

fn at_field(document: &Document, refusal: Refusal) -> Problem {
    document.problem(&format!("spec.{}", refusal.field), refusal.message)
}

impl Manifests {
    /// The security of a local cluster. `tls` asks for it even if the BrokerCluster does not.
    ///
    /// # Errors
    /// Everything about security and users that local mode cannot do as stated.
    pub(crate) fn local_security(&self, tls: bool) -> Result<Option<Settings>, Error> {
        let mut problems = Vec::new();
        let mut settings = self.settings(tls);
        if let Some((settings, cluster)) = settings.as_mut().zip(self.cluster.as_ref()) {
            if tls && settings.spec.keeps_plain_listeners() {
                let reason = "--tls secures every listener and cannot keep plain ones; remove the flag or this field";
                problems.push(
                    cluster
                        .document
                        .problem("spec.security.keepPlainListeners", reason),
                );
            }
            let [client_ca, jwks_ca] = ca_secrets(&cluster.resource).map(|(field, name)| {
                let read = self.ca(&cluster.document, field, name?);
                read.map_err(|problem| problems.push(problem)).ok()
            });
            (settings.client_ca, settings.jwks_ca) = (client_ca, jwks_ca);
            settings.client_secret = client_secret_name(&cluster.resource).and_then(|name| {
                let read = self.client_secret(&cluster.document, name);
                read.map_err(|problem| problems.push(problem)).ok()
            });
        }
        let mut directories = Seen::new();
        for user in &self.users {
            let Located { resource, document } = user;
            let directory = format!("the directory users/{}", resource.name_any());
            problems.extend(once(&mut directories, directory, document, "metadata.name"));
            problems.extend(self.given_password(user).err());
            if resource.spec.authentication.has_certificate() && settings.is_none() {
                problems.push(document.problem("spec.authentication", "a certificate needs --tls"));
            }
        }
        refuse(problems).map(|()| settings)
    }

    /// As [`Self::local_security`], without the contents of Secrets.
    pub(super) fn settings(&self, tls: bool) -> Option<Settings> {
        let block = self
            .cluster
            .as_ref()
            .and_then(|c| c.resource.spec.security.as_ref());
        let mut users = self.users.iter().map(|located| &located.resource);
        let is_declared =
            users.any(|u| u.name_any() == ADMINISTRATOR || u.broker_name() == ADMINISTRATOR);
        let obeyed = self.cluster.as_ref().filter(|_| !tls);
        (tls || block.is_some()).then(|| Settings {
            plain: obeyed.map_or(Plain::Closed, |c| Plain::of(&c.resource.spec)),
            plain_plugins: obeyed.map_or_else(Vec::new, |c| Plain::plugins_of(&c.resource.spec)),
            generates_administrator: !is_declared,
            ..Settings::new(block)
        })
    }

    /// The value behind the user's `secretKeyRef`.
    pub(crate) fn given_password(&self, user: &Located<User>) -> Result<Option<Secret>, Problem> {
        let Some(source) = user.resource.password_source() else {
            return Ok(None);
        };
        let (name, key) = (&source.name, &source.key);
        let bytes = self
            .secrets
            .value(&user.document, PASSWORD_FIELD, name, key)?;
        parse_password(&bytes).map(Some).map_err(|fault| {
            let reason = format!("the key '{key}' of the Secret '{name}' {fault}");
            user.document.problem(PASSWORD_FIELD, reason)
        })
    }

    /// The places of the Secrets that these resources name.
    pub(super) fn secrets_in_use(&self) -> Vec<Place> {
        let of_users = self
            .users
            .iter()
            .filter_map(|Located { resource, document }| {
                self.secrets
                    .place(document, &resource.password_source()?.name)
            });
        let of_cluster = self
            .cluster
            .iter()
            .flat_map(|Located { resource, document }| {
                ca_secrets(resource).map(|(_, name)| self.secrets.place(document, name?))
            });
        let of_console = self.cluster.as_ref().and_then(|cluster| {
            self.secrets
                .place(&cluster.document, client_secret_name(&cluster.resource)?)
        });
        of_users
            .chain(of_cluster.flatten())
            .chain(of_console)
            .collect()
    }

    fn client_secret(&self, from: &Document, name: &str) -> Result<Secret, Problem> {
        let key = OAuth::CLIENT_SECRET_KEY;
        let bytes = self.secrets.value(from, CLIENT_SECRET_FIELD, name, key)?;
        parse_password(&bytes).map_err(|fault| {
            from.problem(
                CLIENT_SECRET_FIELD,
                format!("the key '{key}' of the Secret '{name}' {fault}"),
            )
        })
    }

    pub(super) fn ca(&self, from: &Document, field: &str, name: &str) -> Result<String, Problem> {
        let bytes = self.secrets.value(from, field, name, credential_key::CA)?;
        let pem = pki::certificates_only(&String::from_utf8_lossy(&bytes));
        match pki::Certificate::parse(&pem) {
            Ok(_) => Ok(pem),
            Err(error) => {
                Err(from.problem(field, format!("ca.crt of the Secret '{name}': {error}")))
            }
        }
    }
}

fn client_secret_name(cluster: &BrokerCluster) -> Option<&str> {
    cluster
        .spec
        .security
        .as_ref()?
        .oauth
        .as_ref()?
        .client_secret_name()
}

/// Field and value of each name of a Secret with CAs: those of clients, and that of the JWKS address.
fn ca_secrets(cluster: &BrokerCluster) -> [(&'static str, Option<&str>); 2] {
    let security = cluster.spec.security.as_ref();
    let clients = security.and_then(|s| s.client_certificates.as_ref()?.ca_secret_name.as_deref());
    let jwks = security.and_then(|s| s.oauth.as_ref()?.ca_secret_name.as_deref());
    [(CLIENT_CA_FIELD, clients), (JWKS_CA_FIELD, jwks)]
}
