//! Writes denied requests and changes to the audit log.

use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::Response;
use broker_auth::audit::Event;
use broker_auth::{Origin, Security};

/// An extension of each request, which its login fills.
#[derive(Clone, Default)]
pub(super) struct AuthenticatedUser(pub(super) Arc<OnceLock<(Origin, String)>>);

/// Written when it is dropped, so a client that hangs up leaves its line too.
struct Audited {
    security: Security,
    user: AuthenticatedUser,
    method: Method,
    uri: Uri,
    status: Option<StatusCode>,
}

pub(super) async fn record(
    State(security): State<Security>,
    mut request: Request,
    next: Next,
) -> Response {
    let mut audited = Audited {
        security,
        user: AuthenticatedUser::default(),
        method: request.method().clone(),
        uri: request.uri().clone(),
        status: None,
    };
    request.extensions_mut().insert(audited.user.clone());
    let response = next.run(request).await;
    audited.finish(response.status());
    response
}

impl Audited {
    fn finish(&mut self, status: StatusCode) {
        self.status = Some(status);
    }
}

impl Drop for Audited {
    fn drop(&mut self) {
        let Some((origin, user)) = self.user.0.get() else {
            return;
        };
        let (operation, resource) = (self.method.as_str(), self.uri.path());
        if self.status == Some(StatusCode::UNAUTHORIZED) {
            self.security.audit(
                origin,
                user,
                Event::Denied {
                    operation,
                    resource,
                },
            );
        } else if !self.method.is_safe() {
            let outcome = self.status.as_ref().map(StatusCode::as_str);
            self.security.audit(
                origin,
                user,
                Event::Change {
                    operation,
                    resource,
                    outcome,
                },
            );
        }
    }
}
