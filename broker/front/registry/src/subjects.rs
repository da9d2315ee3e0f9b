//! The routes that list, show and delete subjects and their versions.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::routing::{delete, get};
use axum::{Json, Router};
use machine::access::acl::Operation;
use machine::metadata::image::Image;
use machine::metadata::registry::{Outcome, Refusal, Request, name};

use super::view::{self, View};
use super::{Api, Call, Failure};

/// As the start of `subjectPrefix`, it stands for every context.
const ANY_CONTEXT: &str = ":*:";

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/contexts", get(contexts))
        .route("/subjects", get(subjects))
        .route("/subjects/{subject}", delete(delete_subject))
        .route("/subjects/{subject}/metadata", get(with_metadata))
        .route("/subjects/{subject}/versions", get(versions))
        .route(
            "/subjects/{subject}/versions/{version}",
            get(async |call| show(&call).await.map(Json)).delete(delete_version),
        )
        .route(
            "/subjects/{subject}/versions/{version}/schema",
            get(async |call| show(&call).await.map(|view| view.text().to_owned())),
        )
        .route(
            "/subjects/{subject}/versions/{version}/referencedby",
            get(referrers),
        )
}

/// The subjects that the user sees and that `subjectPrefix` selects. `default` holds without a prefix and without a context.
pub(super) fn selected<'a>(
    call: &'a Call,
    image: &'a Image,
    default: &'a str,
) -> impl Iterator<Item = &'a Arc<str>> {
    let given = call.parameter("subjectPrefix").unwrap_or(default);
    let (any_context, prefix) = match given.strip_prefix(ANY_CONTEXT) {
        Some(prefix) => (call.context.is_none(), call.qualified(prefix)),
        None => (false, call.qualified(given)),
    };
    image.registry.subjects.keys().filter(move |subject| {
        (any_context || name::context(subject) == name::context(&prefix))
            && name::without_context(subject).starts_with(name::without_context(&prefix))
            && call.access.sees(image, subject)
    })
}

async fn contexts(call: Call) -> Result<Json<Vec<String>>, Failure> {
    let image = call.current().await?;
    let seen = image
        .registry
        .subjects
        .keys()
        .filter(|subject| call.access.sees(&image, subject));
    let named = seen
        .map(|subject| name::context(subject))
        .filter(|context| !context.is_empty());
    let names: BTreeSet<&str> = named.chain(["."]).collect();
    Ok(Json(
        call.page(names.into_iter().map(str::to_owned), usize::MAX),
    ))
}

async fn subjects(call: Call) -> Result<Json<Vec<Arc<str>>>, Failure> {
    let image = call.current().await?;
    let (with_deleted, only_deleted) = (call.flag("deleted"), call.flag("deletedOnly"));
    let listed = selected(&call, &image, ANY_CONTEXT).filter(|subject| {
        match image.registry.numbers(subject, false).next() {
            Some(_) => !only_deleted,
            None => with_deleted || only_deleted,
        }
    });
    Ok(Json(call.page(listed.cloned(), usize::MAX)))
}

async fn versions(call: Call) -> Result<Json<Vec<i32>>, Failure> {
    let (subject, image) = (call.subject(Operation::Describe)?, call.current().await?);
    let (registry, only_deleted) = (&image.registry, call.flag("deletedOnly"));
    let with_deleted = only_deleted || call.flag("deleted");
    call.resolve(registry, &subject, with_deleted)?;
    let is_deleted = |number: &i32| {
        registry
            .version(&subject, *number)
            .is_some_and(|version| version.is_deleted)
    };
    let listed = registry
        .numbers(&subject, with_deleted)
        .filter(|number| !only_deleted || is_deleted(number));
    Ok(Json(call.page(listed, usize::MAX)))
}

/// A consumer reads the references of a schema by number. Those are answered without the quorum.
async fn show(call: &Call) -> Result<View, Failure> {
    let (subject, mut image) = (
        call.subject(Operation::Describe)?,
        call.api.metadata.image(),
    );
    let with_deleted = call.flag("deleted") && call.version()?.is_some();
    if call.version()?.is_none()
        || call
            .resolve(&image.registry, &subject, with_deleted)
            .is_err()
    {
        image = call.current().await?;
    }
    View::of(
        call,
        &image,
        &subject,
        call.resolve(&image.registry, &subject, with_deleted)?,
    )
    .await
}

/// The latest version whose metadata has the properties of the parameters `key` and `value`.
async fn with_metadata(call: Call) -> Result<Json<View>, Failure> {
    let (subject, image) = (call.subject(Operation::Describe)?, call.current().await?);
    let has_properties = |number: &i32| {
        let metadata = image
            .registry
            .schema_at(&subject, *number)
            .and_then(|schema| view::metadata(schema));
        let properties = metadata
            .as_ref()
            .and_then(|metadata| metadata.get("properties"));
        let mut wanted = call.parameters("key").zip(call.parameters("value"));
        wanted.all(|(key, value)| {
            properties
                .and_then(|properties| properties.get(key))
                .is_some_and(|own| own == value)
        })
    };
    let found = image
        .registry
        .numbers(&subject, call.flag("deleted"))
        .rfind(has_properties);
    View::of(
        &call,
        &image,
        &subject,
        found.ok_or_else(Failure::unknown_schema)?,
    )
    .await
    .map(Json)
}

async fn referrers(call: Call) -> Result<Json<Vec<i32>>, Failure> {
    let (subject, image) = (call.subject(Operation::Describe)?, call.current().await?);
    let registry = &image.registry;
    let version = registry.version(&subject, call.resolve(registry, &subject, true)?);
    let places = version.into_iter().flat_map(|version| &version.referrers);
    let live = places
        .filter_map(|(subject, number)| registry.version(subject, *number))
        .filter(|version| !version.is_deleted);
    let ids: BTreeSet<i32> = live.map(|version| version.id).collect();
    Ok(Json(call.page(ids.into_iter(), usize::MAX)))
}

async fn delete_subject(call: Call) -> Result<Json<Vec<i32>>, Failure> {
    remove(&call, call.subject(Operation::Delete)?, None)
        .await
        .map(Json)
}

async fn delete_version(call: Call) -> Result<Json<i32>, Failure> {
    let subject = call.subject(Operation::Delete)?;
    let number = match call.version()? {
        Some(number) => number,
        None => call.resolve(
            &call.current().await?.registry,
            &subject,
            call.flag("permanent"),
        )?,
    };
    remove(&call, subject, Some(number))
        .await
        .map(|_| Json(number))
}

async fn remove(call: &Call, subject: String, version: Option<i32>) -> Result<Vec<i32>, Failure> {
    let request = Request::Delete {
        subject: subject.clone(),
        version,
        is_permanent: call.flag("permanent"),
    };
    match call.change("DeleteSchema", &subject, request).await?? {
        Outcome::Deleted(numbers) => Ok(numbers),
        _ => Err(Refusal::Stale.into()),
    }
}
