//! Retained messages. Reading one needs the rights to the exchange and the key that a subscription to its topic needs.
//! Deleting one needs the rights of a publish.

use api::admin::{Payload, RetainedMessage, RetainedPage, RetainedSummary};
use axum::http::Method;
use machine::access::acl::Operation;
use mqtt_wire::topic::swap;

use super::{admin_path, command, link, list_page, listed_vhost, named, vhost_badge, visible_rows};
use crate::input::Input;
use crate::object::Object;
use crate::page::message::single::{SHOWN_BYTES_MAX, hex_dump, raw};
use crate::problem::Result;
use crate::view::unit::{bytes, time};
use crate::view::{Card, Facts, Field, Form, Notice, Page, Reply, Span, Table, Tone, line, row};
use crate::visit::Visit;

pub(crate) fn list(visit: &Visit) -> Result<Page> {
    let (vhost, filter) = (listed_vhost(visit), visit.query.text("filter"));
    let page = Page::new("Retained messages")
        .command(command("retained list", vhost, filter).flag("after", visit.query.text("cursor")));
    let field = Field::text("filter", "Topic filter").example("devices/+/state");
    Ok(list_page(visit, page, field, table(visit, vhost, filter)))
}

pub(crate) fn show(visit: &Visit) -> Result<Page> {
    let (vhost, topic) = (visit.vhost(), allowed_topic(visit, Operation::Read)?);
    let path = admin_path(vhost, "retained")
        .and(topic)
        .with("bytes_max", &SHOWN_BYTES_MAX.to_string());
    let message: RetainedMessage = visit.get(&path)?;
    let facts = Facts::default()
        .with("Size", bytes(message.summary.bytes))
        .with("QoS", message.summary.qos.to_string())
        .with("Expires", expiry(&message.summary))
        .with(
            "Content type",
            message
                .content_type
                .as_deref()
                .map(|text| Span::excerpt(text, 255)),
        );
    let properties = Table::new(&["Name", "Value"]).page(
        visit,
        "properties",
        &message.user_properties,
        |(name, value)| row![Span::excerpt(name, 255), Span::excerpt(value, 2_000)],
    );
    let payload = match &message.payload {
        Payload::Text(text) => Card::new("Payload").code(text),
        binary @ Payload::Base64(_) => Card::new("Payload").code(&hex_dump(&raw(binary))),
    };
    let may_delete = !visit.console.is_read_only
        && visit
            .access
            .may_by_key(Operation::Write, exchange(visit, vhost), &swap(topic));
    Ok(Page::new(topic)
        .under("retained")
        .badge(vhost_badge(vhost))
        .action(Span::button(
            "Download the payload",
            link("retained-download", vhost).with("name", topic),
        ))
        .action(
            may_delete.then(|| {
                Span::danger("Delete", link("retained-delete", vhost).with("name", topic))
            }),
        )
        .notices(message.cut.then(|| {
            Notice::new(
                Tone::Info,
                "The payload is cut at 64 KiB. The download has all of it.",
            )
        }))
        .card(payload)
        .card(Card::new("Properties").half().add(facts))
        .card(Card::new("User properties").half().add(properties))
        .command(command("retained show", vhost, topic)))
}

pub(crate) fn download(visit: &Visit) -> Result<Reply> {
    let topic = allowed_topic(visit, Operation::Read)?;
    let message: RetainedMessage = visit.get(&admin_path(visit.vhost(), "retained").and(topic))?;
    Ok(Reply::Download {
        name: format!("{topic}.bin"),
        bytes: raw(&message.payload),
    })
}

/// It does not read the message, because the user may lack that right.
pub(crate) fn delete_form(visit: &Visit) -> Result<Page> {
    const TITLE: &str = "Delete the retained message";
    let (vhost, topic) = (visit.vhost(), allowed_topic(visit, Operation::Write)?);
    let loss = line![
        "Later subscribers get no message for ",
        Span::name(topic),
        ". Present subscribers are not told. There is no undo."
    ];
    let form = Form::post(visit, TITLE)
        .cancel(link("retained", vhost))
        .confirm(topic);
    Ok(Page::new(TITLE)
        .under("retained")
        .badge(vhost_badge(vhost))
        .card(
            Card::plain()
                .add(Notice::new(Tone::Warning, loss))
                .add(form),
        )
        .command(command("retained delete", vhost, topic).switch("dry-run", true)))
}

pub(crate) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let (vhost, topic) = (visit.vhost(), allowed_topic(visit, Operation::Write)?);
    Form::check_confirmed(form, topic)?;
    visit.change(
        Method::DELETE,
        &admin_path(vhost, "retained").and(topic),
        &(),
    )?;
    Ok(Reply::done(link("retained", vhost), "deleted"))
}

fn table(visit: &Visit, vhost: &str, filter: &str) -> Result<Table> {
    let (table, exchange) = (
        Table::new(&["Topic", ">Size", ">QoS", "Expires"]),
        exchange(visit, vhost),
    );
    if let Err(denied) = visit.access.check(Operation::Read, exchange) {
        return Ok(table.empty(denied.sentence()));
    }
    let ask = |after: &str| {
        let path = admin_path(vhost, "retained")
            .with("filter", filter)
            .with("after", after);
        visit
            .get::<RetainedPage>(&path)
            .map(|page| (page.messages, page.next))
    };
    let is_visible = |topic: &str| {
        visit
            .access
            .may_by_key(Operation::Read, exchange, &swap(topic))
    };
    let rows = visible_rows(
        visit,
        ask,
        |message: &RetainedSummary| &message.topic,
        is_visible,
    )?;
    let cells = rows.items.iter().map(|message| {
        row![
            Span::name(&message.topic)
                .link(link("retained-message", vhost).with("name", &message.topic)),
            bytes(message.bytes),
            message.qos.to_string(),
            expiry(message),
        ]
    });
    let empty = match filter {
        "" => line!["There is no retained message that you may read."],
        _ => line![
            "No retained message that you may read matches ",
            Span::code(filter),
            "."
        ],
    };
    Ok(table.rows(cells).empty(empty).footer(rows.footer))
}

/// The rights come first, so a refusal does not tell whether the topic has a message.
fn allowed_topic(visit: &Visit, operation: Operation) -> Result<&str> {
    let topic = named(visit)?;
    visit
        .access
        .check_by_key(operation, exchange(visit, visit.vhost()), &swap(topic))?;
    Ok(topic)
}

fn exchange<'a>(visit: &'a Visit, vhost: &'a str) -> Object<'a> {
    let name = visit.console.parts.config.setting("millrace.mqtt.exchange");
    Object::exchange(vhost, name.map_or("amq.topic", str::trim))
}

fn expiry(message: &RetainedSummary) -> Span {
    message
        .expires_at_ms
        .map_or_else(|| Span::muted("never"), |at_ms| Span::whole(time(at_ms)))
}
