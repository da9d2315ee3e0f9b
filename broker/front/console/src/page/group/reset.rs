//! Resets a group's offsets, after a plan with the old and the new ones.

use std::collections::BTreeSet;

use api::admin::{GroupReset, ResetPartition, ResetPlan, ResetTarget};
use axum::http::Method;
use machine::access::acl::Operation;
use uuid::Uuid;

use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::unit::{count, counted, known};
use crate::view::{Card, Field, Form, Notice, Page, Reply, Table, Tone, row};
use crate::visit::Visit;

const TARGETS: [(&str, &str); 5] = [
    ("earliest", "The first record"),
    ("latest", "The end"),
    ("time", "A time or an age"),
    ("shift", "A shift by records"),
    ("undo", "Before the last reset"),
];

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let object = visit.object(&[Kind::Group], Operation::Read)?;
    let group = super::described(visit, object)?;
    let topics: BTreeSet<&str> = group
        .partitions
        .iter()
        .map(|of| &*of.topic)
        .chain(group.uncommitted().into_iter().map(|(topic, _)| topic))
        .collect();
    let form = Form::filter(visit, "Show the plan")
        .field(Field::select("to", "Move to", TARGETS))
        .field(Field::text("at", "Time, age or shift").example("2h, 2026-07-31 12:00, -100"))
        .field(Field::select(
            "topic",
            "Topic",
            [("", "All with a commit")]
                .into_iter()
                .chain(topics.into_iter().map(|topic| (topic, topic))),
        ));
    let page = Page::about(object, "Reset offsets")
        .lead("The plan changes nothing. The last reset can be undone.")
        .card(Card::plain().add(form));
    if !visit.query.has("to") {
        return Ok(page.command(object.command("seek").flag("to", "earliest")));
    }
    let (reset, plan) = match plan(visit, object, visit.form.as_ref()) {
        Ok(planned) => planned,
        Err(problem) => return Ok(page.problem(problem.about("to"))),
    };
    let seek = object
        .command("seek")
        .flag("topic", visit.query.text("topic"));
    let command = match reset.to {
        ResetTarget::Undo => seek.switch("undo", true),
        ResetTarget::Shift(records) => seek.flag("shift", records),
        ResetTarget::TimeMs(ms) => seek.time("to", Some(ms)),
        ResetTarget::Earliest | ResetTarget::Latest => seek.flag("to", visit.query.text("to")),
    };
    Ok(page
        .card(confirmation(visit, object, &reset, &plan))
        .card(Card::new("Old and new offsets").add(offsets(visit, &plan)))
        .command(command))
}

pub(crate) fn apply(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = visit.object(&[Kind::Group], Operation::Read)?;
    Form::check_confirmed(form, object.name)?;
    // A reset would create a group that does not exist.
    super::described(visit, object)?;
    let (reset, _) = plan(visit, object, Some(form))?;
    let reset = GroupReset {
        dry_run: false,
        fence: form.has("fence"),
        ..reset
    };
    let applied = visit.change(Method::POST, &object.admin_path().and("reset"), &reset)?;
    if applied.get("phase").is_some_and(|phase| phase == "waiting") {
        return Err(Problem::invalid(
            "fence",
            "the group has members; stop them, or tick this box",
        ));
    }
    Ok(Reply::done(object.page(), "reset"))
}

/// The confirmation brings the id and the time of its plan, so it applies once and an age does not move.
fn plan(
    visit: &Visit,
    group: Object<'_>,
    confirmation: Option<&Input>,
) -> Result<(GroupReset, ResetPlan)> {
    let query = &visit.query;
    let now_ms = confirmation
        .and_then(|form| form.text("planned").parse().ok())
        .map_or(visit.now_ms, |ms: i64| ms.max(0));
    let to = match query.text("to") {
        "earliest" => Some(ResetTarget::Earliest),
        "latest" => Some(ResetTarget::Latest),
        "undo" => Some(ResetTarget::Undo),
        "time" => query.time_ms("at", now_ms)?.map(ResetTarget::TimeMs),
        "shift" => query.number("at")?.map(ResetTarget::Shift),
        _ => return Err(Problem::invalid("to", "choose one of the list")),
    };
    let reset = GroupReset {
        request_id: confirmation
            .and_then(|form| form.optional("id"))
            .unwrap_or_else(|| Uuid::new_v4().to_string()),
        to: to.ok_or_else(|| Problem::invalid("at", "fill in this field"))?,
        topics: query.optional("topic").into_iter().collect(),
        dry_run: true,
        fence: false,
    };
    reset
        .topics
        .iter()
        .try_for_each(|topic| visit.access.check(Operation::Read, Object::topic(topic)))?;
    let plan: ResetPlan = visit.ask(&group.admin_path().and("reset"), &reset)?;
    if !plan
        .partitions
        .iter()
        .all(|of| visit.access.may(Operation::Read, Object::topic(&of.topic)))
    {
        return Err(Problem::forbidden(
            "the reset includes a topic that you may not read; choose one topic",
        ));
    }
    Ok((reset, plan))
}

fn confirmation(visit: &Visit, group: Object<'_>, reset: &GroupReset, plan: &ResetPlan) -> Card {
    let changes = || plan.partitions.iter().filter_map(ResetPartition::change);
    let (again, skipped): (i64, i64) = (
        changes().map(|change| -change.min(0)).sum(),
        changes().map(|change| change.max(0)).sum(),
    );
    let moving = match reset.to {
        ResetTarget::Latest => " It also skips the records that arrive before you confirm.",
        ResetTarget::Shift(_) if plan.members > 0 => {
            " The shift starts from the offsets that are committed when you confirm."
        }
        _ => "",
    };
    let effect = format!(
        "The group will read {} again and skip {}.{moving}",
        counted(again, "record"),
        counted(skipped, "record")
    );
    let fence = format!(
        "Remove the group's {}. Members join again and read from the new offsets.",
        counted(plan.members, "member")
    );
    let form = Form::post(visit, "Reset the offsets")
        .cancel(group.page())
        .field(Field::hidden("id", &reset.request_id))
        .field(Field::hidden("planned", visit.now_ms))
        .field((plan.members > 0).then(|| Field::check("fence", &fence)))
        .confirm(group.name);
    Card::new("Plan")
        .add(Notice::new(Tone::Warning, effect))
        .add(form)
}

fn offsets(visit: &Visit, plan: &ResetPlan) -> Table {
    Table::new(&[
        "Topic",
        ">Partition",
        ">Old offset",
        ">New offset",
        ">Change",
    ])
    .page(visit, "skip", &plan.partitions, |of| {
        row![
            &*of.topic,
            of.partition.to_string(),
            known(of.from, count),
            known(of.to, count),
            known(of.change(), |change| count(format!("{change:+}")))
        ]
    })
}
