//! The login page, the session cookie, and the facts about a browser that a request gives.

use std::sync::Arc;

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use broker_auth::{Listener, Origin, SessionRefused, SessionToken};
use broker_net::http::Client;

use crate::assets::short_hash;
use crate::input::Input;
use crate::page;
use crate::problem::{Problem, Result};
use crate::server::{Console, read_form, redirect};
use crate::view::{Card, Field, Form, Link, Notice, Page, layout};

/// An access token may be the password.
const LOGIN_BYTES_MAX: usize = 32 << 10;

pub(crate) struct Browser {
    pub(crate) origin: Origin,
    pub(crate) client: Client,
    pub(crate) token: Option<SessionToken>,
    pub(crate) is_same_origin: bool,
    /// The traffic crosses a network without TLS.
    pub(crate) is_exposed: bool,
    has_tls: bool,
    cookie_name: String,
}

impl Browser {
    pub(crate) fn of(
        console: &Console,
        listener: Arc<Listener>,
        client: Client,
        headers: &HeaderMap,
    ) -> Self {
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        // Cookies ignore ports, so two clusters on one host need two names.
        let cookie_name = format!(
            "millrace-{}",
            short_hash([console.parts.config.cluster_id.as_bytes()])
        );
        let token = headers.get_all(header::COOKIE).iter().find_map(|line| {
            let line = String::from_utf8_lossy(line.as_bytes());
            line.split(';').find_map(|pair| {
                Some(
                    pair.trim()
                        .strip_prefix(&cookie_name)?
                        .strip_prefix('=')?
                        .to_owned(),
                )
            })
        });
        let sender = text("origin").and_then(|origin| origin.split_once("://"));
        let has_tls = client.is_tls
            || text("x-forwarded-proto") == Some("https")
            || sender.is_some_and(|(scheme, _)| scheme == "https");
        Self {
            origin: Origin {
                listener,
                address: client.address,
            },
            token: token.map(SessionToken),
            // The browser's own verdict also holds behind a proxy that rewrites the host.
            is_same_origin: sender.is_some_and(|(_, host)| match text("sec-fetch-site") {
                Some(site) => site == "same-origin",
                None => Some(host) == text("host"),
            }),
            is_exposed: !has_tls && !client.address.ip().to_canonical().is_loopback(),
            has_tls,
            cookie_name,
            client,
        }
    }

    /// Without a `Path`, the browser limits the cookie to the console's folder, under any prefix of a proxy.
    fn set_cookie(&self, value: &str, response: Response) -> Response {
        let secure = if self.has_tls { "; Secure" } else { "" };
        let end = if value.is_empty() { "; Max-Age=0" } else { "" };
        let cookie = format!(
            "{}={value}; HttpOnly; SameSite=Strict{secure}{end}",
            self.cookie_name
        );
        ([(header::SET_COOKIE, cookie)], response).into_response()
    }
}

pub(crate) async fn log_in(
    console: &Console,
    browser: &Browser,
    query: &Input,
    body: Option<Body>,
) -> Result<Response> {
    let Some(body) = body else {
        return Ok(layout::alone(&login_page(browser, query, "")));
    };
    let form = read_form(body, LOGIN_BYTES_MAX).await?;
    let (user, password) = (form.text("user"), form.text("password").as_bytes());
    match console
        .parts
        .security
        .open_session(&browser.origin, user, password)
        .await
    {
        Ok(token) => Ok(browser.set_cookie(&token.0, redirect(&next(query)))),
        Err(refused) => {
            tracing::warn!(from = %browser.origin.address.ip(), %user, "login to the console refused");
            let field = if refused == SessionRefused::Password {
                "password"
            } else {
                "user"
            };
            let problem = Problem {
                status: StatusCode::FORBIDDEN,
                ..Problem::invalid(field, refused.to_string())
            };
            Ok(layout::alone(
                &login_page(browser, query, user).problem(problem),
            ))
        }
    }
}

pub(crate) async fn log_out(
    console: &Console,
    browser: &Browser,
    token: &SessionToken,
) -> Result<Response> {
    let response = match console.parts.security.close_session(token).await {
        Ok(()) => redirect(&Link::to("login")),
        Err(_) => layout::alone(&Page::of_problem(Problem::unavailable(
            "this browser is logged out, but the metadata quorum did not answer. A copy of the cookie may stay valid until it expires",
        ))),
    };
    Ok(browser.set_cookie("", response))
}

fn login_page(browser: &Browser, query: &Input, user: &str) -> Page {
    let form = Form::login(Link::to("login").with_all(query))
        .field(
            Field::text("user", "User")
                .value(user)
                .complete("username")
                .wide(),
        )
        .field(
            Field::password("password", "Password")
                .complete("current-password")
                .wide(),
        );
    Page::new("Log in")
        .notices(browser.is_exposed.then(Notice::without_tls))
        .card(Card::plain().add(form))
}

/// Always a page of the console, whatever the parameter says.
fn next(query: &Input) -> Link {
    let next = query.text("next");
    let (path, query) = next.split_once('?').unwrap_or((next, ""));
    page::find(path).map_or_else(
        || Link::to(""),
        |route| Link::to(route.path).with_all(&Input::parse(query.as_bytes())),
    )
}
