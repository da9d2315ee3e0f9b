//! The retained messages and the sessions of MQTT clients. Both lists come from the admin API in pages, by name.

pub(super) mod retained;
pub(super) mod session;

use crate::backend::Path;
use crate::problem::{Problem, Result};
use crate::view::unit::count;
use crate::view::{Card, Command, Field, Form, Line, Link, Page, Span, Table, line};
use crate::visit::Visit;

const ROWS: usize = 100;
/// A page stops when it has passed so many rows that the user may not see.
const HIDDEN_MAX: usize = 20_000;

/// The visible rows of one page, and the footer of their table.
struct Rows<T> {
    items: Vec<T>,
    footer: Line,
}

/// `ask` returns the items after a name, and the name from which more follow. The cursor of the next page is the name
/// of a visible row, so an address reveals no hidden one.
fn visible_rows<T>(
    visit: &Visit,
    ask: impl Fn(&str) -> Result<(Vec<T>, Option<String>)>,
    name: impl Fn(&T) -> &str,
    is_visible: impl Fn(&str) -> bool,
) -> Result<Rows<T>> {
    let (mut items, mut hidden, mut after) =
        (Vec::new(), 0, Some(visit.query.text("cursor").to_owned()));
    while items.len() <= ROWS
        && hidden < HIDDEN_MAX
        && let Some(from) = &after
    {
        let (mut page, next) = ask(from)?;
        let all = page.len();
        page.retain(|item| is_visible(name(item)));
        hidden += all - page.len();
        items.extend(page);
        after = next;
    }
    let has_more = items.len() > ROWS;
    items.truncate(ROWS);
    let next = items.last().filter(|_| has_more || after.is_some());
    let footer = line![
        (!has_more && after.is_some()).then(|| Span::muted(format!(
            "The search has stopped after {} rows that you may not see. Narrow the filter.",
            count(hidden)
        ))),
        visit
            .query
            .has("cursor")
            .then(|| Span::button("First page", visit.here().without(&["cursor"]))),
        next.map(|last| Span::button("Next", visit.here().with("cursor", name(last)))),
    ];
    Ok(Rows { items, footer })
}

/// A list keeps its form when it has failed.
fn list_page(visit: &Visit, page: Page, filter: Field, table: Result<Table>) -> Page {
    let vhosts = visit
        .vhosts()
        .nth(1)
        .map(|_| Field::vhost(visit).value(listed_vhost(visit)));
    let card = Card::plain().add(Form::filter(visit, "Filter").field(filter).field(vhosts));
    match table {
        Ok(table) => page.card(card.add(table)),
        Err(problem) => page.card(card).problem(problem),
    }
}

/// A user who cannot enter `/` begins in its first virtual host.
fn listed_vhost(visit: &Visit) -> &str {
    match visit.vhosts().next() {
        Some((first, _))
            if !visit.query.has("vhost") && !visit.vhosts().any(|(name, _)| name == "/") =>
        {
            first
        }
        _ => visit.vhost(),
    }
}

/// The topic or the client id in the query.
fn named(visit: &Visit) -> Result<&str> {
    Some(visit.query.text("name"))
        .filter(|name| !name.is_empty())
        .ok_or_else(|| Problem::not_found("the address names no object that has this page"))
}

fn link(path: &'static str, vhost: &str) -> Link {
    Link::to(path).with("vhost", if vhost == "/" { "" } else { vhost })
}

fn admin_path(vhost: &str, noun: &str) -> Path {
    Path::admin("vhosts").and(vhost).and("mqtt").and(noun)
}

/// An empty `word` is left out.
fn command(verb: &str, vhost: &str, word: &str) -> Command {
    let command = Command::new(&format!("mqtt {verb}")).vhost(vhost);
    if word.is_empty() {
        command
    } else {
        command.word(word)
    }
}

fn vhost_badge(vhost: &str) -> Option<Span> {
    (vhost != "/").then(|| Span::tag(format!("vhost {vhost}")))
}
