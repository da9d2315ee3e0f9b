//! A client of a schema registry.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use api::client::Access;
use api::http::Trust;
use reqwest::{Method, StatusCode, Url};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::access::{self, Api, Endpoint, LOGIN_ADVICE, tls_advice, with_scheme};

/// Longer than the registry takes to give up.
const TIMEOUT: Duration = Duration::from_secs(40);
const PAGE: usize = 500;

pub(super) struct Registry {
    http: reqwest::Client,
    base: Url,
    access: Access,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Version {
    pub(super) subject: String,
    pub(super) version: i32,
    pub(super) id: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    guid: Option<String>,
    /// Absent: Avro.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) schema_type: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) references: Vec<Reference>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    metadata: Option<Value>,
    /// Kept so that an import refuses it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rule_set: Option<Value>,
    pub(super) schema: String,
    #[serde(default)]
    pub(super) deleted: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Reference {
    pub(super) name: String,
    pub(super) subject: String,
    pub(super) version: i32,
}

/// An error that the registry has answered.
#[derive(Debug, Deserialize)]
pub(super) struct Refused {
    error_code: u32,
    message: String,
}

impl Registry {
    /// Connects to nothing yet.
    pub(super) fn new(address: Option<String>, flags: &access::Flags) -> Result<Self> {
        let Endpoint {
            mut addresses,
            mut access,
        } = flags.endpoint_without_admin(Api::Registry, address.as_slice())?;
        let address = addresses.pop();
        let mut address = with_scheme(address.as_deref().unwrap_or("localhost:8081"), &access)?;
        if !address.contains("://") {
            address.insert_str(0, "http://");
        }
        let is_plain = |url: &Url| {
            matches!(url.scheme(), "http" | "https") && url.has_host() && url.username().is_empty()
        };
        let base = Url::parse(&address).ok().filter(is_plain);
        let base = base
            .context("--registry takes one address like http://localhost:8081, without a login")?;
        if base.scheme() == "https" && access.tls.trust == Trust::None {
            access.tls.trust = Trust::Public;
        }
        let http = api::http::builder(&access.tls)?
            .no_proxy()
            .timeout(TIMEOUT)
            .build()?;
        Ok(Self { http, base, access })
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: &[&str], query: &str) -> Result<T> {
        self.send(Method::GET, path, query, None).await
    }

    /// `None` where the registry answers 404.
    pub(super) async fn find<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &str,
    ) -> Result<Option<T>> {
        match self.get(path, query).await {
            Err(error)
                if error
                    .downcast_ref()
                    .is_some_and(|refused: &Refused| refused.error_code / 100 == 404) =>
            {
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    /// Registers the schema, or finds the version that has it already.
    pub(super) async fn register(&self, subject: &str, body: &Value) -> Result<Version> {
        let path = ["subjects", subject, "versions"];
        self.send::<Value>(Method::POST, &path, "", Some(body))
            .await?;
        // An older registry answers a registration with the id alone.
        self.send(Method::POST, &["subjects", subject], "", Some(body))
            .await
    }

    /// All pages of `/schemas`.
    pub(super) async fn schemas(&self, query: &str) -> Result<Vec<Version>> {
        let mut all = Vec::new();
        loop {
            let page: Vec<Version> = self
                .get(
                    &["schemas"],
                    &format!("{query}&offset={}&limit={PAGE}", all.len()),
                )
                .await?;
            let is_last = page.len() != PAGE;
            all.extend(page);
            if is_last {
                return Ok(all);
            }
        }
    }

    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &[&str],
        query: &str,
        body: Option<&Value>,
    ) -> Result<T> {
        // `Url` would drop these, and so name another subject.
        ensure!(
            !path.iter().any(|name| name.contains(['\t', '\n', '\r'])),
            "a subject cannot have a tab or a line break"
        );
        let mut url = self.base.clone();
        url.path_segments_mut()
            .map_err(|()| anyhow!("--registry has no host"))?
            .pop_if_empty()
            .extend(path);
        url.set_query(Some(query).filter(|query| !query.is_empty()));
        let mut request = self.http.request(method, url);
        if let Some(login) = &self.access.login {
            request = login.add_to(request);
        }
        if let Some(body) = body {
            request = request.json(body);
        }
        let response = request.send().await.map_err(|error| {
            let advice = tls_advice(&error).unwrap_or_else(|| {
                "give its address with --registry or MILLRACE_REGISTRY".to_owned()
            });
            anyhow!("no schema registry answers at {}: {advice}", self.base)
        })?;
        let (status, bytes) = (response.status(), response.bytes().await?);
        let foreign = || {
            format!(
                "{} has answered {status}, but not as a schema registry does",
                self.base
            )
        };
        match status {
            StatusCode::UNAUTHORIZED => Err(anyhow!(
                "the registry has refused the login; {LOGIN_ADVICE}"
            )),
            _ if status.is_success() => serde_json::from_slice(&bytes).with_context(foreign),
            _ => Err(serde_json::from_slice::<Refused>(&bytes)
                .with_context(foreign)?
                .into()),
        }
    }
}

impl std::fmt::Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Refused {}
