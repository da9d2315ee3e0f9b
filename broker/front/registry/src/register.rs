//! The routes that take a schema: to register it, to look it up, and to compare it.

use std::sync::Arc;

use axum::routing::post;
use axum::{Json, Router};
use broker_contract::registration::{Given, Judgement, Offer, Refused};
use machine::access::acl::Operation;
use machine::metadata::image::Image;
use machine::metadata::registry::{Outcome, Refusal, Registry, Request};
use serde_json::{Value, json};

use super::body::Body;
use super::view::View;
use super::{Api, Call, Failure};

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route("/subjects/{subject}", post(look_up))
        .route("/subjects/{subject}/versions", post(register))
        .route("/compatibility/subjects/{subject}/versions", post(compare))
        .route(
            "/compatibility/subjects/{subject}/versions/{version}",
            post(compare),
        )
}

async fn register(call: Call, Body(given, _memory): Body<Given>) -> Result<Json<View>, Failure> {
    let offer = offer(&call, Operation::Write, given)?;
    if offer.numbers().0.is_some() {
        // All subjects of a context share the ids.
        call.access
            .check(&call.api.metadata.image(), Operation::AlterConfigs, "")?;
    }
    let subject = &*offer.subject;
    // Every producer registers its schema when it starts. That needs neither a turn nor the quorum.
    let image = call.api.metadata.image();
    if let Some(number) = run(&offer, &call, &image, Offer::known)
        .await
        .ok()
        .flatten()
    {
        return View::of(&call, &image, subject, number).await.map(Json);
    }
    let _turn = call.api.turn(subject).await;
    loop {
        let image = call.current().await?;
        let registration = match run(&offer, &call, &image, Offer::judge).await? {
            Judgement::Known(number) => {
                return View::of(&call, &image, subject, number).await.map(Json);
            }
            // The source may give out any id next, so the link must stay the only writer.
            Judgement::New(_) if image.links.import.is_some() => {
                return Err(Failure::not_permitted(
                    "A link copies the schemas of another registry. Register the schema there, or promote the link first",
                ));
            }
            Judgement::New(registration) => registration,
        };
        match call
            .change(
                "RegisterSchema",
                subject,
                Request::Register(registration.into()),
            )
            .await?
        {
            Ok(Outcome::Registered { version, .. }) => {
                return View::of(&call, &call.api.metadata.image(), subject, version)
                    .await
                    .map(Json);
            }
            Ok(_) | Err(Refusal::Stale) => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
}

async fn look_up(call: Call, Body(given, _memory): Body<Given>) -> Result<Json<View>, Failure> {
    let offer = offer(&call, Operation::Describe, given)?;
    let with_deleted = call.flag("deleted");
    let find = move |offer: &Offer, registry: &Registry| {
        if registry
            .numbers(&offer.subject, with_deleted)
            .next()
            .is_none()
        {
            return Err(Refusal::UnknownSubject(offer.subject.to_string()).into());
        }
        offer
            .find(registry, with_deleted)?
            .0
            .ok_or_else(|| Refused::new(40403, "Schema not found"))
    };
    let mut image = call.api.metadata.image();
    let mut found = run(&offer, &call, &image, find).await;
    if found.is_err() {
        image = call.current().await?;
        found = run(&offer, &call, &image, find).await;
    }
    View::of(&call, &image, &offer.subject, found?)
        .await
        .map(Json)
}

async fn compare(call: Call, Body(given, _memory): Body<Given>) -> Result<Json<Value>, Failure> {
    let offer = offer(&call, Operation::Describe, given)?;
    let image = call.current().await?;
    let latest = image.registry.numbers(&offer.subject, false).next_back();
    let only = match (call.segment("version"), call.version()?) {
        (None, _) => None,
        (Some(_), None) => latest,
        (Some(_), Some(number)) => {
            let is_live = image
                .registry
                .version(&offer.subject, number)
                .is_some_and(|version| !version.is_deleted);
            Some(
                is_live
                    .then_some(number)
                    .ok_or(Refusal::UnknownVersion(number))?,
            )
        }
    };
    let find_reason = move |offer: &Offer, registry: &Registry| {
        let (known, candidate) = offer.find(registry, false)?;
        if known.is_none() {
            candidate.check_new(registry, &offer.subject)?;
        }
        candidate.incompatibility(registry, &offer.subject, only)
    };
    let reason = run(&offer, &call, &image, find_reason).await?;
    Ok(Json(match call.flag("verbose") {
        true => json!({"is_compatible": reason.is_none(), "messages": reason.as_slice()}),
        false => json!({"is_compatible": reason.is_none()}),
    }))
}

/// Checks the rights and the size of a request.
fn offer(call: &Call, operation: Operation, given: Given) -> Result<Offer, Failure> {
    let subject = call.subject(operation)?;
    given.check(call.api.limits)?;
    let image = call.api.metadata.image();
    for reference in given.references() {
        call.access
            .check(&image, Operation::Describe, &reference.place(&subject).0)?;
    }
    Ok(Offer {
        subject: subject.into(),
        given: Arc::new(given),
        asks_normalized: call.flag("normalize"),
        limits: call.api.limits,
    })
}

async fn run<T: Send + 'static>(
    offer: &Offer,
    call: &Call,
    image: &Arc<Image>,
    work: impl FnOnce(&Offer, &Registry) -> Result<T, Refused> + Send + 'static,
) -> Result<T, Failure> {
    let (offer, image) = (offer.clone(), image.clone());
    call.api
        .compute(move || Ok(work(&offer, &image.registry)?))
        .await
}
