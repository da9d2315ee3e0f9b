//! `/v1/links`. The brokers of a link's kind give its status and run its actions.

mod definition;

use std::collections::BTreeSet;
use std::sync::Arc;

use api::admin::{ErrorCode, Link, LinkReport, LinkRequest, LinkSelection, Outcome, Put};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use broker_link::{Action, ControllerUnavailable, LinkKind};
use broker_outbound::{Outbound, link_spec};
use futures::future::join_all;
use machine::metadata::command::Command;
use machine::metadata::image::Image;
use machine::metadata::link::{Kind, Request};
use uuid::Uuid;

use super::Api;
use super::error::{Body, Failure};

pub use definition::check_link_spec;

/// Cheap to clone.
#[derive(Clone)]
pub struct LinkParts {
    pub outbound: Outbound,
    pub kafka: Arc<dyn LinkKind>,
    pub rabbit: Arc<dyn LinkKind>,
}

impl LinkParts {
    fn of(&self, kind: Kind) -> &dyn LinkKind {
        match kind {
            Kind::Kafka => &*self.kafka,
            Kind::Rabbit => &*self.rabbit,
        }
    }
}

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/v1/links", get(list))
        .route("/v1/links/{name}", get(show).put(put).delete(delete))
        .route("/v1/links/{name}/check", post(check))
        .route("/v1/links/{name}/pause", post(pause))
        .route("/v1/links/{name}/resume", post(resume))
        .route("/v1/links/{name}/verify", post(verify))
        .route("/v1/links/{name}/promote", post(promote))
        .route("/v1/links/{name}/fail-over", post(fail_over))
        .route("/v1/links/{name}/resync", post(resync))
}

async fn list(State(api): State<Api>) -> Json<Vec<Link>> {
    let image = api.image();
    let mut names: BTreeSet<&str> = image.links.by_name.keys().map(|name| &**name).collect();
    let mirrors = image.links.mirrors.values();
    names.extend(mirrors.filter_map(|of| (!of.phase.is_promoted()).then_some(&*of.link)));
    let mut asked = Vec::new();
    for name in names {
        asked.push(shown(&api, name));
    }
    Json(join_all(asked).await.into_iter().flatten().collect())
}

async fn show(State(api): State<Api>, Path(name): Path<String>) -> Result<Json<Link>, Failure> {
    shown(&api, &name).await.map(Json)
}

async fn put(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(request): Body<LinkRequest>,
) -> Result<(Extension<Outcome>, Json<Put<Link>>), Failure> {
    let image = api.image();
    let definition = definition::stored(&api.parts.links, &image, &name, request).await?;
    let outcome = match image.links.by_name.get(&*name) {
        None => Outcome::Created,
        Some(known) if known.definition == definition => Outcome::Unchanged,
        Some(_) => Outcome::Altered,
    };
    if outcome != Outcome::Unchanged {
        let put = Request::Put {
            name: name.as_str().into(),
            definition,
            // The low bits of a version 4 UUID are random.
            random: Uuid::new_v4().as_u64_pair().1,
        };
        api.submit(Command::Link(put)).await?;
    }
    let object = shown(&api, &name).await?;
    // The extension keeps a PUT that changes nothing out of the audit log.
    Ok((Extension(outcome), Json(Put { outcome, object })))
}

