//! The only writer of the topic of retained messages. It keeps their sizes and expiries, and none of their payloads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use broker_coordinator::runtime::{Machine, Step, Ticket, Unreadable};
use broker_runtime::clock::wall_ms;
use bytes::Bytes;
use model::batch::Record;
use model::batch::txn::Producer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::fencing::{Token, Tokens};
use super::record;
use crate::scope::may_exist;

/// Tombstones that one sweep writes.
const TOMBSTONES_MAX: usize = 4_096;

/// The limits of each virtual host.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub(super) messages_max: u64,
    pub(super) bytes_max: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Write {
    pub(super) topic: String,
    /// An empty value deletes the retained message.
    #[serde(serialize_with = "to_base64", deserialize_with = "from_base64")]
    pub(super) value: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum Full {
    #[error(
        "the virtual host has its limit of {0} retained messages; delete some, or raise millrace.mqtt.retained.max"
    )]
    Messages(u64),
    #[error(
        "the retained messages of the virtual host would pass {0} bytes; delete some, or raise millrace.mqtt.retained.max.bytes"
    )]
    Bytes(u64),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    TakeToken {
        session: Arc<str>,
    },
    /// It has no token below level 11.
    Write {
        token: Option<Token>,
        writes: Vec<Write>,
    },
}

/// Untagged, because a broker of level 10 sends and expects the bare list of `Written`.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Reply {
    Written(Vec<Option<Full>>),
    Token(Token),
    /// The token does not hold, and nothing was written.
    Fenced,
}

pub(super) struct Coordinator {
    limits: Limits,
    metadata: broker_metadata::Handle,
    scopes: BTreeMap<Arc<str>, Usage>,
    tokens: Tokens,
}

/// The retained messages of one virtual host.
#[derive(Debug, Default)]
struct Usage {
    /// The size and the expiry of each.
    topics: BTreeMap<Arc<str>, (u64, Option<i64>)>,
    expiries: BTreeSet<(i64, Arc<str>)>,
    bytes: u64,
}

impl Usage {
    /// A message that is no larger than the one it replaces always has room.
    fn check(&self, topic: &str, bytes: u64, limits: Limits) -> Result<(), Full> {
        let before = self.topics.get(topic).map(|(bytes, _)| *bytes);
        let growth = bytes.saturating_sub(before.unwrap_or(0));
        if growth > 0 && before.is_none() && self.topics.len() as u64 >= limits.messages_max {
            return Err(Full::Messages(limits.messages_max));
        }
        if growth > 0 && self.bytes + growth > limits.bytes_max {
            return Err(Full::Bytes(limits.bytes_max));
        }
        Ok(())
    }

    /// Whether the topic had a message.
    fn set(&mut self, topic: &str, value: &Bytes) -> bool {
        let before = self.topics.remove_entry(topic);
        if let Some((topic, (bytes, expiry))) = &before {
            self.bytes -= bytes;
            expiry.inspect(|at_ms| {
                self.expiries.remove(&(*at_ms, topic.clone()));
            });
        }
        if let Some(message) = record::message(String::new(), value.clone()) {
            let topic = Arc::<str>::from(topic);
            self.bytes += value.len() as u64;
            self.expiries
                .extend(message.expires_at_ms.map(|at_ms| (at_ms, topic.clone())));
            self.topics
                .insert(topic, (value.len() as u64, message.expires_at_ms));
        }
        before.is_some()
    }

    /// A message that has expired, or any if the virtual host is deleted.
    fn next_obsolete(&self, scope_exists: bool, now_ms: i64) -> Option<Arc<str>> {
        match scope_exists {
            true => self
                .expiries
                .first()
                .filter(|(at_ms, _)| *at_ms <= now_ms)
                .map(|(_, topic)| topic.clone()),
            false => self.topics.keys().next().cloned(),
        }
    }
}

impl Machine for Coordinator {
    const TOPIC: &'static str = machine::metadata::MQTT_RETAINED_TOPIC;

    type Settings = (Limits, broker_metadata::Handle);
    /// The key of a command is the scope.
    type Command = Command;
    type Reply = Reply;

    fn new((limits, metadata): &Self::Settings) -> Self {
        Self {
            limits: *limits,
            metadata: metadata.clone(),
            scopes: BTreeMap::new(),
            tokens: Tokens::default(),
        }
    }

    fn load(&mut self, record: &Record, _: Option<Producer>) -> Result<(), Unreadable> {
        let key = record.key.as_deref().and_then(record::split_key);
        let (scope, topic) = key.ok_or("the record is no retained message")?;
        self.scopes
            .entry(scope.into())
            .or_default()
            .set(topic, &record.value.clone().unwrap_or_default());
        Ok(())
    }

    fn lead(&mut self, _: &mut Step<Self>) {}

    fn run(&mut self, scope: &Arc<str>, ticket: Ticket, command: Command, step: &mut Step<Self>) {
        let writes = match command {
            Command::TakeToken { session } => {
                return step.reply(ticket, Reply::Token(self.tokens.take(&session)));
            }
            Command::Write {
                token: Some(token), ..
            } if !self.tokens.holds(token) => {
                return step.reply(ticket, Reply::Fenced);
            }
            Command::Write { writes, .. } => writes,
        };
        let usage = self.scopes.entry(scope.clone()).or_default();
        let mut refusals = Vec::with_capacity(writes.len());
        for Write { topic, value } in writes {
            let refusal = usage.check(&topic, value.len() as u64, self.limits).err();
            if refusal.is_none() && (usage.set(&topic, &value) || !value.is_empty()) {
                step.write(
                    record::key(scope, &topic).as_bytes(),
                    (!value.is_empty()).then_some(&value),
                );
            }
            refusals.push(refusal);
        }
        step.reply(ticket, Reply::Written(refusals));
    }

