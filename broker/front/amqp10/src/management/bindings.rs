//! `/bindings`. The location of a binding names its arguments by their hash.

use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;

use amqp10_wire::address::{decode, encode};
use amqp10_wire::{Value, Writer};
use broker_queue_store::values;
use broker_vhost::access::Resource;
use broker_vhost::topology::{self, BindingRequest, Client};
use machine::access::Action;
use machine::metadata::image::{Binding, Destination};
use machine::value::Table;

use super::{Answer, Failure, Form, Response, bad, checked_key, checked_name};
use crate::convert;

const FIELDS: [&str; 5] = [
    "source",
    "destination_queue",
    "destination_exchange",
    "binding_key",
    "arguments",
];

pub(super) async fn add(client: &Client, body: Value<'_>) -> Answer {
    let form = Form::of(body, &FIELDS)?;
    let [source, queue, exchange, key] = [0, 1, 2, 3].map(|index| form.text(FIELDS[index]));
    let mut request = request(source?, queue?, exchange?, key?.or(Some("")))?;
    request.arguments = values::from_wire(&form.arguments()?);
    topology::bind(client, request)
        .await
        .map_err(|error| match error.into() {
            Failure::Status(404, text) => bad(text),
            other => other,
        })?;
    Ok(Response::done())
}

/// `query` is `src=X&dstq=Q&key=K`, or has `dste`.
pub(super) fn list(client: &Client, query: &str) -> Answer {
    let found = matching(client, &parse(&query.replace('+', " "), '&')?)?;
    Ok(Response::with(200, |to| {
        to.list(|to| found.iter().for_each(|binding| write(to, binding)))
    }))
}

/// `segment` is `src=X;dstq=Q;key=K;args=HASH`, or has `dste`.
pub(super) async fn remove(client: &Client, segment: &str) -> Answer {
    let wanted = parameter(segment, ';', "args")?
        .ok_or_else(|| bad(format!("bad binding path segment '{segment}'")))?;
    let found = matching(client, &parse(segment, ';')?)?;
    if let Some(binding) = found
        .iter()
        .find(|binding| hash(&binding.arguments) == wanted)
    {
        topology::unbind(client, (&**binding).into()).await?;
    }
    Ok(Response::done())
}

fn parse(text: &str, separator: char) -> Result<BindingRequest, Failure> {
    let [source, queue, exchange, key] =
        ["src", "dstq", "dste", "key"].map(|name| parameter(text, separator, name));
    request(
        source?.as_deref(),
        queue?.as_deref(),
        exchange?.as_deref(),
        key?.as_deref(),
    )
}

fn parameter(text: &str, separator: char, name: &str) -> Result<Option<String>, Failure> {
    let found = text
        .split(separator)
        .find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let decoded =
        |value| decode(value).ok_or_else(|| bad(format!("'{name}' is not percent-encoded UTF-8")));
    Ok(found.map(decoded).transpose()?.map(String::from))
}

fn request(
    source: Option<&str>,
    queue: Option<&str>,
    exchange: Option<&str>,
    key: Option<&str>,
) -> Result<BindingRequest, Failure> {
    let incomplete =
        || bad("a binding needs a source, a key, and a queue or an exchange as its destination");
    Ok(BindingRequest {
        source: checked_name(source.ok_or_else(incomplete)?)?.to_owned(),
        destination: match (queue, exchange) {
            (Some(name), None) => Destination::Queue(checked_name(name)?.into()),
            (None, Some(name)) => Destination::Exchange(checked_name(name)?.into()),
            _ => return Err(incomplete()),
        },
        routing_key: checked_key(key.ok_or_else(incomplete)?)?.to_owned(),
        arguments: Table::new(),
    })
}

/// The bindings with these ends and this key. Seeing them takes the rights that making them does.
fn matching(client: &Client, wanted: &BindingRequest) -> Result<Vec<Arc<Binding>>, Failure> {
    let destination = match &wanted.destination {
        Destination::Queue(name) => Resource::Queue(name),
        Destination::Exchange(name) => Resource::Exchange(name),
    };
    if wanted.source.is_empty() || matches!(destination, Resource::Exchange("")) {
        return Err(topology::Error::DefaultExchange.into());
    }
    client.may(Action::Write, destination)?;
    client.may(Action::Read, Resource::Exchange(&wanted.source))?;
    let vhost = client.vhost();
    if let Some(source) = vhost.exchanges.get(wanted.source.as_str()) {
        client.may_by_topic(&vhost, Action::Read, source, &wanted.routing_key)?;
    }
    let bindings = vhost.bindings.get(wanted.source.as_str());
    let to_destination =
        bindings.and_then(|bindings| bindings.by_destination().get(&wanted.destination));
    let all = to_destination.into_iter().flat_map(|list| list.iter());
    Ok(all
        .filter(|binding| *binding.routing_key == wanted.routing_key)
        .cloned()
        .collect())
}

fn write(to: &mut Writer<'_>, binding: &Binding) {
    let (field, letter, destination) = match &binding.destination {
        Destination::Queue(name) => (FIELDS[1], 'q', name),
        Destination::Exchange(name) => (FIELDS[2], 'e', name),
    };
    let [source, name, key] =
        [&binding.source, destination, &binding.routing_key].map(|text| encode(text));
    let location = format!(
        "/bindings/src={source};dst{letter}={name};key={key};args={}",
        hash(&binding.arguments)
    );
    to.map(|to| {
        to.string("source").string(&binding.source);
        to.string(field).string(destination);
        to.string("binding_key").string(&binding.routing_key);
        convert::write_table(to.string("arguments"), &values::to_wire(&binding.arguments));
        to.string("location").string(&location);
    });
}

/// Empty without arguments, so that a client can name such a binding without asking.
fn hash(arguments: &Table) -> String {
    if arguments.is_empty() {
        return String::new();
    }
    let mut hasher = DefaultHasher::new();
    hasher.write(format!("{arguments:?}").as_bytes());
    format!("{:016x}", hasher.finish())
}
