//! Creates, changes and deletes users, and grants permissions.

use axum::http::Method;
use machine::policy::Pattern;
use serde_json::{Value, json};

use super::{Account, link, named, owned};
use crate::backend::Path;
use crate::input::{Input, at};
use crate::page::manifest;
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Link, Notice, Page, Reply, Tone};
use crate::visit::Visit;

const PATTERNS: [(&str, &str); 3] = [
    ("configure", "Configure"),
    ("write", "Write"),
    ("read", "Read"),
];

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let known = visit
        .query
        .has("name")
        .then(|| editable(visit))
        .transpose()?;
    let tags = known
        .as_ref()
        .map(|user| user.tags.join(", "))
        .unwrap_or_default();
    let form = Form::post(visit, "Save")
        .cancel(Link::to("users"))
        .field(known.is_none().then(|| Field::text("name", "Name")))
        .field(Field::password("password", "Password").example(if known.is_some() { "unchanged" } else { "" }))
        .field(Field::text("tags", "Tags").value(tags).wide().hint("Separated by commas. management, policymaker, monitoring or administrator opens the console. An application needs no tag."));
    let title = known.as_ref().map_or_else(
        || "New user".to_owned(),
        |user| format!("Edit {}", user.name),
    );
    Ok(Page::new(&title)
        .under("users")
        .card(Card::plain().add(form))
        .command(Command::new("user put").word(known.as_ref().map_or("NAME", |user| &user.name))))
}

pub(crate) fn save(visit: &Visit, form: &Input) -> Result<Reply> {
    let known = visit
        .query
        .has("name")
        .then(|| editable(visit))
        .transpose()?;
    let name = known
        .as_ref()
        .map_or_else(|| form.required("name"), |user| Ok(&user.name))?;
    let path = Path::management("users").and(name);
    if known.is_none() && visit.get::<Value>(&path).is_ok() {
        return Err(Problem::invalid("name", "this user exists already"));
    }
    manifest::refuse_owned(visit, &owned(name))?;
    let tags: Vec<_> = form
        .text("tags")
        .split([',', ' '])
        .filter(|tag| !tag.is_empty())
        .collect();
    let body = match known.as_ref().filter(|_| !form.has("password")) {
        Some(user) => {
            json!({"tags": tags, "password_hash": user.password_hash, "hashing_algorithm": user.hashing_algorithm})
        }
        None => json!({"tags": tags, "password": form.required("password")?}),
    };
    visit.change(Method::PUT, &path, &body)?;
    Ok(Reply::done(link("user", name), "saved"))
}

pub(crate) fn delete_form(visit: &Visit) -> Result<Page> {
    let name = editable(visit)?.name;
    let own = if name == visit.user.login.name {
        " This is your own user, so you will be logged out."
    } else {
        ""
    };
    let loss = Notice::new(
        Tone::Warning,
        format!(
            "This deletes the user's password and permissions, and closes its connections.{own}"
        ),
    );
    let form = Form::post(visit, "Delete the user")
        .cancel(link("user", &name))
        .confirm(&name);
    Ok(Page::new(&format!("Delete {name}"))
        .under("users")
        .card(Card::plain().add(loss).add(form))
        .command(
            Command::new("user delete")
                .word(&name)
                .switch("dry-run", true),
        ))
}

pub(crate) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let name = editable(visit)?.name;
    Form::check_confirmed(form, &name)?;
    visit.change(Method::DELETE, &Path::management("users").and(&name), &())?;
    Ok(Reply::done(Link::to("users"), "deleted"))
}

pub(crate) fn permission_form(visit: &Visit) -> Result<Page> {
    let name = editable(visit)?.name;
    let granted: Value = visit
        .get(
            &Path::management("permissions")
                .and(visit.vhost())
                .and(&name),
        )
        .unwrap_or_default();
    let form = Form::post(visit, "Save")
        .cancel(link("user", &name))
        .field(Field::vhost(visit));
    let form = PATTERNS.into_iter().fold(form, |form, (field, label)| {
        form.field(
            Field::text(field, label)
                .value(at(&granted, &format!("/{field}")))
                .needs("the user to stay in the virtual host")
                .wide(),
        )
    });
    Ok(Page::new(&format!("Permissions of {name}"))
        .under("users")
        .lead("Each field is a regular expression for the names of queues and exchanges. .* allows all, and an empty field allows none.")
        .card(Card::plain().add(form.field(Field::check("revoke", "Remove the user from this virtual host instead"))))
        .command(Command::new("amqpctl set_permissions").word(&name).word("CONFIGURE").word("WRITE").word("READ").vhost(visit.vhost())))
}

pub(crate) fn grant(visit: &Visit, form: &Input) -> Result<Reply> {
    let name = editable(visit)?.name;
    let (method, body) = if form.is_ticked("revoke") {
        (Method::DELETE, json!({}))
    } else {
        (Method::PUT, patterns(form)?)
    };
    visit
        .change(
            method,
            &Path::management("permissions")
                .and(form.required("vhost")?)
                .and(&name),
            &body,
        )
        .map_err(|problem| problem.about("vhost"))?;
    Ok(Reply::done(link("user", &name), "saved"))
}

fn patterns(form: &Input) -> Result<Value> {
    for (field, _) in PATTERNS {
        Pattern::new(form.text(field)).map_err(|error| {
            Problem::invalid(field, format!("this is no regular expression: {error}"))
        })?;
    }
    Ok(
        json!({"configure": form.text("configure"), "write": form.text("write"), "read": form.text("read")}),
    )
}

fn editable(visit: &Visit) -> Result<Account> {
    manifest::refuse_owned(visit, &owned(visit.query.text("name")))?;
    named(visit)
}
