//! The routes that take a schema: to register it, to look it up, and to compare it.

use std::sync::Arc;

use axum::routing::post;
use axum::{Json, Router};
use machine::access::acl::Operation;
use machine::metadata::image::Image;
use machine::metadata::registry::{Mode, Outcome, Refusal, Registration, Registry, Request};
use serde_json::{Value, json};
use uuid::Uuid;

use super::body::Body;
use super::candidate::{Candidate, Given};
use super::view::View;
use super::{Api, Call, Failure, Limits};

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

/// A request that has passed the checks of its rights and its size. Cheap to clone.
#[derive(Clone)]
struct Offer {
    subject: Arc<str>,
    given: Arc<Given>,
    asks_normalized: bool,
    limits: Limits,
}

enum Judgement {
    /// The subject has the schema in this version.
    Known(i32),
    New(Registration),
}

async fn register(call: Call, Body(given, _memory): Body<Given>) -> Result<Json<View>, Failure> {
    let offer = Offer::of(&call, Operation::Write, given)?;
    if offer.numbers().0.is_some() {
        // All subjects of a context share the ids.
        call.access
            .check(&call.api.metadata.image(), Operation::AlterConfigs, "")?;
    }
    let subject = &*offer.subject;
    // Every producer registers its schema when it starts. That needs neither a turn nor the quorum.
    let image = call.api.metadata.image();
    if let Some(number) = offer.run(&call, &image, Offer::known).await.ok().flatten() {
        return View::of(&call, &image, subject, number).await.map(Json);
    }
    let _turn = call.api.turn(subject).await;
    loop {
        let image = call.current().await?;
        let registration = match offer.run(&call, &image, Offer::judge).await? {
            Judgement::Known(number) => {
                return View::of(&call, &image, subject, number).await.map(Json);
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
    let offer = Offer::of(&call, Operation::Describe, given)?;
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
            .ok_or_else(Failure::unknown_schema)
    };
    let mut image = call.api.metadata.image();
    let mut found = offer.run(&call, &image, find).await;
    if found.is_err() {
        image = call.current().await?;
        found = offer.run(&call, &image, find).await;
    }
    View::of(&call, &image, &offer.subject, found?)
        .await
        .map(Json)
}

async fn compare(call: Call, Body(given, _memory): Body<Given>) -> Result<Json<Value>, Failure> {
    let offer = Offer::of(&call, Operation::Describe, given)?;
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
            candidate.check_new(registry, &offer.subject, offer.limits)?;
        }
        candidate.incompatibility(registry, &offer.subject, only, offer.limits)
    };
    let reason = offer.run(&call, &image, find_reason).await?;
    Ok(Json(match call.flag("verbose") {
        true => json!({"is_compatible": reason.is_none(), "messages": reason.as_slice()}),
        false => json!({"is_compatible": reason.is_none()}),
    }))
}

impl Offer {
    fn of(call: &Call, operation: Operation, given: Given) -> Result<Self, Failure> {
        let subject = call.subject(operation)?;
        given.check(call.api.limits)?;
        let image = call.api.metadata.image();
        for reference in given.references() {
            call.access
                .check(&image, Operation::Describe, &reference.place(&subject).0)?;
        }
        Ok(Self {
            subject: subject.into(),
            given: Arc::new(given),
            asks_normalized: call.flag("normalize"),
            limits: call.api.limits,
        })
    }

    async fn run<T: Send + 'static>(
        &self,
        call: &Call,
        image: &Arc<Image>,
        work: impl FnOnce(&Self, &Registry) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let (offer, image) = (self.clone(), image.clone());
        call.api
            .compute(move || work(&offer, &image.registry))
            .await
    }

    /// Clients write "none" as 0 or as -1.
    fn numbers(&self) -> (Option<i32>, Option<i32>) {
        let positive = |number: Option<i32>| number.filter(|number| *number > 0);
        (positive(self.given.id), positive(self.given.version))
    }

    /// The version that has the schema, and the schema as a new version would have it.
    fn find(
        &self,
        registry: &Registry,
        with_deleted: bool,
    ) -> Result<(Option<i32>, Candidate), Failure> {
        let subject = &*self.subject;
        let mut candidate = Candidate::parse(
            registry,
            subject,
            &self.given,
            self.asks_normalized,
            self.limits,
        )?;
        let mut known = candidate.find(registry, subject, with_deleted);
        if known.is_none() && self.numbers().0.is_none() {
            candidate.inherit(registry, subject);
            known = candidate.find(registry, subject, with_deleted);
        }
        Ok((known, candidate))
    }

    fn known(&self, registry: &Registry) -> Result<Option<i32>, Failure> {
        if self.numbers() != (None, None) || !registry.subjects.contains_key(&self.subject) {
            return Ok(None);
        }
        Ok(self.find(registry, false)?.0)
    }

    fn judge(&self, registry: &Registry) -> Result<Judgement, Failure> {
        let (subject, (id, version)) = (&*self.subject, self.numbers());
        let (known, candidate) = self.find(registry, false)?;
        if let (Some(number), None, None) = (known, id, version) {
            return Ok(Judgement::Known(number));
        }
        let is_import = registry.mode(subject) == Mode::Import;
        let guid = self
            .given
            .guid
            .as_deref()
            .filter(|guid| is_import && !guid.is_empty())
            .map(Uuid::try_parse);
        let schema = candidate.schema(
            guid.transpose()
                .map_err(|_| Failure::invalid_schema("guid is not a UUID"))?,
        );
        self.limits
            .check_schema(schema.text.len() + schema.metadata.as_ref().map_or(0, String::len))?;
        let registration = Registration {
            subject: subject.to_owned(),
            revision: registry.revision(subject, &schema.references),
            schema,
            id,
            version,
        };
        if let Some(Outcome::Registered { version, .. }) = registry.repeated(&registration) {
            return Ok(Judgement::Known(version));
        }
        let (id, _) = registry.numbers_for(&registration)?;
        self.limits.check_room(registry, &registration, id)?;
        if is_import {
            return Ok(Judgement::New(registration));
        }
        candidate.check_new(registry, subject, self.limits)?;
        match candidate.incompatibility(registry, subject, None, self.limits)? {
            None => Ok(Judgement::New(registration)),
            Some(reason) => Err(Failure::new(
                409,
                format!(
                    "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", details: {reason}"
                ),
            )),
        }
    }
}
