//! Event contracts, and the versions that their consumers accept.

use machine::metadata::contract::Contract;
use machine::metadata::owner;

use super::{ledger, manifest, schema};
use crate::access::Role;
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{count, joined};
use crate::view::{Card, Command, Facts, Line, Link, Page, Span, Table, Tone, line, row};
use crate::visit::Visit;

/// A user sees a contract if it sees the subject and all objects that the contract applies to. Without any, it needs the tag `monitoring`.
pub(super) fn visible(visit: &Visit) -> impl Iterator<Item = &Contract> {
    let sees = |contract: &&Contract| {
        let has_object = targets(contract).next().is_some() || contract.subject.is_some();
        (has_object || visit.access.is(Role::Monitoring))
            && targets(contract).all(|object| visit.access.sees(object))
            && contract
                .subject
                .iter()
                .all(|subject| schema::sees(visit, subject))
    };
    visit
        .image
        .contracts
        .by_name
        .values()
        .map(|contract| &**contract)
        .filter(sees)
}

pub(super) fn table(visit: &Visit) -> Table {
    let table = Table::new(&["Name", "Applies to", "Subject", ">Consumers"])
        .empty("There are no contracts. An EventContract manifest declares one.");
    table.page(
        visit,
        "contracts",
        &visible(visit).collect::<Vec<_>>(),
        |contract| {
            row![
                span(contract),
                Line::list(targets(contract).map(Object::span), 3),
                contract.subject.as_deref().map(schema::span),
                count(contract.consumers.len())
            ]
        },
    )
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let contract = visible(visit)
        .find(|contract| contract.name == visit.query.text("name"))
        .ok_or_else(|| Problem::not_found("there is no such contract that you may see"))?;
    let newest = contract
        .subject
        .as_ref()
        .and_then(|subject| visit.image.registry.numbers(subject, false).next_back());
    let allowed = |values: &[String]| {
        if values.is_empty() {
            "any".into()
        } else {
            Line::list(values.iter().map(Span::code), 20)
        }
    };
    let facts = Facts::default()
        .with(
            "Applies to",
            Line::list(targets(contract).map(Object::span), 20),
        )
        .with("Subject", contract.subject.as_deref().map(schema::span))
        .with("Event types", allowed(&contract.types))
        .with("Source prefixes", allowed(&contract.source_prefixes))
        .with(
            "A violation is",
            if contract.observe {
                "only counted"
            } else {
                "refused"
            },
        );
    let table = Table::new(&[
        "Consumer",
        "Reads from",
        "Fields",
        "Accepts versions",
        "Newest version",
    ])
    .empty("The contract names no consumers.");
    let table = table.page(visit, "consumers", &contract.consumers, |consumer| {
        let source = consumer
            .queue
            .as_deref()
            .map(|queue| Object::queue(&contract.vhost, queue))
            .or_else(|| {
                consumer
                    .group
                    .as_ref()
                    .map(|group| Object::topic(&group.inbox))
            });
        let source = source.map_or_else(
            || Some(Span::muted("HTTP")),
            |source| visit.access.sees(source).then(|| source.span()),
        );
        let verdict = |number| {
            if consumer.accepts.contains(&number) {
                Span::badge(Tone::Good, format!("accepts {number}"))
            } else {
                Span::badge(Tone::Warning, format!("refuses {number}"))
            }
        };
        row![
            ledger::span(consumer),
            source,
            Span::code(joined(&consumer.reads)),
            joined(&consumer.accepts),
            newest.map(verdict)
        ]
    });
    Ok(Page::new(&contract.name)
        .under("schemas")
        .badge(line![
            Span::tag("contract"),
            manifest::badge(
                visit,
                &manifest::named(owner::Kind::Contract, &contract.name)
            )
        ])
        .card(Card::new("Rules").add(facts))
        .card(Card::new("Consumers").add(table))
        .command(Command::new("ledger list")))
}

pub(super) fn span(contract: &Contract) -> Span {
    Span::name(&contract.name).link(Link::to("contract").with("name", &contract.name))
}

fn targets(contract: &Contract) -> impl Iterator<Item = Object<'_>> {
    let exchanges = contract
        .exchanges
        .iter()
        .map(|name| Object::exchange(&contract.vhost, name));
    let queues = contract
        .queues
        .iter()
        .map(|name| Object::queue(&contract.vhost, name));
    contract
        .topics
        .iter()
        .map(|name| Object::topic(name))
        .chain(exchanges)
        .chain(queues)
}
