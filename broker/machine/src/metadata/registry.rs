//! The schema registry: subjects, their versions, and the schemas by id.
//!
//! No request parses a schema, because parsers change between builds. The broker that is asked parses and compares. It
//! then submits the canonical text with the [revision](Registry::revision) that it has judged by. If the revision has moved,
//! the request is refused as [`Refusal::Stale`], and the broker judges again.
//!
//! A reference never dangles: a version cannot be deleted permanently while any version refers to it.

mod delete;
pub mod name;
mod register;
mod request;
mod settings;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::schema::Format;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

pub use request::{Outcome, Refusal, Registration, Request};
pub use settings::{Config, Mode, Settings};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Registry {
    /// By qualified name. A subject has at least one version.
    pub subjects: OrdMap<Arc<str>, Subject>,
    /// By name; the default context's is empty. A context stays when its schemas are gone, so that no id is given twice.
    pub contexts: OrdMap<Arc<str>, Context>,
    /// By scope: a qualified subject, `:.context:`, or the empty name for the whole registry.
    pub settings: OrdMap<Arc<str>, Settings>,
    /// The GUID, the context and the id of each schema.
    guids: OrdSet<(Uuid, Arc<str>, i32)>,
    /// The log index of the last change of `settings`.
    settings_revision: u64,
    /// A new context gives ids above this one. Raised by a forced recovery.
    #[serde(default, skip_serializing_if = "is_zero")]
    skipped_ids: i32,
    /// Of all schemas, as [`Schema::bytes`] counts them.
    pub bytes: u64,
    /// Of all subjects, the soft-deleted ones included.
    pub versions: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Subject {
    pub versions: OrdMap<i32, Version>,
    /// The log index of the last change.
    revision: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Version {
    pub id: i32,
    /// A soft-deleted version is in no list and no comparison. Its id still answers.
    pub is_deleted: bool,
    pub registered_ms: i64,
    /// The versions that refer to this one.
    #[serde(default, skip_serializing_if = "OrdSet::is_empty")]
    pub referrers: OrdSet<Place>,
}

/// A qualified subject and one of its versions.
pub type Place = (Arc<str>, i32);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Context {
    /// The highest id that was ever given.
    last_id: i32,
    pub schemas: OrdMap<i32, Stored>,
    /// An import may give one schema several ids.
    fingerprints: OrdSet<(Uuid, i32)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stored {
    pub schema: Arc<Schema>,
    /// Never empty.
    pub places: OrdSet<Place>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schema {
    pub format: Format,
    pub text: String,
    pub references: Vec<Reference>,
    /// JSON.
    pub metadata: Option<String>,
    /// A hash of the four fields above, which is the schema's identity.
    pub fingerprint: Uuid,
    pub guid: Uuid,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Reference {
    pub name: String,
    /// Without a context, it is in the context of the schema that refers to it.
    pub subject: String,
    pub version: i32,
}

/// The log entry that carries a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    pub(super) index: u64,
    pub(super) now_ms: i64,
}

fn is_zero(number: &i32) -> bool {
    *number == 0
}

impl Registry {
    pub(super) fn is_unused(&self) -> bool {
        self.contexts.is_empty() && self.settings_revision == 0 && self.skipped_ids == 0
    }

    /// Records and clients may carry ids that the registry has forgotten.
    pub(super) fn skip_ids(&mut self, count: i32) {
        self.skipped_ids = self.skipped_ids.saturating_add(count);
        for (name, mut context) in self.contexts.clone() {
            context.last_id = context.last_id.saturating_add(count);
            self.contexts.insert(name, context);
        }
    }

    pub(super) fn carry_out(&mut self, request: Request, at: Entry) -> Result<Outcome, Refusal> {
        match request {
            Request::Register(registration) => self.register(*registration, at),
            Request::Delete {
                subject,
                version,
                is_permanent,
            } => self.delete(&subject, version, is_permanent, at),
            Request::Configure { scope, config } => self.configure(&scope, config, at),
            Request::SetMode {
                scope,
                mode,
                is_forced,
            } => self.set_mode(&scope, mode, is_forced, at),
        }
    }

    pub fn stored(&self, context: &str, id: i32) -> Option<&Stored> {
        self.contexts.get(context)?.schemas.get(&id)
    }

    /// The context and the id of each schema with that GUID.
    pub fn with_guid(&self, guid: Uuid) -> impl Iterator<Item = (&Arc<str>, i32)> {
        let from = self.guids.range((guid, Arc::from(""), i32::MIN)..);
        from.take_while(move |(own, ..)| *own == guid)
            .map(|(_, context, id)| (context, *id))
    }

    pub fn version(&self, subject: &str, number: i32) -> Option<&Version> {
        self.subjects.get(subject)?.versions.get(&number)
    }

    pub fn schema_at(&self, subject: &str, number: i32) -> Option<&Arc<Schema>> {
        Some(
            &self
                .stored(name::context(subject), self.version(subject, number)?.id)?
                .schema,
        )
    }

    /// The numbers of a subject's versions, oldest first.
    pub fn numbers(
        &self,
        subject: &str,
        with_deleted: bool,
    ) -> impl DoubleEndedIterator<Item = i32> + use<'_> {
        let versions = self
            .subjects
            .get(subject)
            .into_iter()
            .flat_map(|subject| &subject.versions);
        versions
            .filter(move |(_, version)| with_deleted || !version.is_deleted)
            .map(|(number, _)| *number)
    }

    /// The newest version of the subject that has this schema. A live one comes before a soft-deleted one.
    pub fn find(&self, subject: &str, fingerprint: Uuid, with_deleted: bool) -> Option<i32> {
        let context = self.contexts.get(name::context(subject))?;
        let of_subject = (Arc::from(subject), i32::MIN)..=(Arc::from(subject), i32::MAX);
        let stored = context
            .ids_of(fingerprint)
            .filter_map(|id| context.schemas.get(&id));
        let places = stored.flat_map(|stored| stored.places.range(of_subject.clone()));
        let found = places
            .filter_map(|(_, number)| Some((!self.version(subject, *number)?.is_deleted, *number)));
        found
            .max()
            .filter(|(is_live, _)| *is_live || with_deleted)
            .map(|(_, number)| number)
    }

    /// Changes with everything that the judgement of a new version depends on.
    pub fn revision(&self, subject: &str, references: &[Reference]) -> u64 {
        let named = references
            .iter()
            .map(|reference| reference.place(subject).0)
            .chain([subject.into()]);
        let revisions = named.filter_map(|name| Some(self.subjects.get(&name)?.revision));
        revisions.fold(self.settings_revision, u64::max)
    }

    fn version_mut(&mut self, (subject, number): &Place) -> Option<&mut Version> {
        self.subjects.get_mut(subject)?.versions.get_mut(number)
    }
}

impl Context {
    fn ids_of(&self, fingerprint: Uuid) -> impl Iterator<Item = i32> {
        self.fingerprints
            .range((fingerprint, i32::MIN)..=(fingerprint, i32::MAX))
            .map(|(_, id)| *id)
    }
}

impl Schema {
    pub fn bytes(&self) -> u64 {
        let references = self
            .references
            .iter()
            .map(|reference| reference.name.len() + reference.subject.len());
        (self.text.len()
            + self.metadata.as_ref().map_or(0, String::len)
            + references.sum::<usize>()) as u64
    }
}

impl Reference {
    /// The version that is meant, in a schema of the subject `referrer`.
    pub fn place(&self, referrer: &str) -> Place {
        (
            name::qualified(name::context(referrer), &self.subject).into(),
            self.version,
        )
    }
}
