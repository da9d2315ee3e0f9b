//! The dead letter of a record that is too large for the shard of its queue. The queue never holds the message; its topic does.
//!
//! Only classic queues take a message of any size. Other queues would refuse it for ever, so their letter has no body.

use std::sync::Arc;

use amqp_wire::{Properties, Value};
use bytes::Bytes;
use machine::metadata::image::{Image, QueueKind};
use machine::routing;
use tokio::sync::Notify;

use super::fate::{self, Fate};
use super::{Dead, Publisher};
use crate::links::Links;
use crate::message::Message;
use crate::metrics::Metrics;

/// The header of a letter without its body, with the size of that body.
const OMITTED_BYTES: &str = "x-omitted-bytes";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Letter {
    Whole,
    WithoutBody,
    NoTarget,
}

/// Waits until the targets have confirmed the letter. `None` if the targets change meanwhile, or the broker stops.
pub(crate) async fn publish(
    links: &Arc<Links>,
    metrics: &Metrics,
    mut dead: Dead,
) -> Option<Letter> {
    let mut images = links.images()?;
    links.await_freshness().await.then_some(())?;
    let route = Dead {
        queue: dead.queue.clone(),
        exchange: dead.exchange.clone(),
        routing_key: dead.routing_key.clone(),
        message: dead.message.clone(),
        permit: None,
        ..dead
    };
    let letter = letter_for(&route, &links.image(), links);
    match letter {
        Letter::Whole => {}
        Letter::WithoutBody => omit_body(&mut dead.message),
        Letter::NoTarget => return Some(letter),
    }
    let settled = Arc::new(Notify::new());
    let notifier = settled.clone();
    let on_settled = Box::new(move |_| notifier.notify_one());
    let publisher = Publisher::start(links, metrics.clone(), on_settled, None);
    publisher.publish(dead);
    tokio::select! {
        biased;
        _ = images.wait_for(|image| letter_for(&route, image, links) != letter) => None,
        () = settled.notified() => Some(letter),
    }
}

fn letter_for(dead: &Dead, image: &Image, links: &Links) -> Letter {
    let routes = &mut routing::Cache::default();
    let Fate::To(targets, _) = fate::of(dead, image, routes, links.broker()) else {
        return Letter::NoTarget;
    };
    let later = targets.later.iter().flat_map(|later| &later.queues);
    let mut queues = targets.queues.iter().chain(later);
    if queues.all(|queue| matches!(queue.kind, QueueKind::Classic { .. })) {
        Letter::Whole
    } else {
        Letter::WithoutBody
    }
}

fn omit_body(message: &mut Message) {
    let bytes = i64::try_from(message.body.len()).unwrap_or(i64::MAX);
    let mut properties = Properties::parse(message.properties.clone()).unwrap_or_default();
    let headers = properties.headers.get_or_insert_default();
    headers.set(OMITTED_BYTES, Value::I64(bytes));
    message.properties = properties.to_bytes();
    message.body = Bytes::new();
    message.drop_protocol_metadata();
}
