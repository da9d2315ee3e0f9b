//! Holds a change of definitions back until this broker knows every change that was answered before it.
//! The answer waits for a majority of the voters, because a repeated change may submit no command.

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::Response;

use super::{Api, Failure};

pub(super) async fn await_metadata(
    State(api): State<Api>,
    request: Request,
    next: Next,
) -> Result<Response, Failure> {
    if !changes_definitions(request.method(), request.uri().path()) {
        return Ok(next.run(request).await);
    }
    api.metadata().prepare_change().await?;
    let response = next.run(request).await;
    if response.status().is_success() || response.status() == StatusCode::NOT_FOUND {
        api.metadata().confirm_image().await?;
    }
    Ok(response)
}

/// A broker that is cut off still moves messages, closes connections, and changes its own counters and alarms.
fn changes_definitions(method: &Method, path: &str) -> bool {
    let segments: Vec<&str> = path.split('/').skip(2).collect();
    let is_exempt = matches!(
        segments[..],
        ["connections" | "auth" | "alarms", ..]
            | ["exchanges", _, _, "publish"]
            | ["queues", _, _, "get" | "contents"]
    );
    !method.is_safe() && !is_exempt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_of_definitions_wait() {
        for (method, path, waits) in [
            (Method::GET, "/api/users/ann", false),
            (Method::POST, "/api/users/bulk-delete", true),
            (Method::DELETE, "/api/queues/%2F/contents", true),
            (Method::DELETE, "/api/queues/%2F/orders/contents", false),
            (Method::POST, "/api/exchanges/%2F/orders/publish", false),
            (Method::DELETE, "/api/connections/username/ann", false),
        ] {
            assert_eq!(changes_definitions(&method, path), waits, "{method} {path}");
        }
    }
}
