//! Exports and imports definitions in RabbitMQ's format.

use axum::http::Method;
use machine::metadata::owner::Owned;
use serde_json::{Map, Value, json};

use super::{manifest, user};
use crate::backend::Path;
use crate::input::{Input, at};
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::counted;
use crate::view::{Card, Command, Field, Form, Link, Notice, Page, Reply, Span, Table, Tone, row};
use crate::visit::Visit;

const SKIPPED_SHOWN_MAX: usize = 200;

pub(super) fn form(visit: &Visit) -> Result<Page> {
    let vhosts = [("", "The virtual hosts that the file names")]
        .into_iter()
        .chain(visit.vhosts().map(|(name, _)| (name, name)));
    let field = Field::document("definitions", "Definitions").hint("Users, permissions and policies with the same names are replaced. Objects that a manifest owns are left out.");
    let import = Form::post(visit, "Import")
        .field(field)
        .field(Field::select("into", "Into", vhosts));
    let export = "The file has virtual hosts, users with their password hashes, permissions, policies, queues, exchanges and bindings. It has no messages.";
    Ok(Page::new("Definitions")
        .lead("The same JSON as RabbitMQ's. Topics and groups are exported as manifests, by millrace export.")
        .card(Card::new("Export").action(Span::button("Download", Link::to("definitions-export"))).text(export))
        .card((!visit.console.is_read_only).then(|| Card::new("Import").add(import)))
        .command(Command::new("definitions export")))
}

pub(super) fn export(visit: &Visit) -> Result<Reply> {
    let definitions: Value = visit.get(&Path::management("definitions"))?;
    Ok(Reply::Download {
        name: "definitions.json".to_owned(),
        bytes: format!("{definitions:#}\n").into_bytes(),
    })
}

pub(super) fn import(visit: &Visit, form: &Input) -> Result<Reply> {
    let parsed = serde_json::from_str(form.required("definitions")?.trim_start_matches('\u{feff}'));
    let mut document: Map<String, Value> = parsed.map_err(|error| {
        Problem::invalid("definitions", format!("this is no JSON object: {error}"))
    })?;
    if !document.values().any(Value::is_array) {
        return Err(Problem::invalid(
            "definitions",
            "the object has no list such as queues, exchanges or users",
        ));
    }
    let (into, mut skipped) = (form.optional("into"), Vec::new());
    for (kind, entries) in document
        .iter_mut()
        .filter_map(|(kind, entries)| Some((kind, entries.as_array_mut()?)))
    {
        entries.retain(|entry| {
            let owned = changed_by(kind, entry, into.as_deref()).and_then(|object| Some((manifest::owner_of(visit, &object)?, object.name)));
            skipped.extend(owned.as_ref().map(|(owner, name)| json!({"kind": kind, "name": name, "reason": format!("{owner} owns it")})));
            owned.is_none()
        });
    }
    let path = into
        .iter()
        .fold(Path::management("definitions"), |path, vhost| {
            path.and(vhost)
        });
    let outcome = visit
        .change(Method::POST, &path, &document)
        .map_err(|problem| problem.about("definitions"))?;
    skipped.extend(
        outcome
            .get("skipped")
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
            .cloned(),
    );
    if skipped.is_empty() {
        return Ok(Reply::done(Link::to("definitions"), "saved"));
    }
    let rows = skipped.iter().take(SKIPPED_SHOWN_MAX).map(|entry| {
        row![
            at(entry, "/kind"),
            Span::name(at(entry, "/name")),
            at(entry, "/key"),
            at(entry, "/reason")
        ]
    });
    let notice = Notice::new(
        Tone::Warning,
        format!(
            "The import left out {}. All others are imported.",
            counted(skipped.len(), "definition")
        ),
    );
    Ok(Page::new("Import")
        .under("definitions")
        .notices([notice])
        .card(Card::new("Left out").add(Table::new(&["Kind", "Name", "Key", "Reason"]).rows(rows)))
        .into())
}

/// The object that an entry would change, if a manifest can own it.
fn changed_by(kind: &str, entry: &Value, into: Option<&str>) -> Option<Owned> {
    let vhost = into.or_else(|| entry.get("vhost")?.as_str()).unwrap_or("/");
    Some(match kind {
        "users" => user::owned(&at(entry, "/name")),
        "permissions" | "topic_permissions" => user::owned(&at(entry, "/user")),
        "queues" => Object::queue(vhost, &at(entry, "/name")).owned(),
        "exchanges" => Object::exchange(vhost, &at(entry, "/name")).owned(),
        "bindings" => Object::exchange(vhost, &at(entry, "/source")).owned(),
        _ => return None,
    })
}
