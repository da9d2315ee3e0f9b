//! Finds the management API of the cluster that the user means.

use anyhow::{Context as _, Result, ensure};
use api::client::{Access, Login};
use api::port;
use api::secret::Secret;
use reqwest::Url;

use super::{Connection, Target};
use crate::access::{Api, Endpoint, has_login, is_loopback, with_scheme};
use crate::verb::amqpctl::Management;

const ADVICE: &str = "give the management API's address with --management or MILLRACE_MANAGEMENT";

#[derive(clap::Args, Debug)]
pub(in crate::verb) struct ManagementAddress {
    /// Address of the management API, which may have a user and a password [default: found from --admin]
    #[arg(
        long,
        global = true,
        value_name = "URL",
        env = "MILLRACE_MANAGEMENT",
        hide_env_values = true
    )]
    management: Option<String>,
}

impl ManagementAddress {
    pub(in crate::verb) async fn open(&self, target: &Target) -> Result<Management> {
        target
            .connection
            .management(self.management.as_slice())
            .await
    }
}

impl Connection {
    /// The default address is used only if nothing names a cluster.
    pub(in crate::verb) async fn management(&self, given: &[String]) -> Result<Management> {
        let Endpoint { addresses, access } =
            self.access.endpoint(Api::Management, given, &self.admin)?;
        let Some(address) = addresses.first() else {
            return self.derive(access).await;
        };
        let management = client(&url(address, &access)?, access)?;
        // A user of the management API need not have access to the admin API.
        if !self.admin.is_empty()
            && let Ok(cluster) = self.admin()?.cluster().await
        {
            check_cluster(&management, &cluster.cluster_id).await?;
        }
        Ok(management)
    }

    /// Brokers do not advertise their management port. The defaults, local mode and `millrace forward` all have it at the
    /// same distance from the admin port, so that port is tried and must show the same cluster id.
    async fn derive(&self, access: Access) -> Result<Management> {
        let admin = self.access.endpoint(Api::Admin, &self.admin, &[])?;
        let Some((first, others)) = admin.addresses.split_first() else {
            return Management::new(None, access);
        };
        let id = self.admin()?.cluster().await?.cluster_id;
        let attempt = async |address: &str| {
            let mut url = url(address, &admin.access)?;
            let has_secret = access.login.is_some() || url.password().is_some();
            ensure!(
                !has_secret || url.scheme() == "https",
                "without TLS, a login goes only to an address that you name; {ADVICE}"
            );
            let port = url
                .port()
                .and_then(|admin| admin.checked_add(port::MANAGEMENT - port::ADMIN));
            url.set_port(Some(port.context(ADVICE)?))
                .ok()
                .context(ADVICE)?;
            let management = client(&url, access.clone())?;
            check_cluster(&management, &id).await?;
            Ok(management)
        };
        let mut found = attempt(first).await;
        for address in others {
            if found.is_err() {
                found = attempt(address).await;
            }
        }
        found
    }
}

async fn check_cluster(management: &Management, id: &str) -> Result<()> {
    let answer = management.find(&["cluster-name"]).await?;
    ensure!(
        answer.is_some_and(|answer| answer["name"] == id),
        "{} belongs to another cluster than the admin address; {ADVICE}",
        management.origin()
    );
    Ok(())
}

fn url(address: &str, access: &Access) -> Result<Url> {
    let address = with_scheme(address, access)?;
    let scheme = if address.contains("://") {
        ""
    } else {
        "http://"
    };
    Url::parse(&format!("{scheme}{address}"))
        .context("--management takes one address like http://localhost:15672")
}

/// Without a login, the user on loopback is `guest`.
fn client(url: &Url, mut access: Access) -> Result<Management> {
    if !has_login(&access) && url.username().is_empty() && url.host_str().is_some_and(is_loopback) {
        access.login = Some(Login::Password {
            user: "guest".to_owned(),
            password: Secret::new("guest"),
        });
    }
    Management::new(Some(url.as_str()), access)
}
