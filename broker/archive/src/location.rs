//! The configured address of a store, and the settings of its client.

use std::collections::BTreeMap;
use std::path::PathBuf;

use object_store::path::Path;
use reqwest::Url;

#[cfg(test)]
mod tests;

const FORMS: &str = "use s3://BUCKET/PATH, gs://BUCKET/PATH, az://CONTAINER/PATH or file:///FOLDER";
const NO_KEYS_HERE: &str =
    "it must contain no user, password, query or fragment; keys belong in the Secret";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    url: String,
    pub(crate) provider: Provider,
    /// Empty for a folder.
    pub(crate) bucket: String,
    /// The path in the bucket, or the folder.
    pub(crate) root: Path,
    pub(crate) endpoint: Option<Url>,
    pub(crate) region: Option<String>,
    /// `None` takes the keys from the environment.
    pub(crate) credentials_dir: Option<PathBuf>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) kms_key: Option<String>,
    pub(crate) has_workload_identity: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Provider {
    S3,
    Google,
    Azure,
    Folder,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid value {value} for {key}: {reason}")]
pub struct InvalidSetting {
    pub key: String,
    pub value: String,
    pub reason: String,
}

/// The settings below one prefix. An empty value counts as none.
struct Settings<'a> {
    all: &'a BTreeMap<String, String>,
    prefix: &'a str,
}

impl Location {
    /// Reads the keys below `prefix`: `url`, `endpoint`, `region`, `credentials.dir`, `ca.file`, `kms.key` and
    /// `workload.identity`. `None` if no URL is set.
    pub fn read(
        settings: &BTreeMap<String, String>,
        prefix: &str,
    ) -> Result<Option<Self>, InvalidSetting> {
        let all = settings;
        let settings = Settings { all, prefix };
        let Some(url) = settings.get("url") else {
            let others = ["endpoint", "credentials.dir", "ca.file", "kms.key"];
            let stray = others.into_iter().find(|key| settings.get(key).is_some());
            let reason = format!("it needs {prefix}url");
            return stray.map_or(Ok(None), |key| Err(settings.invalid(key, &reason)));
        };
        let (provider, bucket, root) = parts(url).map_err(|why| settings.invalid("url", why))?;
        let endpoint = settings.get("endpoint").map(endpoint).transpose();
        let location = Self {
            url: url.trim_end_matches('/').to_owned(),
            provider,
            bucket,
            root,
            endpoint: endpoint.map_err(|why| settings.invalid("endpoint", why))?,
            region: settings.get("region").map(str::to_owned),
            credentials_dir: settings.get("credentials.dir").map(PathBuf::from),
            ca_file: settings.get("ca.file").map(PathBuf::from),
            kms_key: settings.get("kms.key").map(str::to_owned),
            has_workload_identity: settings.flag("workload.identity")?,
        };
        match location.conflict() {
            Some((key, reason)) => Err(settings.invalid(key, reason)),
            None => Ok(Some(location)),
        }
    }

    /// The URL, and the endpoint if there is one.
    pub fn identity(&self) -> String {
        match self.endpoint_text() {
            Some(endpoint) => format!("{} at {endpoint}", self.url),
            None => self.url.clone(),
        }
    }

    pub(crate) fn endpoint_text(&self) -> Option<&str> {
        let endpoint = self.endpoint.as_ref()?;
        Some(endpoint.as_str().trim_end_matches('/'))
    }

    /// A key that cannot be obeyed, with the reason.
    fn conflict(&self) -> Option<(&'static str, &'static str)> {
        let is_plain = |endpoint: &Url| endpoint.scheme() == "http";
        let has_no_tls =
            self.provider == Provider::Folder || self.endpoint.as_ref().is_some_and(is_plain);
        if self.provider == Provider::Folder && self.endpoint.is_some() {
            return Some(("endpoint", "a folder has no endpoint"));
        }
        if self.ca_file.is_some() && has_no_tls {
            return Some(("ca.file", "a CA needs an https:// endpoint"));
        }
        if self.region.as_deref().is_some_and(|name| !is_name(name)) {
            return Some(("region", "use a name such as eu-central-1"));
        }
        let key = self.kms_key.as_ref()?;
        let reason = match self.provider {
            Provider::S3 if key.bytes().all(|byte| byte.is_ascii_graphic()) => return None,
            Provider::S3 => "use the id, the alias or the ARN of a key",
            Provider::Google => "only S3 takes a KMS key; make it the bucket's default key instead",
            Provider::Azure => {
                "only S3 takes a KMS key; give the container a default encryption scope instead"
            }
            Provider::Folder => {
                "only S3 takes a KMS key; put the folder on an encrypted volume instead"
            }
        };
        Some(("kms.key", reason))
    }
}

impl Settings<'_> {
    fn get(&self, suffix: &str) -> Option<&str> {
        let value = self.all.get(&format!("{}{suffix}", self.prefix))?.trim();
        (!value.is_empty()).then_some(value)
    }

    fn flag(&self, suffix: &str) -> Result<bool, InvalidSetting> {
        let value = self.get(suffix).unwrap_or("false").to_ascii_lowercase();
        let parsed = value.parse();
        parsed.map_err(|_| self.invalid(suffix, "use true or false"))
    }

    fn invalid(&self, suffix: &str, reason: &str) -> InvalidSetting {
        let value = self.get(suffix).unwrap_or_default();
        let may_have_secret = value.contains(['@', '?', '#']);
        InvalidSetting {
            key: format!("{}{suffix}", self.prefix),
            value: if may_have_secret { "[hidden]" } else { value }.to_owned(),
            reason: reason.to_owned(),
        }
    }
}

fn parts(text: &str) -> Result<(Provider, String, Path), &'static str> {
    let (scheme, rest) = text.split_once("://").ok_or(FORMS)?;
    let provider = match scheme {
        "s3" => Provider::S3,
        "gs" => Provider::Google,
        "az" => Provider::Azure,
        "file" => Provider::Folder,
        _ => return Err(FORMS),
    };
    let (bucket, path) = rest.split_once('/').unwrap_or((rest, ""));
    if bucket.contains('@') || rest.contains(['?', '#']) {
        return Err(NO_KEYS_HERE);
    }
    let root = Path::from_url_path(path);
    let root = root.map_err(|_| "its path has an empty part, a control character, `.` or `..`")?;
    match provider {
        Provider::Folder if !bucket.is_empty() || root.is_root() => {
            Err("a folder needs its whole path, as in file:///var/backups/millrace")
        }
        Provider::S3 | Provider::Google | Provider::Azure if !is_name(bucket) => Err(
            "a bucket's name has letters, digits, '.', '_' and '-'; a host and a port belong in the endpoint",
        ),
        _ => Ok((provider, bucket.to_owned(), root)),
    }
}

pub(crate) fn endpoint(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok();
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or("use an address such as https://minio.example:9000")?;
    if text.contains(['@', '?', '#']) {
        return Err(NO_KEYS_HERE);
    }
    Ok(url)
}

/// Whether the text can be a part of a host's name or of a path as it is.
pub(crate) fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.bytes().all(is_allowed)
}
