//! The state of the backup, of tiering and of restores.

pub(super) mod hold;
pub(super) mod job;
pub(super) mod named;
pub(super) mod restore;
pub(super) mod tier;

use api::admin::{BackupPoint, BackupState, BackupStatus};

use crate::access::Role;
use crate::backend::Path;
use crate::problem::{Problem, Result};
use crate::view::unit::{age, bytes, count, counted, known, seconds, time};
use crate::view::{
    Block, Card, Command, Facts, Line, Link, Notice, Page, Span, Table, Tile, Tone, line, row,
};
use crate::visit::Visit;

/// Of the logs that are behind.
const NAMES_MAX: usize = 10;

pub(super) fn show(visit: &Visit) -> Result<Page> {
    let status: BackupStatus = visit.get(&Path::admin("backup"))?;
    let page = Page::new("Backups")
        .live(true)
        .notices(problems(&status))
        .notices(hold::notice(visit))
        .command(Command::new("backup status"));
    if status.store.is_none() {
        let empty = "This cluster has no object store, so it has no backup and no tiered topics. Set spec.objectStore and spec.backup in the BrokerCluster, or millrace.object.store.url and millrace.backup.enable in the brokers' files.";
        return Ok(page
            .card(Card::plain().add(Block::Empty(empty.into())))
            .card(hold::card(visit)));
    }
    let is_on = status.state != BackupState::Off;
    let point = |label, at: Option<BackupPoint>| {
        let age = known(at, |at| format!("{} ago", age(at.time_ms, status.now_ms)));
        is_on.then(|| Tile::new(label, age).note(at.map(|at| time(at.time_ms))))
    };
    // A dry run works in a read-only console too.
    let restores = visit.access.is(Role::Administrator);
    Ok(page
        .badge(Span::badge(tone(status.state), status.state.name()))
        .action(restores.then(|| Span::primary("Restore", Link::to("restore"))))
        .action(
            (is_on && offers_changes(visit))
                .then(|| Span::button("Name a backup", Link::to("backup-new"))),
        )
        .tile(point("Newest point", status.newest))
        .tile(point("Oldest point", status.oldest))
        .tile(
            Tile::new("Tiered", bytes(status.tiering.bytes)).note(format!(
                "in {}",
                counted(status.tiering.partitions, "partition")
            )),
        )
        .card(Card::new("Store").add(facts(visit, &status)))
        .card(gaps(visit, &status))
        .card(Card::new("Named backups").add(named::table(visit, &status)))
        .card(Card::new("Restores").add(job::table(visit)))
        .card(hold::card(visit)))
}

/// The sentences for the overview.
pub(super) fn troubles(visit: &Visit) -> Vec<Notice> {
    if !visit.access.is(Role::Monitoring) {
        return Vec::new();
    }
    let found = match visit.get_soon(&Path::admin("backup")) {
        Ok(status) => problems(&status),
        Err(_) => vec![Notice::new(
            Tone::Warning,
            "The controller does not answer, so the state of the backup is not known.",
        )],
    };
    found
        .into_iter()
        .map(|notice| notice.action(Span::button("Backups", Link::to("backups"))))
        .chain(hold::notice(visit))
        .chain(job::troubles(visit))
        .collect()
}

fn problems(status: &BackupStatus) -> Vec<Notice> {
    let state = match status.state {
        BackupState::Failing => Some("The backup is failing."),
        BackupState::Stale => Some("The backup's newest point is overdue."),
        BackupState::Collided => Some("The backup has stopped."),
        BackupState::Partial => Some("The backup's newest point has logs that are behind."),
        _ => None,
    };
    let cause = status.problem.as_deref().map(sentence);
    let words = Vec::from_iter(state.into_iter().chain(cause.as_deref())).join(" ");
    let backup =
        (!words.is_empty()).then(|| Notice::new(tone(status.state).min(Tone::Warning), words));
    let tiering = status.tiering.problem.as_deref().map(|problem| {
        let text = format!("Tiering has a problem. {}", sentence(problem));
        Notice::new(Tone::Bad, text)
    });
    backup.into_iter().chain(tiering).collect()
}

fn tone(state: BackupState) -> Tone {
    match state {
        BackupState::Current => Tone::Good,
        BackupState::Off | BackupState::Starting | BackupState::Unknown => Tone::Info,
        BackupState::Partial => Tone::Warning,
        BackupState::Stale | BackupState::Failing | BackupState::Collided => Tone::Bad,
    }
}

fn facts(visit: &Visit, status: &BackupStatus) -> Facts {
    let is_on = status.state != BackupState::Off;
    let length = |ms: u64| is_on.then(|| seconds(ms as f64 / 1_000.0));
    let some = |number: u64, noun| (number > 0).then(|| counted(number, noun));
    let whole = status.newest_whole.filter(|at| Some(*at) != status.newest);
    let off = "None are taken. Set spec.backup, or millrace.backup.enable.";
    let inherited = some(status.tiering.inherited_partitions, "partition");
    Facts::default()
        .with("Location", status.store.as_ref().map(Span::code))
        .with("Timeline", status.timeline.as_ref().map(Span::code))
        .with("Points", (!is_on).then_some(off))
        .with("Interval", length(status.interval_ms))
        .with("Window", length(status.window_ms))
        .with("Newest whole point", whole.map(|at| time(at.time_ms)))
        .with("Behind", behind(visit, status.behind_count, &status.behind))
        .with("Still uploading", some(status.incomplete_count, "log"))
        .with(
            "Not yet copied",
            inherited.map(|partitions| {
                format!("{partitions} with records in an earlier timeline. Keep that timeline.")
            }),
        )
}

/// Only an administrator sees every object, so no other user gets the names.
fn behind(visit: &Visit, total: u64, names: &[String]) -> Option<Line> {
    let shown = names.iter().take(NAMES_MAX).map(Span::name);
    let lead = if total > shown.len() as u64 {
        ", such as "
    } else {
        ": "
    };
    let names = (visit.access.is(Role::Administrator) && !names.is_empty())
        .then(|| line![lead, Line::list(shown, NAMES_MAX)]);
    (total > 0).then(|| line![counted(total, "log"), " as of an earlier upload", names])
}

fn gaps(visit: &Visit, status: &BackupStatus) -> Option<Card> {
    let newest_first = Vec::from_iter(status.gaps.iter().rev());
    let table = Table::new(&["No points from", "To", ">Length"]).page(
        visit,
        "gaps",
        &newest_first,
        |gap| {
            row![
                time(gap.from_ms),
                time(gap.to_ms),
                age(gap.from_ms, gap.to_ms)
            ]
        },
    );
    (!newest_first.is_empty()).then(|| Card::new("Gaps").add(table))
}

fn offers_changes(visit: &Visit) -> bool {
    visit.access.is(Role::Administrator) && !visit.console.is_read_only
}

fn point(number: u64, time_ms: i64) -> String {
    format!("{}, number {}", time(time_ms), count(number))
}

fn sentence(message: &str) -> String {
    Problem::internal(message).sentence()
}
