//! Resets a group's offsets, after a plan with the old and the new ones.

use std::collections::BTreeSet;

use api::admin::{
    ChosenPartition, Group, GroupOffset, GroupReset, ResetPartition, ResetPlan, ResetTarget,
    ShareSeek,
};
use axum::http::Method;
use machine::access::acl::Operation;
use uuid::Uuid;

use crate::input::Input;
use crate::object::{Kind, Object};
use crate::problem::{Problem, Result};
use crate::view::unit::{count, counted, known};
use crate::view::{Card, Command, Field, Form, Notice, Page, Reply, Table, Tone, row};
use crate::visit::Visit;

const TARGETS: [(&str, &str); 7] = [
    ("earliest", "The first record"),
    ("latest", "The end"),
    ("time", "A time or an age"),
    ("shift", "A shift by records"),
    ("offset", "An offset"),
    ("list", "The offsets of a list"),
    ("undo", "Before the last reset"),
];

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let object = visit.object(&[Kind::Group], Operation::Read)?;
    let group = super::described(visit, object)?;
    let targets = TARGETS
        .into_iter()
        .filter(|(target, _)| *target != "undo" || !is_share(&group));
    let topics = topics(&group).into_iter().map(|topic| (topic, topic));
    let form = Form::get(visit, "Show the plan")
        .field(Field::select("to", "Move to", targets))
        .field(Field::text("at", "Time, age, shift or offset").example("2h, 2026-07-31 12:00, -100").needs("a time, a shift or an offset under “Move to”"))
        .field(Field::select("topic", "Topic", [("", "All with a commit")].into_iter().chain(topics)))
        .field(Field::text("partitions", "Partitions").example("all, or such as 0, 3"))
        .field((visit.query.text("to") == "list" || visit.query.has("list")).then(|| {
            Field::document("list", "Offsets").example("orders,0,120").hint("One topic,partition,offset on each line. For a long list, use the command line.").needs("“The offsets of a list” under “Move to”")
        }));
    let lead = if is_share(&group) {
        "The plan changes nothing. The reset of a share group cannot be undone."
    } else {
        "The plan changes nothing. The last reset can be undone."
    };
    let page = Page::about(object, "Reset offsets")
        .lead(lead)
        .card(Card::plain().add(form));
    if !visit.query.has("to") {
        return Ok(page
            .prefilled()
            .command(object.command("seek").flag("to", "earliest")));
    }
    let (reset, plan) = match plan(visit, &group, visit.form.as_ref()) {
        Ok(planned) => planned,
        Err(problem) => return Ok(page.problem(problem.about("to"))),
    };
    Ok(page
        .card(confirmation(visit, &group, &reset, &plan))
        .card(Card::new("Old and new offsets").add(offsets(visit, &plan)))
        .command(command(visit, object, &reset)))
}

