//! The topic aliases of a connection, in both directions.

use std::collections::BTreeMap;

use mqtt_wire::{Reason, Violation};

use crate::names;

pub(super) struct Aliases {
    of_client: BTreeMap<u16, Box<str>>,
    of_client_max: u16,
    /// The first topics that are sent keep their aliases, as in RabbitMQ.
    of_broker: BTreeMap<Box<str>, u16>,
    of_broker_max: u16,
}

impl Aliases {
    pub(super) fn new(broker_max: u16, client_max: u16) -> Self {
        Self {
            of_client: BTreeMap::new(),
            of_client_max: broker_max,
            of_broker: BTreeMap::new(),
            of_broker_max: broker_max.min(client_max),
        }
    }

    /// The topic of a client's PUBLISH.
    pub(super) fn resolve(&mut self, topic: &str, alias: Option<u16>) -> Result<String, Violation> {
        if topic.len() > names::BYTES_MAX {
            let text = format!(
                "a topic of {} bytes is longer than the limit of {}",
                topic.len(),
                names::BYTES_MAX
            );
            return Err(Violation::new(Reason::TOPIC_NAME_INVALID, text));
        }
        match alias {
            None => Ok(topic.to_owned()),
            Some(alias) if alias > self.of_client_max => {
                let text = format!(
                    "topic alias {alias} is above the maximum of {}",
                    self.of_client_max
                );
                Err(Violation::new(Reason::TOPIC_ALIAS_INVALID, text))
            }
            Some(alias) if topic.is_empty() => self
                .of_client
                .get(&alias)
                .map(ToString::to_string)
                .ok_or_else(|| {
                    Violation::new(
                        Reason::PROTOCOL_ERROR,
                        format!("topic alias {alias} has no topic yet; send both together first"),
                    )
                }),
            Some(alias) => {
                self.of_client.insert(alias, topic.into());
                Ok(topic.to_owned())
            }
        }
    }

    /// The topic and the alias of a PUBLISH to the client. A new alias counts after [`Self::sent`].
    pub(super) fn shorten<'a>(&self, topic: &'a str) -> (&'a str, Option<u16>) {
        match self.of_broker.get(topic) {
            Some(alias) => ("", Some(*alias)),
            None => (
                topic,
                u16::try_from(self.of_broker.len() + 1)
                    .ok()
                    .filter(|next| *next <= self.of_broker_max),
            ),
        }
    }

    pub(super) fn sent(&mut self, topic: &str, alias: Option<u16>) {
        if let Some(alias) = alias.filter(|_| !topic.is_empty()) {
            self.of_broker.insert(topic.into(), alias);
        }
    }
}
