//! Holds a change back until this broker knows every change that was answered before it.
//! The answer waits for a majority of the voters, because a repeated change may submit no command.

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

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
    if !is_change {
        return Ok(next.run(request).await);
    }
    api.parts.metadata.prepare_change().await?;
    let mut response = next.run(request).await;
    let is_done = response.status().is_success() || response.status() == StatusCode::NOT_FOUND;
    if is_done && let Err(unavailable) = api.parts.metadata.confirm_image().await {
        // The audit log needs the handler's details.
        let details = std::mem::take(response.extensions_mut());
        response = Failure::from(unavailable).into_response();
        response.extensions_mut().extend(details);
    }
    Ok(response)
}
