//! A contract as it is declared, and the rules that it can break by itself.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::super::topic;

const ITEMS_MAX: usize = 100;
const TEXT_BYTES_MAX: usize = 255;
const NAME_BYTES_MAX: usize = 63;
const KEEP_MS: std::ops::RangeInclusive<i64> = 1_000..=3_650 * 86_400_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Contract {
    pub name: String,
    /// Of its exchanges and queues, and of the queues of its consumers.
    pub vhost: String,
    pub topics: Vec<String>,
    pub exchanges: Vec<String>,
    pub queues: Vec<String>,
    /// Publishes that break the contract are only counted. Ledgers still refuse them.
    pub observe: bool,
    /// Empty allows every source.
    pub source_prefixes: Vec<String>,
    /// Empty allows every type.
    pub types: Vec<String>,
    /// Attributes that an envelope may lack: `subject`, `occurredAt`.
    pub optional: Vec<String>,
    /// The registry's subject for the data of events.
    pub subject: Option<String>,
    pub consumers: Vec<Consumer>,
}

/// With neither a queue nor a group, the consumer uses HTTP.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Consumer {
    pub name: String,
    pub result_version: u32,
    pub accepts: Vec<i32>,
    pub reads: Vec<String>,
    pub queue: Option<String>,
    pub group: Option<Group>,
    pub external: bool,
    pub refuse_renamed: bool,
    pub keep_ms: i64,
    pub receipts_max: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {
    pub id: String,
    pub from: String,
    pub inbox: String,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {reason}")]
pub struct Invalid {
    pub field: &'static str,
    pub reason: String,
}

impl Contract {
    pub fn consumer(&self, id: &str) -> Option<&Consumer> {
        let (name, version) = id.rsplit_once('@')?;
        let number: u32 = version
            .parse()
            .ok()
            .filter(|_| !version.starts_with(['0', '+']))?;
        self.consumers
            .iter()
            .find(|consumer| consumer.name == name && consumer.result_version == number)
    }

    pub fn check(&self) -> Result<(), Invalid> {
        let lists = [
            ("name", std::slice::from_ref(&self.name)),
            ("vhost", std::slice::from_ref(&self.vhost)),
            ("subject", self.subject.as_slice()),
            ("topics", &self.topics),
            ("exchanges", &self.exchanges),
            ("queues", &self.queues),
            ("source_prefixes", &self.source_prefixes),
            ("types", &self.types),
        ];
        for (field, texts) in lists {
            check_texts(texts).map_err(|reason| Invalid { field, reason })?;
        }
        // The name is part of a reason, which is a header and a label of a metric.
        if !self
            .name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
        {
            return Err(Invalid {
                field: "name",
                reason: "a contract's name has only letters, digits, '.', '-' and '_'".to_owned(),
            });
        }
        if self.optional.len() > 2
            || self
                .optional
                .iter()
                .any(|name| name != "subject" && name != "occurredAt")
        {
            return Err(Invalid {
                field: "optional",
                reason: "only subject and occurredAt can be optional".to_owned(),
            });
        }
        self.check_consumers().map_err(|reason| Invalid {
            field: "consumers",
            reason,
        })
    }

    fn check_consumers(&self) -> Result<(), String> {
        if self.consumers.len() > ITEMS_MAX {
            return Err(format!("a contract has at most {ITEMS_MAX} consumers"));
        }
        let (mut ids, mut queues) = (BTreeSet::new(), BTreeSet::new());
        for consumer in &self.consumers {
            consumer.check()?;
            let id = consumer.id();
            if consumer
                .queue
                .as_ref()
                .is_some_and(|queue| !queues.insert(queue))
            {
                return Err(format!(
                    "{id}: another consumer reads its queue; give each consumer its own queue"
                ));
            }
            if !consumer.reads.is_empty() && self.subject.is_none() {
                return Err(format!(
                    "{id}: reads can only be checked against a subject; name one, or leave reads out"
                ));
            }
            if !ids.insert(id.clone()) {
                return Err(format!("{id} is listed twice"));
            }
        }
        Ok(())
    }
}

impl Consumer {
    pub fn id(&self) -> String {
        format!("{}@{}", self.name, self.result_version)
    }

    /// The queue that keeps refused events and holds the ledger.
    pub fn refused_queue(id: &str) -> String {
        format!("{id}.refused")
    }

    pub fn journal_topic(&self) -> String {
        format!("ledger.{}.{}", self.name, self.result_version)
    }

    fn check(&self) -> Result<(), String> {
        let is_plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        if !(1..=NAME_BYTES_MAX).contains(&self.name.len()) || !self.name.bytes().all(is_plain) {
            return Err(format!(
                "a consumer's name has 1 to {NAME_BYTES_MAX} lower-case letters, digits and hyphens"
            ));
        }
        let refuse = |reason: &str| Err(format!("{}: {reason}", self.id()));
        let group = self.group.as_ref();
        let names: Vec<String> = self
            .queue
            .iter()
            .chain(group.map(|group| &group.id))
            .cloned()
            .collect();
        if let Err(reason) = check_texts(&self.reads).and_then(|()| check_texts(&names)) {
            return refuse(&reason);
        }
        if let Some(Err(refusal)) = group.map(|group| {
            topic::check_name(&group.from).and_then(|()| topic::check_name(&group.inbox))
        }) {
            return refuse(&refusal.to_string());
        }
        if self.result_version == 0 || self.accepts.iter().any(|version| *version < 1) {
            return refuse("versions count from 1");
        }
        if !(1..=ITEMS_MAX).contains(&self.accepts.len()) {
            return refuse(&format!("accepts needs 1 to {ITEMS_MAX} schema versions"));
        }
        if !KEEP_MS.contains(&self.keep_ms) || self.receipts_max == 0 {
            return refuse(
                "receipts are kept for 1 second to 10 years, and there is room for at least one",
            );
        }
        match (group, &self.queue) {
            (Some(_), Some(_)) => refuse("a consumer reads a queue or a group's inbox, not both"),
            (Some(_), _) if self.external => refuse(
                "a group reads records again after a crash; use a queue or HTTP for an external effect",
            ),
            (Some(group), _) if group.inbox.starts_with("__") => {
                refuse("names that begin with '__' belong to the cluster")
            }
            (_, Some(queue)) if queue.ends_with(".refused") => {
                refuse("the name of its queue must not end in '.refused'")
            }
            _ => Ok(()),
        }
    }
}

fn check_texts(texts: &[String]) -> Result<(), String> {
    let is_fit = |text: &String| {
        (1..=TEXT_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control)
    };
    if texts.len() > ITEMS_MAX || !texts.iter().all(is_fit) {
        return Err(format!(
            "a list has at most {ITEMS_MAX} items, and a name 1 to {TEXT_BYTES_MAX} bytes without control characters"
        ));
    }
    Ok(())
}
