//! Finds a name among all kinds of objects.

use super::{contract, map, schema};
use crate::access::Role;
use crate::object::Kind;
use crate::problem::Result;
use crate::view::unit::counted;
use crate::view::{Card, Field, Form, Link, Page, Span, Table, row};
use crate::visit::Visit;

const PER_KIND_MAX: usize = 20;

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let wanted = visit.query.text("q").trim().to_lowercase();
    let matches = |name: &str| name.to_lowercase().contains(&wanted);
    let all = |found: usize, noun: &str, list| {
        let link = Link::to(list).with("q", &wanted);
        (found > PER_KIND_MAX)
            .then(|| row![Span::whole(format!("All {}", counted(found, noun))).link(link)])
    };
    let mut table =
        Table::new(&["Name", "Kind", "Virtual host", "State"]).empty("No name contains this text.");
    for kind in Kind::ALL {
        let mut found = visit.objects(kind);
        found.retain(|object| matches(object.label()));
        found.sort_by_key(|object| object.label().len());
        let rows = found.iter().map(|object| {
            row![
                object.span(),
                Span::tag(kind.name()),
                object.vhost,
                map::detail(visit, *object)
            ]
        });
        table =
            table
                .rows(rows.take(PER_KIND_MAX))
                .rows(all(found.len(), kind.name(), kind.plural()));
    }
    let users = visit
        .image
        .users
        .values()
        .filter(|user| visit.access.is(Role::Administrator) && !user.is_deleted());
    for (kind, list, mut names) in [
        ("schema", "schemas", schema::subjects(visit)),
        (
            "contract",
            "schemas",
            contract::visible(visit)
                .map(|contract| &*contract.name)
                .collect(),
        ),
        ("user", "users", users.map(|user| &*user.name).collect()),
    ] {
        names.retain(|name| matches(name));
        let rows = names.iter().map(|name| {
            row![
                Span::name(name).link(Link::to(kind).with("name", name)),
                Span::tag(kind)
            ]
        });
        table = table
            .rows(rows.take(PER_KIND_MAX))
            .rows(all(names.len(), kind, list));
    }
    Ok(Page::new("Search").card(
        Card::plain()
            .add(Form::filter(visit, "Search").field(Field::text("q", "Name contains")))
            .add(table),
    ))
}
