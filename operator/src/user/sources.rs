//! Reads the Secrets from which a user's credentials are made.
//!
//! A `User` names Secrets of its own namespace only. The cluster's CA Secrets are named by the cluster, and only their
//! certificates leave its namespace.

use crds::broker_cluster::BrokerCluster;
use crds::user::User;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt};

use super::credentials::{self, Credentials, Password};
use super::entries::Endpoints;
use super::secret::value;
use crate::cluster::client_access::{
    self, ADMIN_CA_KEY, CA_BUNDLE_KEY, CA_CERTIFICATE_KEY, CA_PRIVATE_KEY, ClientAccess,
};
use crate::declared::Cause;
use crate::error::{Doing, Error};
use crate::pki::{self, Authority, Identity};
use crate::plan::Refusal;

/// Why a user's Secret cannot be made now.
#[derive(Clone, Debug)]
pub(super) enum Obstacle {
    /// It can end without an edit, as when another controller creates the missing Secret.
    Waiting(Cause),
    Refused(Refusal),
}

pub(super) enum Failure {
    Obstacle(Obstacle),
    Error(Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Error(error)
    }
}

pub(super) struct Sources<'a> {
    pub(super) client: &'a Client,
    pub(super) user: &'a User,
    pub(super) cluster: &'a BrokerCluster,
}

impl Sources<'_> {
    pub(super) async fn own_secret(&self) -> Result<Option<Secret>, Error> {
        self.read(self.user, &self.user.secret_name()).await
    }

    /// The password that follows the one in `held`.
    pub(super) async fn password(
        &self,
        held: &Credentials,
        now: i64,
    ) -> Result<Option<Password>, Failure> {
        let (given, held) = (self.given_password().await?, held.password.as_ref());
        Ok(credentials::password(
            self.user,
            held,
            given,
            now,
            credentials::generate,
        ))
    }

    /// The certificate that follows the one in `held`.
    pub(super) async fn identity(
        &self,
        held: &Credentials,
        now: i64,
    ) -> Result<Option<Identity>, Failure> {
        if !self.user.spec.authentication.has_certificate() {
            return Ok(None);
        }
        let authority = self.authority(&client_access::of(self.cluster)).await?;
        let issued = credentials::identity(self.user, held.identity.as_ref(), &authority, now);
        issued.map(Some).map_err(ca_not_ready)
    }

    async fn given_password(&self) -> Result<Option<api::secret::Secret>, Failure> {
        let Some(source) = self.user.password_source() else {
            return Ok(None);
        };
        let (name, key) = (&source.name, &source.key);
        let secret = self.read(self.user, name).await?;
        let Some(bytes) = secret.and_then(|secret| value(&secret, key)) else {
            let message = format!(
                "spec.password.secretKeyRef: this namespace has no Secret {name} with the key {key}"
            );
            return Err(waiting("SecretNotFound", message));
        };
        credentials::parse_password(&bytes)
            .map(Some)
            .map_err(|fault| {
                Failure::Obstacle(Obstacle::Refused(Refusal {
                    field: "password.secretKeyRef",
                    reason: "InvalidPassword",
                    message: format!("the key {key} of the Secret {name} {fault}"),
                }))
            })
    }

    async fn authority(&self, access: &ClientAccess) -> Result<Authority, Failure> {
        let Some(name) = &access.client_ca_secret else {
            return Err(Failure::Obstacle(Obstacle::Refused(no_certificates())));
        };
        let secret = self.cluster_secret(name).await?;
        let text = |key| String::from_utf8(value(&secret, key).unwrap_or_default());
        let identity = Identity {
            certificate: text(CA_CERTIFICATE_KEY).unwrap_or_default(),
            key: api::secret::Secret::new(text(CA_PRIVATE_KEY).unwrap_or_default()),
        };
        Authority::load(identity).map_err(ca_not_ready)
    }

    /// The `published` addresses stay until the pods serve the spec's. The flag tells that they are kept.
    pub(super) async fn endpoints(
        &self,
        published: Option<Endpoints>,
    ) -> Result<(Endpoints, bool), Failure> {
        let access = client_access::of(self.cluster);
        let of_spec = Endpoints {
            kafka: access.kafka_bootstrap,
            mechanism: access.sasl_mechanism.map(str::to_owned),
            kafka_by_certificate: access.kafka_certificate_bootstrap,
            amqp_host: access.host,
            amqp_port: access.amqp_port,
            admin_uri: access.admin_uri,
            management_uri: access.management_uri,
            registry_uri: access.registry_uri,
            plugin_uris: access.plugin_uris,
            ..Endpoints::default()
        };
        let kept =
            published.filter(|old| *old != of_spec && !client_access::is_served(self.cluster));
        let is_kept = kept.is_some();
        let mut endpoints = kept.unwrap_or(of_spec);
        let external = access.external.into_iter();
        endpoints.external = external
            .filter_map(|l| Some((l.name, l.protocol, l.address?)))
            .collect();
        if endpoints.mechanism.is_some() {
            let name = client_access::ca_bundle_secret(&self.cluster.name_any());
            let bundle = self.cluster_secret(&name).await?;
            let [ca, admin_ca] = [CA_BUNDLE_KEY, ADMIN_CA_KEY].map(|key| {
                let pem = pki::certificates_only(&String::from_utf8_lossy(&value(&bundle, key)?));
                Some(pem).filter(|pem| !pem.is_empty())
            });
            endpoints.admin_ca = admin_ca.filter(|admin_ca| Some(admin_ca) != ca.as_ref());
            endpoints.ca = ca;
        }
        Ok((endpoints, is_kept))
    }

    async fn cluster_secret(&self, name: &str) -> Result<Secret, Failure> {
        let secret = self.read(self.cluster, name).await?;
        secret.ok_or_else(|| ca_not_ready(format!("its Secret {name} does not exist yet")))
    }

    /// A Secret in the namespace of `beside`.
    async fn read(&self, beside: &impl ResourceExt, name: &str) -> Result<Option<Secret>, Error> {
        let namespace = beside.namespace().ok_or(Error::Incomplete("namespace"))?;
        let secrets = Api::namespaced(self.client.clone(), &namespace);
        secrets.get_opt(name).await.doing("read a Secret")
    }
}

pub fn no_certificates() -> Refusal {
    Refusal {
        field: "authentication",
        reason: "CertificatesNotAccepted",
        message: "a certificate needs spec.security.clientCertificates in the BrokerCluster"
            .to_owned(),
    }
}

fn waiting(reason: &'static str, message: String) -> Failure {
    Failure::Obstacle(Obstacle::Waiting(Cause::new(reason, message)))
}

fn ca_not_ready(why: impl std::fmt::Display) -> Failure {
    waiting(
        "CaNotReady",
        format!("the cluster's CA cannot be used: {why}"),
    )
}