pub(crate) fn apply(visit: &Visit, form: &Input) -> Result<Reply> {
    let object = visit.object(&[Kind::Group], Operation::Read)?;
    Form::check_confirmed(form, object.name)?;
    // A reset would create a group that does not exist.
    let group = super::described(visit, object)?;
    let (reset, plan) = plan(visit, &group, Some(form))?;
    if is_share(&group) {
        return set_starts(visit, object, &plan, form);
    }
    let reset = GroupReset {
        dry_run: false,
        fence: form.is_ticked("fence"),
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

/// A share group keeps no request ids. Without the comparison, a form that is sent twice would shift twice.
fn set_starts(visit: &Visit, group: Object<'_>, plan: &ResetPlan, form: &Input) -> Result<Reply> {
    if form
        .number("before")?
        .is_some_and(|before: i128| before != sum_of_old(plan))
    {
        return Err(Problem::invalid(
            "confirm",
            "the start offsets have changed since the plan; open the plan again",
        ));
    }
    let starts = plan.partitions.iter().filter_map(|of| {
        Some(GroupOffset {
            topic: of.topic.clone(),
            partition: of.partition,
            offset: of.to?,
        })
    });
    visit.change(
        Method::PUT,
        &group.admin_path().and("start-offsets"),
        &Vec::from_iter(starts),
    )?;
    Ok(Reply::done(group.page(), "reset"))
}

fn sum_of_old(plan: &ResetPlan) -> i128 {
    plan.partitions
        .iter()
        .filter_map(|of| of.from)
        .map(i128::from)
        .sum()
}

fn is_share(group: &Group) -> bool {
    group.summary.kind == "share"
}

fn topics(group: &Group) -> BTreeSet<&str> {
    let committed = group.partitions.iter().map(|of| &*of.topic);
    committed
        .chain(group.uncommitted().into_iter().map(|(topic, _)| topic))
        .collect()
}

/// The confirmation brings the id and the time of its plan, so it applies once and an age does not move.
fn plan(
    visit: &Visit,
    group: &Group,
    confirmation: Option<&Input>,
) -> Result<(GroupReset, ResetPlan)> {
    let now_ms = confirmation
        .and_then(|form| form.text("planned").parse().ok())
        .map_or(visit.now_ms, |ms: i64| ms.max(0));
    let partitions = chosen(&visit.query, group)?;
    let reset = GroupReset {
        request_id: confirmation
            .and_then(|form| form.optional("id"))
            .unwrap_or_else(|| Uuid::new_v4().to_string()),
        to: target(&visit.query, now_ms)?,
        topics: Vec::from_iter(
            visit
                .query
                .optional("topic")
                .filter(|_| partitions.is_empty()),
        ),
        partitions,
        dry_run: true,
        fence: false,
    };
    let mut named = reset
        .topics
        .iter()
        .chain(reset.partitions.iter().map(|one| &one.topic));
    named.try_for_each(|topic| visit.access.check(Operation::Read, Object::topic(topic)))?;
    let path = Object::group(&group.summary.id).admin_path();
    let plan: ResetPlan = if is_share(group) {
        let GroupReset {
            to,
            topics,
            partitions,
            ..
        } = reset.clone();
        visit.ask(
            &path.and("start-offsets"),
            &ShareSeek {
                to,
                topics,
                partitions,
            },
        )?
    } else {
        visit.ask(&path.and("reset"), &reset)?
    };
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

fn target(query: &Input, now_ms: i64) -> Result<ResetTarget> {
    let to = match query.text("to") {
        "earliest" => Some(ResetTarget::Earliest),
        "latest" => Some(ResetTarget::Latest),
        "undo" if query.has("topic") => {
            let message = "an undo covers the whole last reset; choose no topic";
            return Err(Problem::invalid("topic", message));
        }
        "undo" => Some(ResetTarget::Undo),
        "time" => query.time_ms("at", now_ms)?.map(ResetTarget::TimeMs),
        "shift" => query.number("at")?.map(ResetTarget::Shift),
        "offset" => query.number("at")?.map(ResetTarget::Offset),
        // Each partition of the list has its own offset.
        "list" => Some(ResetTarget::Shift(0)),
        _ => return Err(Problem::invalid("to", "choose one of the list")),
    };
    to.ok_or_else(|| Problem::invalid("at", "fill in this field"))
}

/// Empty for a reset of whole topics.
fn chosen(query: &Input, group: &Group) -> Result<Vec<ChosenPartition>> {
    let numbers = query.text("partitions").trim();
    if query.text("to") == "list" {
        if query.has("topic") || !numbers.is_empty() {
            return Err(Problem::invalid(
                "topic",
                "the list names the partitions; choose no topic and no partition here",
            ));
        }
        return ChosenPartition::parse_lines(query.required("list")?)
            .map_err(|why| Problem::invalid("list", why));
    }
    if matches!(numbers, "" | "all") {
        return Ok(Vec::new());
    }
    let only = Some(topics(group))
        .filter(|topics| topics.len() == 1)
        .and_then(|topics| topics.first().map(ToString::to_string));
    let topic = query
        .optional("topic")
        .or(only)
        .ok_or_else(|| Problem::invalid("topic", "choose the topic of these partitions"))?;
    let one = |number: &str| match number.trim().parse() {
        Ok(partition) => Ok(ChosenPartition {
            topic: topic.clone(),
            partition,
            offset: None,
        }),
        Err(_) => Err(Problem::invalid(
            "partitions",
            "write numbers with commas between them",
        )),
    };
    numbers.split(',').map(one).collect()
}

fn command(visit: &Visit, group: Object<'_>, reset: &GroupReset) -> Command {
    let seek = group.command("seek");
    if visit.query.text("to") == "list" {
        return seek.flag("from-file", "FILE");
    }
    let numbers: Vec<_> = reset
        .partitions
        .iter()
        .map(|one| one.partition.to_string())
        .collect();
    let topic = reset
        .topics
        .first()
        .or_else(|| Some(&reset.partitions.first()?.topic));
    let seek = seek
        .option("topic", topic)
        .flag("partition", numbers.join(","));
    match reset.to {
        ResetTarget::Undo => seek.switch("undo", true),
        ResetTarget::Shift(records) => seek.flag("shift", records),
        ResetTarget::Offset(offset) => seek.flag("to", offset),
        ResetTarget::TimeMs(ms) => seek.time("to", Some(ms)),
        ResetTarget::Earliest | ResetTarget::Latest => seek.flag("to", visit.query.text("to")),
    }
}

fn confirmation(visit: &Visit, group: &Group, reset: &GroupReset, plan: &ResetPlan) -> Card {
    let changes = || plan.partitions.iter().filter_map(ResetPartition::change);
    let (again, skipped): (i64, i64) = (
        changes().map(|change| -change.min(0)).sum(),
        changes().map(|change| change.max(0)).sum(),
    );
    let moving = match reset.to {
        ResetTarget::Latest => " It also skips the records that arrive before you confirm.",
        _ if is_share(group) && plan.members > 0 => " Stop the members of the share group first.",
        ResetTarget::Shift(records) if records != 0 && plan.members > 0 => {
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
        .cancel(Object::group(&group.summary.id).page())
        .field(Field::hidden("id", &reset.request_id))
        .field(Field::hidden("planned", visit.now_ms))
        .field(is_share(group).then(|| Field::hidden("before", sum_of_old(plan))))
        .field((plan.members > 0 && !is_share(group)).then(|| Field::check("fence", &fence)))
        .confirm(&group.summary.id);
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
