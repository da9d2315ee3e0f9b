//! The schema checks and contracts that a message meets on its way. The crate `contract` runs them.

use std::sync::Arc;

use crate::metadata::image::{Exchange, Queue, QueueKind, Vhost};
use crate::metadata::registry::name::topic_of;
use crate::policy::Matcher;
use crate::queue::InvalidArgument;
use crate::value::{Table, Value};

pub const CHECK: &str = "x-schema-check";
pub const MODE: &str = "x-schema-mode";
pub const SUBJECT: &str = "x-schema-subject";
pub const ARGUMENTS: [&str; 3] = [CHECK, MODE, SUBJECT];
/// The start of their names in a policy.
pub const SETTINGS: &str = "schema-";
/// The header that holds the version of a record's key.
pub const KEY_VERSION_HEADER: &str = "millrace.key.version.header";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Depth {
    Id,
    Payload,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaCheck {
    pub depth: Depth,
    pub observes: bool,
    /// `None` is `NAME-value`.
    pub subject: Option<String>,
}

/// An exchange or a queue with checks.
#[derive(Clone, Debug, PartialEq)]
pub struct Checked {
    /// `exchange` or `queue`.
    pub kind: &'static str,
    pub name: Arc<str>,
    pub schema: Option<SchemaCheck>,
    pub contracts: Vec<String>,
}

/// Whether a topic config turns a check on or changes one.
pub fn is_topic_key(key: &str) -> bool {
    key == KEY_VERSION_HEADER
        || ["millrace.schema.", "confluent.key.", "confluent.value."]
            .iter()
            .any(|start| key.starts_with(start))
}

/// The topic whose ACLs guard the subject that a topic's config names, unless that is the topic itself.
pub fn foreign_topic<'a>(topic: &str, key: &str, value: Option<&'a str>) -> Option<&'a str> {
    let subject = value.filter(|_| key == "millrace.schema.subject")?.trim();
    Some(topic_of(subject)).filter(|named| !named.is_empty() && *named != topic)
}

/// The topic whose ACLs guard the subject of the check that a queue or an exchange asks for.
pub fn guarding_topic(object: &str, arguments: &Table) -> Option<String> {
    let subject = SchemaCheck::of(arguments).ok()??.subject;
    Some(subject.map_or_else(
        || object.to_owned(),
        |subject| topic_of(&subject).to_owned(),
    ))
}

impl SchemaCheck {
    pub fn of(arguments: &Table) -> Result<Option<Self>, InvalidArgument> {
        let invalid = |name, reason| InvalidArgument { name, reason };
        let text = |name| match arguments.get(name) {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(text.as_str())),
            Some(_) => Err(invalid(name, "not a string")),
        };
        let depth = match text(CHECK)? {
            None | Some("none") => return Ok(None),
            Some("id") => Depth::Id,
            Some("payload") => Depth::Payload,
            Some(_) => return Err(invalid(CHECK, "expected none, id or payload")),
        };
        let observes = match text(MODE)? {
            None | Some("enforce") => false,
            Some("observe") => true,
            Some(_) => return Err(invalid(MODE, "expected enforce or observe")),
        };
        let subject = text(SUBJECT)?
            .filter(|subject| !subject.is_empty())
            .map(str::to_owned);
        Ok(Some(Self {
            depth,
            observes,
            subject,
        }))
    }
}

/// Finds the checks of the objects of one virtual host.
pub(super) struct Finder<'a> {
    pub(super) vhost: &'a Vhost,
    pub(super) policies: &'a mut Option<Matcher>,
    /// Whether a policy asks for a check, once that is known.
    pub(super) is_asked: &'a mut Option<bool>,
}

impl Finder<'_> {
    pub(super) fn exchange(mut self, exchange: &Exchange) -> Option<Checked> {
        let schema = match self.matcher() {
            Some(policies) => SchemaCheck::of(&policies.exchange_arguments(exchange)),
            None => SchemaCheck::of(&exchange.arguments),
        };
        checked(
            "exchange",
            &exchange.name,
            schema,
            self.vhost.contracts.by_exchange.get(&*exchange.name),
        )
    }

    pub(super) fn queue(mut self, queue: &Queue) -> Option<Checked> {
        let schema = match self.matcher() {
            Some(policies) => SchemaCheck::of(&policies.queue_arguments(queue)),
            None if queue.arguments.contains_key(CHECK) || queue.is_overridden(CHECK) => {
                SchemaCheck::of(&queue.own_arguments())
            }
            None => Ok(None),
        };
        checked(
            "queue",
            &queue.name,
            schema,
            self.vhost.contracts.by_queue.get(&*queue.name),
        )
    }

    /// Patterns are matched only where a policy may ask for a check.
    fn matcher(&mut self) -> Option<&Matcher> {
        let mut policies = self.vhost.policies.values();
        let is_asked = *self.is_asked.get_or_insert_with(|| {
            policies.any(|policy| {
                policy
                    .definition
                    .keys()
                    .any(|key| key.starts_with(SETTINGS))
            })
        });
        is_asked.then(|| {
            &*self
                .policies
                .get_or_insert_with(|| Matcher::new(self.vhost))
        })
    }
}

/// Invalid arguments were stored by a build that did not know them, and stay without effect.
fn checked(
    kind: &'static str,
    name: &Arc<str>,
    schema: Result<Option<SchemaCheck>, InvalidArgument>,
    contracts: Option<&Vec<String>>,
) -> Option<Checked> {
    let schema = schema.ok().flatten();
    (schema.is_some() || contracts.is_some()).then(|| Checked {
        kind,
        name: name.clone(),
        schema,
        contracts: contracts.cloned().unwrap_or_default(),
    })
}

impl super::Routed {
    /// The topics of the streams that the message reaches. Their checks are not part of the virtual host.
    pub fn topics(&self) -> impl Iterator<Item = model::TopicId> + '_ {
        let later = self.later.iter().flat_map(|later| &later.queues);
        self.queues
            .iter()
            .chain(later)
            .filter_map(|queue| match queue.kind {
                QueueKind::Stream { topic, .. } => Some(topic),
                _ => None,
            })
    }
}
