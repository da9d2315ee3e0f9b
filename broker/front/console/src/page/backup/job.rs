//! The progress of restores of topics and queues, which the brokers run.

use std::cmp::Reverse;

use api::admin::{RestoreJob, RestoreKind, RestoreSpec, RestoreState};
use axum::http::Method;

use crate::access::Role;
use crate::backend::Path;
use crate::input::Input;
use crate::object::Object;
use crate::problem::{Problem, Result};
use crate::view::unit::{bytes, count, known, time, word};
use crate::view::{
    Block, Card, Command, Facts, Form, Line, Link, Notice, Page, Reply, Span, Table, Tone, line,
    row,
};
use crate::visit::Visit;

pub(crate) fn show(visit: &Visit) -> Result<Page> {
    let job = find(visit)?;
    let runs = job.state == RestoreState::Running;
    let cancel = (runs && super::offers_changes(visit))
        .then(|| Form::post(visit, "Cancel the restore").dangerous());
    let progress = Block::Progress {
        done: percent(&job),
        total: 100,
    };
    let tone = if runs { Tone::Warning } else { Tone::Bad };
    let problem = job.problem.as_deref().map(super::sentence);
    Ok(Page::new(&format!("Restore of {}", job.spec.name))
        .under("backups")
        .live(runs)
        .badge(state(&job))
        .notices(problem.map(|text| Notice::new(tone, text)))
        .card(
            Card::new("Progress")
                .add(progress)
                .add(facts(visit, &job))
                .add_all(cancel),
        )
        .command(Command::new("restore status")))
}

pub(crate) fn cancel(visit: &Visit, _: &Input) -> Result<Reply> {
    visit.access.must_be(Role::Administrator)?;
    visit.change(Method::DELETE, &path(&find(visit)?.id), &())?;
    Ok(Reply::Redirect(visit.here()))
}

pub(super) fn table(visit: &Visit) -> Result<Table> {
    let jobs = visible(visit)?;
    let titles = ["Started", "Object", "New name", "Point", "State", ">Done"];
    let table = Table::new(&titles).empty("No topic or queue has been restored.");
    Ok(table.page(visit, "restores", &jobs, |job| {
        row![
            Span::whole(known(job.started_ms, time)).link(page(&job.id)),
            old_name(job),
            new_name(visit, job),
            Span::whole(time(job.point.time_ms)),
            state(job),
            format!("{} %", percent(job)),
        ]
    }))
}

/// The running jobs that do not advance.
pub(super) fn troubles(visit: &Visit) -> Vec<Notice> {
    let jobs = visible(visit).unwrap_or_default();
    let running = jobs.iter().filter(|job| job.state == RestoreState::Running);
    let tell = |job: &RestoreJob| {
        let cause = super::sentence(job.problem.as_deref()?);
        let text = line!["The restore of the ", old_name(job), " waits. ", cause];
        Some(Notice::new(Tone::Warning, text).action(Span::button("Progress", page(&job.id))))
    };
    running.filter_map(tell).collect()
}

pub(super) fn facts(visit: &Visit, job: &RestoreJob) -> Facts {
    let point = &job.point;
    let behind = super::behind(visit, point.behind.count as u64, &point.behind.first);
    let left_out = job.left_out.iter().map(Span::code);
    Facts::default()
        .with("Object", old_name(job))
        .with("New name", new_name(visit, job))
        .with("Point", super::point(point.number, point.time_ms))
        .with("Behind", behind)
        .with("Size in the store", bytes(job.bytes_total))
        .with("Messages", job.messages.map(count))
        .with("Settings left out", Line::list(left_out, usize::MAX))
        .with("Ended", job.ended_ms.map(time))
}

/// The object at the point, and the new one.
pub(super) fn objects(spec: &RestoreSpec) -> (Object<'_>, Object<'_>) {
    let old = match spec.kind {
        RestoreKind::Topic => Object::topic(&spec.name),
        RestoreKind::Queue => Object::queue(spec.vhost.as_deref().unwrap_or("/"), &spec.name),
    };
    let name = spec.new_name.as_str();
    (old, Object { name, ..old })
}

pub(super) fn path(id: &str) -> Path {
    Path::admin("restores").and(id)
}

pub(super) fn page(id: &str) -> Link {
    Link::to("restore-job").with("id", id)
}

/// The jobs whose objects the user may see, the newest first.
fn visible(visit: &Visit) -> Result<Vec<RestoreJob>> {
    let mut jobs: Vec<RestoreJob> = visit.get_soon(&Path::admin("restores"))?;
    jobs.retain(|job| {
        let (old, new) = objects(&job.spec);
        visit.access.sees(old) && visit.access.sees(new)
    });
    jobs.sort_by_key(|job| Reverse(job.started_ms));
    Ok(jobs)
}

fn find(visit: &Visit) -> Result<RestoreJob> {
    let mut jobs = visible(visit)?.into_iter();
    jobs.find(|job| job.id == visit.query.text("id"))
        .ok_or_else(|| Problem::not_found("the brokers do not know this restore"))
}

fn old_name(job: &RestoreJob) -> Line {
    let (old, _) = objects(&job.spec);
    let vhost = (!matches!(old.vhost, "" | "/")).then(|| Span::tag(format!("vhost {}", old.vhost)));
    line![old.kind.name(), " ", Span::name(old.name), vhost]
}

fn new_name(visit: &Visit, job: &RestoreJob) -> Span {
    let (_, new) = objects(&job.spec);
    if job.state == RestoreState::Done && visit.exists(new) {
        new.span()
    } else {
        Span::name(new.name)
    }
}

/// Only a job that is done has 100. A queue is still being filled when all its bytes are read.
fn percent(job: &RestoreJob) -> u64 {
    match job.state {
        RestoreState::Done => 100,
        _ => (job.bytes_done.saturating_mul(100) / job.bytes_total.max(1)).min(99),
    }
}

fn state(job: &RestoreJob) -> Span {
    let tone = match job.state {
        RestoreState::Done => Tone::Good,
        RestoreState::Failed => Tone::Bad,
        RestoreState::Cancelled => Tone::Warning,
        _ => Tone::Info,
    };
    Span::badge(tone, word(&job.state))
}
