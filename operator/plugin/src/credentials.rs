//! Finds a login in the Secrets that the Kubernetes user may read. It stays in memory.

use anyhow::{Context as _, Result};
use api::client::{Access, Login};
use crds::broker_cluster::RestorePhase;
use crds::user::{Tag, User};
use k8s_openapi::api::core::v1::Secret;
use kube::api::ListParams;
use serde::Serialize;

use super::{Cluster, Service, answer, is_hidden};
use operator::Parsed;
use operator::cluster::client_access::ca_secret;
use operator::cluster::security_config::needs_admin_login;
use operator::credential_key as key;

/// The tags that let a user into each API, the most powerful first.
const ADMIN_TAGS: &[Tag] = &[Tag::Administrator, Tag::Editor, Tag::Monitoring];
const MANAGEMENT_TAGS: &[Tag] = &[
    Tag::Administrator,
    Tag::Policymaker,
    Tag::Monitoring,
    Tag::Management,
];

/// A `User` with a password.
#[derive(Debug, Serialize)]
pub struct Account {
    pub user: String,
    pub secret: String,
    #[serde(skip)]
    is_administrator: bool,
}

impl Cluster {
    /// The users of the cluster's namespace that may use `service`, the most powerful first.
    pub async fn accounts(&self, service: Service) -> Result<Vec<Account>> {
        let users = match answer(self.api::<Parsed<User>>().list(&ListParams::default())).await {
            Err(error) if is_hidden(&error) => return Ok(Vec::new()),
            listed => listed.context("cannot list the Users")?.items,
        };
        let tags = match service {
            Service::Management => MANAGEMENT_TAGS,
            _ => ADMIN_TAGS,
        };
        let mut ranked: Vec<_> = (users.iter().filter_map(Parsed::valid))
            .filter(|user| self.has_user(user) && user.spec.authentication.has_password())
            .filter_map(|user| Some((tags.iter().position(|t| user.spec.tags.contains(t))?, user)))
            .collect();
        ranked.sort_by_key(|(rank, _)| *rank);
        let accounts = ranked.into_iter().map(|(rank, user)| Account {
            user: user.broker_name().to_owned(),
            secret: user.secret_name(),
            is_administrator: rank == 0,
        });
        Ok(accounts.collect())
    }

    /// Whether a `User` of the cluster's namespace names this cluster, and the operator has created or adopted it.
    fn has_user(&self, user: &User) -> bool {
        let named = &user.spec.cluster_ref;
        named.name == self.name
            && named.namespace_or(&self.namespace) == self.namespace
            && (user.status.as_ref()).is_some_and(|status| status.origin.is_some())
    }

    /// A standby accepts only certificates. The `User`s of a former primary still have their origin.
    fn lacks_users(&self) -> bool {
        use RestorePhase::{Copying, Following, Preparing};
        let status = self.object.status.as_ref();
        let restore = status.and_then(|of| of.restore.as_ref());
        restore.is_some_and(|of| matches!(of.phase, Preparing | Copying | Following))
    }

    /// Finding no login is no error, because the user may give one with flags.
    pub(super) async fn log_in(&self, service: Service, access: &mut Access) -> Result<()> {
        let needs_login = match service {
            Service::Admin => needs_admin_login(&self.object.spec),
            Service::Management => true,
            _ => self.object.spec.security.is_some(),
        };
        if !needs_login {
            return Ok(());
        }
        let accounts = match service == Service::Admin && self.lacks_users() {
            true => Vec::new(),
            false => self.accounts(service).await?,
        };
        let (administrators, others) =
            accounts.split_at(accounts.partition_point(|a| a.is_administrator));
        access.login = self.first_login(administrators).await?;
        if access.login.is_none()
            && service == Service::Admin
            && let Some(ca) = self.secret(&ca_secret(&self.name)).await?
        {
            let identity = operator::cluster::issue_plugin_credentials(&ca);
            access.tls.identity = Some(identity.context("cannot use the cluster's CA")?);
        } else if access.login.is_none() {
            access.login = self.first_login(others).await?;
        }
        Ok(())
    }

    async fn first_login(&self, accounts: &[Account]) -> Result<Option<Login>> {
        for account in accounts {
            let secret = self.secret(&account.secret).await?;
            let password = secret.and_then(|secret| secret.data?.remove(key::PASSWORD));
            if let Some(password) = password.and_then(|bytes| String::from_utf8(bytes.0).ok()) {
                let (user, password) = (account.user.clone(), api::secret::Secret::new(password));
                return Ok(Some(Login::Password { user, password }));
            }
        }
        Ok(None)
    }

    async fn secret(&self, name: &str) -> Result<Option<Secret>> {
        match answer(self.api().get_opt(name)).await {
            Err(error) if is_hidden(&error) => Ok(None),
            read => read.with_context(|| format!("cannot read the Secret {name}")),
        }
    }
}
