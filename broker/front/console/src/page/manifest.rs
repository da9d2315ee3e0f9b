//! Objects that a manifest owns. The console changes none of them, and gives the changed YAML instead.

use std::collections::BTreeSet;

use api::manifest::{Edit, Exported, Manifests};
use axum::http::StatusCode;
use machine::access::acl::Operation;
use machine::metadata::owner::{self, Owned};
use serde_json::Value;

use super::group;
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::{Card, Diff, Form, Notice, Page, Reply, Span, Tone};
use crate::visit::Visit;

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let object = visit.object(&Kind::ALL, Operation::DescribeConfigs)?;
    let (lead, yaml) = if visit.image.applied.get(&object.owned()).is_some() {
        (
            "The manifest as its owner last applied it.",
            edited(visit, &object.owned(), &Edit::Nothing)?,
        )
    } else {
        (
            "Apply this manifest to manage the object by kubectl, Helm or GitOps. Check the name of the cluster first.",
            exported(visit, object)?,
        )
    };
    Ok(Page::about(object, "Manifest")
        .badge(badge(visit, &object.owned()))
        .lead(lead)
        .card(Card::plain().code(&yaml))
        .command(object.command("show").flag("output", "yaml")))
}

/// For a user, a schema or a contract.
pub(super) fn named(kind: owner::Kind, name: &str) -> Owned {
    Owned {
        kind,
        vhost: String::new(),
        name: name.to_owned(),
    }
}

/// The kind, namespace and name of the resource that owns the object.
pub(super) fn owner_of(visit: &Visit, object: &Owned) -> Option<String> {
    let owner = visit.image.owners.get(object)?;
    let kind = match object.kind {
        owner::Kind::Group => "ConsumerGroup".to_owned(),
        owner::Kind::Contract => "EventContract".to_owned(),
        kind => format!("{kind:?}"),
    };
    Some(format!(
        "{kind} {}{}{}",
        owner.namespace,
        if owner.namespace.is_empty() { "" } else { "/" },
        owner.name
    ))
}

pub(super) fn is_owned(visit: &Visit, object: Object<'_>) -> bool {
    visit.image.owners.contains_key(&object.owned())
}

pub(super) fn badge(visit: &Visit, object: &Owned) -> Option<Span> {
    owner_of(visit, object).map(|owner| Span::badge(Tone::Info, format!("owned by {owner}")))
}

/// The short badge of a list.
pub(super) fn mark(visit: &Visit, object: &Owned) -> Option<Span> {
    visit
        .image
        .owners
        .contains_key(object)
        .then(|| Span::badge(Tone::Info, "manifest"))
}

/// The badge and the last buttons of an object's page.
pub(super) fn finish(visit: &Visit, object: Object<'_>, page: Page) -> Page {
    let is_owned = is_owned(visit, object);
    let manifest = Span::button(
        if is_owned { "Manifest" } else { "As manifest" },
        object.link("manifest"),
    );
    let is_built_in = object.kind == Kind::Exchange && object.label().starts_with("amq.");
    page.badge(badge(visit, &object.owned()))
        .action(Span::button("On the map", object.link("map")))
        .action(
            (visit.access.may(Operation::DescribeConfigs, object) && !object.name.is_empty())
                .then_some(manifest),
        )
        .action(
            (!is_owned && !is_built_in && visit.offers(Operation::Delete, object))
                .then(|| Span::danger("Delete", object.link("delete"))),
        )
}

/// An edit of an owned object changes nothing, so the right to see its settings is enough.
pub(super) fn editable(visit: &Visit, kind: Kind, operation: Operation) -> Result<Object<'_>> {
    let object = visit.object(&[kind], Operation::Describe)?;
    visit.access.check(
        if is_owned(visit, object) {
            Operation::DescribeConfigs
        } else {
            operation
        },
        object,
    )?;
    Ok(object)
}

pub(super) fn offers_edit(visit: &Visit, object: Object<'_>, operation: Operation) -> bool {
    if is_owned(visit, object) {
        visit.access.may(Operation::DescribeConfigs, object)
    } else {
        visit.offers(operation, object)
    }
}

