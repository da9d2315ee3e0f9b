//! The dry run of a replay, a move or a drop, and the start of its job. The job takes no more letters than the dry run counted,
//! and none with a later time.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use api::admin::{Letter, LetterAction, LetterFilter, LetterJobSpec};
use axum::http::Method;
use machine::access::acl::Operation;
use machine::metadata::failure::{Role, group_of_dead_letters};
use uuid::Uuid;

use super::selection::{self, Scan, Selection};
use crate::access;
use crate::input::Input;
use crate::object::{Kind, Object};
use crate::page::message::KINDS;
use crate::problem::{Problem, Result};
use crate::view::unit::{count, counted};
use crate::view::{Card, Field, Form, Notice, Page, Reply, Span, Table, Tile, Tone, row};
use crate::visit::Visit;

/// Letters of one dry run, and so of one job.
const LETTERS_MAX: usize = 20_000;

pub(crate) fn dry_run(visit: &Visit) -> Result<Page> {
    let selection = Selection::of(visit, visit.object(&KINDS, Operation::Read)?)?;
    let (store, drops) = (selection.store, visit.query.has("drop"));
    let [verb, _, participle] = words(store, &action(visit));
    let to = match store.kind {
        Kind::Topic => Field::text("to", "Send to a topic instead").example("back to the group"),
        _ => Field::text("to", "Move to the queue").example(if visit.query.has("move") {
            ""
        } else {
            "back to the origin"
        }),
    };
    let options = Form::filter(visit, "Count again")
        .field(Field::text("first", "Only the first").example("all"))
        .field((!drops).then_some(to));
    let command = selection
        .command(if drops { "drop" } else { "replay" })
        .flag("to", if drops { "" } else { visit.query.text("to") })
        .flag("limit", visit.query.text("first"))
        .switch("dry-run", true);
    let page = Page::about(store, &format!("Dry run of a {verb}"))
        .lead("Nothing has moved yet.")
        .command(command);
    if action(visit) == LetterAction::ReplayTo(String::new()) {
        return Ok(page.card(
            Card::plain()
                .text("Name the queue that gets the letters.")
                .add(options),
        ));
    }
    let scanned = visit.query.number::<NonZeroU32>("first").and_then(|first| {
        selection.scan(
            visit,
            Some(action(visit)),
            first.map_or(LETTERS_MAX, |first| LETTERS_MAX.min(first.get() as usize)),
        )
    });
    let Scan { letters, is_whole } = match scanned {
        Ok(scan) => scan,
        Err(problem) => return Ok(page.card(Card::plain().add(options)).problem(problem)),
    };
    let staying = letters
        .iter()
        .filter(|letter| letter.refusal.is_some())
        .count();
    let moving = letters.len() - staying;
    let partial = Notice::new(
        Tone::Info,
        format!(
            "The job takes only these first {}. The command line has no such limit.",
            counted(letters.len(), "letter")
        ),
    );
    let start = check(visit, &selection, &action(visit))
        .map(|()| confirmation(visit, &selection, &letters, moving));
    let loss = drops.then(|| {
        Notice::new(
            Tone::Warning,
            "Dropped letters cannot be replayed. There is no undo.",
        )
    });
    Ok(page
        .notices((!is_whole && !visit.query.has("first")).then_some(partial))
        .tile(Tile::new("Selected", count(letters.len())))
        .tile(Tile::new(participle, count(moving)))
        .tile(Tile::new("Would stay", count(staying)))
        .card(Card::plain().add(options).add(outcomes(visit, &letters)))
        .card((moving > 0).then(|| {
            Card::new(&format!("Start the {verb}"))
                .add_all(loss)
                .add(start)
        })))
}

pub(crate) fn start(visit: &Visit, form: &Input) -> Result<Reply> {
    let (selection, action) = (
        Selection::of(visit, visit.object(&KINDS, Operation::Read)?)?,
        action(visit),
    );
    check(visit, &selection, &action)?;
    if action == LetterAction::Drop {
        Form::check_confirmed(form, selection.store.name)?;
    }
    let (Some(id), Some(limit)) = (form.optional("id"), form.number("counted")?) else {
        return Err(Problem::invalid("counted", "a job needs a dry run first"));
    };
    let spec = LetterJobSpec {
        action,
        filter: LetterFilter {
            since_ms: form.number("since_ms")?,
            until_ms: form.number("until_ms")?,
            ..selection.filter
        },
        limit: Some(limit),
        rate: form
            .number::<NonZeroU32>("rate")?
            .map(|rate| rate.get().into()),
    };
    visit.change(
        Method::PUT,
        &selection::path(selection.store).and("jobs").and(&id),
        &spec,
    )?;
    Ok(Reply::Redirect(selection.store.link("job").with("id", id)))
}

