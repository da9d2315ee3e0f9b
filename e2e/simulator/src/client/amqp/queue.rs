//! Declares queues, subscribes to them, and waits for confirms.

use std::ops::RangeInclusive;

use amqp_wire::method::{Method, basic, confirm, queue};
use amqp_wire::{Table, Value};
use simulated_os::{time, trace};

use super::{Connection, Error, Event};
use crate::check::{self, ensure};
use crate::client::back_off;
use crate::cluster::Cluster;

const CONSUMER_TAG: &str = "consumer";

/// The queue in the admin API.
pub(crate) fn path(name: &str) -> String {
    format!("/v1/vhosts/%2F/queues/{name}")
}

/// The strings, integers and booleans of a JSON object. A null is left out.
pub(crate) fn table(object: &serde_json::Value) -> Table {
    let entries = object.as_object().into_iter().flatten();
    let entries = entries.filter_map(|(name, value)| {
        let value = match value {
            serde_json::Value::String(text) => text.clone().into(),
            serde_json::Value::Bool(is_set) => Value::Bool(*is_set),
            number => Value::I64(number.as_i64()?),
        };
        Some((name.as_str().into(), value))
    });
    Table(entries.collect())
}

/// Waits until the durable queue exists.
pub(crate) async fn declare(cluster: &Cluster, name: &str, arguments: &serde_json::Value) {
    let declare = queue::Declare {
        queue: name.into(),
        durable: true,
        arguments: table(arguments),
        ..Default::default()
    };
    while let Err(error) = Connection::open(cluster).await.call(declare.clone()).await {
        trace::note("amqp", format_args!("declaring {name} ends with {error}"));
        back_off().await;
    }
    let shown = declare.arguments.0.iter();
    let shown = shown.map(|(name, _)| format!("{name}={}", arguments[name.as_str()]));
    let shown = Vec::from_iter(shown).join(" ");
    trace::note("amqp", format_args!("{name} is declared with {shown}"));
}

impl Connection {
    /// The ready messages, by a passive declare.
    pub(crate) async fn depth(&mut self, name: &str) -> Result<u64, Error> {
        let declare = queue::Declare {
            queue: name.into(),
            passive: true,
            ..Default::default()
        };
        match self.call(declare).await? {
            Method::Queue(queue::Method::DeclareOk(answer)) => Ok(answer.message_count.into()),
            other => {
                check::fail("an answer has a request", other.name());
                Err(Error::Lost)
            }
        }
    }

    pub(crate) async fn consume(
        &mut self,
        name: &str,
        prefetch: u16,
        arguments: Table,
    ) -> Result<(), Error> {
        let qos = basic::Qos {
            prefetch_count: prefetch,
            ..Default::default()
        };
        self.call(qos).await?;
        let consume = basic::Consume {
            queue: name.into(),
            consumer_tag: CONSUMER_TAG.into(),
            arguments,
            ..Default::default()
        };
        self.call(consume).await.map(drop)
    }

    pub(crate) async fn cancel(&mut self) -> Result<(), Error> {
        let cancel = basic::Cancel {
            consumer_tag: CONSUMER_TAG.into(),
            no_wait: false,
        };
        self.call(cancel).await.map(drop)
    }

    /// The message, if there is one, becomes an event.
    pub(crate) async fn get(&mut self, name: &str) -> Result<(), Error> {
        let get = basic::Get {
            queue: name.into(),
            ..Default::default()
        };
        self.call(get).await.map(drop)
    }

    pub(crate) fn ack(&self, delivery_tag: u64) {
        self.send(basic::Ack {
            delivery_tag,
            multiple: false,
        });
    }

    /// Returns when this broker knows the queue, and so must route to it.
    pub(crate) async fn begin_publishing(&mut self, name: &str) -> Result<(), Error> {
        self.depth(name).await?;
        self.call(confirm::Select::default()).await.map(drop)
    }

    /// Calls `answered` with each of the tags, and whether it has an ack.
    pub(crate) async fn await_confirms(
        &mut self,
        tags: RangeInclusive<u64>,
        mut answered: impl FnMut(u64, bool),
    ) -> Result<(), Error> {
        let (mut open, deadline) = (Vec::from_iter(tags), time::now() + self.timeout);
        while !open.is_empty() {
            let event = self.next_event(deadline).await?.ok_or(Error::TimedOut)?;
            let Event::Confirmed {
                tag,
                is_multiple,
                is_ack,
            } = event
            else {
                let detail = format_args!("broker {} has returned a message", self.broker);
                check::fail("a message for an existing queue is routed", detail);
                return Err(Error::Lost);
            };
            ensure!(
                open.contains(&tag),
                "a publish gets one confirm",
                "broker {} answers {tag}, and {open:?} wait",
                self.broker
            );
            open.extract_if(.., |open| *open == tag || (is_multiple && *open < tag))
                .for_each(|tag| answered(tag, is_ack));
        }
        Ok(())
    }
}
