//! The subjects of the schema registry: versions side by side, and a trial of compatibility.

use machine::access::acl::Operation;
use machine::metadata::owner;
use machine::metadata::registry::Schema;
use machine::metadata::registry::name::topic_of;
use serde_json::{Value, json};

use super::{contract, ledger, manifest};
use crate::backend::Path;
use crate::input::{Input, at};
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{count, time, word};
use crate::view::{
    Card, Command, Diff, Field, Form, Line, Link, List, Notice, Page, Reply, Span, Table, Tone,
    indent_json, line, row,
};
use crate::visit::Visit;

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let registry = &visit.image.registry;
    let list = List::new(visit, subjects(visit), |subject| subject)
        .text("Name", |subject| {
            line![
                span(subject),
                manifest::mark(visit, &manifest::named(owner::Kind::Schema, subject))
            ]
        })
        .text("Format", |subject| {
            newest(visit, subject).map(|schema| word(&schema.format))
        })
        .text("Compatibility", |subject| compatibility(visit, subject))
        .figure("Versions", count, |subject| {
            Some(registry.numbers(subject, false).count() as f64)
        });
    Ok(Page::new("Schemas and contracts")
        .card(list.card("There are no subjects that you may see. A serializer registers one with its first record, and so does a Schema manifest."))
        .card(Card::new("Event contracts").add(contract::table(visit)))
        .command(Command::new("schema list")))
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let ((subject, schema), registry) = (named(visit)?, &visit.image.registry);
    let numbers: Vec<i32> = registry.numbers(subject, false).rev().collect();
    let chosen = |name, place| {
        visit
            .query
            .text(name)
            .parse()
            .ok()
            .filter(|number| numbers.contains(number))
            .or_else(|| numbers.get(place).copied())
    };
    let text = |number| {
        registry
            .schema_at(subject, number)
            .map(|schema| source(schema))
            .unwrap_or_default()
    };
    let select = |name, label, number: i32| {
        Field::select(
            name,
            label,
            numbers
                .iter()
                .take(200)
                .map(|n| (n.to_string(), format!("Version {n}"))),
        )
        .value(number)
    };
    let texts = match chosen("old", 1).zip(chosen("new", 0)) {
        Some((old, new)) => Card::new("Side by side")
            .add(
                Form::filter(visit, "Compare")
                    .field(select("old", "Left", old))
                    .field(select("new", "Right", new)),
            )
            .add(Diff::new(
                [old, new].map(|number| format!("Version {number}")),
                &text(old),
                &text(new),
            )),
        None => Card::new("Schema").code(&source(schema)),
    };
    Ok(Page::new(subject)
        .under("schemas")
        .badge(line![
            Span::tag(word(&schema.format)),
            Span::tag(compatibility(visit, subject)),
            manifest::badge(visit, &manifest::named(owner::Kind::Schema, subject))
        ])
        .action(Span::primary(
            "Try a new version",
            Link::to("schema-trial").with("name", subject),
        ))
        .card(Card::new("Versions").add(versions(visit, subject, &numbers)))
        .card(texts)
        .command(Command::new("schema show").word(subject)))
}

pub(super) fn trial_form(visit: &Visit) -> Result<Page> {
    let (subject, schema) = named(visit)?;
    let field = Field::document("schema", "Schema")
        .value(api::escape::lines(&source(schema)))
        .hint("It has the format and the references of the newest version.");
    Ok(Page::new("Try a new version")
        .under("schemas")
        .lead(line![
            "Checks a schema against ",
            span(subject),
            " by the rule ",
            compatibility(visit, subject),
            ". Nothing is registered."
        ])
        .card(Card::plain().add(Form::post(visit, "Check").field(field)))
        .command(Command::new("schema check").word(subject).word("FILE")))
}

pub(super) fn trial(visit: &Visit, form: &Input) -> Result<Reply> {
    let (subject, schema) = named(visit)?;
    let path = Path::registry("compatibility/subjects")
        .and(subject)
        .and("versions")
        .with("verbose", "true");
    let offer = json!({"schema": form.lines("schema"), "schemaType": schema.format, "references": schema.references});
    let verdict: Value = visit
        .ask(&path, &offer)
        .map_err(|problem| problem.about("schema"))?;
    if at(&verdict, "/is_compatible") != "true" {
        return Err(Problem::invalid(
            "schema",
            format!("not compatible: {}", at(&verdict, "/messages/0")),
        ));
    }
    Ok(trial_form(visit)?
        .notices([Notice::new(Tone::Good, "The schema is compatible.")])
        .into())
}

/// The subjects with a live version that the user may see.
pub(super) fn subjects(visit: &Visit) -> Vec<&str> {
    visit
        .image
        .registry
        .subjects
        .keys()
        .map(|subject| &**subject)
        .filter(|subject| sees(visit, subject) && newest(visit, subject).is_some())
        .collect()
}

pub(super) fn sees(visit: &Visit, subject: &str) -> bool {
    visit.access.sees(Object::topic(topic_of(subject)))
}

pub(super) fn span(subject: &str) -> Span {
    Span::name(subject).link(Link::to("schema").with("name", subject))
}

fn named(visit: &Visit) -> Result<(&str, &Schema)> {
    let subject = visit.query.text("name");
    visit
        .access
        .check(Operation::Describe, Object::topic(topic_of(subject)))?;
    Ok((
        subject,
        newest(visit, subject)
            .ok_or_else(|| Problem::not_found(format!("there is no subject '{subject}'")))?,
    ))
}

fn newest<'a>(visit: &'a Visit, subject: &str) -> Option<&'a Schema> {
    let registry = &visit.image.registry;
    registry
        .schema_at(subject, registry.numbers(subject, false).next_back()?)
        .map(|schema| &**schema)
}

fn compatibility(visit: &Visit, subject: &str) -> String {
    word(
        &visit
            .image
            .registry
            .config(subject)
            .compatibility
            .unwrap_or_default(),
    )
}

fn source(schema: &Schema) -> String {
    if schema.text.starts_with(['{', '[']) {
        indent_json(&schema.text)
    } else {
        schema.text.clone()
    }
}

fn versions(visit: &Visit, subject: &str, numbers: &[i32]) -> Table {
    let consumers: Vec<_> = contract::visible(visit)
        .filter(|contract| contract.subject.as_deref() == Some(subject))
        .flat_map(|contract| &contract.consumers)
        .collect();
    Table::new(&[
        "Version",
        "Schema id",
        "Registered",
        "Accepted by",
        "Refused by",
    ])
    .page(visit, "versions", numbers, |number| {
        let version = visit.image.registry.version(subject, *number);
        let those = |accepts| {
            Line::list(
                consumers
                    .iter()
                    .filter(|consumer| consumer.accepts.contains(number) == accepts)
                    .map(|consumer| ledger::span(consumer)),
                5,
            )
        };
        row![
            number.to_string(),
            version.map(|of| of.id.to_string()),
            version.map(|of| Span::whole(time(of.registered_ms))),
            those(true),
            those(false)
        ]
    })
}
