//! The object stores of a local cluster. A store may be a relative folder, and directories stand for its Secrets.

use std::collections::BTreeMap;
use std::io;
use std::path::{Component, Path, PathBuf};

use crds::broker_cluster::BrokerClusterSpec;
use operator::cluster::store_config::{self, FOLDER_SCHEME};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

use super::Error;
use super::private::{self, Directory};

/// In the data directory.
const SECRETS: &str = "object-store";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'_')
    .remove(b'.');

/// The files of each Secret, by the name of its folder.
pub(super) type Secrets = BTreeMap<&'static str, BTreeMap<String, String>>;

/// Lines for the properties file of each broker.
pub(super) fn properties(spec: Option<&BrokerClusterSpec>, data: &Path) -> String {
    let Some(spec) = spec else {
        return String::new();
    };
    let (secrets, working) = (data.join(SECRETS), working_directory());
    let secrets = secrets.display().to_string();
    let keys = store_config::properties(spec, &secrets, |url| absolute_url(url, &working));
    let lines = keys.iter().map(|(key, value)| format!("{key}={value}\n"));
    lines.collect()
}

/// Replaces the Secrets of the last start, and creates the folder that the cluster writes to.
pub(super) fn prepare(
    spec: Option<&BrokerClusterSpec>,
    secrets: &Secrets,
    data: &Path,
) -> Result<(), Error> {
    let path = data.join(SECRETS);
    for name in store_config::FOLDERS.into_iter().flatten() {
        let path = path.join(name);
        if let Err(source) = std::fs::remove_dir_all(&path)
            && source.kind() != io::ErrorKind::NotFound
        {
            return Err(Error::Write { path, source });
        }
    }
    let own = spec.and_then(|spec| spec.object_store.as_ref());
    let own = own.and_then(|store| folder(&store.url, &working_directory()));
    write(&path, secrets, own).map_err(Error::Store)
}

fn write(path: &Path, secrets: &Secrets, own: Option<PathBuf>) -> Result<(), private::Error> {
    for (folder, files) in secrets {
        let directory = Directory::open(path.join(folder))?;
        for (name, text) in files {
            directory.write(name, text)?;
        }
    }
    own.map(Directory::open).transpose().map(drop)
}

fn working_directory() -> PathBuf {
    std::env::current_dir().unwrap_or_else(|_| PathBuf::from("/"))
}

/// The absolute path of a `file://` URL, without `.` and `..`. The brokers take no other.
fn folder(url: &str, working: &Path) -> Option<PathBuf> {
    let mut path = PathBuf::new();
    for part in working.join(url.strip_prefix(FOLDER_SCHEME)?).components() {
        if part == Component::ParentDir {
            path.pop();
        } else {
            path.push(part);
        }
    }
    Some(path)
}

fn absolute_url(url: &str, working: &Path) -> String {
    let Some(path) = folder(url, working) else {
        return url.to_owned();
    };
    let escaped = percent_encode(path.as_os_str().as_encoded_bytes(), ESCAPED);
    format!("{FOLDER_SCHEME}{escaped}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_is_relative_to_the_working_directory() {
        for (given, expected) in [
            ("file://backups", "file:///home/a%20b/backups"),
            ("file://./x/../50%/", "file:///home/a%20b/50%25"),
            ("file://../backups", "file:///home/backups"),
            ("file:///var/backups", "file:///var/backups"),
            ("s3://acme/main", "s3://acme/main"),
        ] {
            assert_eq!(absolute_url(given, Path::new("/home/a b")), expected);
        }
    }
}
