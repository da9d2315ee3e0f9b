//! Deletes an object or purges a queue. Each form says what is lost, and asks for the name.

use api::admin::{PartitionOffsets, Queue, Topic};
use axum::http::Method;
use machine::access::acl::Operation;
use machine::metadata::failure;
use machine::metadata::image::QueueKind;

use super::{exchange, group, manifest, topic};
use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::counted;
use crate::view::{Card, Form, Line, Link, Notice, Page, Reply, Tone, line};
use crate::visit::Visit;

pub(super) fn form(visit: &Visit) -> Result<Page> {
    let object = deletable(visit)?;
    Ok(confirmation(visit, object, "Delete", loss(visit, object)?))
}

pub(super) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = deletable(visit)?;
    Form::check_confirmed(form, object.name)?;
    visit.change(
        Method::DELETE,
        &if object.kind.is_amqp() {
            object.management_path()
        } else {
            object.admin_path()
        },
        &(),
    )?;
    Ok(Reply::done(Link::to(object.kind.plural()), "deleted"))
}

pub(super) fn purge_form(visit: &Visit) -> Result<Page> {
    let object = visit.object(&[Kind::Queue], Operation::Read)?;
    let waiting = visit
        .get_soon::<Queue>(&object.admin_path())
        .ok()
        .and_then(|queue| {
            Some(queue.ready? + queue.delayed.unwrap_or(0) + queue.parked.unwrap_or(0))
        });
    Ok(confirmation(
        visit,
        object,
        "Purge",
        line![
            "This deletes ",
            amount(waiting, "message"),
            ": the ready, delayed and parked ones. They do not become dead letters."
        ],
    ))
}

pub(super) fn purge(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = visit.object(&[Kind::Queue], Operation::Read)?;
    Form::check_confirmed(form, object.name)?;
    visit.change(
        Method::DELETE,
        &object.management_path().and("contents"),
        &(),
    )?;
    Ok(Reply::done(object.page(), "purged"))
}

/// A topic also counts as owned if a manifest owns its stream, or the group that it serves.
fn deletable(visit: &Visit) -> Result<Object<'_>> {
    let object = visit.object(&Kind::ALL, Operation::Delete)?;
    manifest::refuse_owned(visit, &object.owned())?;
    if object.kind == Kind::Topic {
        let stream = visit.get::<Topic>(&object.admin_path())?.stream;
        let stream = stream
            .as_ref()
            .map(|stream| Object::queue(&stream.vhost, &stream.name));
        for parent in stream
            .into_iter()
            .chain(failure::owner(&visit.image, object.name).map(Object::group))
        {
            manifest::refuse_owned(visit, &parent.owned())?;
        }
    }
    Ok(object)
}

fn confirmation(visit: &Visit, object: Object<'_>, verb: &str, loss: Line) -> Page {
    let title = format!("{verb} the {}", object.kind.name());
    let form = Form::post(visit, &title)
        .cancel(object.page())
        .confirm(object.name);
    let card = Card::plain()
        .add(Notice::new(
            Tone::Warning,
            line![loss, " There is no undo."],
        ))
        .add(form);
    Page::about(object, &title)
        .card(card)
        .command(object.command(&verb.to_lowercase()).switch("dry-run", true))
}

fn loss(visit: &Visit, object: Object<'_>) -> Result<Line> {
    Ok(match object.kind {
        Kind::Topic => {
            let readers = Line::list(
                topic::readers(visit, object).into_iter().map(Object::span),
                5,
            );
            // The survey may be 2 s old, and would understate the loss.
            let offsets =
                visit.get_soon::<Vec<PartitionOffsets>>(&object.admin_path().and("offsets"));
            let records = offsets
                .ok()
                .and_then(|all| all.iter().map(|of| Some(of.end?.abs_diff(of.start?))).sum());
            line![
                "This deletes ",
                amount(records, "record"),
                ".",
                (!readers.is_empty()).then(|| line![" The topic is read by ", readers, "."])
            ]
        }
        Kind::Queue
            if matches!(
                visit.queue(object)?.1.kind,
                QueueKind::Stream { owned: false, .. }
            ) =>
        {
            line![
                "This removes the stream's bindings and cancels its consumers. Its topic keeps the records."
            ]
        }
        Kind::Queue => {
            let queue = visit.get_soon::<Queue>(&object.admin_path()).ok();
            let messages = queue.as_ref().and_then(|queue| {
                Some(
                    queue.ready?
                        + [queue.unacked, queue.delayed, queue.parked, queue.held]
                            .into_iter()
                            .flatten()
                            .sum::<u64>(),
                )
            });
            let consumers = queue.and_then(|queue| queue.consumers).map(u64::from);
            line![
                "This deletes ",
                amount(messages, "message"),
                " and the queue's bindings, and cancels ",
                amount(consumers, "consumer"),
                "."
            ]
        }
        Kind::Exchange => {
            let bindings = exchange::bindings(exchange::find(visit, object)?.0, object);
            line![
                "This deletes ",
                counted(bindings, "binding"),
                ". Publishes to the exchange will fail."
            ]
        }
        Kind::Group => {
            let partitions = counted(
                group::described(visit, object)?.partitions.len(),
                "partition",
            );
            line![
                "This deletes the committed offsets of ",
                partitions,
                ". A group with members cannot be deleted."
            ]
        }
    })
}

fn amount(number: Option<u64>, noun: &str) -> String {
    number.map_or_else(
        || format!("an unknown number of {noun}s"),
        |number| counted(number, noun),
    )
}
