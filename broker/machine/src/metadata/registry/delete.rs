//! Soft and permanent deletion.

use std::sync::Arc;

use super::{Entry, Mode, Outcome, Place, Refusal, Registry, Settings, name};

impl Registry {
    pub(super) fn delete(
        &mut self,
        subject: &str,
        version: Option<i32>,
        is_permanent: bool,
        at: Entry,
    ) -> Result<Outcome, Refusal> {
        let numbers = self.to_delete(subject, version, is_permanent)?;
        if self.mode(subject) == Mode::ReadOnly {
            return Err(Refusal::ReadOnly(subject.to_owned()));
        }
        let goes_too =
            |(name, number): &Place| **name == *subject && numbers.binary_search(number).is_ok();
        let is_live = |(name, number): &Place| {
            self.version(name, *number)
                .is_some_and(|version| !version.is_deleted)
        };
        for number in &numbers {
            let mut referrers = self
                .version(subject, *number)
                .into_iter()
                .flat_map(|version| &version.referrers);
            if referrers.any(|referrer| !goes_too(referrer) && (is_permanent || is_live(referrer)))
            {
                return Err(Refusal::Referenced(subject.to_owned(), *number));
            }
        }
        let name: Arc<str> = subject.into();
        for place in numbers.iter().map(|number| (name.clone(), *number)) {
            if is_permanent {
                self.remove(&place);
            } else if let Some(version) = self.version_mut(&place) {
                version.is_deleted = true;
            }
        }
        match self.subjects.get_mut(subject) {
            Some(left) if !left.versions.is_empty() => left.revision = at.index,
            _ => drop(self.subjects.remove(subject)),
        }
        // As in Confluent's registry, the settings go with the last live version.
        if !is_permanent
            && self.numbers(subject, false).next().is_none()
            && self.settings.contains_key(subject)
        {
            self.replace_settings(subject, Settings::default(), at);
        }
        Ok(Outcome::Deleted(numbers))
    }

    fn to_delete(
        &self,
        subject: &str,
        version: Option<i32>,
        is_permanent: bool,
    ) -> Result<Vec<i32>, Refusal> {
        let name = subject.to_owned();
        if !self.subjects.contains_key(subject) {
            return Err(Refusal::UnknownSubject(name));
        }
        let Some(number) = version else {
            return match (self.numbers(subject, false).next().is_some(), is_permanent) {
                (true, true) => Err(Refusal::SubjectIsLive(name)),
                (false, false) => Err(Refusal::SubjectIsDeleted(name)),
                _ => Ok(self.numbers(subject, is_permanent).collect()),
            };
        };
        match (
            self.version(subject, number)
                .map(|version| version.is_deleted),
            is_permanent,
        ) {
            (None, _) => Err(Refusal::UnknownVersion(number)),
            (Some(false), true) => Err(Refusal::VersionIsLive(name, number)),
            (Some(true), false) => Err(Refusal::VersionIsDeleted(name, number)),
            _ => Ok(vec![number]),
        }
    }

    /// The schema goes with its last version.
    fn remove(&mut self, place: &Place) -> Option<()> {
        let id = self
            .subjects
            .get_mut(&place.0)?
            .versions
            .remove(&place.1)?
            .id;
        self.versions -= 1;
        let name = name::context(&place.0);
        let context = self.contexts.get_mut(name)?;
        let stored = context.schemas.get_mut(&id)?;
        stored.places.remove(place);
        let schema = stored.schema.clone();
        if stored.places.is_empty() {
            context.schemas.remove(&id);
            context.fingerprints.remove(&(schema.fingerprint, id));
            self.guids.remove(&(schema.guid, name.into(), id));
            self.bytes -= schema.bytes();
        }
        for reference in &schema.references {
            if let Some(referred) = self.version_mut(&reference.place(&place.0)) {
                referred.referrers.remove(place);
            }
        }
        Some(())
    }
}
