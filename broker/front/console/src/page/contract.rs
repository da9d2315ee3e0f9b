//! Event contracts, the versions that their consumers accept, and the consumers' ledgers.

use api::admin::{Ledger, LedgerResolve, Receipt};
use axum::http::Method;
use machine::access::acl::Operation;
use machine::metadata::contract::{Consumer, Contract};
use machine::metadata::owner;

use super::{manifest, schema};
use crate::backend::Path;
use crate::input::Input;
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{age, count, joined, time};
use crate::view::{
    Card, Command, Facts, Field, Form, Line, Link, Page, Reply, Span, Table, Tile, Tone, line, row,
};
use crate::visit::Visit;

/// A user sees a contract if it sees the subject and all objects that the contract applies to.
pub(super) fn visible(visit: &Visit) -> impl Iterator<Item = &Contract> {
    let sees = |contract: &&Contract| {
        targets(contract).all(|object| visit.access.sees(object))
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
            ledger_span(consumer),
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

pub(super) fn ledger(visit: &Visit) -> Result<Page> {
    let (contract, id, path) = consumer(visit)?;
    let ledger: Ledger = visit.get(&path)?;
    let (source, event) = (visit.query.text("source"), visit.query.text("id"));
    let form = Form::filter(visit, "Find")
        .field(Field::text("source", "Source"))
        .field(Field::text("id", "Event id"));
    let (receipt, problem) = match (!source.is_empty() || !event.is_empty())
        .then(|| receipt(visit, path))
        .transpose()
    {
        Ok(receipt) => (receipt, None),
        Err(problem) => (None, Some(problem.about("id"))),
    };
    let uncertain = Table::new(&["Source", "Event id", ">Uncertain for", ""])
        .empty("No effect is uncertain.")
        .page(visit, "effects", &ledger.uncertain_effects, |effect| {
            let link = Link::to("effect")
                .with("name", id)
                .with("source", &effect.source)
                .with("id", &effect.id);
            row![
                Span::code(&effect.source),
                Span::code(&effect.id),
                age(effect.since_ms, visit.now_ms),
                Span::button("Resolve", link)
            ]
        });
    let outcomes = Table::new(&["Outcome", ">Events"])
        .empty("No event has arrived.")
        .rows(
            ledger
                .outcomes
                .iter()
                .map(|(outcome, events)| row![&**outcome, count(events)]),
        );
    let page =
        Page::new(id)
            .under("schemas")
            .lead(line![
                "The ledger of a consumer of the contract ",
                span(contract),
                "."
            ])
            .tile(Tile::new("Receipts", count(ledger.receipts)))
            .tile(Tile::new("Pending", count(ledger.pending)))
            .tile(Tile::new("Uncertain", count(ledger.uncertain)))
            .tile(Tile::new("Refused", count(ledger.refused)).link(
                Object::queue(&contract.vhost, &Consumer::refused_queue(id)).link("messages"),
            ))
            .card(Card::new("Find a receipt").add(form).add_all(receipt))
            .card(Card::new("Outcomes").half().add(outcomes))
            .card(Card::new("Uncertain effects").half().add(uncertain))
            .command(
                Command::new("ledger show")
                    .word(id)
                    .flag("source", source)
                    .flag("id", event),
            );
    Ok(problem.into_iter().fold(page, Page::problem))
}

pub(super) fn effect_form(visit: &Visit) -> Result<Page> {
    let ((_, id, _), source, event) = (
        consumer(visit)?,
        visit.query.text("source"),
        visit.query.text("id"),
    );
    let facts = Facts::default()
        .with("Consumer", id)
        .with("Source", Span::code(source))
        .with("Event id", Span::code(event));
    let form = Form::post(visit, "Resolve")
        .cancel(Link::to("ledger").with("name", id))
        .field(Field::select(
            "happened",
            "Did the effect happen?",
            [
                ("", "Choose"),
                ("yes", "Yes: record a receipt"),
                ("no", "No: the event may run again"),
            ],
        ))
        .field(Field::text("note", "Note for the journal"));
    let command = Command::new("ledger resolve")
        .word(id)
        .flag("source", source)
        .flag("id", event)
        .switch("happened", true);
    Ok(Page::new("Resolve an uncertain effect")
        .under("schemas")
        .lead("Look the event up in the external system first.")
        .card(Card::plain().add(facts).add(form))
        .command(command))
}

pub(super) fn resolve(visit: &Visit, form: &Input) -> Result<Reply> {
    let ((_, id, path), text) = (consumer(visit)?, |name| visit.query.text(name).to_owned());
    let resolution = LedgerResolve {
        source: text("source"),
        id: text("id"),
        happened: form.required("happened")? == "yes",
        note: form.text("note").to_owned(),
    };
    visit.change(Method::POST, &path.and("resolve"), &resolution)?;
    Ok(Reply::done(Link::to("ledger").with("name", id), "resolved"))
}

pub(super) fn ledger_span(consumer: &Consumer) -> Span {
    Span::name(consumer.id()).link(Link::to("ledger").with("name", consumer.id()))
}

/// A ledger has the rights of its journal topic.
fn consumer(visit: &Visit) -> Result<(&Contract, &str, Path)> {
    let id = visit.query.text("name");
    let found = visible(visit).find_map(|contract| Some((contract, contract.consumer(id)?)));
    let (contract, consumer) = found
        .ok_or_else(|| Problem::not_found("no contract that you may see names this consumer"))?;
    visit
        .access
        .check(Operation::Read, Object::topic(&consumer.journal_topic()))?;
    Ok((contract, id, Path::admin("ledgers").and(id)))
}

fn receipt(visit: &Visit, ledger: Path) -> Result<Facts> {
    let receipt: Receipt = visit.get(
        &ledger
            .and("receipt")
            .with("source", visit.query.required("source")?)
            .with("id", visit.query.required("id")?),
    )?;
    Ok(Facts::default()
        .with(
            "State",
            Span::badge(
                if receipt.state == "effect-recorded" {
                    Tone::Good
                } else {
                    Tone::Warning
                },
                &receipt.state,
            ),
        )
        .with("Recorded", receipt.recorded_at_ms.map(time))
        .with("Schema version", count(receipt.input_schema_version))
        .with("Key", Span::code(receipt.key)))
}

fn span(contract: &Contract) -> Span {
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