async fn delete(State(api): State<Api>, Path(name): Path<String>) -> Result<StatusCode, Failure> {
    kind_of(&api.image(), &name)?;
    let name = name.into();
    api.submit(Command::Link(Request::Delete { name })).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn check(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(request): Body<LinkRequest>,
) -> Result<Json<LinkReport>, Failure> {
    let (links, image) = (&api.parts.links, api.image());
    let (kind, credentials) = definition::to_check(links, &image, &name, &request).await?;
    let checking = links.of(kind).check(&name, &request.spec, &credentials);
    Ok(Json(checking.await))
}

async fn pause(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<(Extension<Outcome>, Json<Link>), Failure> {
    set_paused(api, name, true).await
}

async fn resume(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<(Extension<Outcome>, Json<Link>), Failure> {
    set_paused(api, name, false).await
}

async fn verify(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(selection): Body<LinkSelection>,
) -> Result<Json<LinkReport>, Failure> {
    act(api, Action::Verify, name, selection).await
}

async fn promote(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(selection): Body<LinkSelection>,
) -> Result<Json<LinkReport>, Failure> {
    act(api, Action::Promote, name, selection).await
}

async fn fail_over(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(selection): Body<LinkSelection>,
) -> Result<Json<LinkReport>, Failure> {
    act(api, Action::FailOver, name, selection).await
}

async fn resync(
    State(api): State<Api>,
    Path(name): Path<String>,
    Body(selection): Body<LinkSelection>,
) -> Result<Json<LinkReport>, Failure> {
    act(api, Action::Resync, name, selection).await
}

async fn set_paused(
    api: Api,
    name: String,
    is_paused: bool,
) -> Result<(Extension<Outcome>, Json<Link>), Failure> {
    let image = api.image();
    let link = image.links.by_name.get(&*name);
    let mut outcome = Outcome::Unchanged;
    if link.ok_or_else(|| missing(&image, &name))?.is_paused != is_paused {
        let name = name.as_str().into();
        api.submit(Command::Link(Request::SetPaused { name, is_paused }))
            .await?;
        outcome = Outcome::Altered;
    }
    Ok((Extension(outcome), Json(shown(&api, &name).await?)))
}

async fn act(
    api: Api,
    action: Action,
    name: String,
    selection: LinkSelection,
) -> Result<Json<LinkReport>, Failure> {
    let kind = match action {
        Action::FailOver => kind_also_of_deleted(&api.image(), &name)?,
        _ => kind_of(&api.image(), &name)?,
    };
    let report = api.parts.links.of(kind).act(action, &name, &selection);
    Ok(Json(report.await?))
}

/// A deleted link is shown without a source for as long as it has mirrors that take no writes.
async fn shown(api: &Api, name: &str) -> Result<Link, Failure> {
    let image = api.image();
    let kind = kind_also_of_deleted(&image, name)?;
    let spec = image.links.by_name.get(name).and_then(|of| link_spec(of));
    Ok(Link {
        name: name.to_owned(),
        spec: spec.unwrap_or_default(),
        status: api.parts.links.of(kind).status(name).await,
    })
}

fn kind_of(image: &Image, name: &str) -> Result<Kind, Failure> {
    let link = image.links.by_name.get(name);
    let kind = link.map(|link| link.definition.kind);
    kind.ok_or_else(|| missing(image, name))
}

fn kind_also_of_deleted(image: &Image, name: &str) -> Result<Kind, Failure> {
    kind_of(image, name).or_else(|missing| match image.links.mirrors_of(name).next() {
        Some(_) => Ok(Kind::Kafka),
        None => Err(missing),
    })
}

fn missing(image: &Image, name: &str) -> Failure {
    if image.links.mirrors_of(name).next().is_none() {
        return Failure::not_found("link", name);
    }
    let message = format!(
        "the link '{name}' is deleted, and only its mirrors remain; create it again, fail it over, or delete its topics"
    );
    Failure::new(ErrorCode::NotFound, message)
}

impl From<ControllerUnavailable> for Failure {
    fn from(error: ControllerUnavailable) -> Self {
        Self::new(ErrorCode::Unavailable, error.to_string())
    }
}

impl From<broker_outbound::Error> for Failure {
    fn from(error: broker_outbound::Error) -> Self {
        let code = match error {
            broker_outbound::Error::Invalid(_) => ErrorCode::Invalid,
            broker_outbound::Error::NoKey => ErrorCode::Conflict,
            _ => ErrorCode::Unavailable,
        };
        Self::new(code, error.to_string())
    }
}
