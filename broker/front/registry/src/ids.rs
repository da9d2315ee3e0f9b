//! The routes below `/schemas`, which find a schema by its id or its GUID.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::routing::get;
use axum::{Json, Router};
use machine::metadata::image::Image;
use machine::metadata::registry::{Place, Stored, name};
use serde_json::{Value, json};
use uuid::Uuid;

use super::subjects::selected;
use super::view::View;
use super::{Api, Call, Failure};

/// Schemas in one response of `/schemas` that has no `limit`.
const PAGE_DEFAULT: usize = 1_000;

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/schemas", get(list))
        .route(
            "/schemas/types",
            get(async |_: Call| Json(["JSON", "PROTOBUF", "AVRO"])),
        )
        .route(
            "/schemas/ids/{id}",
            get(async |call| show(&call).await.map(Json)),
        )
        .route(
            "/schemas/ids/{id}/schema",
            get(async |call| show(&call).await.map(|view| view.text().to_owned())),
        )
        .route("/schemas/ids/{id}/subjects", get(subjects))
        .route("/schemas/ids/{id}/versions", get(versions))
        .route(
            "/schemas/guids/{guid}",
            get(async |call| show(&call).await.map(Json)),
        )
        .route("/schemas/guids/{guid}/ids", get(ids))
}

/// Each schema is written when the client has taken the one before, so a long list needs no memory of its size.
async fn list(call: Call) -> Result<Body, Failure> {
    let image = call.current().await?;
    let (registry, with_deleted) = (&image.registry, call.flag("deleted"));
    let newest = if call.flag("latestOnly") {
        1
    } else {
        usize::MAX
    };
    let places = selected(&call, &image, "").flat_map(|subject| {
        let numbers: Vec<i32> = registry
            .numbers(subject, with_deleted)
            .rev()
            .take(newest)
            .collect();
        numbers
            .into_iter()
            .rev()
            .map(move |number| (subject.clone(), number))
    });
    let places = call.page(places, PAGE_DEFAULT).into_iter();
    let views =
        places.filter_map(move |(subject, number)| View::plain(&image.registry, &subject, number));
    let items = views.enumerate().map(|(index, view)| {
        let separator = if index == 0 { "" } else { "," };
        format!(
            "{separator}{}",
            serde_json::to_string(&view).unwrap_or_default()
        )
    });
    let chunks = ["[".to_owned()]
        .into_iter()
        .chain(items)
        .chain(["]".to_owned()]);
    Ok(Body::from_stream(futures::stream::iter(
        chunks.map(Ok::<_, Infallible>),
    )))
}

async fn show(call: &Call) -> Result<View, Failure> {
    let (image, places) = find(call, call.api.metadata.image()).await?;
    let asked = call
        .parameter("subject")
        .map(|subject| call.qualified(subject));
    let rank = |(subject, number): &&Place| {
        let is_live = image
            .registry
            .version(subject, *number)
            .is_some_and(|version| !version.is_deleted);
        (asked.as_deref() == Some(subject), is_live)
    };
    let (subject, number) = places
        .iter()
        .max_by_key(rank)
        .ok_or_else(Failure::unknown_schema)?;
    View::of(call, &image, subject, *number).await
}

async fn subjects(call: Call) -> Result<Json<Vec<Arc<str>>>, Failure> {
    let mut subjects: Vec<Arc<str>> = listed(&call)
        .await?
        .into_iter()
        .map(|(subject, _)| subject)
        .collect();
    subjects.dedup();
    Ok(Json(call.page(subjects.into_iter(), usize::MAX)))
}

async fn versions(call: Call) -> Result<Json<Vec<Value>>, Failure> {
    let places = listed(&call).await?.into_iter();
    Ok(Json(call.page(
        places.map(|(subject, version)| json!({"subject": subject, "version": version})),
        usize::MAX,
    )))
}

async fn ids(call: Call) -> Result<Json<Vec<Value>>, Failure> {
    let (image, places) = find(&call, call.current().await?).await?;
    let ids = places.iter().filter_map(|(subject, number)| {
        let context = Some(name::context(subject)).filter(|context| !context.is_empty());
        Some(json!({"context": context.unwrap_or("."), "id": image.registry.version(subject, *number)?.id}))
    });
    let mut ids: Vec<Value> = ids.collect();
    ids.dedup();
    Ok(Json(ids))
}

async fn listed(call: &Call) -> Result<Vec<Place>, Failure> {
    let (image, mut places) = find(call, call.current().await?).await?;
    let is_live = |(subject, number): &Place| {
        image
            .registry
            .version(subject, *number)
            .is_some_and(|version| !version.is_deleted)
    };
    places.retain(|place| call.flag("deleted") || is_live(place));
    Ok(places)
}

/// The versions with the path's schema that the user sees. A stored id never changes its schema, so any image that has it will do.
async fn find(call: &Call, mut image: Arc<Image>) -> Result<(Arc<Image>, Vec<Place>), Failure> {
    if stored(call, &image).is_empty() {
        // A record can carry an id to a consumer before its registration has been answered.
        call.api.metadata.catch_up_together().await?;
        image = call.api.metadata.image();
    }
    let found = stored(call, &image);
    let (id, _) = found.first().ok_or_else(|| match call.segment("id") {
        Some(id) => Failure::new(40403, format!("Schema {id} not found")),
        None => Failure::unknown_schema(),
    })?;
    let places = found.iter().flat_map(|(_, stored)| &stored.places);
    let places: Vec<Place> = places
        .filter(|(subject, _)| call.access.sees(&image, subject))
        .cloned()
        .collect();
    if places.is_empty() {
        return Err(call.access.deny_schema(*id));
    }
    Ok((image, places))
}

/// The parameter `subject` chooses the context of an id. One GUID can be in several contexts.
fn stored<'a>(call: &Call, image: &'a Image) -> Vec<(i32, &'a Stored)> {
    let registry = &image.registry;
    let scope = call.qualified(call.parameter("subject").unwrap_or_default());
    let by_id = call
        .segment("id")
        .and_then(|id| id.parse().ok())
        .map(|id| (name::context(&scope), id));
    let guid = call
        .segment("guid")
        .and_then(|guid| Uuid::try_parse(guid).ok());
    let by_guid = guid
        .into_iter()
        .flat_map(|guid| registry.with_guid(guid))
        .map(|(context, id)| (&**context, id));
    let keys = by_id.into_iter().chain(by_guid);
    keys.filter_map(|(context, id)| Some((id, registry.stored(context, id)?)))
        .collect()
}
