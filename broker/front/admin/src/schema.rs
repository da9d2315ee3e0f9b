//! `/v1/schemas/{subject}`: a subject of the registry with all its declared versions.

use std::sync::Arc;

use api::admin::{ErrorCode, Outcome, Put, RegisteredVersion, SchemaSpec, SchemaSubject};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use broker_contract::registration::{Declared, Limits, Refused};
use machine::metadata::command::{Command, Reply};
use machine::metadata::registry::{Refusal, Registry, Request, name};

use super::Api;
use super::error::{Body, Failure};

pub(super) async fn compare(
    State(api): State<Api>,
    Path(subject): Path<String>,
    Body(spec): Body<SchemaSpec>,
) -> Result<(Extension<Outcome>, Json<SchemaSubject>), Failure> {
    let declared = declared(&api, &subject, &spec)?;
    Ok((
        Extension(Outcome::Unchanged),
        Json(compute(&api, &declared, standing).await?),
    ))
}

/// The versions before a refused one stay registered.
pub(super) async fn put(
    State(api): State<Api>,
    Path(subject): Path<String>,
    Body(spec): Body<SchemaSpec>,
) -> Result<(Extension<Outcome>, Json<Put<SchemaSubject>>), Failure> {
    let declared = declared(&api, &subject, &spec)?;
    let before = compute(&api, &declared, standing).await?;
    let missing = before.versions.iter().position(Option::is_none);
    if let Some((missing, later)) = missing
        .zip(before.versions.iter().rposition(Option::is_some))
        .filter(|(missing, later)| missing < later)
    {
        let message = format!(
            "versions[{missing}]: the subject lacks it and has versions[{later}], so it would become the latest; remove it from the list"
        );
        return Err(Failure::invalid("versions", message));
    }
    if let Some(request) = declared.configuration(&api.image().registry) {
        submit(&api, request).await?;
    }
    for index in 0..declared.versions.len() {
        register(&api, &declared, index).await?;
    }
    let object = compute(&api, &declared, standing).await?;
    let outcome = match before.exists {
        _ if before == object => Outcome::Unchanged,
        false => Outcome::Created,
        true => Outcome::Altered,
    };
    Ok((Extension(outcome), Json(Put { outcome, object })))
}

/// A change to the settings of any subject makes a registration stale. It is then judged again.
async fn register(api: &Api, declared: &Arc<Declared>, index: usize) -> Result<(), Failure> {
    const ATTEMPTS: usize = 20;
    for _ in 0..ATTEMPTS {
        let judge =
            move |declared: &Declared, registry: &Registry| declared.registration(registry, index);
        let Some(request) = compute(api, declared, judge).await?? else {
            return Ok(());
        };
        match api.submit(Command::Registry(request)).await? {
            Reply::Registry(Err(Refusal::Stale)) => {}
            Reply::Registry(Err(refusal)) => return Err(refused(refusal)),
            _ => return Ok(()),
        }
    }
    Err(refused(Refusal::Stale))
}

pub(super) async fn delete(
    State(api): State<Api>,
    Path(subject): Path<String>,
) -> Result<StatusCode, Failure> {
    submit(
        &api,
        Request::Delete {
            subject: name::qualified("", &subject),
            version: None,
            is_permanent: false,
        },
    )
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

fn declared(api: &Api, subject: &str, spec: &SchemaSpec) -> Result<Arc<Declared>, Failure> {
    let limits = Limits::of(|key, default| api.parts.config.setting_or(key, default));
    Ok(Arc::new(Declared::new(subject, spec, limits)?))
}

fn standing(declared: &Declared, registry: &Registry) -> SchemaSubject {
    let versions = declared.versions.iter().map(|offer| {
        let version = offer.known(registry).ok()??;
        Some(RegisteredVersion {
            version,
            id: registry.version(&declared.subject, version)?.id,
        })
    });
    SchemaSubject {
        exists: registry.numbers(&declared.subject, false).next().is_some(),
        is_configured: declared.configuration(registry).is_none(),
        versions: versions.collect(),
    }
}

/// Parses beside the runtime's threads, for one request at a time. One schema may take a quarter of a small broker's memory.
async fn compute<T: Send + 'static>(
    api: &Api,
    declared: &Arc<Declared>,
    work: impl FnOnce(&Declared, &Registry) -> T + Send + 'static,
) -> Result<T, Failure> {
    static PARSER: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let turn = PARSER.lock().await;
    let (declared, image) = (declared.clone(), api.image());
    let done = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        work(&declared, &image.registry)
    });
    let done = done.await;
    done.map_err(|_| Failure::invalid("versions", "the parser has failed on this schema"))
}

async fn submit(api: &Api, request: Request) -> Result<(), Failure> {
    match api.submit(Command::Registry(request)).await? {
        Reply::Registry(Err(refusal)) => Err(refused(refusal)),
        _ => Ok(()),
    }
}

pub(super) fn refused(refusal: Refusal) -> Failure {
    Refused::from(refusal).into()
}

impl From<Refused> for Failure {
    fn from(Refused { code, message }: Refused) -> Self {
        let code = match code {
            409 => ErrorCode::Conflict,
            40400..40500 => ErrorCode::NotFound,
            42206 => ErrorCode::InUse,
            50000.. => ErrorCode::Unavailable,
            _ => ErrorCode::Invalid,
        };
        Self::new(code, message)
    }
}