    fn sweep(&mut self, step: &mut Step<Self>) {
        // Expiries are by the wall clock, which may have stepped back. Nothing expires in a restored cluster that is held.
        let now_ms = if step.image().is_restore_held() {
            i64::MIN
        } else {
            step.now_ms().min(wall_ms())
        };
        let mut written = 0;
        for (scope, usage) in &mut self.scopes {
            let exists = may_exist(&self.metadata, scope);
            while written < TOMBSTONES_MAX
                && let Some(topic) = usage.next_obsolete(exists, now_ms)
            {
                usage.set(&topic, &Bytes::new());
                step.write(record::key(scope, &topic).as_bytes(), None);
                written += 1;
            }
        }
        self.scopes.retain(|_, usage| !usage.topics.is_empty());
    }
}

fn to_base64<S: Serializer>(value: &Bytes, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_str(&BASE64_STANDARD.encode(value))
}

fn from_base64<'de, D: Deserializer<'de>>(from: D) -> Result<Bytes, D::Error> {
    let decoded = BASE64_STANDARD.decode(String::deserialize(from)?);
    decoded.map(Bytes::from).map_err(serde::de::Error::custom)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use broker_coordinator::runtime::{Options, Runtime};
    use machine::metadata::command::Command::{RegisterBroker, UnfenceBroker};
    use machine::metadata::feature::Levels;
    use machine::metadata::image::Image;
    use model::BrokerId;

    use super::*;
    use crate::message::Message;

    fn value(payload: &'static str, expires_at_ms: Option<i64>) -> Bytes {
        record::value(&Message {
            payload: payload.into(),
            expires_at_ms,
            ..Message::default()
        })
    }

    #[test]
    fn a_full_virtual_host_still_replaces_and_deletes() {
        let (mut usage, limits) = (
            Usage::default(),
            Limits {
                messages_max: 1,
                bytes_max: 10,
            },
        );
        usage.set("a", &value("1", None));
        assert_eq!(usage.check("b", 1, limits), Err(Full::Messages(1)));
        assert_eq!(usage.check("a", 11, limits), Err(Full::Bytes(10)));
        assert_eq!(
            [usage.check("a", 10, limits), usage.check("b", 0, limits)],
            [Ok(()), Ok(())]
        );
        usage.set("a", &value("", None));
        assert_eq!((usage.bytes, usage.check("b", 10, limits)), (0, Ok(())));
    }

    #[test]
    fn each_reply_decodes_and_written_keeps_its_released_form() {
        let written = Reply::Written(vec![None, Some(Full::Messages(1))]);
        let released = r#"[null,{"Messages":1}]"#;
        assert_eq!(
            serde_json::to_string(&written).ok().as_deref(),
            Some(released)
        );
        for reply in [
            written,
            Reply::Token(Tokens::default().take("a")),
            Reply::Fenced,
        ] {
            let decoded = serde_json::to_vec(&reply).and_then(|json| serde_json::from_slice(&json));
            assert_eq!(decoded.ok(), Some(reply));
        }
    }

    fn image_with_a_broker() -> Image {
        let (mut image, id) = (Image::genesis(), BrokerId(0));
        let register = RegisterBroker {
            id,
            levels: Levels::BUILD,
            incarnation: uuid::Uuid::nil(),
            endpoints: Vec::new(),
            rack: None,
            last_life: None,
            previous_epoch: None,
        };
        image.apply(register, 0, 1);
        let epoch = image.brokers[&id].epoch;
        image.apply(UnfenceBroker { id, epoch }, 0, 2);
        image
    }

    #[tokio::test]
    async fn a_write_under_an_earlier_token_changes_nothing() {
        let metadata = broker_metadata::Handle::in_memory(BrokerId(0), image_with_a_broker());
        let limits = Limits {
            messages_max: 1,
            bytes_max: 100,
        };
        let options = Options {
            partitions: 1,
            replication_factor: 1,
            topic_configs: Vec::new(),
            append_timeout: Duration::from_secs(60),
            sweep_every: Duration::from_secs(3_600),
        };
        let runtime =
            Runtime::<Coordinator>::in_memory((limits, metadata.clone()), options, metadata).await;
        let ask = async |command| runtime.submit(&"scope".into(), command).await.ok();
        let take = async || match ask(Command::TakeToken {
            session: "a".into(),
        })
        .await
        {
            Some(Reply::Token(token)) => Some(token),
            other => panic!("{other:?}"),
        };
        let write = |token, topic: &str| Command::Write {
            token,
            writes: vec![Write {
                topic: topic.into(),
                value: value("1", None),
            }],
        };
        let (earlier, latest) = (take().await, take().await);
        assert_eq!(ask(write(earlier, "late")).await, Some(Reply::Fenced));
        // The only place is still free.
        assert_eq!(
            ask(write(latest, "new")).await,
            Some(Reply::Written(vec![None]))
        );
    }

    #[test]
    fn the_expiry_of_a_replaced_message_deletes_nothing() {
        let mut usage = Usage::default();
        usage.set("a", &value("old", Some(5)));
        assert_eq!(usage.next_obsolete(true, 5).as_deref(), Some("a"));
        usage.set("a", &value("new", None));
        assert_eq!(usage.next_obsolete(true, 5), None);
        assert_eq!(usage.next_obsolete(false, 5).as_deref(), Some("a"));
    }
}
