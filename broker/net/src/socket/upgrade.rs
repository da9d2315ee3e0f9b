//! The HTTP request that opens a WebSocket (RFC 6455, section 4), and its answer.

use std::net::IpAddr;

use tungstenite::Error;
use tungstenite::error::ProtocolError;
use tungstenite::handshake::derive_accept_key;
use tungstenite::handshake::machine::TryParse as _;
use tungstenite::handshake::server::{Request, create_response};
use tungstenite::http::Uri;
use tungstenite::http::{HeaderName, StatusCode, header};

const PATH: &str = "/ws";

/// The request line and all headers. Browsers add the cookies of the host.
pub(super) const REQUEST_BYTES_MAX: usize = 32 << 10;

/// The subprotocols and message types that a WebSocket listener accepts.
#[derive(Clone, Copy, Debug)]
pub struct Service {
    /// In the order of preference.
    pub subprotocols: &'static [&'static str],
    /// A client that offers none of them is refused.
    pub needs_subprotocol: bool,
    /// Text messages are read like binary ones. Otherwise they close the connection.
    pub takes_text: bool,
}

/// An accepted request.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Accepted {
    pub(super) response: String,
    /// A page of a site that is not listed has made the request.
    pub(super) is_cross_site: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    pub(super) reason: String,
}

/// As the only entry of a list of origins, it admits the pages of this machine.
pub const LOCAL_PAGES: &str = "local pages";

/// `None` until the request is whole. An empty list of `origins` admits every page.
pub(super) fn answer(
    input: &[u8],
    service: &Service,
    origins: &[String],
) -> Result<Option<Accepted>, Refusal> {
    let bounded = &input[..input.len().min(REQUEST_BYTES_MAX)];
    let Some((len, request)) = Request::try_parse(bounded).map_err(Refusal::from)? else {
        if input.len() < REQUEST_BYTES_MAX {
            return Ok(None);
        }
        let reason = format!("the request has more than {REQUEST_BYTES_MAX} bytes");
        return Err(Refusal::new(
            StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            reason,
        ));
    };
    if !matches!(request.uri().path().strip_prefix(PATH), Some("" | "/")) {
        let reason = format!("WebSockets are served at {PATH}");
        return Err(Refusal::new(StatusCode::NOT_FOUND, reason));
    }
    create_response(&request)?;
    if len < input.len() {
        let reason = "a client must wait for the response before it sends frames";
        return Err(Refusal::new(StatusCode::BAD_REQUEST, reason));
    }
    let is_cross_site = check_origin(&request, origins)?;
    let subprotocol = choose_subprotocol(&request, service)?
        .map(|name| format!("Sec-WebSocket-Protocol: {name}\r\n"))
        .unwrap_or_default();
    let key = values(&request, header::SEC_WEBSOCKET_KEY).next();
    let accept = derive_accept_key(key.unwrap_or_default());
    // Written here because some small clients compare the names of these headers with their case.
    let response = format!(
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Accept: {accept}\r\n{subprotocol}\r\n"
    );
    Ok(Some(Accepted {
        response,
        is_cross_site,
    }))
}

fn values(request: &Request, name: HeaderName) -> impl Iterator<Item = &[u8]> {
    let all = request.headers().get_all(name).into_iter();
    all.map(|value| value.as_bytes())
}

/// Returns whether the request is cross-site. Only browsers must send `Origin`, so a request without it passes.
fn check_origin(request: &Request, origins: &[String]) -> Result<bool, Refusal> {
    let mut given = values(request, header::ORIGIN);
    let is_local_only = origins == [LOCAL_PAGES];
    if is_local_only && !values(request, header::ORIGIN).all(is_local) {
        let reason = "only pages from localhost may connect; list others in millrace.websocket.allowed.origins";
        return Err(Refusal::new(StatusCode::FORBIDDEN, reason));
    }
    if origins.is_empty() || is_local_only {
        // Libraries name the listener itself. It serves no page, so no browser does.
        let host = values(request, header::HOST).next().unwrap_or_default();
        let own = [b"https://", host].concat();
        return Ok(given.any(|origin| !origin.eq_ignore_ascii_case(&own)));
    }
    let is_listed = |origin: &[u8]| {
        let mut listed = origins.iter().map(|listed| listed.trim_end_matches('/'));
        listed.any(|listed| listed.as_bytes().eq_ignore_ascii_case(origin))
    };
    if given.all(is_listed) {
        return Ok(false);
    }
    let reason = "the origin of the page is not in millrace.websocket.allowed.origins";
    Err(Refusal::new(StatusCode::FORBIDDEN, reason))
}

fn is_local(origin: &[u8]) -> bool {
    let uri = Uri::try_from(origin).unwrap_or_default();
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host.eq_ignore_ascii_case("localhost")
        || host
            .parse()
            .is_ok_and(|address: IpAddr| address.is_loopback())
}

fn choose_subprotocol(
    request: &Request,
    service: &Service,
) -> Result<Option<&'static str>, Refusal> {
    let is_offered = |name: &&str| {
        values(request, header::SEC_WEBSOCKET_PROTOCOL)
            .flat_map(|list| list.split(|byte| *byte == b','))
            .any(|offered| offered.trim_ascii() == name.as_bytes())
    };
    let chosen = service.subprotocols.iter().copied().find(is_offered);
    if chosen.is_none() && service.needs_subprotocol {
        let names = service.subprotocols.join(" or ");
        let reason = format!("offer the subprotocol {names} in Sec-WebSocket-Protocol");
        return Err(Refusal::new(StatusCode::BAD_REQUEST, reason));
    }
    Ok(chosen)
}

// === impl Refusal ===

impl Refusal {
    fn new(status: StatusCode, reason: impl Into<String>) -> Self {
        Self {
            status,
            reason: reason.into(),
        }
    }

    pub(super) fn response(&self) -> String {
        let Self { status, reason } = self;
        let hint = match *status {
            StatusCode::METHOD_NOT_ALLOWED => "Allow: GET\r\n",
            StatusCode::UPGRADE_REQUIRED => "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n",
            _ => "",
        };
        let len = reason.len() + 1;
        format!(
            "HTTP/1.1 {status}\r\nConnection: close\r\n{hint}Content-Type: text/plain; charset=utf-8\r\n\
             Content-Length: {len}\r\n\r\n{reason}\n"
        )
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        let (status, reason) = match error {
            Error::Protocol(ProtocolError::WrongHttpMethod) => {
                (StatusCode::METHOD_NOT_ALLOWED, "open a WebSocket with GET")
            }
            Error::Protocol(
                ProtocolError::WrongHttpVersion
                | ProtocolError::MissingConnectionUpgradeHeader
                | ProtocolError::MissingUpgradeWebSocketHeader
                | ProtocolError::MissingSecWebSocketVersionHeader,
            ) => (
                StatusCode::UPGRADE_REQUIRED,
                "this port serves WebSockets only, in version 13 over HTTP/1.1",
            ),
            Error::Protocol(
                ProtocolError::MissingSecWebSocketKey | ProtocolError::InvalidSecWebSocketKey,
            ) => (
                StatusCode::BAD_REQUEST,
                "Sec-WebSocket-Key must be 16 bytes in Base64",
            ),
            Error::Capacity(_) => (
                StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
                "the request has too many headers",
            ),
            _ => (
                StatusCode::BAD_REQUEST,
                "this port serves WebSockets, and the request is not HTTP",
            ),
        };
        Self::new(status, reason)
    }
}

#[cfg(test)]
mod tests;
