//! The routing tester. It builds the message that a client would publish, and shows it to the router and to the checks.

use std::collections::BTreeSet;

use amqp_wire::{Properties, ShortStr};
use api::admin::{Destination, ErrorBody, RouteCheck, RouteStep, RouteTest, RouteTrace};
use broker_contract::{Gate, Parts};
use broker_queue::Message;
use broker_queue::ledger::with_parts;
use broker_queue_store::values;
use machine::metadata::image::{self, Image, Queue, QueueKind};
use machine::routing::trace::{Step, Trace};
use machine::routing::{Publish, Routed};
use machine::value::{Table, Value};
use uuid::Uuid;

use crate::{Browser, error, payload};

/// The properties of a message fit one frame.
const PROPERTIES_BYTES_MAX: usize = 128 << 10;

impl Browser {
    pub async fn route(&self, vhost: String, test: RouteTest) -> Result<RouteTrace, ErrorBody> {
        let browser = self.clone();
        self.compute(move || browser.trace(&vhost, test)).await?
    }

    fn trace(&self, vhost: &str, test: RouteTest) -> Result<RouteTrace, ErrorBody> {
        let image = self.metadata.image();
        let vhost = image
            .vhosts
            .get(vhost)
            .ok_or_else(|| error::not_found("virtual host", vhost))?;
        short("routing_key", &test.routing_key)?;
        let headers = headers(&test)?;
        let properties = properties(&test, &headers)?;
        let body = payload::bytes("body", test.body)?;
        let refused = |why| {
            Ok(RouteTrace {
                refusal: Some(why),
                ..RouteTrace::default()
            })
        };
        if vhost
            .exchanges
            .get(&*test.exchange)
            .is_some_and(|exchange| exchange.internal)
        {
            return refused("the exchange is internal, so clients cannot publish to it".to_owned());
        }
        let keys = match keys(&test.routing_key, &headers) {
            Ok(keys) => keys,
            Err(why) => return refused(why),
        };
        let publish = Publish {
            keys: &keys,
            headers: &|| headers.clone(),
            property: &|property| values::property(&properties, property),
            broker: self.metadata.this_broker(),
            random: &|| Uuid::new_v4().as_u64_pair().0,
        };
        let trace = Trace::of(vhost, &test.exchange, &publish)
            .map_err(|_| error::not_found("exchange", &test.exchange))?;
        let checks = match body {
            None => self.verdicts(&image, &trace.routed, None),
            Some(body) => {
                let message = Message {
                    routing_key: test.routing_key.as_str().into(),
                    properties: properties.to_bytes(),
                    body,
                    ..Message::default()
                };
                with_parts(&message, |parts| {
                    self.verdicts(&image, &trace.routed, Some(parts))
                })
            }
        };
        let queues: BTreeSet<_> = reached(&trace.routed)
            .map(|queue| queue.name.to_string())
            .collect();
        Ok(RouteTrace {
            queues: queues.into_iter().collect(),
            omitted: trace.omitted(),
            steps: trace.steps.into_iter().map(step).collect(),
            checks,
            is_random: trace.is_random,
            refusal: None,
        })
    }

    fn verdicts(
        &self,
        image: &Image,
        routed: &Routed,
        parts: Option<&Parts<'_>>,
    ) -> Vec<RouteCheck> {
        let mut checks = Vec::new();
        for gate in Gate::of_route(image, routed) {
            let at = match gate.place() {
                ("exchange", name) => Destination::Exchange(name.to_owned()),
                ("topic", name) => {
                    let id = image.topic_names.get(name);
                    let stream = reached(routed).find(|queue| matches!(&queue.kind, QueueKind::Stream { topic, .. } if Some(topic) == id));
                    Destination::Queue(stream.map_or(name, |stream| &stream.name).to_owned())
                }
                (_, name) => Destination::Queue(name.to_owned()),
            };
            checks.extend(
                gate.trial(self.queues.checks(), image, parts)
                    .into_iter()
                    .map(|verdict| RouteCheck {
                        at: at.clone(),
                        rule: verdict.rule,
                        passed: verdict.outcome.as_ref().map(Result::is_ok),
                        enforced: !verdict.observes,
                        message: match verdict.outcome {
                            None => "give a body to get a verdict".to_owned(),
                            Some(Ok(())) => "the message passes".to_owned(),
                            Some(Err(fault)) => fault.to_string(),
                        },
                    }),
            );
        }
        checks
    }
}

fn reached(routed: &Routed) -> impl Iterator<Item = &Queue> {
    let later = routed.later.iter().flat_map(|later| &later.queues);
    routed.queues.iter().chain(later).map(AsRef::as_ref)
}

fn short(field: &str, text: &str) -> Result<ShortStr, ErrorBody> {
    if text.len() > ShortStr::LEN_MAX {
        return Err(error::invalid(
            field,
            format!(
                "'{text:.20}...' has {} bytes, and AMQP allows {}",
                text.len(),
                ShortStr::LEN_MAX
            ),
        ));
    }
    Ok(ShortStr::truncated(text))
}

fn headers(test: &RouteTest) -> Result<Table, ErrorBody> {
    let headers = test.headers.iter().map(|(name, value)| {
        short("headers", name)?;
        let value = values::json::value(value).ok_or_else(|| {
            error::invalid(
                "headers",
                format!("AMQP cannot carry the value of '{name}'"),
            )
        })?;
        Ok((name.clone(), value))
    });
    headers.collect()
}

fn properties(test: &RouteTest, headers: &Table) -> Result<Properties, ErrorBody> {
    let text =
        |field, text: &Option<String>| text.as_ref().map(|text| short(field, text)).transpose();
    let properties = Properties {
        headers: Some(values::to_wire(headers)),
        content_type: text("content_type", &test.content_type)?,
        message_id: text("message_id", &test.message_id)?,
        correlation_id: text("correlation_id", &test.correlation_id)?,
        timestamp: test.timestamp,
        ..Properties::default()
    };
    if properties.to_bytes().len() > PROPERTIES_BYTES_MAX {
        return Err(error::invalid(
            "headers",
            format!("must fit one frame of {PROPERTIES_BYTES_MAX} bytes"),
        ));
    }
    Ok(properties)
}

/// The routing key, then those of CC and BCC.
fn keys<'a>(routing_key: &'a str, headers: &'a Table) -> Result<Vec<&'a str>, String> {
    let mut keys = vec![routing_key];
    for name in ["CC", "BCC"] {
        match headers.get(name) {
            None => {}
            Some(Value::Array(more)) => keys.extend(more.iter().filter_map(|key| match key {
                Value::String(key) => Some(key.as_str()),
                _ => None,
            })),
            Some(_) => {
                return Err(format!(
                    "the header {name} must be an array of routing keys"
                ));
            }
        }
    }
    Ok(keys)
}

fn step(step: Step) -> RouteStep {
    RouteStep {
        exchange: step.exchange.to_string(),
        destination: match step.destination {
            image::Destination::Queue(name) => Destination::Queue(name.to_string()),
            image::Destination::Exchange(name) => Destination::Exchange(name.to_string()),
        },
        binding_key: step.binding_key.to_string(),
        is_alternate: step.is_alternate,
        matched: step.matched,
        reason: step.reason,
    }
}
