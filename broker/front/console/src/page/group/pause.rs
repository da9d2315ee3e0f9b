//! Pauses and resumes a group.

use api::admin::GroupSettings;
use api::manifest::Edit;
use axum::http::Method;
use machine::access::acl::Operation;

use crate::input::Input;
use crate::object::Kind;
use crate::page::manifest;
use crate::problem::Result;
use crate::view::{Card, Page, Reply};
use crate::visit::Visit;

pub(crate) fn form(visit: &Visit) -> Result<Page> {
    let group = manifest::editable(visit, Kind::Group, Operation::AlterConfigs)?;
    let (verb, effect) = if visit.query.has("resume") {
        (
            "Resume",
            "The members get their partitions back, and continue from the committed offsets.",
        )
    } else {
        (
            "Pause",
            "The members lose their partitions until the group is resumed. Retention continues meanwhile.",
        )
    };
    let (page, form) = manifest::edit_page(visit, group, &format!("{verb} the group"), verb);
    Ok(page
        .card(Card::plain().text(effect).add(form))
        .command(group.command(&verb.to_lowercase())))
}

pub(crate) fn save(visit: &Visit, _: &Input) -> Result<Reply> {
    let (group, pauses) = (
        manifest::editable(visit, Kind::Group, Operation::AlterConfigs)?,
        !visit.query.has("resume"),
    );
    if manifest::is_owned(visit, group) {
        return manifest::proposal(visit, group, &Edit::Pause(pauses));
    }
    visit.change(
        Method::PATCH,
        &group.admin_path().and("settings"),
        &GroupSettings {
            paused: Some(pauses),
            ..GroupSettings::default()
        },
    )?;
    Ok(Reply::done(group.page(), "saved"))
}
