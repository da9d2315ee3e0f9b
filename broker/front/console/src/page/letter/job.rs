//! The progress of replays and drops, which the brokers run.

use api::admin::{LetterAction, LetterJob, LetterJobState};
use axum::http::Method;
use machine::access::acl::Operation;

use super::selection::{self, Selection};
use crate::input::Input;
use crate::object::Object;
use crate::page::message::KINDS;
use crate::problem::{Problem, Result};
use crate::view::unit::{count, rate, time, word};
use crate::view::{Block, Card, Form, Notice, Page, Reply, Span, Table, Tile, Tone, row};
use crate::visit::Visit;

pub(crate) fn show(visit: &Visit) -> Result<Page> {
    let (store, job) = named(visit)?;
    let (total, runs) = (
        job.spec
            .limit
            .map_or(job.total, |limit| limit.min(job.total)),
        !job.state.has_ended(),
    );
    let progress = Card::new("Progress").add(Block::Progress {
        done: job.done + job.refused,
        total: total.max(1),
    });
    Ok(Page::about(store, title(&job))
        .live(runs)
        .badge(state(&job))
        .action(Span::button(
            "Back to the dead letters",
            store.link("letters"),
        ))
        .notices(
            job.message
                .as_deref()
                .map(|message| Notice::new(Tone::Warning, message)),
        )
        .tile(
            Tile::new(
                match job.spec.action {
                    LetterAction::Drop => "Dropped",
                    LetterAction::ReplayTo(_) if store.kind.is_amqp() => "Moved",
                    _ => "Replayed",
                },
                count(job.done),
            )
            .note(format!("of at most {}", count(total))),
        )
        .tile(Tile::new("Stayed", count(job.refused)))
        .tile(Tile::new(
            "Rate limit",
            job.spec.rate.map_or_else(|| "none".to_owned(), rate),
        ))
        .card(progress.add_all(runs.then(|| Form::post(visit, "Stop"))))
        .command(selection::command(store, "jobs")))
}

/// A user may stop the jobs that it could start.
pub(crate) fn stop(visit: &Visit, _: &Input) -> Result<Reply> {
    let (store, job) = named(visit)?;
    super::replay::check(
        visit,
        &Selection {
            store,
            filter: job.spec.filter,
        },
        &job.spec.action,
    )?;
    visit.change(
        Method::DELETE,
        &selection::path(store).and("jobs").and(&job.id),
        &(),
    )?;
    Ok(Reply::Redirect(visit.here()))
}

pub(super) fn list(visit: &Visit, store: Object<'_>) -> Option<Card> {
    let mut jobs: Vec<LetterJob> = visit.get_soon(&selection::path(store).and("jobs")).ok()?;
    jobs.sort_by_key(|job| -job.created_ms);
    let table = Table::new(&["Started", "Job", "State", ">Done", ">Stayed"]).page(
        visit,
        "jobs",
        &jobs,
        |job| {
            row![
                Span::whole(time(job.created_ms)).link(store.link("job").with("id", &job.id)),
                title(job),
                state(job),
                count(job.done),
                count(job.refused)
            ]
        },
    );
    (!jobs.is_empty()).then(|| Card::new("Jobs").add(table))
}

fn named(visit: &Visit) -> Result<(Object<'_>, LetterJob)> {
    let store = visit.object(&KINDS, Operation::Read)?;
    let jobs: Vec<LetterJob> = visit.get(&selection::path(store).and("jobs"))?;
    let job = jobs
        .into_iter()
        .find(|job| job.id == visit.query.text("id"));
    Ok((
        store,
        job.ok_or_else(|| Problem::not_found("the brokers do not know this job"))?,
    ))
}

fn title(job: &LetterJob) -> &'static str {
    match job.spec.action {
        LetterAction::Drop => "Drop",
        LetterAction::Replay => "Replay",
        LetterAction::ReplayTo(_) => "Move",
    }
}

fn state(job: &LetterJob) -> Span {
    let tone = match job.state {
        LetterJobState::Waiting | LetterJobState::Running => Tone::Info,
        LetterJobState::Done => Tone::Good,
        LetterJobState::Cancelled => Tone::Warning,
        LetterJobState::Failed => Tone::Bad,
    };
    Span::badge(tone, word(&job.state))
}
