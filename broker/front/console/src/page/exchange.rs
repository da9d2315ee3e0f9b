//! The list of exchanges, one exchange, and the form for a new one.

pub(super) mod binding;

use api::admin::{ExchangeFigures, HistoryOf};
use axum::http::Method;
use machine::access::acl::Operation;
use machine::metadata::image::{Exchange, ExchangeKind, Vhost};
use machine::policy::{Matcher, Subject};
use serde_json::json;

use super::{manifest, queue, setting};
use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::{count, known, rate};
use crate::view::{Card, Chart, Command, Field, Form, Link, Page, Reply, Span, Tile, line};
use crate::visit::{Visit, missing};

const TYPES: [(ExchangeKind, &str); 10] = [
    (ExchangeKind::Direct, "direct"),
    (ExchangeKind::Topic, "topic"),
    (ExchangeKind::Fanout, "fanout"),
    (ExchangeKind::Headers, "headers"),
    (ExchangeKind::ConsistentHash, "x-consistent-hash"),
    (ExchangeKind::ModulusHash, "x-modulus-hash"),
    (ExchangeKind::Random, "x-random"),
    (ExchangeKind::LocalRandom, "x-local-random"),
    (ExchangeKind::DelayedMessage, "x-delayed-message"),
    (ExchangeKind::RecentHistory, "x-recent-history"),
];

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let list = queue::in_vhosts(visit, Kind::Exchange)
        .text("Type", |exchange| kind_of(visit, *exchange))
        .figure("Bindings", count, |exchange| {
            Some(bindings(find(visit, *exchange).ok()?.0, *exchange) as f64)
        })
        .figure("Published", rate, |exchange| {
            rate_of(visit, *exchange, |of| of.rate_in)
        })
        .figure("Unroutable", rate, |exchange| {
            rate_of(visit, *exchange, |of| of.unroutable_rate)
        });
    Ok(Page::new("Exchanges")
        .live(true)
        .action(
            (!visit.console.is_read_only)
                .then(|| Span::primary("New exchange", Link::to("exchange-new"))),
        )
        .card(list.card("You have no permission in any virtual host."))
        .command(Command::new("exchange list").vhost(visit.vhost())))
}

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let object = visit.object(&[Kind::Exchange], Operation::Describe)?;
    let (vhost, exchange) = find(visit, object)?;
    let (policies, is_default) = (Matcher::new(vhost), object.name.is_empty());
    let history = visit.history(HistoryOf::Exchange {
        vhost: object.vhost.to_owned(),
        name: object.name.to_owned(),
    });
    let flags = [
        (!exchange.durable, "transient"),
        (exchange.auto_delete, "auto-delete"),
        (exchange.internal, "internal"),
    ];
    let none = if is_default {
        "The default exchange routes to the queue whose name is the routing key."
    } else {
        "The exchange has no bindings, so no message reaches a queue."
    };
    let (effective, held) = (
        policies.exchange_arguments(exchange),
        policies.held_by(object.name, Subject::Exchange),
    );
    let bind = (!is_default && manifest::offers_edit(visit, object, Operation::Read))
        .then(|| Span::button("Add a binding", object.link("bind")));
    let page = flags
        .into_iter()
        .fold(Page::of(object), |page, (is_set, flag)| {
            page.badge(is_set.then(|| Span::tag(flag)))
        })
        .badge(Span::tag(format!("{} exchange", kind_of(visit, object))))
        .action(Span::primary(
            "Test a route",
            Link::to("route")
                .with("vhost", object.vhost)
                .with("name", object.label()),
        ))
        .action(
            visit
                .offers(Operation::Write, object)
                .then(|| Span::button("Publish", object.link("publish"))),
        )
        .tile(
            Tile::new(
                "Published",
                known(rate_of(visit, object, |of| of.rate_in), rate),
            )
            .note("by clients"),
        )
        .tile(Tile::new(
            "Unroutable",
            known(rate_of(visit, object, |of| of.unroutable_rate), rate),
        ))
        .tile(Tile::new("Bindings", count(bindings(vhost, object))))
        .card(
            Card::new("Bindings")
                .action(bind)
                .add(binding::from(visit, object, vhost).empty(none)),
        )
        .card(
            Chart::new(&history, "rate")
                .series("rate_in", "Published")
                .card(visit, "Messages per second")
                .half(),
        )
        .card(
            setting::of_arguments(
                visit,
                object,
                &exchange.arguments,
                &effective,
                &held,
                &[("alternate-exchange", "none")],
            )
            .half(),
        )
        .card(
            Card::new("Bindings to this exchange").add(
                binding::towards(visit, object, vhost)
                    .empty(line!["No other exchange routes to this one."]),
            ),
        )
        .command(if is_default {
            Command::new("queue list").vhost(object.vhost)
        } else {
            object.command("show")
        });
    Ok(manifest::finish(visit, object, page))
}

pub(super) fn new_form(visit: &Visit) -> Result<Page> {
    let form = Form::post(visit, "Create the exchange")
        .cancel(Link::to("exchanges"))
        .field(Field::text("name", "Name").wide())
        .field(Field::select(
            "type",
            "Type",
            TYPES.map(|(_, name)| (name, name)),
        ))
        .field(Field::vhost(visit))
        .field(
            Field::area("arguments", "Arguments", 3)
                .example("alternate-exchange=unrouted")
                .hint("One name=value on each line. The exchange is durable."),
        )
        .field(Field::check(
            "internal",
            "Internal: only other exchanges may publish to it",
        ));
    Ok(Page::new("New exchange")
        .under("exchanges")
        .card(Card::plain().add(form))
        .command(Command::new("exchange put NAME")))
}

pub(super) fn create(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = Object::exchange(form.required("vhost")?, form.required("name")?);
    manifest::check_new(visit, object)?;
    let body = json!({"type": form.text("type"), "durable": true, "internal": form.is_ticked("internal"), "arguments": form.arguments("arguments")?});
    visit
        .change(Method::PUT, &object.management_path(), &body)
        .map_err(|problem| problem.about("arguments"))?;
    Ok(Reply::done(object.page(), "created"))
}

pub(super) fn kind_of(visit: &Visit, object: Object<'_>) -> &'static str {
    let kind = find(visit, object).ok().map(|(_, exchange)| exchange.kind);
    TYPES
        .into_iter()
        .find(|(known, _)| Some(*known) == kind)
        .map_or("", |(_, name)| name)
}

pub(super) fn find<'a>(visit: &'a Visit, object: Object<'_>) -> Result<(&'a Vhost, &'a Exchange)> {
    let found = visit
        .image
        .vhosts
        .get(object.vhost)
        .and_then(|vhost| Some((&**vhost, &**vhost.exchanges.get(object.name)?)));
    found.ok_or_else(|| missing(object))
}

pub(super) fn bindings(vhost: &Vhost, exchange: Object<'_>) -> usize {
    if exchange.name.is_empty() {
        vhost.queues.len()
    } else {
        vhost
            .bindings
            .get(exchange.name)
            .map_or(0, |bindings| bindings.all().len())
    }
}

/// The survey leaves out an exchange without publishes. Its rate is 0 only if all brokers have answered.
fn rate_of(
    visit: &Visit,
    object: Object<'_>,
    figure: fn(&ExchangeFigures) -> Option<f64>,
) -> Option<f64> {
    let figures = visit.figures();
    match figures
        .exchanges
        .get(object.vhost)
        .and_then(|all| all.get(object.name))
    {
        Some(counted) => figure(counted),
        None => figures.unanswered.is_empty().then_some(0.0),
    }
}