/// A replay needs the right to write wherever the selection can lead, because its letters may change after the dry run.
pub(super) fn check(visit: &Visit, selection: &Selection<'_>, action: &LetterAction) -> Result<()> {
    let (Selection { store, filter }, access) = (selection, &visit.access);
    match (action, store.kind, &filter.source) {
        (LetterAction::Drop, Kind::Topic, _) => access.check(Operation::Delete, *store),
        (LetterAction::Drop, ..) => Ok(()),
        // A move is a publish to a queue of the user's choice.
        (LetterAction::ReplayTo(queue), Kind::Queue, _) => {
            access.check(Operation::Write, Object::exchange(store.vhost, ""))?;
            access.check(Operation::Write, Object::queue(store.vhost, queue))
        }
        // The group never gets these letters, as after a drop.
        (LetterAction::ReplayTo(topic), ..) => {
            access.check(Operation::Delete, *store)?;
            access.check(Operation::Write, Object::topic(topic))
        }
        (LetterAction::Replay, Kind::Topic, _) => check_group(visit, selection),
        (LetterAction::Replay, _, Some(source)) => {
            access.check(Operation::Write, Object::queue(store.vhost, source))
        }
        (LetterAction::Replay, _, None) => {
            let writes_all = access.writes_every_queue(store.vhost);
            writes_all.then_some(()).ok_or_else(select_origin)
        }
    }
}

/// A consumer group gets its letters through its inbox, and a share group from their source.
fn check_group(visit: &Visit, Selection { store, filter }: &Selection<'_>) -> Result<()> {
    if visit.access.is(access::Role::Administrator) {
        return Ok(());
    }
    let group = group_of_dead_letters(&visit.image, store.name)
        .map(|group| &**group)
        .or(filter.group.as_deref())
        .ok_or_else(select_origin)?;
    let inbox = visit
        .image
        .failure_policies
        .get(group)
        .filter(|policy| !policy.is_share)
        .map(|policy| policy.name(Role::Inbox));
    visit.access.check(Operation::Read, Object::group(group))?;
    visit.access.check(
        Operation::Write,
        Object::topic(
            inbox
                .as_ref()
                .or(filter.source.as_ref())
                .ok_or_else(select_origin)?,
        ),
    )
}

fn select_origin() -> Problem {
    Problem::forbidden(
        "you may not write to every possible origin of these letters; select one origin first",
    )
}

fn action(visit: &Visit) -> LetterAction {
    let query = &visit.query;
    if query.has("drop") {
        LetterAction::Drop
    } else if query.has("to") || query.has("move") {
        LetterAction::ReplayTo(query.text("to").to_owned())
    } else {
        LetterAction::Replay
    }
}

fn is_move(store: Object<'_>, action: &LetterAction) -> bool {
    store.kind == Kind::Queue && matches!(action, LetterAction::ReplayTo(_))
}

/// The action in a title, on a button, and on the tile of its count.
fn words(store: Object<'_>, action: &LetterAction) -> [&'static str; 3] {
    match action {
        LetterAction::Drop => ["drop", "Drop", "Would be dropped"],
        _ if is_move(store, action) => ["move", "Move", "Would be moved"],
        _ => ["replay", "Replay", "Would be replayed"],
    }
}

fn outcomes(visit: &Visit, letters: &[Letter]) -> Table {
    let mut outcomes = BTreeMap::<_, u64>::new();
    for letter in letters {
        *outcomes
            .entry((letter.refusal.as_deref(), letter.destination.as_deref()))
            .or_default() += 1;
    }
    let table = Table::new(&["Outcome", "Destination or cause", ">Letters"])
        .empty("No dead letters match.");
    table.page(
        visit,
        "outcomes",
        &Vec::from_iter(outcomes),
        |((refusal, destination), letters)| {
            let outcome = if refusal.is_some() {
                Span::badge(Tone::Warning, "stay")
            } else {
                Span::badge(Tone::Good, "move")
            };
            row![outcome, refusal.or(*destination), count(letters)]
        },
    )
}

fn confirmation(
    visit: &Visit,
    selection: &Selection<'_>,
    letters: &[Letter],
    moving: usize,
) -> Form {
    let (store, drops) = (selection.store, visit.query.has("drop"));
    let [_, verb, _] = words(store, &action(visit));
    let takes_all = store.kind == Kind::Topic || is_move(store, &action(visit));
    let form = Form::post(visit, &format!("{verb} {}", counted(moving, "letter")))
        .cancel(store.link("letters"))
        .field(Field::hidden("id", Uuid::new_v4()))
        .field(Field::hidden(
            "counted",
            letters
                .iter()
                .filter(|letter| takes_all || letter.source.is_some())
                .count(),
        ))
        .field(
            selection
                .filter
                .since_ms
                .map(|ms| Field::hidden("since_ms", ms)),
        )
        .field(
            letters
                .iter()
                .map(|letter| letter.time_ms)
                .max()
                .map(|ms| Field::hidden("until_ms", ms)),
        );
    if drops {
        form.confirm(store.name)
    } else {
        form.field(
            Field::text("rate", "Letters each second")
                .value(100)
                .hint("Empty means no limit. The job goes on if you leave the page."),
        )
    }
}
