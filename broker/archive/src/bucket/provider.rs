//! Makes the library's client for each kind of store.

use std::sync::Arc;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::local::LocalFileSystem;
use object_store::prefix::PrefixStore;
use object_store::{BackoffConfig, ObjectStore, RetryConfig};

use super::health::Health;
use super::keys::{Keys, Login};
use super::transport::Transport;
use crate::location::Provider;
use crate::{Error, Location};

/// Enough for a store that sheds load. Through a longer outage it is the caller that tries again, with newer data.
const RETRIES: RetryConfig = RetryConfig {
    backoff: BackoffConfig {
        init_backoff: Duration::from_millis(50),
        max_backoff: Duration::from_secs(2),
        base: 3.0,
    },
    max_retries: 10,
    retry_timeout: Duration::from_secs(30),
};

/// The variables that EKS and ECS put into the environment of a workload.
const AWS_IDENTITY: [&str; 8] = [
    "AWS_REGION",
    "AWS_ROLE_ARN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_ENDPOINT_URL_STS",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
];
/// The variables that AKS puts there.
const AZURE_IDENTITY: [&str; 4] = [
    "AZURE_CLIENT_ID",
    "AZURE_TENANT_ID",
    "AZURE_AUTHORITY_HOST",
    "AZURE_FEDERATED_TOKEN_FILE",
];

type Built = object_store::Result<Arc<dyn ObjectStore>>;

pub(super) fn folder(location: &Location) -> Arc<dyn ObjectStore> {
    rooted(LocalFileSystem::new().with_fsync(true), location)
}

pub(super) fn cloud(
    location: &Location,
    keys: &Keys,
    has_checksums: bool,
    health: &Arc<Health>,
) -> Result<Arc<dyn ObjectStore>, Error> {
    let transport = Transport::new(location, keys.ca_pem.as_deref(), Arc::clone(health))?;
    let built = match location.provider {
        Provider::S3 => s3(location, keys, has_checksums, transport),
        Provider::Google => google(location, keys, transport),
        Provider::Azure => azure(location, keys, transport),
        Provider::Folder => Ok(folder(location)),
    };
    // The library's message may quote the keys.
    built.map_err(|_| {
        Error::new(format!(
            "the keys of the object store {} are malformed: store them exactly as the provider gave them",
            location.identity()
        ))
    })
}

fn s3(location: &Location, keys: &Keys, has_checksums: bool, transport: Transport) -> Built {
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(&location.bucket)
        .with_http_connector(transport)
        .with_retry(RETRIES);
    if let Login::S3 { id, secret, token } = &keys.login {
        builder = builder
            .with_access_key_id(id.expose())
            .with_secret_access_key(secret.expose());
        if let Some(token) = token {
            builder = builder.with_token(token.expose());
        }
    } else {
        for (key, value) in environment::<AmazonS3ConfigKey>(&AWS_IDENTITY) {
            builder = builder.with_config(key, value);
        }
    }
    if let Some(region) = &keys.place {
        builder = builder.with_region(region);
    }
    if let Some(endpoint) = location.endpoint_text() {
        builder = builder.with_endpoint(endpoint);
    }
    if let Some(key) = &location.kms_key {
        builder = builder.with_sse_kms_encryption(key);
    }
    // Object Lock demands a checksum. The signature needs this digest anyway.
    if has_checksums {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    Ok(rooted(builder.build()?, location))
}

fn google(location: &Location, keys: &Keys, transport: Transport) -> Built {
    // A bulk delete would be the only request to Google's JSON API, which an endpoint may not serve.
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(&location.bucket)
        .with_disable_bulk_delete(true)
        .with_http_connector(transport)
        .with_retry(RETRIES);
    if let Login::Google(key) = &keys.login {
        builder = builder.with_service_account_key(key.expose());
    }
    if let Some(endpoint) = location.endpoint_text() {
        builder = builder.with_base_url(endpoint);
    }
    Ok(rooted(builder.build()?, location))
}

fn azure(location: &Location, keys: &Keys, transport: Transport) -> Built {
    let mut builder = MicrosoftAzureBuilder::new()
        .with_account(keys.place.clone().unwrap_or_default())
        .with_container_name(&location.bucket)
        .with_http_connector(transport)
        .with_retry(RETRIES);
    if let Some(endpoint) = &keys.azure_endpoint {
        builder = builder.with_endpoint(endpoint.as_str().trim_end_matches('/').to_owned());
    }
    let builder = match &keys.login {
        Login::AzureKey(key) => builder.with_access_key(key.expose()),
        Login::AzureSas(token) => builder.with_config(AzureConfigKey::SasKey, token.expose()),
        Login::AzureClient { tenant, id, secret } => {
            builder.with_client_secret_authorization(id.expose(), secret.expose(), tenant.expose())
        }
        _ => environment::<AzureConfigKey>(&AZURE_IDENTITY)
            .fold(builder, |builder, (key, value)| {
                builder.with_config(key, value)
            }),
    };
    Ok(rooted(builder.build()?, location))
}

/// Those of the variables that are set, as the library's keys.
fn environment<K: std::str::FromStr>(names: &[&str]) -> impl Iterator<Item = (K, String)> {
    names.iter().filter_map(|name| {
        let key = name.to_ascii_lowercase().parse().ok()?;
        Some((key, std::env::var(name).ok()?))
    })
}

fn rooted(store: impl ObjectStore, location: &Location) -> Arc<dyn ObjectStore> {
    Arc::new(PrefixStore::new(store, location.root.clone()))
}
