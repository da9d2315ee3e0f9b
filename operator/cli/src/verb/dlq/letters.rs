//! `millrace dlq list` and `show`, and the dry run of a job.

use anyhow::{Context, Result};
use api::admin::{Letter, LetterAction, LetterFilter, LetterSearch, LetterStore};
use api::client::Admin;
use api::escape;
use serde::Serialize;

use super::filter::single;
use crate::output::{Format, Progress, Table, age, brief, known, note, payload, print, show};

const PAGE_MAX: u64 = 1_000;
/// Letters that a dry run shows. It counts all.
const EXAMPLES_MAX: usize = 20;

#[derive(Default, Serialize)]
struct DryRun {
    selected: u64,
    refused: u64,
    letters: Vec<Letter>,
}

pub(super) async fn list(
    admin: &Admin,
    format: Format,
    store: &LetterStore,
    filter: LetterFilter,
    limit: u64,
) -> Result<()> {
    let mut letters = Vec::new();
    each(
        admin,
        store,
        LetterSearch {
            filter,
            ..LetterSearch::default()
        },
        limit.saturating_add(1),
        |letter| letters.push(letter),
    )
    .await?;
    let has_more = letters.len() as u64 > limit && letters.pop().is_some();
    if store.vhost.is_some() {
        show(format, &letters, |letters| of_queue(letters))?;
    } else {
        show(format, &letters, |letters| of_topic(letters))?;
    }
    if has_more {
        note("more letters follow; raise --limit, or add a filter");
    }
    Ok(())
}

fn of_topic(letters: &[Letter]) -> Table<7> {
    let mut table = Table::new(["AT", "AGE", "SOURCE", "KEY", "ATTEMPTS", "REASON", "ERROR"]);
    for letter in letters {
        table.row([
            letter.position.to_string(),
            age(letter.time_ms),
            source(letter),
            key(letter),
            known(letter.attempts),
            known(letter.reason.as_ref()),
            known(letter.error.as_deref().map(brief)),
        ]);
    }
    table
}

/// The letters of a queue have no attempts and no error.
fn of_queue(letters: &[Letter]) -> Table<7> {
    let mut table = Table::new(["AT", "AGE", "SOURCE", "KEY", "LETTER", "REASON", "BODY"]);
    for letter in letters {
        let body = letter.excerpt.as_ref().map(|body| brief(&payload(body)));
        table.row([
            letter.position.to_string(),
            age(letter.time_ms),
            source(letter),
            key(letter),
            known(letter.id.as_ref()),
            known(letter.reason.as_ref()),
            known(body),
        ]);
    }
    table
}

pub(super) async fn one(
    admin: &Admin,
    format: Format,
    store: &LetterStore,
    at: Option<&str>,
) -> Result<()> {
    let (search, mut found) = (
        LetterSearch {
            filter: at.map(|at| single(store, at)).unwrap_or_default(),
            contents: true,
            ..LetterSearch::default()
        },
        None,
    );
    each(admin, store, search, 1, |letter| found = Some(letter)).await?;
    let letter = found.with_context(|| {
        format!(
            "the {store} has no open dead letter{}",
            at.map(|at| format!(" at {at}")).unwrap_or_default()
        )
    })?;
    show(format, &letter, |letter| {
        let mut table = Table::new(["FIELD", "VALUE"]);
        let fields = [
            ("at", letter.position.to_string()),
            (
                "time",
                known(jiff::Timestamp::from_millisecond(letter.time_ms).ok()),
            ),
            ("source", source(letter)),
            ("group", known(letter.group.as_ref())),
            ("attempts", known(letter.attempts)),
            ("reason", known(letter.reason.as_ref())),
            ("error", known(letter.error.as_ref())),
            ("key", known(letter.key.as_ref().map(payload))),
        ];
        fields
            .into_iter()
            .for_each(|(name, value)| table.row([name.to_owned(), value]));
        letter.headers.iter().for_each(|(name, value)| {
            table.row([
                format!("header {}", brief(name)),
                known(value.as_ref().map(payload)),
            ])
        });
        table
    })?;
    match letter.body.as_ref().filter(|_| format == Format::Table) {
        Some(body) => print(&format!("\n{}\n", escape::lines(&payload(body)))),
        None => Ok(()),
    }
}

pub(super) async fn dry_run(
    admin: &Admin,
    format: Format,
    store: &LetterStore,
    filter: LetterFilter,
    action: LetterAction,
    limit: u64,
) -> Result<()> {
    let verb = if action == LetterAction::Drop {
        "dropped"
    } else {
        "replayed"
    };
    let mut run = DryRun::default();
    let count = |letter: Letter| {
        run.selected += 1;
        run.refused += u64::from(letter.refusal.is_some());
        if run.letters.len() < EXAMPLES_MAX || (run.refused == 1 && letter.refusal.is_some()) {
            run.letters.push(letter);
        }
    };
    each(
        admin,
        store,
        LetterSearch {
            filter,
            dry_run: Some(action),
            ..LetterSearch::default()
        },
        limit,
        count,
    )
    .await?;
    show(format, &run, |run| {
        let mut table = Table::new(["AT", "SOURCE", "KEY", "OUTCOME"]);
        for letter in &run.letters {
            let outcome = letter
                .refusal
                .as_ref()
                .map(|why| format!("stays: {why}"))
                .or_else(|| letter.destination.clone());
            table.row([
                letter.position.to_string(),
                source(letter),
                key(letter),
                known(outcome),
            ]);
        }
        table
    })?;
    note(&format!(
        "nothing was changed; {} would be {verb}, and {} would stay",
        run.selected - run.refused,
        run.refused
    ));
    Ok(())
}

/// The letters that a drop would remove.
pub(super) async fn count_droppable(
    admin: &Admin,
    store: &LetterStore,
    filter: LetterFilter,
    limit: u64,
) -> Result<u64> {
    let search = LetterSearch {
        filter,
        dry_run: Some(LetterAction::Drop),
        ..LetterSearch::default()
    };
    let mut count = 0;
    each(admin, store, search, limit, |letter| {
        count += u64::from(letter.refusal.is_none())
    })
    .await?;
    Ok(count)
}

async fn each(
    admin: &Admin,
    store: &LetterStore,
    mut search: LetterSearch,
    mut limit: u64,
    mut take: impl FnMut(Letter),
) -> Result<()> {
    let mut progress = Progress::new();
    while limit > 0 {
        search.limit = u32::try_from(limit.min(PAGE_MAX)).ok();
        let page = admin.search_letters(store, &search).await?;
        limit = limit.saturating_sub(page.letters.len() as u64);
        page.letters.into_iter().for_each(&mut take);
        let Some(next) = page.next else { break };
        search.from = next;
        progress.update(&format!("searching at {next}"));
    }
    Ok(())
}

fn source(letter: &Letter) -> String {
    let position = letter
        .source_position
        .map(|position| format!(":{position}"))
        .unwrap_or_default();
    known(
        letter
            .source
            .as_ref()
            .map(|source| format!("{}{position}", brief(source))),
    )
}

fn key(letter: &Letter) -> String {
    known(letter.key.as_ref().map(|key| brief(&payload(key))))
}