/// The page of an edit and its empty form.
pub(super) fn edit_page(
    visit: &Visit,
    object: Object<'_>,
    title: &str,
    submit: &str,
) -> (Page, Form) {
    let owner = owner_of(visit, &object.owned());
    let form = Form::post(
        visit,
        if owner.is_some() {
            "Show the YAML"
        } else {
            submit
        },
    )
    .cancel(object.page());
    let notice = owner.map(|owner| {
        Notice::new(
            Tone::Info,
            format!(
                "A manifest ({owner}) owns this {}. This form changes nothing: it gives the YAML to commit.",
                object.kind.name()
            ),
        )
    });
    (Page::about(object, title).notices(notice), form)
}

pub(super) fn proposal(visit: &Visit, object: Object<'_>, edit: &Edit) -> Result<Reply> {
    let (before, after) = (
        edited(visit, &object.owned(), &Edit::Nothing)?,
        edited(visit, &object.owned(), edit)?,
    );
    let outcome = if before == after {
        "The manifest says this already."
    } else {
        "The cluster is unchanged. Commit this manifest, and its owner applies it."
    };
    let page = Page::about(object, "Change to commit")
        .badge(badge(visit, &object.owned()))
        .notices([Notice::new(Tone::Info, outcome)])
        .card(Card::new("Difference").add(Diff::new(
            ["Applied".to_owned(), "Proposed".to_owned()],
            &before,
            &after,
        )))
        .card(Card::new("Manifest").code(&after));
    Ok(page.into())
}

pub(super) fn refuse_owned(visit: &Visit, object: &Owned) -> Result<()> {
    let refusal = |owner| {
        Err(Problem::new(
            StatusCode::CONFLICT,
            format!(
                "{owner} owns '{}'; change or delete that manifest instead",
                object.name
            ),
        ))
    };
    owner_of(visit, object).map_or(Ok(()), refusal)
}

/// A form for a new object must not change one that exists.
pub(super) fn check_new(visit: &Visit, object: Object<'_>) -> Result<()> {
    visit.access.check(Operation::Create, object)?;
    if visit.exists(object) {
        return Err(Problem::invalid(
            "name",
            format!("the {object} exists already; choose another name"),
        ));
    }
    refuse_owned(visit, &object.owned()).map_err(|problem| problem.about("name"))
}

pub(super) fn edited(visit: &Visit, object: &Owned, edit: &Edit) -> Result<String> {
    let unrecorded = || {
        Problem::new(
            StatusCode::CONFLICT,
            "the owner has recorded no manifest. If its resource was deleted, the operator releases the object within an hour",
        )
    };
    Ok(manifests(visit)?.edit(
        visit.image.applied.get(object).ok_or_else(unrecorded)?,
        edit,
    )?)
}

/// The names of the configs or arguments that the object's manifest sets.
pub(super) fn declared_settings(visit: &Visit, object: Object<'_>) -> BTreeSet<String> {
    let known = manifests(visit)
        .ok()
        .zip(visit.image.applied.get(&object.owned()));
    known
        .map(|(manifests, applied)| manifests.settings(applied))
        .unwrap_or_default()
}

fn exported(visit: &Visit, object: Object<'_>) -> Result<String> {
    let other: Option<Value> = visit
        .image
        .owners
        .keys()
        .find_map(|owned| visit.image.applied.get(owned))
        .and_then(|json| serde_json::from_str(json).ok());
    let cluster = other
        .as_ref()
        .and_then(|other| other.pointer("/spec/clusterRef/name")?.as_str())
        .unwrap_or("main");
    let (manifests, path) = (manifests(visit)?, object.admin_path());
    Ok(match object.kind {
        Kind::Topic => manifests.export(Exported::Topic(&visit.get(&path)?), cluster),
        Kind::Queue => manifests.export(Exported::Queue(&visit.get(&path)?), cluster),
        Kind::Exchange => manifests.export(Exported::Exchange(&visit.get(&path)?), cluster),
        Kind::Group => {
            manifests.export(Exported::Group(&group::described(visit, object)?), cluster)
        }
    }?)
}

fn manifests(visit: &Visit) -> Result<&dyn Manifests> {
    visit
        .console
        .parts
        .manifests
        .as_deref()
        .ok_or_else(|| Problem::internal("this broker was started without support for manifests"))
}
