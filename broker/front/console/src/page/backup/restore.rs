//! Restores a topic or a queue under a new name, after a dry run.

use api::admin::{BackupStatus, RestoreJob, RestoreKind, RestoreSpec};
use axum::http::Method;
use machine::access::acl::Operation;
use uuid::Uuid;

use super::{job, named};
use crate::backend::Path;
use crate::input::Input;
use crate::problem::{Problem, Result};
use crate::view::{Card, Command, Field, Form, Link, Page, Reply};
use crate::visit::Visit;

const KINDS: [(&str, &str); 2] = [("topic", "Topic"), ("queue", "Queue or stream")];

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let page = Page::new("Restore a topic or a queue")
        .under("backups")
        .lead("A restore makes a new object and overwrites nothing. The dry run changes nothing.")
        .card(Card::plain().add(choice(visit)));
    if !visit.query.has("kind") && !visit.query.has("as") {
        let command = Command::new("restore topic").word("NAME");
        return Ok(page.prefilled().command(command.flag("as", "NEW-NAME")));
    }
    let id = Uuid::new_v4().simple().to_string();
    let planned = spec(visit).and_then(|spec| visit.preview(&job::path(&id), &spec));
    let plan: RestoreJob = match planned {
        Ok(plan) => plan,
        Err(problem) => return Ok(page.problem(problem)),
    };
    let confirmation = Form::post(visit, "Start the restore")
        .cancel(Link::to("backups"))
        .field(Field::hidden("id", id))
        .field(Field::hidden("planned", plan.point.time_ms));
    Ok(page
        .card(
            Card::new("Dry run")
                .add(job::facts(visit, &plan))
                .add_all(super::offers_changes(visit).then_some(confirmation)),
        )
        .command(command(&plan)))
}

/// The form brings the id of its dry run, so a form that is sent twice starts one job.
pub(crate) fn start(visit: &Visit, form: &Input) -> Result<Reply> {
    let (spec, id) = (spec(visit)?, form.required("id")?);
    visit.change(Method::PUT, &job::path(id), &spec)?;
    Ok(Reply::Redirect(job::page(id)))
}

fn choice(visit: &Visit) -> Form {
    let status: BackupStatus = visit.get_soon(&Path::admin("backup")).unwrap_or_default();
    let backups = status.backups.iter().filter(|of| named::is_restorable(of));
    Form::get(visit, "Dry run")
        .field(Field::select("kind", "Kind", KINDS))
        .field(visit.vhosts().nth(1).map(|_| Field::vhost(visit)))
        .field(Field::text("name", "Name at the point"))
        .field(Field::text("as", "New name"))
        .field(
            Field::text("time", "Time or age")
                .example("2h, 2026-07-31 12:00")
                .hint("The newest point at or before this time. Without it, the newest point."),
        )
        .field(
            Field::text("backup", "Named backup")
                .suggest(backups.map(|of| of.name.as_str()))
                .hint("In place of a time."),
        )
        .field(
            Field::text("timeline", "Timeline").hint("Only for an earlier timeline of the store."),
        )
}

/// A restore shows the old object's data in the new one, so it needs the right to read the old one.
fn spec(visit: &Visit) -> Result<RestoreSpec> {
    let query = &visit.query;
    let (kind, vhost) = match query.text("kind") {
        "topic" => (RestoreKind::Topic, None),
        "queue" => (RestoreKind::Queue, Some(visit.vhost().to_owned())),
        _ => return Err(Problem::invalid("kind", "choose one of the list")),
    };
    let offered = visit.vhosts().next().map_or("/", |(first, _)| first);
    if vhost.is_none() && !["/", offered].contains(&visit.vhost()) {
        return Err(Problem::invalid(
            "vhost",
            "a topic has no virtual host; choose the kind “Queue or stream”",
        ));
    }
    if query.has("time") && query.has("backup") {
        return Err(Problem::invalid(
            "time",
            "give a time or a named backup, not both",
        ));
    }
    if query.has("timeline") && query.text("timeline").parse::<Uuid>().is_err() {
        return Err(Problem::invalid(
            "timeline",
            "write the id of a timeline, as millrace backup list shows it",
        ));
    }
    // The restore takes the point of its dry run, although newer points exist by now.
    let planned = match &visit.form {
        Some(form) if !query.has("backup") => form.number("planned")?,
        _ => None,
    };
    let spec = RestoreSpec {
        kind,
        vhost,
        name: query.required("name")?.to_owned(),
        new_name: query.required("as")?.to_owned(),
        time_ms: planned.or(query.time_ms("time", visit.now_ms)?),
        backup: query.optional("backup"),
        timeline: query.optional("timeline"),
    };
    let (old, new) = job::objects(&spec);
    visit.access.check(Operation::Read, old)?;
    visit.access.check(Operation::Create, new)?;
    Ok(spec)
}

fn command(plan: &RestoreJob) -> Command {
    let (old, new) = job::objects(&plan.spec);
    let time_ms = plan.spec.backup.is_none().then_some(plan.point.time_ms);
    Command::new(&format!("restore {}", old.kind.name()))
        .word(old.name)
        .vhost(old.vhost)
        .flag("as", new.name)
        .time("time", time_ms)
        .option("backup", plan.spec.backup.as_ref())
        .option("timeline", plan.spec.timeline.as_ref())
}
