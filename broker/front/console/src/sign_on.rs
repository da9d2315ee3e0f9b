//! The login by OpenID Connect: the way to the provider, and the way back. Any broker can serve either.

use api::secret::Secret;
use axum::http::header;
use axum::response::{IntoResponse as _, Redirect, Response};
use broker_auth::oidc::{self, Attempt};
use broker_auth::{SessionCookies, SessionRefused};

use crate::input::Input;
use crate::problem::{Problem, Result};
use crate::server::Console;
use crate::session::{self, Browser, with_cookies};
use crate::view::{Card, Link, Page, Span, layout};

pub(crate) const START: &str = "oidc";
pub(crate) const CALLBACK: &str = "oidc-callback";
/// Bytes of the page to come back to. A longer one would not fit the cookie.
const NEXT_BYTES_MAX: usize = 2_048;

/// The cookie holds the attempt's secret, a dot, and the query of the login page.
pub(crate) async fn start(console: &Console, browser: &Browser, query: &Input) -> Response {
    let started = async {
        let attempt = Attempt::begin()?;
        let url = console
            .parts
            .security
            .sign_on_url(&attempt, &redirect_uri(console, browser))
            .await?;
        Ok::<_, oidc::Error>((attempt, url))
    };
    let (attempt, url) = match started.await {
        Ok(started) => started,
        Err(error) => return failed(console, browser, query, problem(error.into())),
    };
    let mut back = Link::to("login").with("next", query.text("next")).query();
    if back.len() > NEXT_BYTES_MAX {
        back.clear();
    }
    let cookie = browser.attempt_cookie(&format!("{}.{back}", attempt.0.expose()));
    with_cookies(vec![cookie], Redirect::to(&url).into_response())
}

pub(crate) async fn finish(console: &Console, browser: &Browser, answer: &str) -> Response {
    let cookie = browser
        .attempt
        .as_deref()
        .and_then(|cookie| cookie.split_once('.'));
    let (secret, back) = cookie.unwrap_or_default();
    let query = Input::parse(back.as_bytes());
    let opened = match open(console, browser, secret, answer).await {
        Ok(opened) => opened,
        Err(problem) => return failed(console, browser, &query, problem),
    };
    let mut cookies = browser.session_cookies(&opened.token.0, &opened.sealed);
    cookies.push(browser.attempt_cookie(""));
    // A redirect would still count as coming from the provider's site, and the browser would withhold the strict cookies.
    let next = session::next(&query);
    let refresh = [(header::REFRESH, format!("0; url={next}"))];
    let page = Page::new("Logged in").card(Card::plain().text(Span::primary("Continue", next)));
    with_cookies(cookies, (refresh, layout::alone(&page)).into_response())
}

async fn open(
    console: &Console,
    browser: &Browser,
    secret: &str,
    answer: &str,
) -> Result<SessionCookies> {
    let attempt = Attempt(Secret::new(secret));
    let code = attempt.code(answer).filter(|_| !secret.is_empty()).ok_or_else(|| {
        Problem::forbidden("this login was not begun in this browser at this address, or it has taken too long; log in again")
    })?;
    let code = code.map_err(|refused| problem(refused.into()))?;
    let (security, redirect_uri) = (&console.parts.security, redirect_uri(console, browser));
    security
        .finish_sign_on(&browser.origin, &attempt, &redirect_uri, &code)
        .await
        .map_err(problem)
}

/// The provider accepts only the addresses that are registered with it, so a forged `Host` gets no code.
fn redirect_uri(console: &Console, browser: &Browser) -> String {
    match console.parts.security.console_url() {
        Some(url) => format!("{url}{CALLBACK}"),
        None => format!("{}/console/{CALLBACK}", browser.site),
    }
}

pub(crate) fn problem(refused: SessionRefused) -> Problem {
    match refused {
        SessionRefused::Provider(
            error @ (oidc::Error::Unreachable(_) | oidc::Error::Invalid(_)),
        ) => Problem::unavailable(error.to_string()),
        SessionRefused::Key => Problem::unavailable(refused.to_string()),
        refused => Problem::forbidden(refused.to_string()),
    }
}

fn failed(console: &Console, browser: &Browser, query: &Input, problem: Problem) -> Response {
    layout::alone(&session::login_page(console, browser, query, "").problem(problem))
}
