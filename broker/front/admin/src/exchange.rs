//! `/v1/vhosts` and its exchanges and bindings.

use api::admin::{Binding, Destination, ErrorCode, Exchange, ExchangeKind, ExchangeSpec, Put};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use machine::metadata::bindings::Bindings;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::{self, Image, Vhost};
use machine::metadata::{seal, topology};
use machine::value::Table;
use serde::Deserialize;

use super::error::{Body, Failure, OnlyParams};
use super::queue::{declared, find_vhost};
use super::{Api, arguments};

/// Names that no declaration may make or take away.
const RESERVED: &str = "amq.";

pub(super) async fn vhosts(State(api): State<Api>) -> Json<Vec<String>> {
    Json(api.image().vhosts.keys().map(ToString::to_string).collect())
}

pub(super) async fn put_vhost(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    api.submit(Command::CreateVhost { name }).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn list(
    State(api): State<Api>,
    Path(vhost): Path<String>,
) -> Result<Json<Vec<Exchange>>, Failure> {
    let image = api.image();
    let found = find_vhost(&image, &vhost)?;
    let exchanges = found.exchanges.values();
    Ok(Json(exchanges.map(|e| shown(&vhost, found, e)).collect()))
}

pub(super) async fn show(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
) -> Result<Json<Exchange>, Failure> {
    Ok(Json(get(&api, &vhost, &name)?))
}

pub(super) async fn put(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(spec): Body<ExchangeSpec>,
) -> Result<Json<Put<Exchange>>, Failure> {
    let command = declaration(&api.image(), &vhost, &name, &spec)?;
    let outcome = declared(&api.submit(command).await?);
    let object = get(&api, &vhost, &name)?;
    Ok(Json(Put { outcome, object }))
}

pub(super) fn declaration(
    image: &Image,
    vhost: &str,
    name: &str,
    spec: &ExchangeSpec,
) -> Result<Command, Failure> {
    let known = find_vhost(image, vhost)?.exchanges.contains_key(name);
    if name.is_empty() || (name.starts_with(RESERVED) && !known) {
        let message = format!("exchange names that begin with '{RESERVED}' belong to the broker");
        return Err(Failure::invalid("name", message));
    }
    Ok(Command::DeclareExchange {
        vhost: vhost.to_owned(),
        name: name.to_owned(),
        kind: match spec.kind {
            ExchangeKind::Direct => image::ExchangeKind::Direct,
            ExchangeKind::Fanout => image::ExchangeKind::Fanout,
            ExchangeKind::Topic => image::ExchangeKind::Topic,
            ExchangeKind::Headers => image::ExchangeKind::Headers,
            ExchangeKind::ConsistentHash => image::ExchangeKind::ConsistentHash,
            ExchangeKind::ModulusHash => image::ExchangeKind::ModulusHash,
            ExchangeKind::Random => image::ExchangeKind::Random,
            ExchangeKind::LocalRandom => image::ExchangeKind::LocalRandom,
            ExchangeKind::DelayedMessage => image::ExchangeKind::DelayedMessage,
            ExchangeKind::RecentHistory => image::ExchangeKind::RecentHistory,
        },
        durable: spec.durable,
        auto_delete: spec.auto_delete,
        internal: spec.internal,
        arguments: table(&spec.arguments)?,
    })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteIf {
    #[serde(default)]
    if_unused: bool,
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    OnlyParams(DeleteIf { if_unused }): OnlyParams<DeleteIf>,
) -> Result<StatusCode, Failure> {
    check_deletable(&api, &vhost, &name)?;
    let command = Command::DeleteExchange {
        vhost,
        name,
        if_unused,
    };
    api.submit(command).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Below the level of seals, the check and the deletion are two steps.
pub(super) async fn delete_unused(
    State(api): State<Api>,
    Path((vhost, name)): Path<(String, String)>,
    Body(allowed): Body<Vec<Binding>>,
) -> Result<StatusCode, Failure> {
    check_deletable(&api, &vhost, &name)?;
    let stored = |binding: Binding| {
        Ok(image::Binding {
            source: name.as_str().into(),
            arguments: table(&binding.arguments)?,
            destination: destination(binding.destination),
            routing_key: binding.routing_key.into(),
        })
    };
    let mut bindings = (allowed.into_iter().map(stored)).collect::<Result<Vec<_>, Failure>>()?;
    let image = api.image();
    let found = find_vhost(&image, &vhost)?;
    topology::check_bound_only_by(found, &name, &bindings)?;
    let present = found.bindings.get(name.as_str());
    bindings.retain(|binding| present.is_some_and(|all| all.contains(binding)));
    let command = if image.level < seal::LEVEL {
        Command::DeleteExchange {
            vhost,
            name,
            if_unused: bindings.is_empty(),
        }
    } else {
        Command::DeleteUnusedExchange {
            vhost,
            name,
            bindings,
        }
    };
    api.submit(command).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn check_deletable(api: &Api, vhost: &str, name: &str) -> Result<(), Failure> {
    get(api, vhost, name)?;
    if name.is_empty() || name.starts_with(RESERVED) {
        let message = format!("exchange '{name}' belongs to the broker");
        return Err(Failure::new(ErrorCode::Invalid, message));
    }
    Ok(())
}

pub(super) async fn bind(
    State(api): State<Api>,
    Path((vhost, source)): Path<(String, String)>,
    Body(binding): Body<Binding>,
) -> Result<StatusCode, Failure> {
    get(&api, &vhost, &source)?;
    let destination = destination(binding.destination.clone());
    let command = self::binding(&vhost, &source, binding)?;
    if api.submit(command).await? == (Reply::Declared { created: true }) {
        let queues = &api.parts.queues;
        queues.replay_history(&vhost, &source, &destination).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(super) fn binding(vhost: &str, source: &str, binding: Binding) -> Result<Command, Failure> {
    Ok(Command::Bind {
        vhost: vhost.to_owned(),
        source: source.to_owned(),
        arguments: table(&binding.arguments)?,
        destination: destination(binding.destination),
        routing_key: binding.routing_key,
    })
}

pub(super) async fn unbind(
    State(api): State<Api>,
    Path((vhost, source)): Path<(String, String)>,
    Body(binding): Body<Binding>,
) -> Result<StatusCode, Failure> {
    get(&api, &vhost, &source)?;
    let arguments = table(&binding.arguments)?;
    let command = Command::Unbind {
        vhost,
        source,
        destination: destination(binding.destination),
        routing_key: binding.routing_key,
        arguments,
    };
    api.submit(command).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn table(arguments: &api::admin::Arguments) -> Result<Table, Failure> {
    arguments::from_json(arguments)
        .map_err(|name| Failure::invalid(&format!("arguments.{name}"), "not an AMQP value"))
}

fn destination(destination: Destination) -> image::Destination {
    match destination {
        Destination::Queue(name) => image::Destination::Queue(name.into()),
        Destination::Exchange(name) => image::Destination::Exchange(name.into()),
    }
}

fn get(api: &Api, vhost: &str, name: &str) -> Result<Exchange, Failure> {
    let image = api.image();
    let found = find_vhost(&image, vhost)?;
    let exchange = found.exchanges.get(name);
    let exchange = exchange.ok_or_else(|| Failure::not_found("exchange", name))?;
    Ok(shown(vhost, found, exchange))
}

fn shown(vhost: &str, of: &Vhost, exchange: &image::Exchange) -> Exchange {
    let bindings = of.bindings.get(&exchange.name).into_iter();
    Exchange {
        vhost: vhost.to_owned(),
        name: exchange.name.to_string(),
        kind: match exchange.kind {
            image::ExchangeKind::Direct => ExchangeKind::Direct,
            image::ExchangeKind::Fanout => ExchangeKind::Fanout,
            image::ExchangeKind::Topic => ExchangeKind::Topic,
            image::ExchangeKind::Headers => ExchangeKind::Headers,
            image::ExchangeKind::ConsistentHash => ExchangeKind::ConsistentHash,
            image::ExchangeKind::ModulusHash => ExchangeKind::ModulusHash,
            image::ExchangeKind::Random => ExchangeKind::Random,
            image::ExchangeKind::LocalRandom => ExchangeKind::LocalRandom,
            image::ExchangeKind::DelayedMessage => ExchangeKind::DelayedMessage,
            image::ExchangeKind::RecentHistory => ExchangeKind::RecentHistory,
        },
        durable: exchange.durable,
        auto_delete: exchange.auto_delete,
        internal: exchange.internal,
        arguments: arguments::to_json(&exchange.arguments),
        bindings: bindings
            .flat_map(Bindings::all)
            .map(|binding| Binding {
                destination: match &binding.destination {
                    image::Destination::Queue(name) => Destination::Queue(name.to_string()),
                    image::Destination::Exchange(name) => Destination::Exchange(name.to_string()),
                },
                routing_key: binding.routing_key.to_string(),
                arguments: arguments::to_json(&binding.arguments),
            })
            .collect(),
    }
}
