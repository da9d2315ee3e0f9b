//! Writes denied requests and changes to the audit log.

use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::Response;
use broker_auth::audit::Event;
use broker_auth::{Origin, Security};

/// An extension of each request, which its login fills with the user.
#[derive(Clone, Default)]
pub(super) struct Asker(pub(super) Arc<OnceLock<(Origin, String)>>);

pub(super) async fn record(
    State(security): State<Security>,
    mut request: Request,
    next: Next,
) -> Response {
    let (asker, method, uri) = (
        Asker::default(),
        request.method().clone(),
        request.uri().clone(),
    );
    request.extensions_mut().insert(asker.clone());
    let response = next.run(request).await;
    if let Some((origin, user)) = asker.0.get() {
        let (operation, resource, status) = (method.as_str(), uri.path(), response.status());
        if status == StatusCode::UNAUTHORIZED {
            security.audit(
                origin,
                user,
                Event::Denied {
                    operation,
                    resource,
                },
            );
        } else if !method.is_safe() {
            security.audit(
                origin,
                user,
                Event::Change {
                    operation,
                    resource,
                    outcome: Some(status.as_str()),
                },
            );
        }
    }
    response
}
