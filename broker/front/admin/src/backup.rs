//! The backup's status, named backups, and the change to a new timeline.

use api::admin::{BackupStatus, ErrorCode, NamedBackup, NamedBackupSpec};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use machine::metadata::archive::Request;
use machine::metadata::command::Command;

use super::Api;
use super::error::{Body, Failure};

pub(super) async fn status(State(api): State<Api>) -> Json<BackupStatus> {
    Json(api.parts.backups.status().await)
}

pub(super) async fn begin_timeline(State(api): State<Api>) -> Result<StatusCode, Failure> {
    // Tiered partitions have a timeline also without a backup.
    if api.parts.backups.store().is_none() || api.image().archive.timeline.is_none() {
        require_backup(&api)?;
    }
    if let Some(timeline) = api.image().archive.timeline.as_ref().map(|of| of.id) {
        let abandon = Request::Abandon { timeline };
        api.submit(Command::Archive(abandon)).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn show(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Json<NamedBackup>, Failure> {
    find(&api, &name)
}

pub(super) async fn put(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(NamedBackupSpec { keep_ms }): Body<NamedBackupSpec>,
) -> Result<Json<NamedBackup>, Failure> {
    if keep_ms.is_some_and(|keep| keep <= 0) {
        return Err(Failure::invalid("keep_ms", "give a positive time"));
    }
    let known = api.parts.backups.named(&name);
    if known.is_none() {
        require_backup(&api)?;
    }
    if known.is_none_or(|known| known.keep_ms != keep_ms) {
        let name = name.clone();
        api.submit(Command::Archive(Request::Name { name, keep_ms }))
            .await?;
    }
    find(&api, &name)
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    if api.parts.backups.named(&name).is_some() {
        api.submit(Command::Archive(Request::Forget { name }))
            .await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

fn find(api: &Api, name: &str) -> Result<Json<NamedBackup>, Failure> {
    let missing = || Failure::new(ErrorCode::NotFound, format!("no backup is named {name:?}"));
    api.parts.backups.named(name).map(Json).ok_or_else(missing)
}

fn require_backup(api: &Api) -> Result<(), Failure> {
    if api.parts.backups.is_enabled() {
        return Ok(());
    }
    let message = "the cluster has no backup; set spec.objectStore and spec.backup, or millrace.object.store.url and millrace.backup.enable";
    Err(Failure::new(ErrorCode::Conflict, message))
}
