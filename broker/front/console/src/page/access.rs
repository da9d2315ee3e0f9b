//! The card that says who may read or write an object.

use api::admin::{AccessReport, AccessVerdict};

use crate::access::Role;
use crate::backend::Path;
use crate::object::{Kind, Object};
use crate::problem::Problem;
use crate::view::{Card, Line, Span, Table, Tone, line, row};
use crate::visit::Visit;

/// Only an administrator sees the rights of other users.
pub(super) fn card(visit: &Visit, object: Object<'_>) -> Option<Card> {
    if !visit.access.is(Role::Administrator) {
        return None;
    }
    let is_topic = object.kind == Kind::Topic;
    let writes = is_topic && visit.query.text("may") == "write";
    let operation = if writes { "write" } else { "read" };
    let path = Path::admin("access")
        .with("kind", object.kind.name())
        .with("name", object.name)
        .with("vhost", object.vhost)
        .with("operation", operation);
    let choices = line![
        Span::choice("Read", visit.here().with("may", ""), !writes),
        Span::choice("Write", visit.here().with("may", "write"), writes)
    ];
    let card = Card::new(&format!("Who may {operation} this")).action(is_topic.then_some(choices));
    Some(match visit.get_soon::<AccessReport>(&path) {
        Ok(report) => card.add(table(visit, &report)),
        Err(problem) => card.text(problem.sentence()),
    })
}

fn table(visit: &Visit, report: &AccessReport) -> Table {
    let table = Table::new(&["Principal", "Access", "Because of"]).empty("No rule allows it.");
    let table = table.page(visit, "rights", &report.rights, |right| {
        let tone = match right.verdict {
            AccessVerdict::Allowed => Tone::Good,
            AccessVerdict::FromSomeHosts => Tone::Warning,
            AccessVerdict::Denied => Tone::Bad,
        };
        row![
            Span::name(&right.principal),
            Span::badge(tone, right.verdict.to_string()),
            right.reasons.join("; ")
        ]
    });
    let notes = report
        .notes
        .iter()
        .map(|note| Problem::internal(note).sentence() + " ");
    table.note(Line::from(Span::muted(notes.collect::<String>())))
}
