//! Holds a change back until this broker knows every change that was answered before it.

use axum::extract::{Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;

use super::{Api, Failure};

pub(super) async fn await_metadata(
    State(api): State<Api>,
    request: Request,
    next: Next,
) -> Result<Response, Failure> {
    let is_change = match *request.method() {
        Method::PUT | Method::PATCH | Method::DELETE => true,
        Method::POST => request.uri().path().ends_with("/delete"),
        _ => false,
    };
    if is_change {
        api.parts.metadata.prepare_change().await?;
    }
    Ok(next.run(request).await)
}
