//! The credentials of a store, from the files of a mounted Secret or from the environment.
//!
//! The library asks an instance metadata address whenever it has no keys. Only [`Login::Workload`] lets it come to that.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use api::secret::Secret;
use reqwest::Url;

use crate::location::{self, Provider, is_name};
use crate::{Error, Location};

#[cfg(test)]
mod tests;

const FILE_BYTES_MAX: u64 = 1 << 20;
const FILES_MAX: usize = 64;

// The names of each value. Case and punctuation do not matter. Only those with a provider's prefix count in the environment.
const S3_ID: &[&str] = &["AWS_ACCESS_KEY_ID", "ACCESS_KEY_ID", "ACCESS_KEY"];
const S3_SECRET: &[&str] = &[
    "AWS_SECRET_ACCESS_KEY",
    "SECRET_ACCESS_KEY",
    "ACCESS_SECRET_KEY",
    "SECRET_KEY",
];
const S3_TOKEN: &[&str] = &["AWS_SESSION_TOKEN", "SESSION_TOKEN", "ACCESS_SESSION_TOKEN"];
const S3_REGION: &[&str] = &["AWS_REGION", "AWS_DEFAULT_REGION"];
const AZURE_ACCOUNT: &[&str] = &[
    "AZURE_STORAGE_ACCOUNT_NAME",
    "AZURE_STORAGE_ACCOUNT",
    "ACCOUNT_NAME",
];
const AZURE_KEY: &[&str] = &[
    "AZURE_STORAGE_ACCOUNT_KEY",
    "AZURE_STORAGE_ACCESS_KEY",
    "AZURE_STORAGE_KEY",
    "ACCOUNT_KEY",
];
const AZURE_SAS: &[&str] = &[
    "AZURE_STORAGE_SAS_TOKEN",
    "AZURE_STORAGE_SAS_KEY",
    "SHARED_ACCESS_SIGNATURE",
];
const AZURE_CONNECTION: &[&str] = &["AZURE_STORAGE_CONNECTION_STRING", "CONNECTION_STRING"];
const GOOGLE_KEY: &str = "GOOGLE_SERVICE_ACCOUNT_KEY";
/// In the environment, the path of the key.
const GOOGLE_KEY_FILE: &str = "GOOGLE_APPLICATION_CREDENTIALS";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Keys {
    pub(super) login: Login,
    /// Azure's storage account, or S3's region.
    pub(super) place: Option<String>,
    /// `None` is the account in the public cloud.
    pub(super) azure_endpoint: Option<Url>,
    pub(super) ca_pem: Option<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Login {
    S3 {
        id: Secret,
        secret: Secret,
        token: Option<Secret>,
    },
    /// A service account's key, in JSON.
    Google(Secret),
    AzureKey(Secret),
    AzureSas(Secret),
    AzureClient {
        tenant: Secret,
        id: Secret,
        secret: Secret,
    },
    Workload,
}

/// Values by their [`plain`] names.
#[derive(Default)]
struct Values(BTreeMap<String, Secret>);

impl Keys {
    pub(super) fn read(location: &Location) -> Result<Self, Error> {
        let store = location.identity();
        let unreadable = |what: &str, path: &Path, error: io::Error| {
            Error::new(format!(
                "the {what} of the object store {store} cannot be read from {} ({error}): check that the Secret exists and is mounted",
                path.display()
            ))
        };
        let values = match &location.credentials_dir {
            Some(folder) => {
                Values::of_folder(folder).map_err(|error| unreadable("keys", folder, error))?
            }
            None => Values::of_environment(),
        };
        let ca_file = location.ca_file.as_deref();
        let ca_pem = ca_file.map(|file| text(file).map_err(|error| unreadable("CA", file, error)));
        Self::of(location, values, ca_pem.transpose()?)
    }

    fn of(location: &Location, mut values: Values, ca_pem: Option<String>) -> Result<Self, Error> {
        values.split_connection_string();
        let store = location.identity();
        let azure_endpoint = azure_endpoint(location, &values)?;
        let (login, wanted, place) = match location.provider {
            Provider::S3 | Provider::Folder => (
                values.s3(),
                "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
                region(location, &values),
            ),
            Provider::Google => (values.google(), "a service account's key in JSON", None),
            Provider::Azure => (
                values.azure(),
                "AZURE_STORAGE_ACCOUNT_NAME with AZURE_STORAGE_ACCOUNT_KEY or AZURE_STORAGE_SAS_TOKEN",
                account(azure_endpoint.as_ref(), &values),
            ),
        };
        let workload = location.has_workload_identity.then_some(Login::Workload);
        let Some(login) = login.or(workload) else {
            let has_secret = location.credentials_dir.is_some();
            let source = if has_secret { "Secret" } else { "environment" };
            return Err(Error::new(format!(
                "the {source} has no keys for the object store {store}: give {wanted}, or turn workload identity on"
            )));
        };
        if location.provider == Provider::Azure && !place.as_deref().is_some_and(is_name) {
            return Err(Error::new(format!(
                "the object store {store} has no storage account: give AZURE_STORAGE_ACCOUNT_NAME, or the endpoint https://ACCOUNT.blob.core.windows.net"
            )));
        }
        Ok(Self {
            login,
            place: place.filter(|name| is_name(name)),
            azure_endpoint,
            ca_pem,
        })
    }
}

impl Values {
    /// Kubernetes keeps its own entries under names that begin with a dot.
    fn of_folder(folder: &Path) -> io::Result<Self> {
        let mut values = Self::default();
        for entry in fs::read_dir(folder)?.take(FILES_MAX) {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if !name.starts_with('.') && entry.path().is_file() {
                values.insert(&name, &text(&entry.path())?);
            }
        }
        Ok(values)
    }

    fn of_environment() -> Self {
        let mut values = Self::default();
        for (name, value) in std::env::vars_os() {
            let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
            if name == GOOGLE_KEY_FILE {
                values.insert(&name, &text(Path::new(&*value)).unwrap_or_default());
            } else if name.starts_with("AWS_") || name.starts_with("AZURE_") || name == GOOGLE_KEY {
                values.insert(&name, &value);
            }
        }
        values
    }

    fn insert(&mut self, name: &str, value: &str) {
        let value = value.trim();
        if !value.is_empty() {
            self.0.insert(plain(name), Secret::new(value));
        }
    }

    /// The library puts values into headers unchecked, so one with a line break or a space counts as none.
    fn get(&self, names: &[&str]) -> Option<Secret> {
        let value = names.iter().find_map(|name| self.0.get(&plain(name)))?;
        let is_usable = value.expose().bytes().all(|byte| byte.is_ascii_graphic());
        is_usable.then(|| value.clone())
    }

    fn split_connection_string(&mut self) {
        let Some(connection) = self.get(AZURE_CONNECTION) else {
            return;
        };
        let pairs = connection.expose().split(';');
        for (name, value) in pairs.filter_map(|pair| pair.split_once('=')) {
            self.insert(name, value);
        }
    }

    fn s3(&self) -> Option<Login> {
        Some(Login::S3 {
            id: self.get(S3_ID)?,
            secret: self.get(S3_SECRET)?,
            token: self.get(S3_TOKEN),
        })
    }

    /// The key's file has no usual name.
    fn google(&self) -> Option<Login> {
        let is_key = |text: &str| text.starts_with('{') && text.contains("\"private_key\"");
        let key = self.0.values().find(|value| is_key(value.expose()));
        key.cloned().map(Login::Google)
    }

    fn azure(&self) -> Option<Login> {
        let client = || {
            Some(Login::AzureClient {
                tenant: self.get(&["AZURE_TENANT_ID"])?,
                id: self.get(&["AZURE_CLIENT_ID"])?,
                secret: self.get(&["AZURE_CLIENT_SECRET"])?,
            })
        };
        let key = self.get(AZURE_KEY).map(Login::AzureKey);
        key.or_else(|| self.get(AZURE_SAS).map(Login::AzureSas))
            .or_else(client)
    }
}

fn region(location: &Location, values: &Values) -> Option<String> {
    let given = || Some(values.get(S3_REGION)?.expose().to_owned());
    location.region.clone().or_else(given)
}

/// The configured endpoint, or else that of a connection string.
fn azure_endpoint(location: &Location, values: &Values) -> Result<Option<Url>, Error> {
    if location.provider != Provider::Azure {
        return Ok(None);
    }
    if location.endpoint.is_some() {
        return Ok(location.endpoint.clone());
    }
    let of_suffix = || {
        let (account, suffix) = (values.get(AZURE_ACCOUNT)?, values.get(&["EndpointSuffix"])?);
        Some(format!(
            "https://{}.blob.{}",
            account.expose(),
            suffix.expose()
        ))
    };
    let given = values.get(&["BlobEndpoint"]);
    let text = given.map(|url| url.expose().to_owned()).or_else(of_suffix);
    let endpoint = text.as_deref().map(location::endpoint).transpose();
    endpoint.map_err(|_| {
        Error::new(format!(
            "the connection string of the object store {} has no valid address: correct its BlobEndpoint, or its AccountName and EndpointSuffix",
            location.identity()
        ))
    })
}

fn account(endpoint: Option<&Url>, values: &Values) -> Option<String> {
    let given = values.get(AZURE_ACCOUNT);
    let of_endpoint = || Some(endpoint?.domain()?.split_once(".blob.")?.0);
    let name = given.as_ref().map(Secret::expose).or_else(of_endpoint);
    name.map(str::to_owned)
}

fn plain(name: &str) -> String {
    let letters = name.chars().filter(char::is_ascii_alphanumeric);
    letters.map(|c| c.to_ascii_lowercase()).collect()
}

fn text(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    let file = File::open(path)?;
    file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
