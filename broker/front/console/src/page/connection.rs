//! The connections of all protocols. A user without the tag `monitoring` sees its own.

use api::admin::KafkaConnections;
use axum::http::Method;
use serde_json::Value;

use crate::access::Role;
use crate::backend::Path;
use crate::input::{Input, at, plain};
use crate::problem::{Problem, Result};
use crate::view::unit::{bytes, seconds, time};
use crate::view::{
    Card, Command, Facts, Form, Link, List, Page, Reply, Span, Table, Tone, line, row,
};
use crate::visit::Visit;

const COLUMNS: &str = "name,protocol,user,node,state,connected_at,user_provided_name,client_properties.client_id,client_properties.container_id,client_properties.product,client_properties.version";

struct Connection {
    address: Span,
    protocol: String,
    user: String,
    client: String,
    broker: String,
    is_blocked: bool,
    since_ms: i64,
    /// The text that the filter searches.
    searched: String,
}

pub(super) fn list(visit: &Visit) -> Result<Page> {
    // The survey names the brokers whose connections are missing.
    visit.figures();
    let amqp: Vec<Value> = visit.get(&Path::management("connections").with("columns", COLUMNS))?;
    let amqp = amqp.iter().map(|of| {
        let (name, user) = (at(of, "/name"), at(of, "/user"));
        let client = [
            "/user_provided_name",
            "/client_properties/client_id",
            "/client_properties/container_id",
            "/client_properties/product",
            "/client_properties/version",
        ]
        .map(|part| at(of, part))
        .join(" ");
        let protocol = at(of, "/protocol");
        Connection {
            address: Span::whole(name.split(' ').next().unwrap_or_default())
                .link(Link::to("connection").with("name", &name)),
            broker: broker_of(&at(of, "/node")),
            is_blocked: at(of, "/state") == "blocked",
            since_ms: at(of, "/connected_at").parse().unwrap_or(visit.now_ms),
            searched: format!("{} {name} {user} {client}", protocol.to_lowercase()),
            protocol,
            user,
            client,
        }
    });
    let kafka = visit
        .get::<KafkaConnections>(&Path::admin("connections"))?
        .connections
        .into_iter();
    let kafka = kafka
        .filter(|of| visit.access.is(Role::Monitoring) || of.user == visit.user.login.name)
        .map(|of| Connection {
            address: Span::whole(&of.address),
            protocol: "Kafka".to_owned(),
            client: format!("{} {}", of.client_id, of.software),
            broker: format!("Broker {}", of.broker),
            is_blocked: false,
            since_ms: of.since_ms,
            searched: format!(
                "kafka {} {} {} {}",
                of.address, of.user, of.client_id, of.software
            ),
            user: of.user,
        });
    let list = List::new(visit, amqp.chain(kafka).collect(), |of| &of.searched)
        .text("From", |of| {
            line![
                of.address.clone(),
                of.is_blocked.then(|| Span::badge(Tone::Bad, "blocked"))
            ]
        })
        .text("Protocol", |of| Span::tag(&of.protocol))
        .text("User", |of| of.user.clone())
        .text("Client", |of| Span::excerpt(of.client.trim(), 80))
        .text("To", |of| Span::whole(&of.broker))
        .figure("Open for", seconds, |of| {
            Some((visit.now_ms - of.since_ms) as f64 / 1_000.0)
        });
    Ok(Page::new("Connections")
        .live(true)
        .card(list.card("No client is connected."))
        .command(Command::new("connection list")))
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let (name, connection) = named(visit)?;
    let number = |pointer| at(&connection, pointer).parse::<i64>().ok();
    let texts = [
        ("Protocol", "/protocol"),
        ("User", "/user"),
        ("Virtual host", "/vhost"),
        ("State", "/state"),
        ("Node", "/node"),
        ("Login", "/auth_mechanism"),
        ("Channels", "/channels"),
    ];
    let facts = texts
        .into_iter()
        .fold(Facts::default(), |facts, (label, pointer)| {
            facts.with(label, at(&connection, pointer))
        })
        .with(
            "Heartbeat",
            number("/timeout").map(|every| seconds(every as f64)),
        )
        .with("Opened", number("/connected_at").map(time))
        .with(
            "Received",
            number("/recv_oct").map(|size| bytes(size.unsigned_abs())),
        )
        .with(
            "Sent",
            number("/send_oct").map(|size| bytes(size.unsigned_abs())),
        );
    let properties: Vec<_> = connection
        .get("client_properties")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
        .collect();
    let properties =
        Table::new(&["Name", "Value"]).page(visit, "properties", &properties, |(name, value)| {
            row![Span::code(name), Span::excerpt(&plain(value), 500)]
        });
    let close = Card::new("Close")
        .text("Its unacknowledged messages are requeued, and its exclusive queues are deleted.")
        .add(Form::post(visit, "Close the connection").dangerous());
    Ok(Page::new(name)
        .under("connections")
        .card(Card::new("Connection").half().add(facts))
        .card(Card::new("Client properties").half().add(properties))
        .card((may_close(visit, &connection) && !visit.console.is_read_only).then_some(close))
        .command(
            Command::new("connection close")
                .word(name)
                .switch("dry-run", true),
        ))
}

pub(super) fn close(visit: &Visit, _: &Input) -> Result<Reply> {
    let (name, connection) = named(visit)?;
    if !may_close(visit, &connection) {
        return Err(Problem::forbidden(
            "only an administrator may close the connection of another user",
        ));
    }
    visit.change(
        Method::DELETE,
        &Path::management("connections").and(name),
        &(),
    )?;
    Ok(Reply::done(Link::to("connections"), "closed"))
}

fn named(visit: &Visit) -> Result<(&str, Value)> {
    let name = visit.query.text("name");
    let found = visit.get(&Path::management("connections").and(name));
    Ok((
        name,
        found.map_err(|problem| {
            problem.if_missing("the connection has ended, or it belongs to another user")
        })?,
    ))
}

/// The management API names a broker `millrace-ID@HOST`.
fn broker_of(node: &str) -> String {
    let id = node
        .strip_prefix("millrace-")
        .and_then(|rest| rest.split('@').next());
    id.map_or_else(|| node.to_owned(), |id| format!("Broker {id}"))
}

fn may_close(visit: &Visit, connection: &Value) -> bool {
    visit.access.is(Role::Administrator) || at(connection, "/user") == visit.user.login.name
}
