//! Reads the Secrets from which a user's credentials are made.
//!
//! A `User` names Secrets of its own namespace only. The cluster's CA Secrets are named by the cluster, and only their
//! certificates leave its namespace.

use crds::broker_cluster::{ADMIN_PORT, BrokerCluster};
use crds::user::User;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt};

use super::credentials::{self, Credentials};
use super::entries::{Endpoints, key};
use super::secret::value;
use crate::cluster::client_access::{
    self, CA_BUNDLE_KEY, CA_CERTIFICATE_KEY, CA_PRIVATE_KEY, ClientAccess,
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

    /// The credentials that follow `held`, and the addresses that go with them.
    pub(super) async fn next(
        &self,
        held: &Credentials,
        now: i64,
    ) -> Result<(Credentials, Endpoints), Failure> {
        let (user, access) = (self.user, client_access::of(self.cluster));
        let given = self.given_password().await?;
        let held_password = held.password.as_ref();
        let password =
            credentials::password(user, held_password, given, now, credentials::generate);
        let mut identity = None;
        if user.spec.authentication.has_certificate() {
            let authority = self.authority(&access).await?;
            let issued = credentials::identity(user, held.identity.as_ref(), &authority, now);
            identity = Some(issued.map_err(ca_not_ready)?);
        }
        let endpoints = self.endpoints(access).await?;
        Ok((Credentials { password, identity }, endpoints))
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

    async fn endpoints(&self, access: ClientAccess) -> Result<Endpoints, Failure> {
        let bundle = match &access.ca_bundle_secret {
            Some(name) => self.cluster_secret(name).await?,
            None => Secret::default(),
        };
        let [ca, admin_ca] = [CA_BUNDLE_KEY, key::ADMIN_CA].map(|key| {
            let pem = pki::certificates_only(&String::from_utf8_lossy(&value(&bundle, key)?));
            Some(pem).filter(|pem| !pem.is_empty())
        });
        let (spec, host) = (&self.cluster.spec, &access.host);
        let scheme = spec.security.as_ref().map_or("http", |_| "https");
        let management = spec.listeners.management.as_ref().map(|plain| {
            let security = spec.security.as_ref();
            security.map_or(plain.port, |security| security.ports.management)
        });
        let external = access.external.into_iter();
        Ok(Endpoints {
            kafka: access.kafka_bootstrap,
            mechanism: access.sasl_mechanism,
            kafka_by_certificate: access.kafka_certificate_bootstrap,
            amqp_host: host.clone(),
            amqp_port: access.amqp_port,
            admin_uri: format!("{scheme}://{host}:{ADMIN_PORT}"),
            management_uri: management.map(|port| format!("{scheme}://{host}:{port}")),
            external: external
                .filter_map(|listener| Some((listener.name, listener.protocol, listener.address?)))
                .collect(),
            admin_ca: admin_ca.filter(|admin_ca| Some(admin_ca) != ca.as_ref()),
            ca,
        })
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

pub(crate) fn no_certificates() -> Refusal {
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
