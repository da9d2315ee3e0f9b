//! Creates and changes a topic.

use std::collections::BTreeMap;

use api::admin::{Topic, TopicSpec};
use api::manifest::Edit;
use axum::http::Method;
use machine::access::acl::Operation;

use crate::input::{Input, pairs_text};
use crate::object::{Kind, Object};
use crate::page::manifest;
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Link, Page, Reply};
use crate::visit::Visit;

pub(crate) fn new_form(visit: &Visit) -> Result<Page> {
    let form = Form::post(visit, "Create the topic")
        .cancel(Link::to("topics"))
        .field(Field::text("name", "Name").wide())
        .field(Field::text("partitions", "Partitions").example("the cluster's default"))
        .field(Field::text("replication_factor", "Replicas").example("the cluster's default"))
        .field(
            Field::area("configs", "Configs", 4)
                .example("retention.ms=86400000")
                .hint("One name=value on each line."),
        );
    Ok(Page::new("New topic")
        .under("topics")
        .card(Card::plain().add(form))
        .command(Command::new("topic put NAME")))
}

pub(crate) fn create(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = Object::topic(form.required("name")?);
    manifest::check_new(visit, object)?;
    let configs = form
        .pairs("configs")?
        .into_iter()
        .map(|(key, value)| (key, Some(value)))
        .collect();
    let spec = TopicSpec {
        partitions: form.number("partitions")?,
        replication_factor: form.number("replication_factor")?,
        configs,
    };
    visit
        .change(Method::PUT, &object.admin_path(), &spec)
        .map_err(|problem| problem.about("name"))?;
    Ok(Reply::done(object.page(), "created"))
}

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let object = manifest::editable(visit, Kind::Topic, Operation::AlterConfigs)?;
    let topic: Topic = visit.get(&object.admin_path())?;
    let (page, form) = manifest::edit_page(visit, object, "Edit the topic", "Save");
    let hint = "One name=value on each line. A line that you remove goes back to its default. A shorter retention deletes records.";
    let form = form
        .field(
            Field::text("partitions", "Partitions")
                .value(topic.partitions.len())
                .hint("They can only grow. Keys then map to other partitions."),
        )
        .field(
            Field::area("configs", "Configs", 8)
                .value(pairs_text(&topic.configs))
                .example("retention.ms=86400000")
                .hint(hint),
        )
        .field(Field::hidden("shown", pairs_text(&topic.configs)));
    Ok(page
        .card(Card::plain().add(form))
        .command(object.command("put").flag("config", "NAME=VALUE")))
}

/// Only the lines that the user has changed count, so a concurrent change of another config stays.
pub(crate) fn save(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = manifest::editable(visit, Kind::Topic, Operation::AlterConfigs)?;
    let present = visit.get::<Topic>(&object.admin_path())?.partitions.len() as i32;
    let partitions = form
        .number("partitions")?
        .filter(|wanted| *wanted != present);
    if partitions.is_some_and(|wanted| wanted < present) {
        return Err(Problem::invalid(
            "partitions",
            format!("the topic has {present} partitions, and they cannot shrink"),
        ));
    }
    let configs: BTreeMap<_, _> =
        crate::input::changes(&form.pairs("shown")?, &form.pairs("configs")?);
    if manifest::is_owned(visit, object) {
        return manifest::proposal(
            visit,
            object,
            &Edit::Topic {
                partitions,
                configs,
            },
        )
        .map_err(|problem| problem.about("configs"));
    }
    if partitions.is_some() {
        visit.access.check(Operation::Alter, object)?;
    }
    visit.change(
        Method::PUT,
        &object.admin_path(),
        &TopicSpec {
            partitions,
            replication_factor: None,
            configs,
        },
    )?;
    Ok(Reply::done(object.page(), "saved"))
}
