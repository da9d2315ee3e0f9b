//! Calls of the broker's own HTTP APIs, inside the process.

use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::{Method, Request, StatusCode, header};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tower_service::Service as _;

use crate::input::plain;
use crate::problem::{Problem, Result};
use crate::visit::Visit;

const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
const ANSWER_BYTES_MAX: usize = 256 << 20;
/// For a part of a page that may be missing.
const OPTIONAL_TIMEOUT: Duration = Duration::from_secs(2);
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than the time in which the brokers read a point, so that their cause is shown.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(30);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
enum Api {
    Admin,
    Management,
    Registry,
}

#[derive(Clone)]
pub(crate) struct Path {
    api: Api,
    path: String,
    query: String,
}

impl Path {
    pub(crate) fn admin(start: &str) -> Self {
        Self::new(Api::Admin, "/v1", start)
    }

    pub(crate) fn management(start: &str) -> Self {
        Self::new(Api::Management, "/api", start)
    }

    pub(crate) fn registry(start: &str) -> Self {
        Self::new(Api::Registry, "", start)
    }

    /// Adds exactly one segment, whatever characters it has.
    pub(crate) fn and(mut self, segment: &str) -> Self {
        self.path.push('/');
        self.path.extend(utf8_percent_encode(segment, ENCODED));
        self
    }

    /// An empty value is left out.
    pub(crate) fn with(mut self, name: &str, value: &str) -> Self {
        if !value.is_empty() {
            let separator = if self.query.is_empty() { '?' } else { '&' };
            self.query += &format!("{separator}{name}={}", utf8_percent_encode(value, ENCODED));
        }
        self
    }

    fn new(api: Api, root: &str, start: &str) -> Self {
        Self {
            api,
            path: format!("{root}/{start}").trim_end_matches('/').to_owned(),
            query: String::new(),
        }
    }

    fn uri(&self) -> String {
        format!("{}{}", self.path, self.query)
    }
}

impl Visit {
    pub(crate) fn get<T: DeserializeOwned>(&self, path: &Path) -> Result<T> {
        parse(&self.call(Method::GET, path, Vec::new(), READ_TIMEOUT)?)
    }

    /// As [`Self::get`] with a short timeout, so that a broker that is down does not hold up the rest of a page.
    pub(crate) fn get_soon<T: DeserializeOwned>(&self, path: &Path) -> Result<T> {
        parse(&self.call(Method::GET, path, Vec::new(), OPTIONAL_TIMEOUT)?)
    }

    /// A POST that changes nothing.
    pub(crate) fn ask<T: DeserializeOwned>(&self, path: &Path, body: &impl Serialize) -> Result<T> {
        parse(&self.call(
            Method::POST,
            path,
            serde_json::to_vec(body).unwrap_or_default(),
            READ_TIMEOUT,
        )?)
    }

    /// The dry run of a PUT.
    pub(crate) fn preview<T: DeserializeOwned>(
        &self,
        path: &Path,
        body: &impl Serialize,
    ) -> Result<T> {
        parse(&self.call(
            Method::PUT,
            &path.clone().with("dry_run", "true"),
            serde_json::to_vec(body).unwrap_or_default(),
            PREVIEW_TIMEOUT,
        )?)
    }

    /// Every change passes here: a read-only console refuses it, and the logs get the user's name.
    pub(crate) fn change(
        &self,
        method: Method,
        path: &Path,
        body: &impl Serialize,
    ) -> Result<Value> {
        if self.console.is_read_only {
            return Err(Problem::forbidden(
                "this console changes nothing, because millrace.console is read-only",
            ));
        }
        crate::dropped::check_post(self)?;
        let (user, resource) = (&self.user.login.name, path.uri());
        let audited = self.console.parts.security.begin_change(
            &self.user.origin,
            user,
            method.as_str(),
            &resource,
        );
        let answer = self.call(
            method.clone(),
            path,
            serde_json::to_vec(body).unwrap_or_default(),
            CHANGE_TIMEOUT,
        );
        let status = answer
            .as_ref()
            .map_or_else(|problem| problem.status, |_| StatusCode::OK);
        audited.finish(status.as_str());
        tracing::info!(%user, %method, %resource, status = status.as_u16(), "change through the console");
        parse(&answer?)
    }

    fn call(&self, method: Method, path: &Path, body: Vec<u8>, limit: Duration) -> Result<Vec<u8>> {
        let parts = &self.console.parts;
        let mut router = match path.api {
            Api::Admin => parts.admin.clone(),
            Api::Management => parts.management.clone(),
            Api::Registry => parts.registry.clone(),
        };
        let mut request = Request::builder();
        if method == Method::PUT {
            let (user, needs) = (&self.user, self.access.needs());
            request = request.extension(parts.security.mandate(&user.origin, &user.login, needs));
        }
        let request = request
            .method(method)
            .uri(path.uri())
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::CONTENT_LENGTH, body.len())
            .extension(self.user.clone())
            .body(Body::from(body))
            .map_err(|_| Problem::invalid("name", "the name is too long"))?;
        let (status, body) = self.wait(limit, async {
            // A router is always ready.
            let Ok(response) = router.call(request).await;
            (
                response.status(),
                to_bytes(response.into_body(), ANSWER_BYTES_MAX).await,
            )
        })?;
        let body = body.map_err(|_| {
            Problem::internal("the answer is too large for the console; use the command line")
        })?;
        if status.is_success() {
            Ok(body.into())
        } else {
            Err(refusal(status, &body))
        }
    }
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T> {
    serde_json::from_slice(if body.is_empty() { b"null" } else { body })
        .map_err(|error| Problem::internal(format!("the broker's answer cannot be read: {error}")))
}

fn refusal(status: StatusCode, body: &[u8]) -> Problem {
    let error: Value = serde_json::from_slice(body).unwrap_or_default();
    let message = error.get("message").or_else(|| error.get("reason"));
    Problem {
        // The management API denies with 401.
        status: if status == StatusCode::UNAUTHORIZED {
            StatusCode::FORBIDDEN
        } else {
            status
        },
        message: message.map_or_else(|| String::from_utf8_lossy(body).into_owned(), plain),
        field: error.get("field").map(plain),
    }
}
