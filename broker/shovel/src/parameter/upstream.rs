//! The keys of federation upstreams and of their sets.

use std::time::Duration;

use machine::value::{Table, Value};

use super::PAUSED;
use super::fields::{Endpoint, Fields, as_table};

const MEMBERS_MAX: usize = 256;
const RECONNECT_DELAY_MIN: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Upstream {
    pub(crate) endpoint: Endpoint,
    pub(crate) options: Options,
}

/// The keys that a member of a set may override.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Options {
    pub(crate) prefetch: u16,
    pub(crate) reconnect_delay: Duration,
    pub(crate) trusts_user_id: bool,
    pub(crate) consumer_tag: Option<String>,
    pub(crate) max_hops: i64,
    /// These three are arguments of a federated exchange's queue at the upstream.
    pub(crate) expires_ms: Option<i64>,
    pub(crate) message_ttl_ms: Option<i64>,
    pub(crate) queue_type: &'static str,
    pub(crate) cleans_up: bool,
}

impl Upstream {
    pub(crate) fn read(name: &str, table: &Table) -> Result<Self, String> {
        let mut fields = Fields::new(name, table);
        fields.flag(PAUSED)?;
        Ok(Self {
            endpoint: fields.endpoint("uri", "ca-certificate")?,
            options: Options::read(fields)?,
        })
    }
}

impl Options {
    fn read(mut fields: Fields<'_>) -> Result<Self, String> {
        // The catalog reads the first two. The others change nothing here.
        fields.text("exchange")?;
        fields.text("queue")?;
        fields.ack_mode()?;
        fields.text("ha-policy")?;
        fields.flag("bind-nowait")?;
        fields.choice("channel-use-mode", &["multiple", "single"])?;
        let cleanup = fields.choice("resource-cleanup-mode", &["default", "never"])?;
        let queue_type = fields.choice("queue-type", &["classic", "quorum"])?;
        let options = Self {
            prefetch: fields.prefetch("prefetch-count")?,
            reconnect_delay: fields.reconnect_delay()?.max(RECONNECT_DELAY_MIN),
            trusts_user_id: fields.flag("trust-user-id")?,
            consumer_tag: fields.name("consumer-tag")?,
            max_hops: fields.number("max-hops", 1)?.unwrap_or(1),
            expires_ms: fields.number("expires", 1)?,
            message_ttl_ms: fields.number("message-ttl", 0)?,
            queue_type: queue_type.unwrap_or("classic"),
            cleans_up: cleanup != Some("never"),
        };
        fields.finish()?;
        Ok(options)
    }
}

pub(super) fn check_set(name: &str, given: &Value) -> Result<Vec<Table>, String> {
    if name == "all" {
        return Err("the set 'all' always has every upstream; choose another name".to_owned());
    }
    let members = match given {
        Value::Array(members) if members.len() <= MEMBERS_MAX => members,
        _ => {
            return Err(format!(
                "{name} should be a list of at most {MEMBERS_MAX} upstreams"
            ));
        }
    };
    let check = |member: &Value| {
        let table =
            as_table(member).ok_or_else(|| format!("{name} should be a list of objects"))?;
        let mut fields = Fields::new(name, &table);
        if fields.name("upstream")?.is_none() {
            return Err(format!("Key \"upstream\" not found in {name}"));
        }
        Options::read(fields)?;
        Ok(table)
    };
    members.iter().map(check).collect()
}

/// The upstreams of a stored set, each with the keys that the set overrides.
pub(crate) fn members(set: &Value) -> Vec<(String, Table)> {
    let member = |member: &Value| {
        let mut overrides = as_table(member)?;
        overrides.retain(|_, value| *value != Value::Void);
        // A set must not start an upstream that a link has imported paused.
        overrides.retain(|key, value| key != PAUSED || *value == Value::Bool(true));
        match overrides.remove("upstream")? {
            Value::String(name) => Some((name, overrides)),
            _ => None,
        }
    };
    match set {
        Value::Array(members) => members.iter().filter_map(member).collect(),
        _ => Vec::new(),
    }
}
