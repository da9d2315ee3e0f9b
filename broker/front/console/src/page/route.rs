//! The routing tester. It publishes nothing.

use api::admin::{Destination, Payload, RouteTest, RouteTrace};
use machine::access::acl::Operation;

use super::map;
use crate::backend::Path;
use crate::flow::{Edge, Way};
use crate::input::plain;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::unit::counted;
use crate::view::{Card, Command, Field, Form, Line, Notice, Page, Span, Table, Tone, line, row};
use crate::visit::Visit;

const SUGGESTIONS_MAX: usize = 200;

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let exchanges = visit
        .objects(Kind::Exchange)
        .into_iter()
        .filter(|exchange| exchange.vhost == visit.vhost());
    let form = Form::get(visit, "Test")
        .field(
            Field::text("name", "Exchange")
                .suggest(exchanges.take(SUGGESTIONS_MAX).map(Object::label)),
        )
        .field(Field::text("key", "Routing key"))
        .field(Field::vhost(visit))
        .field(Field::text("content_type", "Content type"))
        .field(
            Field::area("headers", "Headers", 2)
                .hint("One name=value on each line. Put a number in quotes to send it as text."),
        )
        .field(
            Field::area("body", "Body", 2).hint(
                "Only schemas and contracts need it. It becomes part of this page's address.",
            ),
        );
    let page = Page::new("Routing tester")
        .lead("Where would a message go, and why? Nothing is published.")
        .card(Card::new("Message").half().add(form));
    let typed = ["name", "key", "content_type", "headers", "body"];
    if !typed.iter().any(|field| visit.query.has(field)) {
        return Ok(page.command(Command::new("route EXCHANGE --key KEY")));
    }
    let (exchange, test, trace) = match run(visit) {
        Ok(tested) => tested,
        Err(problem) => return Ok(page.problem(problem)),
    };
    let edges = trace
        .steps
        .iter()
        .filter(|step| step.matched)
        .map(|step| Edge {
            from: Object::exchange(exchange.vhost, &step.exchange),
            to: object(exchange.vhost, &step.destination),
            way: if step.is_alternate {
                Way::Alternate
            } else {
                Way::Binding
            },
            rate: None,
        });
    let command = Command::new("route")
        .word(exchange.name)
        .flag("key", &test.routing_key)
        .pairs(
            "header",
            test.headers
                .iter()
                .map(|(name, value)| (name, plain(value))),
        );
    Ok(page
        .notices(outcome(exchange, &trace))
        .card(Card::new("Path").half().add(map::drawing(
            visit,
            vec![exchange],
            &edges.collect::<Vec<_>>(),
            Some(exchange),
            &[],
        )))
        .card(
            (!trace.checks.is_empty())
                .then(|| Card::new("Schemas and contracts").add(checks(visit, exchange, &trace))),
        )
        .card(steps(visit, exchange, &trace))
        .command(
            command
                .flag("body", visit.query.lines("body"))
                .option("content-type", test.content_type)
                .vhost(exchange.vhost),
        ))
}

fn run(visit: &Visit) -> Result<(Object<'_>, RouteTest, RouteTrace)> {
    let (exchange, query) = (
        visit
            .object(&[Kind::Exchange], Operation::Describe)
            .map_err(|problem| problem.about("name"))?,
        &visit.query,
    );
    let test = RouteTest {
        exchange: exchange.name.to_owned(),
        routing_key: query.text("key").to_owned(),
        headers: query.arguments("headers")?,
        content_type: query.optional("content_type"),
        body: query
            .has("body")
            .then(|| Payload::Text(query.lines("body"))),
        ..RouteTest::default()
    };
    let trace = visit.ask(
        &Path::admin("vhosts").and(exchange.vhost).and("route"),
        &test,
    )?;
    Ok((exchange, test, trace))
}

fn outcome(exchange: Object<'_>, trace: &RouteTrace) -> Vec<Notice> {
    let queues = Line::list(
        trace
            .queues
            .iter()
            .map(|name| Object::queue(exchange.vhost, name).span()),
        20,
    );
    let first = match &trace.refusal {
        Some(refusal) => Notice::new(
            Tone::Bad,
            format!("The publish would be refused: {refusal}."),
        ),
        None if trace
            .checks
            .iter()
            .any(|check| check.enforced && check.passed == Some(false)) =>
        {
            Notice::new(
                Tone::Bad,
                "A schema or a contract would refuse the message.",
            )
        }
        None if queues.is_empty() => Notice::new(
            Tone::Warning,
            "The message would reach no queue. It would be dropped, or returned if it is mandatory.",
        ),
        None => Notice::new(
            Tone::Good,
            line![
                "The message would reach ",
                counted(trace.queues.len(), "queue"),
                ": ",
                queues,
                "."
            ],
        ),
    };
    let random = trace.is_random.then(|| {
        Notice::new(
            Tone::Info,
            "An exchange on the path chooses at random, so a publish may reach other queues.",
        )
    });
    [first].into_iter().chain(random).collect()
}

fn steps(visit: &Visit, exchange: Object<'_>, trace: &RouteTrace) -> Card {
    let mut steps: Vec<_> = trace.steps.iter().collect();
    steps.sort_by_key(|step| !step.matched);
    let table = Table::new(&["Result", "Exchange", "Binding key", "To", "Reason"])
        .empty("The exchange has no bindings.")
        .page(visit, "steps", &steps, |step| {
            row![
                if step.matched {
                    Span::badge(Tone::Good, "matches")
                } else {
                    Span::tag("no match")
                },
                Object::exchange(exchange.vhost, &step.exchange).span(),
                if step.is_alternate {
                    Span::muted("alternate exchange")
                } else {
                    Span::code(&step.binding_key)
                },
                object(exchange.vhost, &step.destination).span(),
                &*step.reason,
            ]
        });
    Card::new("Bindings")
        .action((trace.omitted > 0).then(|| {
            Span::muted(format!(
                "{} without a match left out",
                counted(trace.omitted, "binding")
            ))
        }))
        .add(table)
}

fn checks(visit: &Visit, exchange: Object<'_>, trace: &RouteTrace) -> Table {
    Table::new(&["Result", "At", "Rule", "Reason"]).page(visit, "checks", &trace.checks, |check| {
        let result = match (check.passed, check.enforced) {
            (None, _) => Span::tag("needs a body"),
            (Some(true), _) => Span::badge(Tone::Good, "passes"),
            (Some(false), true) => Span::badge(Tone::Bad, "refuses"),
            (Some(false), false) => Span::badge(Tone::Warning, "counts a violation"),
        };
        row![
            result,
            object(exchange.vhost, &check.at).span(),
            &*check.rule,
            &*check.message
        ]
    })
}

fn object<'a>(vhost: &'a str, destination: &'a Destination) -> Object<'a> {
    match destination {
        Destination::Queue(name) => Object::queue(vhost, name),
        Destination::Exchange(name) => Object::exchange(vhost, name),
    }
}
