//! The origin of a restored cluster, and the end of its hold.

use api::admin::ClusterRestore;
use axum::http::Method;

use crate::backend::Path;
use crate::input::Input;
use crate::problem::Result;
use crate::view::{Block, Card, Command, Facts, Form, Link, Notice, Page, Reply, Span, Tone};
use crate::visit::Visit;

const CONFIRMATION: &str = "finish";

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let page = Page::new("Finish the restore")
        .under("backups")
        .command(Command::new("restore finish"));
    if !visit.image.is_restore_held() {
        return Ok(page.card(Card::plain().add(Block::Empty("This cluster is not held.".into()))));
    }
    let effect = "Retention, TTLs and the expiry of offsets apply again. Data that are older than their limits are deleted at once.";
    let form = Form::post(visit, "Finish the restore")
        .cancel(Link::to("backups"))
        .confirm(CONFIRMATION);
    Ok(page.card(
        Card::plain()
            .add(Notice::new(Tone::Warning, effect))
            .add(form),
    ))
}

pub(crate) fn finish(visit: &Visit, form: &Input) -> Result<Reply> {
    Form::check_confirmed(form, CONFIRMATION)?;
    visit.change(Method::POST, &Path::admin("restore/finish"), &())?;
    Ok(Reply::done(Link::to("backups"), "finished"))
}

pub(super) fn notice(visit: &Visit) -> Option<Notice> {
    let text = "This cluster is restored and held. Nothing expires until the restore is finished, so its disks can fill.";
    let finish = super::offers_changes(visit)
        .then(|| Span::button("Finish the restore", Link::to("restore-finish")));
    let is_held = visit.image.is_restore_held();
    is_held.then(|| Notice::new(Tone::Warning, text).action(finish))
}

pub(super) fn card(visit: &Visit) -> Option<Card> {
    let restore: ClusterRestore = visit.get_soon(&Path::admin("restore")).ok()?;
    let point = restore.point?;
    let behind = super::behind(visit, point.behind.count as u64, &point.behind.first);
    let facts = Facts::default()
        .with("Location", restore.store.map(Span::code))
        .with("Cluster", Span::code(point.cluster_id))
        .with("Timeline", Span::code(point.timeline))
        .with("Point", super::point(point.number, point.time_ms))
        .with("Behind", behind);
    Some(Card::new("Restored from").add(facts))
}
