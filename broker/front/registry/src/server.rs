//! Accepts connections, strips the context prefix of each path, and sets the headers of each response.

use std::time::Duration;

use axum::extract::Request;
use axum::http::{HeaderValue, Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::{Extension, Router};
use broker_auth::Bound;
use broker_net::{self as net, Bounds, Connections, http};
use futures::future::{BoxFuture, join_all};
use percent_encoding::percent_decode_str;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tower_service::Service as _;

use super::{Api, Failure};
use broker_contract::registration::REQUEST_TIMEOUT;

const IDLE_TIMEOUT: Duration = Duration::from_secs(75);
const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// The context of the prefix `/contexts/.NAME`; an extension of each request. The default context is empty.
#[derive(Clone, Debug)]
pub(super) struct PathContext(pub(super) String);

/// Serves on `listeners` until `stop`, then finishes the requests under way.
pub fn serve(listeners: Vec<Bound>, api: Api, stop: CancellationToken) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let bounds = Bounds {
            total_max: api.limits.connections_max,
            per_address_max: api.limits.connections_max.div_ceil(2),
            ..Bounds::default()
        };
        let connections = Connections::new(bounds);
        let pending = api.security.pending_logins(&connections);
        let accepting = listeners.into_iter().map(|(socket, listener)| {
            let server = http::Server {
                transport: listener.transport.clone(),
                on_failed_handshake: api.security.on_failed_handshake(&listener),
                pending: listener.protocol.has_tls().then(|| pending.clone()),
                handshake_timeout: api.security.limits().login_timeout,
                idle_timeout: IDLE_TIMEOUT,
                stop: stop.clone(),
            };
            let routes = super::routes().with_state(api.clone());
            let router = Router::new().fallback(move |request| answer(routes.clone(), request));
            let proxies = listener.proxies.clone();
            let router = router.layer(Extension(listener));
            let door = api.metadata.door().clone();
            let serve =
                move |stream, peer| door.pass(server.clone().run(stream, peer, router.clone()));
            net::accept(socket, proxies, connections.clone(), stop.clone(), serve)
        });
        join_all(accepting).await;
    })
}

async fn answer(mut routes: Router, mut request: Request) -> Response {
    if let Some((context, uri)) = without_context(request.uri()) {
        if let Some(context) = context {
            request.extensions_mut().insert(context);
        }
        *request.uri_mut() = uri;
    }
    let accepted = request.headers().get(header::ACCEPT);
    let is_ledger = request.uri().path().starts_with("/ledger/");
    let wants_plain = is_ledger
        || accepted.is_some_and(|accepted| accepted.as_bytes().starts_with(b"application/json"));
    // A router is always ready.
    let mut response = match timeout(REQUEST_TIMEOUT, routes.call(request)).await {
        Ok(Ok(response)) => response,
        Err(_) if is_ledger => {
            Failure::from(broker_queue::ledger::Error::Unavailable).into_response()
        }
        Err(_) => Failure::timed_out().into_response(),
    };
    let media_type = if wants_plain {
        "application/json"
    } else {
        MEDIA_TYPE
    };
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(
        header::X_CONTENT_TYPE_OPTIONS,
        HeaderValue::from_static("nosniff"),
    );
    response
}

/// Also without the slashes that clients add by joining paths.
fn without_context(uri: &Uri) -> Option<(Option<PathContext>, Uri)> {
    let segments: Vec<&str> = uri
        .path()
        .split('/')
        .filter(|segment| !segment.is_empty())
        .collect();
    let (context, rest) = match segments.as_slice() {
        ["contexts", context, rest @ ..] => {
            let name = percent_decode_str(context).decode_utf8().ok()?;
            let name = name.trim_matches(':');
            let name = name.strip_prefix('.').unwrap_or(name);
            (
                Some(PathContext(if name.is_empty() {
                    String::new()
                } else {
                    format!(".{name}")
                })),
                rest,
            )
        }
        all => (None, all),
    };
    let query = uri
        .query()
        .map(|query| format!("?{query}"))
        .unwrap_or_default();
    Some((context, format!("/{}{query}", rest.join("/")).parse().ok()?))
}
