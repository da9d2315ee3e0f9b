//! `/v1/security` and `/v1/listeners`.

use api::admin::{Advertised, ListenerCertificate, Security};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse as _, Response};

use super::{Api, Opening};

/// Answers before the broker has joined: a wrong certificate may be the reason why it cannot.
pub(super) async fn show(State(opening): State<Opening>) -> Response {
    let Some(mesh) = opening.mesh() else {
        return opening.starting();
    };
    let certificates = opening.listeners().with_tls().map(|(listener, tls)| {
        let status = tls.status();
        ListenerCertificate {
            listener: listener.to_owned(),
            subject: status.certificate.subject,
            not_after: status.certificate.not_after,
            fingerprint: status.fingerprint,
            trusted: status.trusted,
            problem: status.problem,
        }
    });
    Json(Security {
        broker: mesh.this_broker().0,
        certificates: certificates.collect(),
        requires_peer_tls: mesh.security().requires_tls(),
        plain_peers: mesh.plain_peers().iter().map(|id| id.0).collect(),
    })
    .into_response()
}

pub(super) async fn listeners(State(api): State<Api>) -> Json<Vec<Advertised>> {
    let image = api.image();
    let all = image
        .security
        .listeners
        .iter()
        .flat_map(|(broker, listed)| {
            listed.iter().map(|own| Advertised {
                broker: broker.0,
                listener: own.listener.to_string(),
                host: own.host.clone(),
                port: own.port,
            })
        });
    Json(all.collect())
}
