//! Policies and operator policies.

use api::admin::Arguments;
use axum::http::Method;
use machine::policy::Pattern;
use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::backend::Path;
use crate::input::{Input, arguments_text, plain};
use crate::problem::{Problem, Result};
use crate::view::unit::{count, joined};
use crate::view::{Card, Command, Field, Form, Link, List, Notice, Page, Reply, Span, Tone, line};
use crate::visit::Visit;

const TARGETS: [&str; 6] = [
    "queues",
    "classic_queues",
    "quorum_queues",
    "streams",
    "exchanges",
    "all",
];

/// As in the management API.
#[derive(Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
struct Policy {
    vhost: String,
    name: String,
    pattern: String,
    apply_to: String,
    priority: i64,
    definition: Arguments,
}

pub(super) fn list(visit: &Visit) -> Result<Page> {
    let mut policies = Vec::new();
    for is_operators in [false, true] {
        policies.extend(
            visit
                .get::<Vec<Policy>>(&root(is_operators))?
                .into_iter()
                .map(|policy| (policy, is_operators)),
        );
    }
    let edits = |role| visit.access.is(role) && !visit.console.is_read_only;
    let list = List::new(visit, policies, |(policy, _)| &policy.name)
        .text("Name", |(policy, is_operators)| {
            line![
                Span::name(&policy.name),
                is_operators.then(|| Span::tag("operator"))
            ]
        })
        .text("Virtual host", |(policy, _)| policy.vhost.clone())
        .text("Pattern", |(policy, _)| Span::excerpt(&policy.pattern, 100))
        .text("Applies to", |(policy, _)| policy.apply_to.clone())
        .text("Definition", |(policy, _)| {
            Span::excerpt(
                &joined(
                    policy
                        .definition
                        .iter()
                        .map(|(key, value)| format!("{key}={}", plain(value))),
                ),
                200,
            )
        })
        .figure("Priority", count, |(policy, _)| {
            Some(policy.priority as f64)
        })
        .text("", |(policy, is_operators)| {
            let link = Link::to("policy")
                .with("vhost", &policy.vhost)
                .with("name", &policy.name)
                .with("operator", if *is_operators { "1" } else { "" });
            edits(if *is_operators {
                Role::Administrator
            } else {
                Role::PolicyMaker
            })
            .then(|| Span::button("Edit", link))
        });
    Ok(Page::new("Policies")
        .lead("A policy gives arguments to the queues and exchanges whose names match. The highest priority wins.")
        .action(edits(Role::PolicyMaker).then(|| Span::primary("New policy", Link::to("policy"))))
        .action(edits(Role::Administrator).then(|| Span::button("New operator policy", Link::to("policy").with("operator", 1))))
        .card(list.card("There are no policies."))
        .command(Command::new("policy list")))
}

pub(super) fn form(visit: &Visit) -> Result<Page> {
    let is_new = !visit.query.has("name");
    let policy = if is_new {
        Policy::default()
    } else {
        named(visit)?.1
    };
    let hint = "One name=value on each line. A limit or a TTL drops messages of the matching queues at once.";
    let form = Form::post(visit, "Save")
        .cancel(Link::to("policies"))
        .field(is_new.then(|| Field::text("name", "Name")))
        .field(is_new.then(|| Field::vhost(visit)))
        .field(
            Field::text("pattern", "Pattern")
                .value(&policy.pattern)
                .example(r"^orders\.")
                .wide(),
        )
        .field(
            Field::select(
                "apply_to",
                "Applies to",
                TARGETS.map(|target| (target, target)),
            )
            .value(&policy.apply_to),
        )
        .field(Field::text("priority", "Priority").value(policy.priority))
        .field(
            Field::area("definition", "Definition", 5)
                .value(arguments_text(&policy.definition))
                .example("max-length=10000")
                .hint(hint),
        );
    Ok(Page::new(if is_new { "New policy" } else { &policy.name })
        .under("policies")
        .badge(visit.query.has("operator").then(|| Span::tag("operator")))
        .action((!is_new).then(|| Span::danger("Delete", visit.here().at("policy-delete"))))
        .card(Card::plain().add(form))
        .command(Command::new("policy put --help")))
}

pub(super) fn save(visit: &Visit, form: &Input) -> Result<Reply> {
    let is_new = !visit.query.has("name");
    let (vhost, name) = if is_new {
        (form.required("vhost")?, form.required("name")?)
    } else {
        (visit.vhost(), visit.query.text("name"))
    };
    let path = root(visit.query.has("operator")).and(vhost).and(name);
    if is_new && visit.get::<Policy>(&path).is_ok() {
        return Err(Problem::invalid("name", "this policy exists already"));
    }
    Pattern::new(form.required("pattern")?).map_err(|error| {
        Problem::invalid("pattern", format!("this is no regular expression: {error}"))
    })?;
    let policy = Policy {
        vhost: vhost.to_owned(),
        name: name.to_owned(),
        pattern: form.text("pattern").to_owned(),
        apply_to: form.text("apply_to").to_owned(),
        priority: form.number("priority")?.unwrap_or(0),
        definition: form.arguments("definition")?,
    };
    visit
        .change(Method::PUT, &path, &policy)
        .map_err(|problem| problem.about("definition"))?;
    Ok(Reply::done(Link::to("policies"), "saved"))
}

pub(super) fn delete_form(visit: &Visit) -> Result<Page> {
    let Policy {
        name,
        vhost,
        definition,
        ..
    } = named(visit)?.1;
    let loss = Notice::new(
        Tone::Warning,
        format!(
            "The matching objects lose these settings: {}. A policy with a lower priority may then apply.",
            joined(definition.keys())
        ),
    );
    let form = Form::post(visit, "Delete the policy")
        .cancel(Link::to("policies"))
        .confirm(&name);
    let command = Command::new("policy delete")
        .word(&name)
        .vhost(&vhost)
        .switch("operator", visit.query.has("operator"))
        .switch("dry-run", true);
    Ok(Page::new(&format!("Delete {name}"))
        .under("policies")
        .card(Card::plain().add(loss).add(form))
        .command(command))
}

pub(super) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let (path, policy) = named(visit)?;
    Form::check_confirmed(form, &policy.name)?;
    visit.change(Method::DELETE, &path, &())?;
    Ok(Reply::done(Link::to("policies"), "deleted"))
}

fn named(visit: &Visit) -> Result<(Path, Policy)> {
    let path = root(visit.query.has("operator"))
        .and(visit.vhost())
        .and(visit.query.text("name"));
    let policy = visit
        .get(&path)
        .map_err(|problem| problem.if_missing("there is no such policy"))?;
    Ok((path, policy))
}

fn root(is_operators: bool) -> Path {
    Path::management(if is_operators {
        "operator-policies"
    } else {
        "policies"
    })
}
