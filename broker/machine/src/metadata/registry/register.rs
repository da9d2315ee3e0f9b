//! New versions.

use std::sync::Arc;

use imbl::OrdSet;

use super::{
    Entry, Mode, Outcome, Place, Refusal, Registration, Registry, Schema, Stored, Version, name,
};

impl Registry {
    /// The live version that a registration repeats. Such a registration changes nothing, and is answered in every mode.
    pub fn repeated(&self, registration: &Registration) -> Option<Outcome> {
        let Registration {
            subject,
            schema,
            id,
            version,
            ..
        } = registration;
        let number = version.or_else(|| self.find(subject, schema.fingerprint, false))?;
        let known = self.version(subject, number)?;
        let is_same = self.schema_at(subject, number)?.fingerprint == schema.fingerprint;
        let outcome = Outcome::Registered {
            id: known.id,
            version: number,
        };
        (is_same && !known.is_deleted && id.is_none_or(|id| id == known.id)).then_some(outcome)
    }

    /// The id and the version that a registration would get now.
    ///
    /// # Errors
    /// The mode, a reference, or a number that is taken forbids it.
    pub fn numbers_for(&self, registration: &Registration) -> Result<(i32, i32), Refusal> {
        let Registration {
            subject, schema, ..
        } = registration;
        let is_import = match (self.mode(subject), registration.id) {
            (Mode::ReadOnly, _) => return Err(Refusal::ReadOnly(subject.clone())),
            (Mode::ReadWrite, Some(_)) => return Err(Refusal::NotImporting(subject.clone())),
            (Mode::Import, None) => return Err(Refusal::Importing(subject.clone())),
            (mode, _) => mode == Mode::Import,
        };
        for (referred, number) in schema
            .references
            .iter()
            .map(|reference| reference.place(subject))
        {
            if self
                .version(&referred, number)
                .is_none_or(|version| version.is_deleted && !is_import)
            {
                return Err(Refusal::UnknownReference(referred.to_string(), number));
            }
        }
        let next = self
            .numbers(subject, true)
            .next_back()
            .unwrap_or(0)
            .checked_add(1);
        let version = registration
            .version
            .or(next)
            .ok_or(Refusal::NumbersUsedUp)?;
        match next {
            Some(next) if !is_import && version != next => {
                return Err(Refusal::NotNextVersion(next));
            }
            _ if self.version(subject, version).is_some() => {
                return Err(Refusal::VersionIsTaken(subject.clone(), version));
            }
            _ => {}
        }
        Ok((self.id_for(registration)?, version))
    }

    fn id_for(
        &self,
        Registration {
            subject,
            schema,
            id,
            ..
        }: &Registration,
    ) -> Result<i32, Refusal> {
        let Some(context) = self.contexts.get(name::context(subject)) else {
            return Ok(id.unwrap_or(self.skipped_ids.saturating_add(1)));
        };
        let known = || context.ids_of(schema.fingerprint).next();
        let id = id
            .or_else(known)
            .or_else(|| context.last_id.checked_add(1))
            .ok_or(Refusal::NumbersUsedUp)?;
        match context.schemas.get(&id) {
            Some(stored) if stored.schema.fingerprint != schema.fingerprint => {
                Err(Refusal::IdIsTaken(id))
            }
            _ => Ok(id),
        }
    }

    pub(super) fn register(
        &mut self,
        registration: Registration,
        at: Entry,
    ) -> Result<Outcome, Refusal> {
        if let Some(outcome) = self.repeated(&registration) {
            return Ok(outcome);
        }
        if self.revision(&registration.subject, &registration.schema.references)
            != registration.revision
        {
            return Err(Refusal::Stale);
        }
        let (id, number) = self.numbers_for(&registration)?;
        let place: Place = (registration.subject.into(), number);
        for reference in &registration.schema.references {
            if let Some(referred) = self.version_mut(&reference.place(&place.0)) {
                referred.referrers.insert(place.clone());
            }
        }
        let subject = self.subjects.entry(place.0.clone()).or_default();
        subject.revision = at.index;
        let version = Version {
            id,
            is_deleted: false,
            registered_ms: at.now_ms,
            referrers: OrdSet::new(),
        };
        subject.versions.insert(number, version);
        self.versions += 1;
        self.store(id, registration.schema, place);
        Ok(Outcome::Registered {
            id,
            version: number,
        })
    }

    fn store(&mut self, id: i32, schema: Arc<Schema>, place: Place) {
        let name: Arc<str> = name::context(&place.0).into();
        let context = self.contexts.entry(name.clone()).or_default();
        if let Some(stored) = context.schemas.get_mut(&id) {
            stored.places.insert(place);
            return;
        }
        context.last_id = context.last_id.max(id).max(self.skipped_ids);
        context.fingerprints.insert((schema.fingerprint, id));
        self.guids.insert((schema.guid, name, id));
        self.bytes += schema.bytes();
        let places = OrdSet::unit(place);
        context.schemas.insert(id, Stored { schema, places });
    }
}
