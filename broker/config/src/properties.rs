//! Typed reads from the keys of a properties file.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use model::BrokerId;

use super::{Problem, Voter};

/// Typed reads; each failure names the key, the value and what would be right.
pub struct Settings<'a>(pub &'a BTreeMap<String, String>);

impl Settings<'_> {
    pub(super) fn optional(&self, key: &str) -> Option<&str> {
        self.0
            .get(key)
            .map(String::as_str)
            .filter(|v| !v.is_empty())
    }

    pub(super) fn required(&self, key: &'static str, example: &str) -> Result<&str, Problem> {
        self.optional(key).ok_or_else(|| Problem::Missing {
            key,
            example: example.to_owned(),
        })
    }

    pub(super) fn node_id(&self) -> Result<BrokerId, Problem> {
        let value = self.required("node.id", "0")?;
        match value.parse::<i32>() {
            Ok(id @ 0..) => Ok(BrokerId(id)),
            _ => Err(invalid(
                "node.id",
                value,
                format!("give a whole number from 0 to {}", i32::MAX),
            )),
        }
    }

    pub(super) fn cluster_id(&self) -> Result<String, Problem> {
        let id = self.optional("cluster.id");
        id.map(str::to_owned).ok_or(Problem::NoClusterId)
    }

    pub(super) fn log_dir(&self) -> Result<PathBuf, Problem> {
        let value = self.required("log.dirs", "/var/lib/millrace")?;
        if value.contains(',') {
            let reason = "one directory is supported; name one";
            return Err(invalid("log.dirs", value, reason.into()));
        }
        Ok(value.into())
    }

    pub fn millis(&self, key: &str, default: u64) -> Result<Duration, Problem> {
        self.unsigned(key, default, "milliseconds")
            .map(Duration::from_millis)
    }

    pub fn bytes(&self, key: &str, default: usize) -> Result<usize, Problem> {
        let bytes = self.unsigned(key, default as u64, "bytes")?;
        usize::try_from(bytes)
            .map_err(|_| invalid(key, &bytes.to_string(), "it is too large".into()))
    }

    pub fn count<T: TryFrom<u64>>(&self, key: &str, default: u64) -> Result<T, Problem> {
        let count = self.unsigned(key, default, "them")?;
        T::try_from(count).map_err(|_| invalid(key, &count.to_string(), "it is too large".into()))
    }

    fn unsigned(&self, key: &str, default: u64, unit: &str) -> Result<u64, Problem> {
        let Some(value) = self.optional(key) else {
            return Ok(default);
        };
        match value.parse() {
            Ok(0) | Err(_) => Err(invalid(
                key,
                value,
                format!("give a positive number of {unit}"),
            )),
            Ok(number) => Ok(number),
        }
    }

    /// `example` is shown when the key is missing.
    pub(super) fn voters(&self, example: &str) -> Result<Vec<Voter>, Problem> {
        let key = "controller.quorum.voters";
        let value = self.required(key, example)?;
        let voters = peers(key, value)?;
        if voters.len().is_multiple_of(2) {
            let reason =
                "an even number of voters survives no more failures than one fewer; name 1, 3 or 5";
            return Err(invalid(key, value, reason.into()));
        }
        Ok(voters)
    }

    /// Empty when the key is not given.
    pub(super) fn brokers(&self) -> Result<Vec<Voter>, Problem> {
        let key = "millrace.cluster.brokers";
        self.optional(key)
            .map_or_else(|| Ok(Vec::new()), |value| peers(key, value))
    }
}

/// A list of `ID@host:port`, sorted by id.
fn peers(key: &str, value: &str) -> Result<Vec<Voter>, Problem> {
    let mut voters: Vec<Voter> = Vec::new();
    for item in value.split(',') {
        let voter = voter(item.trim())
            .ok_or_else(|| invalid(key, value, format!("'{item}' is not ID@host:port")))?;
        if voters.iter().any(|v| v.id == voter.id) {
            return Err(invalid(key, value, format!("id {} occurs twice", voter.id)));
        }
        voters.push(voter);
    }
    voters.sort_by_key(|v| v.id);
    Ok(voters)
}

/// Copies Kafka's older keys to the ones that replaced them, where those are not given.
pub(super) fn resolve_aliases(settings: &mut BTreeMap<String, String>) {
    for (alias, key) in [("broker.id", "node.id"), ("log.dir", "log.dirs")] {
        let given = Settings(settings);
        // Kafka's `broker.id=-1` means that no id is given.
        let value = given.optional(alias).filter(|value| *value != "-1");
        if let (None, Some(value)) = (given.optional(key), value) {
            let value = value.to_owned();
            settings.insert(key.to_owned(), value);
        }
    }
}

pub(super) fn invalid(key: &str, value: &str, reason: String) -> Problem {
    Problem::Value {
        key: key.to_owned(),
        value: value.to_owned(),
        reason,
    }
}

fn voter(text: &str) -> Option<Voter> {
    let (id, address) = text.split_once('@')?;
    let id: i32 = id.parse().ok().filter(|id| *id >= 0)?;
    let (host, port) = host_and_port(address)?;
    Some(Voter {
        id: BrokerId(id),
        host,
        port,
    })
}

/// `host:port` or `[v6]:port`; an empty host stands for every address.
pub(super) fn host_and_port(address: &str) -> Option<(String, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let host = host
        .strip_prefix('[')
        .and_then(|h| h.strip_suffix(']'))
        .unwrap_or(host);
    Some((host.to_owned(), port.parse().ok()?))
}
