//! Named backups: their table, and the forms that make and delete one.

use api::admin::{BackupStatus, NamedBackup, NamedBackupSpec, NamedBackupState};
use axum::http::Method;

use crate::access::Role;
use crate::backend::Path;
use crate::input::Input;
use crate::problem::{Problem, Result};
use crate::view::unit::{known, time};
use crate::view::{
    Card, Command, Field, Form, Link, Notice, Page, Reply, Span, Table, Tone, line, row,
};
use crate::visit::Visit;

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let form = Form::post(visit, "Name the next point")
        .cancel(Link::to("backups"))
        .field(Field::text("backup", "Name").example("before-release"))
        .field(
            Field::text("keep", "Keep for")
                .example("90d")
                .hint("Without a time, the backup is kept until it is deleted."),
        );
    Ok(Page::new("Name a backup")
        .under("backups")
        .lead("The next whole point gets the name, and is kept beyond the window.")
        .card(Card::plain().add(form))
        .command(Command::new("backup create").word("NAME")))
}

pub(crate) fn create(visit: &Visit, form: &Input) -> Result<Reply> {
    let name = form.required("backup")?;
    let spec = NamedBackupSpec {
        keep_ms: form.duration_ms("keep")?,
    };
    // The API would keep the old point, and change for how long it is kept.
    let known = visit.image.archive.backups.get(name);
    if known.is_some_and(|backup| backup.taken.is_some()) {
        return Err(Problem::invalid(
            "backup",
            "a backup has this name; delete it, or use another name",
        ));
    }
    visit
        .change(Method::PUT, &path(name), &spec)
        .map_err(|problem| problem.about("backup"))?;
    Ok(Reply::done(Link::to("backups"), "created"))
}

pub(crate) fn delete_form(visit: &Visit) -> Result<Page> {
    let name = find(visit)?.name;
    let effect =
        "Its point then expires with the window. An older point can no longer be restored.";
    let form = Form::post(visit, "Delete the backup")
        .cancel(Link::to("backups"))
        .confirm(&name);
    Ok(Page::new(&format!("Delete the backup {name}"))
        .under("backups")
        .card(
            Card::plain()
                .add(Notice::new(Tone::Warning, effect))
                .add(form),
        )
        .command(Command::new("backup delete").word(name)))
}

pub(crate) fn delete(visit: &Visit, form: &Input) -> Result<Reply> {
    let name = find(visit)?.name;
    Form::check_confirmed(form, &name)?;
    visit.change(Method::DELETE, &path(&name), &())?;
    Ok(Reply::done(Link::to("backups"), "deleted"))
}

pub(super) fn table(visit: &Visit, status: &BackupStatus) -> Table {
    Table::new(&["Name", "State", "Point", "Kept until", ">Actions"])
        .empty("No point has a name.")
        .page(visit, "backups", &status.backups, |backup| {
            let restore = Link::to("restore").with("backup", &backup.name);
            let delete = Link::to("backup-delete").with("name", &backup.name);
            let kept = match backup.keep_ms {
                Some(_) => known(backup.keep_until_ms, time),
                None => "it is deleted".to_owned(),
            };
            row![
                Span::name(&backup.name),
                state(backup),
                Span::whole(known(backup.point, |at| time(at.time_ms))),
                Span::whole(kept),
                line![
                    (is_restorable(backup) && visit.access.is(Role::Administrator))
                        .then(|| Span::button("Restore", restore)),
                    super::offers_changes(visit).then(|| Span::button("Delete", delete)),
                ],
            ]
        })
}

pub(super) fn is_restorable(backup: &NamedBackup) -> bool {
    matches!(
        backup.state,
        NamedBackupState::Ready | NamedBackupState::EarlierTimeline
    )
}

fn state(backup: &NamedBackup) -> Span {
    match backup.state {
        NamedBackupState::Pending => Span::badge(Tone::Info, "pending"),
        NamedBackupState::Ready => Span::badge(Tone::Good, "ready"),
        NamedBackupState::Damaged => Span::badge(Tone::Bad, "damaged"),
        NamedBackupState::Expired => Span::badge(Tone::Warning, "expired"),
        NamedBackupState::EarlierTimeline => Span::tag("in an earlier timeline"),
        NamedBackupState::Unknown => Span::tag("unknown"),
    }
}

fn find(visit: &Visit) -> Result<NamedBackup> {
    visit
        .get(&path(visit.query.text("name")))
        .map_err(|problem| problem.if_missing("no backup has this name"))
}

fn path(name: &str) -> Path {
    Path::admin("backups").and(name)
}
