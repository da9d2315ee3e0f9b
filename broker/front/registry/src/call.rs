//! The user, the context and the parameters of a request.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Query, RawPathParams};
use axum::http::request::Parts;
use machine::access::acl::Operation;
use machine::metadata::image::Image;
use machine::metadata::registry::{Outcome, Refusal, Registry, Request, name};

use super::access::Access;
use super::server::PathContext;
use super::{Api, Failure};
use broker_contract::registration::SUBJECT_BYTES_MAX;

pub(super) struct Call {
    pub(super) api: Api,
    pub(super) access: Access,
    /// From the path's prefix.
    pub(super) context: Option<String>,
    path: Vec<(String, String)>,
    query: Vec<(String, String)>,
}

impl FromRequestParts<Api> for Call {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Failure> {
        let access = Access::of(parts, api).await?;
        let path = RawPathParams::from_request_parts(parts, api).await;
        let path = path.map_err(|rejection| Failure::new(400, rejection.body_text()))?;
        let query = Query::try_from_uri(&parts.uri)
            .map_err(|rejection| Failure::new(400, rejection.body_text()))?;
        Ok(Self {
            api: api.clone(),
            access,
            context: parts
                .extensions
                .get::<PathContext>()
                .map(|context| context.0.clone()),
            path: path
                .iter()
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .collect(),
            query: query.0,
        })
    }
}

impl Call {
    pub(super) fn segment(&self, key: &str) -> Option<&str> {
        Some(&self.path.iter().find(|(own, _)| own == key)?.1)
    }

    pub(super) fn parameters<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.query
            .iter()
            .filter(move |(own, _)| own == key)
            .map(|(_, value)| value.as_str())
    }

    pub(super) fn parameter<'a>(&'a self, key: &'a str) -> Option<&'a str> {
        self.parameters(key).next()
    }

    /// Python's clients write `True`.
    pub(super) fn flag(&self, key: &str) -> bool {
        self.parameter(key)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The items that `offset` and `limit` select. A negative limit is none.
    pub(super) fn page<I: Iterator>(&self, items: I, limit_default: usize) -> Vec<I::Item> {
        let number = |key| {
            self.parameter(key)
                .and_then(|value| value.parse::<usize>().ok())
        };
        items
            .skip(number("offset").unwrap_or(0))
            .take(number("limit").unwrap_or(limit_default))
            .collect()
    }

    pub(super) fn qualified(&self, name: &str) -> String {
        name::qualified(self.context.as_deref().unwrap_or_default(), name)
    }

    /// The path's subject. Without one it is the context, or the empty name for the whole registry.
    pub(super) fn scope(&self) -> Result<String, Failure> {
        let scope = self.qualified(self.segment("subject").unwrap_or_default());
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        let has_other_context = self
            .context
            .as_ref()
            .is_some_and(|context| !context.chars().all(is_plain));
        if scope.len() > SUBJECT_BYTES_MAX || scope.contains(char::is_control) {
            return Err(invalid_subject(&format!(
                "it has a control character, or more than {SUBJECT_BYTES_MAX} bytes"
            )));
        }
        if has_other_context || !name::context(&scope).chars().all(is_plain) {
            return Err(invalid_subject(
                "a context's name has only letters, digits, '.', '_' and '-'",
            ));
        }
        Ok(scope)
    }

    /// The path's subject, if the user has this right on it.
    pub(super) fn subject(&self, operation: Operation) -> Result<String, Failure> {
        let subject = self.scope()?;
        if name::without_context(&subject).is_empty() {
            return Err(invalid_subject("it has only a context"));
        }
        self.access
            .check(&self.api.metadata.image(), operation, &subject)?;
        Ok(subject)
    }

    /// The path's version; `None` is the latest.
    pub(super) fn version(&self) -> Result<Option<i32>, Failure> {
        match self.segment("version").unwrap_or("latest") {
            "-1" => Ok(None),
            text if text.eq_ignore_ascii_case("latest") => Ok(None),
            text => text
                .parse()
                .ok()
                .filter(|number| *number > 0)
                .map(Some)
                .ok_or_else(|| {
                    let allowed =
                        "Allowed values are between [1, 2^31-1] and the string \"latest\"";
                    Failure::new(
                        42202,
                        format!(
                            "The specified version '{text}' is not a valid version id. {allowed}"
                        ),
                    )
                }),
        }
    }

    /// The number of the path's version, if it exists.
    pub(super) fn resolve(
        &self,
        registry: &Registry,
        subject: &str,
        with_deleted: bool,
    ) -> Result<i32, Failure> {
        let wanted = self.version()?;
        let latest = registry.numbers(subject, with_deleted).next_back();
        let number = wanted.or(latest).unwrap_or_default();
        match registry.version(subject, number) {
            _ if latest.is_none() => Err(Refusal::UnknownSubject(subject.to_owned()).into()),
            Some(version) if with_deleted || !version.is_deleted => Ok(number),
            _ => Err(Refusal::UnknownVersion(number).into()),
        }
    }

    /// An image with every change that any broker has answered before now.
    pub(super) async fn current(&self) -> Result<Arc<Image>, Failure> {
        if !self.api.security.is_current().await {
            return Err(broker_metadata::Unavailable.into());
        }
        Ok(self.api.metadata.image())
    }

    /// Submits a change, and writes it to the audit log.
    pub(super) async fn change(
        &self,
        operation: &str,
        scope: &str,
        request: Request,
    ) -> Result<Result<Outcome, Refusal>, Failure> {
        let audited = self.access.begin_change(operation, scope);
        let answer = self.api.submit(request).await?;
        match &answer {
            Ok(_) => audited.finish("ok"),
            Err(Refusal::Stale) => audited.discard(),
            Err(_) => audited.finish("refused"),
        }
        Ok(answer)
    }
}

fn invalid_subject(reason: &str) -> Failure {
    Failure::new(
        42208,
        format!("The specified subject is not valid: {reason}"),
    )
}
