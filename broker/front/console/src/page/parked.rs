//! The parked keys of a queue or a group: release, skip, discard.

use api::admin::{GroupParked, Parked, Payload};
use axum::http::Method;
use machine::access::acl::Operation;
use serde_json::json;

use super::message::excerpt;
use crate::backend::Path;
use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::unit::{age, count};
use crate::view::{Card, Facts, Form, Line, Link, Page, Reply, Span, Table, Tile, row};
use crate::visit::Visit;

const RESOLUTIONS: [(&str, &str, &str); 3] = [
    (
        "release",
        "Release",
        "The messages are delivered again in order, the failed one first.",
    ),
    (
        "skip",
        "Skip",
        "The failed message becomes a dead letter, and the later ones are delivered.",
    ),
    (
        "discard",
        "Discard",
        "The failed message and all that wait behind it become dead letters.",
    ),
];

/// The groups with their parked keys, and the queues with their parked messages.
pub(super) fn holders(visit: &Visit) -> Vec<(Object<'_>, u64)> {
    let figures = visit.figures();
    let groups = figures
        .groups
        .iter()
        .map(|(id, of)| (Object::group(id), of.parked_keys));
    let queues = figures.queues.iter().flat_map(|(vhost, all)| {
        all.iter()
            .map(move |(name, of)| (Object::queue(vhost, name), of.parked))
    });
    groups
        .chain(queues)
        .filter(|(object, parked)| *parked > 0 && visit.access.sees(*object))
        .collect()
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let (object, path) = holder(visit)?;
    let (keys, messages, oldest): (_, _, Vec<_>) = if object.kind == Kind::Group {
        let parked: GroupParked = visit.get(&path)?;
        (
            parked.keys,
            parked.records,
            parked
                .oldest
                .into_iter()
                .map(|of| (of.key, of.reason, of.error, of.records, of.since_ms))
                .collect(),
        )
    } else {
        let parked: Parked = visit.get(&path)?;
        (
            parked.keys,
            parked.messages,
            parked
                .longest
                .into_iter()
                .map(|of| {
                    (
                        Payload::Text(of.key),
                        of.reason,
                        None,
                        of.messages,
                        of.since_ms,
                    )
                })
                .collect(),
        )
    };
    let buttons = |link: Link, suffix: &str| -> Line {
        let offered = RESOLUTIONS
            .iter()
            .filter(|_| keys > 0 && !visit.console.is_read_only);
        offered
            .map(|(name, title, _)| {
                Span::button(
                    &format!("{title}{suffix}"),
                    link.clone().with("resolution", name),
                )
            })
            .collect()
    };
    let table = Table::new(&["Key", "Reason", "Error", ">Messages", ">Parked for", ""])
        .empty("No key is parked.");
    let table = table.page(
        visit,
        "keys",
        &oldest,
        |(key, reason, error, messages, since_ms)| {
            let link = match key {
                Payload::Text(key) => object.link("unpark").with("key", key),
                Payload::Base64(key) => object.link("unpark").with("key-base64", key),
            };
            row![
                excerpt(key, 100),
                &**reason,
                error.as_deref().map(|error| Span::excerpt(error, 200)),
                count(messages),
                age(*since_ms, visit.now_ms),
                buttons(link, "")
            ]
        },
    );
    Ok(Page::about(object, "Parked keys")
        .lead("A message has failed for good, and the later messages with its key wait behind it.")
        .action(buttons(object.link("unpark").with("all", 1), " all"))
        .tile(Tile::new("Keys", count(keys)))
        .tile(Tile::new("Messages", count(messages)))
        .card(Card::new("The keys that have waited longest").add(table))
        .card(
            Card::new("Choices").add(
                RESOLUTIONS
                    .iter()
                    .fold(Facts::default(), |facts, (_, title, effect)| {
                        facts.with(title, *effect)
                    }),
            ),
        )
        .command(object.command("parked")))
}

pub(super) fn form(visit: &Visit) -> Result<Page> {
    let ((object, _), (name, title, effect)) = (holder(visit)?, resolution(visit)?);
    let form = Form::post(visit, title).cancel(object.link("parked"));
    let facts = Facts::default()
        .with(
            "Key",
            key(visit).map_or_else(|| Span::name("all parked keys"), |key| excerpt(&key, 2_000)),
        )
        .with("Effect", effect);
    let command = object
        .command(name)
        .flag("key", visit.query.text("key"))
        .flag("key-base64", visit.query.text("key-base64"))
        .switch("all", visit.query.has("all"));
    Ok(Page::about(object, title)
        .card(Card::plain().add(facts).add(if name == "release" {
            form
        } else {
            form.confirm(object.name)
        }))
        .command(command))
}

pub(super) fn resolve(visit: &Visit, form: &Input) -> Result<Reply> {
    let ((object, path), (resolution, ..)) = (holder(visit)?, resolution(visit)?);
    if resolution != "release" {
        Form::check_confirmed(form, object.name)?;
    }
    let key = match key(visit) {
        Some(Payload::Text(key)) if object.kind == Kind::Queue => json!(key),
        key => json!(key),
    };
    visit.change(
        Method::POST,
        &path,
        &json!({"key": key, "resolution": resolution}),
    )?;
    Ok(Reply::done(object.link("parked"), "resolved"))
}

/// Keys are part of the records, so a group's page needs the right to read its topics.
fn holder(visit: &Visit) -> Result<(Object<'_>, Path)> {
    let object = visit.object(&[Kind::Queue, Kind::Group], Operation::Read)?;
    if object.kind == Kind::Queue {
        return Ok((object, object.admin_path().and("parked")));
    }
    for topic in visit
        .image
        .failure_policies
        .get(object.name)
        .iter()
        .flat_map(|policy| &policy.sources)
    {
        visit.access.check(Operation::Read, Object::topic(topic))?;
    }
    Ok((object, Path::admin("parked").and(object.name)))
}

fn resolution(visit: &Visit) -> Result<(&'static str, &'static str, &'static str)> {
    RESOLUTIONS
        .into_iter()
        .find(|(name, ..)| *name == visit.query.text("resolution"))
        .ok_or_else(|| Problem::not_found("the address names no resolution"))
}

/// `None` is all keys.
fn key(visit: &Visit) -> Option<Payload> {
    let query = &visit.query;
    (!query.has("all")).then(|| {
        query.optional("key-base64").map_or_else(
            || Payload::Text(query.text("key").to_owned()),
            Payload::Base64,
        )
    })
}
