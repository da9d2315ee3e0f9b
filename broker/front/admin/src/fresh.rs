//! Holds a change back until this broker knows every change that was answered before it.
//!
//! Handlers read the image first. With an old one, a deletion would answer 404 for an object that exists, and a PUT would skip a change.

use axum::extract::{Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;
use broker_metadata::Unavailable;
use tokio::time::{Instant, timeout};

use super::{Api, Failure, SUBMIT_TIMEOUT};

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
        let is_fresh = api.parts.metadata.await_freshness(Instant::now());
        if timeout(SUBMIT_TIMEOUT, is_fresh).await != Ok(true) {
            return Err(Unavailable.into());
        }
    }
    Ok(next.run(request).await)
}
