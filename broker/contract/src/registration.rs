//! Judges a new schema by its subject. The result is a request for the metadata group, or the reason against it.

mod candidate;
mod declared;
mod limits;
mod refused;

use std::sync::Arc;

use machine::metadata::registry::{Mode, Outcome, Registration, Registry};
use uuid::Uuid;

pub use candidate::{Candidate, Given, is_blank};
pub use declared::Declared;
pub use limits::{Limits, REQUEST_TIMEOUT, SUBJECT_BYTES_MAX};
pub use refused::Refused;

/// A schema for a subject, which has passed [`Given::check`]. Cheap to clone.
#[derive(Clone)]
pub struct Offer {
    pub subject: Arc<str>,
    pub given: Arc<Given>,
    pub asks_normalized: bool,
    pub limits: Limits,
}

pub enum Judgement {
    /// The subject has the schema in this version.
    Known(i32),
    New(Registration),
}

impl Offer {
    /// Clients write "none" as 0 or as -1.
    pub fn numbers(&self) -> (Option<i32>, Option<i32>) {
        let positive = |number: Option<i32>| number.filter(|number| *number > 0);
        (positive(self.given.id), positive(self.given.version))
    }

    /// The version that has the schema, and the schema as a new version would have it.
    pub fn find(
        &self,
        registry: &Registry,
        with_deleted: bool,
    ) -> Result<(Option<i32>, Candidate), Refused> {
        let subject = &*self.subject;
        let mut candidate = Candidate::parse(registry, subject, &self.given, self.asks_normalized)?;
        let mut known = candidate.find(registry, subject, with_deleted);
        if known.is_none() && self.numbers().0.is_none() {
            candidate.inherit(registry, subject);
            known = candidate.find(registry, subject, with_deleted);
        }
        Ok((known, candidate))
    }

    pub fn known(&self, registry: &Registry) -> Result<Option<i32>, Refused> {
        if self.numbers() != (None, None) || !registry.subjects.contains_key(&self.subject) {
            return Ok(None);
        }
        Ok(self.find(registry, false)?.0)
    }

    pub fn judge(&self, registry: &Registry) -> Result<Judgement, Refused> {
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
                .map_err(|_| Refused::invalid_schema("guid is not a UUID"))?,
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
        candidate.check_new(registry, subject)?;
        match candidate.incompatibility(registry, subject, None)? {
            None => Ok(Judgement::New(registration)),
            Some(reason) => Err(Refused::new(
                409,
                format!(
                    "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", details: {reason}"
                ),
            )),
        }
    }
}
