//! The ledger of a consumer: its receipts and its uncertain effects.

use api::admin::{Ledger, LedgerResolve, Receipt};
use axum::http::Method;
use machine::access::acl::Operation;
use machine::metadata::contract::{Consumer, Contract};

use super::contract::{self, visible};
use crate::backend::Path;
use crate::input::Input;
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{age, count, time};
use crate::view::{
    Card, Command, Facts, Field, Form, Link, Page, Reply, Span, Table, Tile, Tone, line, row,
};
use crate::visit::Visit;

pub(super) fn show(visit: &Visit) -> Result<Page> {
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
                contract::span(contract),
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
    let command = Command::new("ledger show")
        .word(id)
        .flag("source", source)
        .flag("id", event);
    Ok(Page::new("Resolve an uncertain effect")
        .under("schemas")
        .lead("Look the event up in the external system first. Yes suppresses every later copy of it. No lets it run again.")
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

pub(super) fn span(consumer: &Consumer) -> Span {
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
