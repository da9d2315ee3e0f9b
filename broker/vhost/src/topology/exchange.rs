//! `exchange.declare` and `exchange.delete`.

use amqp_wire::method::exchange;
use broker_queue_store::values;
use machine::access::Action;
use machine::metadata::command::{Command, Refusal};
use machine::metadata::image::{Exchange, ExchangeKind};
use machine::metadata::topology::equivalence;
use machine::routing::ALTERNATE_EXCHANGE;
use machine::value::Value;

use super::{Client, Error, arguments, name};
use crate::access::Resource;

/// Declares, or compares with what is there.
pub async fn declare(client: &Client, declare: &exchange::Declare) -> Result<(), Error> {
    let name = name(&declare.exchange);
    if name.is_empty() {
        return Err(Error::DefaultExchange);
    }
    let existing = client.vhost().exchanges.get(name.as_str()).cloned();
    if declare.passive {
        client.may_see(Resource::Exchange(&name))?;
        return match existing {
            Some(_) => Ok(()),
            None => Err(client.no_exchange(&name)),
        };
    }
    client.may(Action::Configure, Resource::Exchange(&name))?;
    let asked = Exchange {
        name: name.as_str().into(),
        kind: kind(&declare.kind)?,
        durable: declare.durable,
        auto_delete: declare.auto_delete,
        internal: declare.internal,
        arguments: values::from_wire(&declare.arguments),
    };
    if let Some(existing) = existing {
        return Ok(equivalence::exchanges(&client.vhost, &existing, &asked)?);
    }
    if name.starts_with("amq.") {
        return Err(Error::Reserved {
            what: "exchange",
            name,
        });
    }
    arguments::check_exchange(&client.vhost, &name, &asked.arguments)?;
    if let Some(Value::String(alternate)) = asked.arguments.get(ALTERNATE_EXCHANGE) {
        client.may(Action::Read, Resource::Exchange(&name))?;
        client.may(Action::Write, Resource::Exchange(alternate))?;
    }
    // Compared again where it is applied: someone else may be first, with other properties.
    let command = Command::DeclareExchange {
        vhost: client.vhost.to_string(),
        name,
        kind: asked.kind,
        durable: asked.durable,
        auto_delete: asked.auto_delete,
        internal: asked.internal,
        arguments: asked.arguments,
    };
    client.submit(command).await?;
    Ok(())
}

/// Deletes; one that is not there is fine.
pub async fn delete(client: &Client, delete: &exchange::Delete) -> Result<(), Error> {
    let name = name(&delete.exchange);
    if name.is_empty() {
        return Err(Error::DefaultExchange);
    }
    if name.starts_with("amq.") {
        return Err(Error::SystemExchange {
            name,
            vhost: client.vhost.clone(),
        });
    }
    client.may(Action::Configure, Resource::Exchange(&name))?;
    let is_present = client.vhost().exchanges.contains_key(name.as_str());
    client.confirm_absence(is_present).await?;
    let vhost = client.vhost();
    if !vhost.exchanges.contains_key(name.as_str()) {
        return Ok(());
    }
    if delete.if_unused && vhost.bindings.contains_key(name.as_str()) {
        return Err(in_use(client, name));
    }
    let command = Command::DeleteExchange {
        vhost: client.vhost.to_string(),
        name: name.clone(),
        if_unused: delete.if_unused,
    };
    match client.submit(command).await {
        Ok(_) | Err(Error::Refused(Refusal::NotFound(_))) => Ok(()),
        Err(Error::Refused(Refusal::InUse(_))) => Err(in_use(client, name)),
        Err(error) => Err(error),
    }
}

fn in_use(client: &Client, name: String) -> Error {
    Error::ExchangeInUse {
        name,
        vhost: client.vhost.clone(),
    }
}

fn kind(kind: &str) -> Result<ExchangeKind, Error> {
    Ok(match kind {
        "direct" => ExchangeKind::Direct,
        // RabbitMQ's federation declares `x-federation-upstream` at its upstream. The downstream checks the hops itself.
        "fanout" | "x-federation-upstream" => ExchangeKind::Fanout,
        "topic" => ExchangeKind::Topic,
        "headers" => ExchangeKind::Headers,
        "x-consistent-hash" => ExchangeKind::ConsistentHash,
        "x-modulus-hash" => ExchangeKind::ModulusHash,
        "x-random" => ExchangeKind::Random,
        "x-local-random" => ExchangeKind::LocalRandom,
        "x-delayed-message" => ExchangeKind::DelayedMessage,
        "x-recent-history" => ExchangeKind::RecentHistory,
        kind => {
            return Err(Error::UnknownKind {
                kind: kind.to_owned(),
            });
        }
    })
}
