//! The dead letters that a query selects.

use std::time::{Duration, Instant};

use api::admin::{
    Letter, LetterAction, LetterFilter, LetterPage, LetterPosition, LetterSearch, Payload,
};

use crate::backend::Path;
use crate::object::{Kind, Object};
use crate::problem::Result;
use crate::view::{Command, Field, Form};
use crate::visit::Visit;

const SCAN_TIME: Duration = Duration::from_secs(5);
/// Of each text of a letter that a scan keeps in memory.
const TEXT_BYTES_MAX: usize = 256;

pub(super) struct Selection<'a> {
    pub(super) store: Object<'a>,
    pub(super) filter: LetterFilter,
}

pub(super) struct Scan {
    pub(super) letters: Vec<Letter>,
    /// False if the scan has ended at its limit of letters or time.
    pub(super) is_whole: bool,
}

pub(super) fn form(visit: &Visit, store: Object<'_>) -> Form {
    let is_topic = store.kind == Kind::Topic;
    Form::filter(visit, "Filter")
        .field(Field::text("source", "Origin"))
        .field(is_topic.then(|| Field::text("group", "Group")))
        .field(Field::text("reason", "Reason"))
        .field(is_topic.then(|| Field::text("error", "Error contains")))
        .field(Field::text("key", "Key"))
        .field(Field::text("header", "Header").example("name=value"))
        .field(Field::text("since", "Since").example("age or time"))
}

/// The ids in a parameter.
pub(super) fn ids(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').filter(|id| !id.is_empty())
}

pub(super) fn path(store: Object<'_>) -> Path {
    Path::admin("dead-letters")
        .and(store.name)
        .with("vhost", store.vhost)
}

pub(super) fn command(store: Object<'_>, verb: &str) -> Command {
    Command::new(&format!("dlq {verb}"))
        .word(store.name)
        .switch(store.kind.name(), true)
        .vhost(store.vhost)
}

impl<'a> Selection<'a> {
    pub(super) fn of(visit: &Visit, store: Object<'a>) -> Result<Self> {
        let query = &visit.query;
        let filter = LetterFilter {
            at: query
                .number("partition")?
                .zip(query.number("offset")?)
                .map(|(partition, offset)| LetterPosition { partition, offset }),
            ids: ids(query.text("letter")).map(str::to_owned).collect(),
            source: query.optional("source"),
            group: query.optional("group"),
            reason: query.optional("reason"),
            error: query.optional("error"),
            key: query.optional("key"),
            headers: query.pairs("header")?,
            since_ms: query.time_ms("since", visit.now_ms)?,
            until_ms: None,
        };
        Ok(Self { store, filter })
    }

    pub(super) fn scan(
        &self,
        visit: &Visit,
        dry_run: Option<LetterAction>,
        letters_max: usize,
    ) -> Result<Scan> {
        let field = if matches!(dry_run, Some(LetterAction::ReplayTo(_))) {
            "to"
        } else if self.filter.reason.is_some() {
            "reason"
        } else {
            ""
        };
        let mut search = LetterSearch {
            filter: self.filter.clone(),
            dry_run,
            ..LetterSearch::default()
        };
        let (began, mut letters) = (Instant::now(), Vec::new());
        loop {
            search.limit = Some((letters_max - letters.len()).min(1_000) as u32);
            let page: LetterPage = visit
                .ask(&path(self.store).and("search"), &search)
                .map_err(|problem| problem.about(field))?;
            letters.extend(page.letters.into_iter().map(shortened));
            match page.next {
                Some(next) if letters.len() < letters_max && began.elapsed() < SCAN_TIME => {
                    search.from = next
                }
                next => {
                    return Ok(Scan {
                        letters,
                        is_whole: next.is_none(),
                    });
                }
            }
        }
    }

    pub(super) fn command(&self, verb: &str) -> Command {
        let filter = &self.filter;
        let flags = [
            ("from", &filter.source),
            ("group", &filter.group),
            ("reason", &filter.reason),
            ("error", &filter.error),
            ("key", &filter.key),
        ];
        let command = flags
            .into_iter()
            .fold(command(self.store, verb), |command, (name, value)| {
                command.option(name, value.as_ref())
            });
        command
            .option("at", filter.at)
            .flag("letter", filter.ids.join(","))
            .pairs("header", &filter.headers)
            .time("since", filter.since_ms)
    }
}

fn shortened(mut letter: Letter) -> Letter {
    let key = letter
        .key
        .as_mut()
        .map(|(Payload::Text(text) | Payload::Base64(text))| text);
    for text in [
        key,
        letter.error.as_mut(),
        letter.source.as_mut(),
        letter.group.as_mut(),
        letter.refusal.as_mut(),
    ]
    .into_iter()
    .flatten()
    {
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
        text.shrink_to_fit();
    }
    letter
}
