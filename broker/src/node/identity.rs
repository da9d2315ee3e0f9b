//! Whose data directory this is: a file drawn once, checked at each start, so that a broker never
//! runs on another one's data or another cluster's.

use std::io;
use std::path::{Path, PathBuf};

use broker_metadata::directory_text;
use uuid::Uuid;

use crate::Config;

pub(super) const FILE: &str = "broker.properties";
/// What Kafka's tools read of a directory: `kafka-metadata-quorum` looks up the directory id of a voter.
/// Written for them only.
const KAFKA_FILE: &str = "meta.properties";

/// What the directory says about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Identity {
    /// Drawn when the directory was made; a broker that lost its disk has another.
    pub(super) incarnation: Uuid,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Mismatch {
    #[error(
        "cannot read or write {path}: {source}; check that the directory is writable by this user"
    )]
    Unusable { path: PathBuf, source: io::Error },
    #[error(
        "{0} is damaged; restore it from a copy. If this is the right directory and there is no copy, remove only that file: the broker keeps its other files, and rejoins as one that has lost data"
    )]
    Damaged(PathBuf),
    #[error("{}", api::foreign_directory::message(key, found, configured))]
    Other {
        key: &'static str,
        found: String,
        configured: String,
    },
}

/// Begins the last line: what is before it, summed up.
const SEAL: &str = "seal=";

fn seal(text: &str) -> String {
    let sum = crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, text.as_bytes());
    format!("{sum:08x}\n")
}

impl Identity {
    /// Gives the directory a new id.
    pub(super) fn renew(dir: &Path, config: &Config) -> io::Result<Self> {
        let identity = Self {
            incarnation: Uuid::new_v4(),
        };
        identity.write(dir, config)?;
        identity.tell_tools(dir, config)?;
        Ok(identity)
    }

    /// Reads the file, or makes it in a new directory. A damaged one is written again if [`KAFKA_FILE`] confirms the
    /// configuration and the `recorded` id.
    pub(super) fn open(
        dir: &Path,
        config: &Config,
        recorded: Option<Uuid>,
    ) -> Result<Self, Mismatch> {
        let path = dir.join(FILE);
        let unusable = |source| Mismatch::Unusable {
            path: path.clone(),
            source,
        };
        let identity = match std::fs::read(&path) {
            Ok(bytes) => match (
                Self::check(&path, &String::from_utf8_lossy(&bytes), config),
                recorded,
            ) {
                (Err(Mismatch::Damaged(_)), Some(incarnation))
                    if (Self { incarnation }).is_told(dir, config) =>
                {
                    tracing::error!(path = %path.display(), "the file is damaged, and is written again; check the disk");
                    let identity = Self { incarnation };
                    identity.write(dir, config).map_err(unusable)?;
                    Ok(identity)
                }
                (checked, _) => checked,
            },
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let identity = Self {
                    incarnation: Uuid::new_v4(),
                };
                identity.write(dir, config).map_err(unusable)?;
                Ok(identity)
            }
            Err(error) => Err(unusable(error)),
        }?;
        identity.tell_tools(dir, config).map_err(unusable)?;
        Ok(identity)
    }

    fn for_tools(&self, config: &Config) -> String {
        format!(
            "version=1\ncluster.id={}\nnode.id={}\ndirectory.id={}\n",
            config.cluster_id,
            config.node_id,
            directory_text(self.incarnation)
        )
    }

    fn is_told(&self, dir: &Path, config: &Config) -> bool {
        std::fs::read_to_string(dir.join(KAFKA_FILE))
            .is_ok_and(|written| written == self.for_tools(config))
    }

    fn tell_tools(&self, dir: &Path, config: &Config) -> io::Result<()> {
        if self.is_told(dir, config) {
            return Ok(());
        }
        let (path, text) = (dir.join(KAFKA_FILE), self.for_tools(config));
        let temporary = dir.join(format!("{KAFKA_FILE}.temporary"));
        std::fs::write(&temporary, text)?;
        std::fs::rename(&temporary, path)
    }

    fn check(path: &Path, text: &str, config: &Config) -> Result<Self, Mismatch> {
        let (text, sealed) = match text.rsplit_once(SEAL) {
            Some((text, sealed)) => (text, Some(sealed)),
            None => (text, None),
        };
        if sealed.is_some_and(|sealed| sealed != seal(text)) {
            return Err(Mismatch::Damaged(path.to_owned()));
        }
        let value = |key: &str| {
            text.lines()
                .filter_map(|line| line.split_once('='))
                .find(|(name, _)| *name == key)
                .map(|(_, value)| value)
                .ok_or_else(|| Mismatch::Damaged(path.to_owned()))
        };
        let expected = [
            ("cluster.id", config.cluster_id.clone()),
            ("node.id", config.node_id.to_string()),
        ];
        for (key, configured) in expected {
            let found = value(key)?;
            if found != configured {
                return Err(Mismatch::Other {
                    key,
                    found: found.to_owned(),
                    configured,
                });
            }
        }
        let incarnation = value("incarnation")?
            .parse()
            .map_err(|_| Mismatch::Damaged(path.to_owned()))?;
        Ok(Self { incarnation })
    }

    fn write(&self, dir: &Path, config: &Config) -> io::Result<()> {
        let text = format!(
            "cluster.id={}\nnode.id={}\nincarnation={}\n",
            config.cluster_id, config.node_id, self.incarnation
        );
        let sealed = format!("{text}{SEAL}{}", seal(&text));
        durable::replace(&dir.join(FILE), sealed.as_bytes())
    }
}
