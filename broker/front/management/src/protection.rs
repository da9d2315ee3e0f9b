//! `/api/vhosts/{vhost}/deletion/protection`: a mark that keeps a virtual host from being deleted by mistake.
//!
//! It is part of what is said of the virtual host, and this API looks at it, not the metadata: of two requests for one
//! virtual host that are under way at once, one may not see the other.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::post;
use machine::metadata::command::Command;
use machine::value::{Table, Value as Argument};

use super::role::Administrator;
use super::{Api, Failure};

/// Name of the mark, in `Vhost::about` and in the `metadata` that clients see.
pub(super) const MARK: &str = "protected_from_deletion";

pub(super) fn routes() -> Router<Api> {
    let path = "/vhosts/{vhost}/deletion/protection";
    Router::new().route(path, post(protect).delete(lift))
}

async fn protect(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    mark(&api, name, true).await
}

async fn lift(
    _: Administrator,
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<StatusCode, Failure> {
    mark(&api, name, false).await
}

async fn mark(api: &Api, name: String, is_protected: bool) -> Result<StatusCode, Failure> {
    let mut about = about(api, &name).await?;
    about.insert(MARK.to_owned(), Argument::Bool(is_protected));
    api.submit(Command::DescribeVhost { name, about }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// May that virtual host be deleted?
///
/// # Errors
/// 412 when it is protected, 404 when it is not there, 503 when the metadata do not answer.
pub(super) async fn check(api: &Api, name: &str) -> Result<(), Failure> {
    if about(api, name).await?.get(MARK) != Some(&Argument::Bool(true)) {
        return Ok(());
    }
    Err(Failure::new(
        StatusCode::PRECONDITION_FAILED,
        "precondition_failed",
        format!("Refusing to delete virtual host '{name}' because it is protected from deletion"),
    ))
}

async fn about(api: &Api, name: &str) -> Result<Table, Failure> {
    // Another broker may have set the mark a moment ago.
    api.metadata().catch_up().await?;
    let image = api.image();
    let vhost = image.vhosts.get(name).ok_or_else(Failure::not_found)?;
    Ok(vhost.about.clone())
}
