//! Reads and writes Secrets by name. The operator never lists them.

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client, ResourceExt};

use super::file::Files;
use crate::cluster::ownership;
use crate::error::{Doing, Error};

/// A Secret of the cluster, which may not exist yet.
pub(super) struct Stored {
    api: Api<Secret>,
    name: String,
    secret: Option<Secret>,
}

impl Stored {
    /// # Errors
    /// Also a Secret of that name that has another owner.
    pub(super) async fn read(
        client: &Client,
        namespace: &str,
        cluster: &str,
        name: String,
    ) -> Result<Self, Error> {
        let api: Api<Secret> = Api::namespaced(client.clone(), namespace);
        let secret = api.get_opt(&name).await.doing("read a Secret")?;
        if let Some(secret) = &secret {
            ownership::check(cluster, "Secret", &secret.metadata)?;
        }
        Ok(Self { api, name, secret })
    }

    pub(super) fn files(&self) -> Option<Files> {
        self.secret.as_ref().map(files)
    }

    pub(super) fn version(&self) -> String {
        let version = self.secret.as_ref().and_then(ResourceExt::resource_version);
        version.unwrap_or_default()
    }

    /// Returns whether it had to write. The API server refuses the write if the Secret has changed since it was read.
    pub(super) async fn write(&mut self, own: &ObjectMeta, wanted: &Files) -> Result<bool, Error> {
        let mut secret = self.secret.clone().unwrap_or_default();
        secret.metadata.name = Some(self.name.clone());
        let owners = &own.owner_references;
        secret.metadata.owner_references.clone_from(owners);
        let labels = own.labels.clone().unwrap_or_default();
        secret.labels_mut().extend(labels);
        let bytes = |text: &String| ByteString(text.clone().into_bytes());
        secret.data = Some(wanted.iter().map(|(k, v)| (k.clone(), bytes(v))).collect());
        let params = PostParams::default();
        let written = match &self.secret {
            Some(before) if *before == secret => return Ok(false),
            Some(_) => self.api.replace(&self.name, &params, &secret).await,
            None => self.api.create(&params, &secret).await,
        };
        self.secret = Some(written.doing("write a Secret")?);
        Ok(true)
    }
}

/// Returns the contents of a Secret that the spec names.
pub(super) async fn given(
    client: &Client,
    namespace: &str,
    name: &str,
) -> Result<Option<Files>, Error> {
    let api: Api<Secret> = Api::namespaced(client.clone(), namespace);
    let secret = api.get_opt(name).await.doing("read a Secret")?;
    Ok(secret.as_ref().map(files))
}

pub(super) fn files(secret: &Secret) -> Files {
    let text = |bytes: &ByteString| String::from_utf8_lossy(&bytes.0).into_owned();
    let data = secret.data.iter().flatten();
    data.map(|(key, value)| (key.clone(), text(value)))
        .collect()
}
