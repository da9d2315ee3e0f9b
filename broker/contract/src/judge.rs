//! Holds one event against its contract: the envelope, then the boundary, then the version, then the data.

use machine::metadata::contract::Contract;
use machine::metadata::registry::{Registry, name};

use crate::envelope::Envelope;
use crate::fault::{Fault, UNKNOWN_VERSION};
use crate::frame::Frame;
use crate::{Checks, Parts, schemas};

pub(crate) struct Judge<'a> {
    pub(crate) contract: &'a Contract,
    pub(crate) checks: &'a Checks,
    pub(crate) registry: &'a Registry,
}

#[derive(Default)]
pub(crate) struct Judged<'a> {
    pub(crate) envelope: Envelope<'a>,
    /// Known once the envelope has passed.
    pub(crate) version: Option<i32>,
    pub(crate) fault: Option<Fault>,
}

impl Judge<'_> {
    pub(crate) fn judge<'p>(&self, parts: &'p Parts<'_>) -> Judged<'p> {
        let envelope = match Envelope::read(parts) {
            Ok(envelope) => envelope,
            Err(fault) => {
                return Judged {
                    fault: Some(fault),
                    ..Judged::default()
                };
            }
        };
        let subject = self
            .contract
            .subject
            .as_deref()
            .map(|subject| name::qualified("", subject));
        let (version, fault) = match self
            .attributes(&envelope)
            .and_then(|()| self.version(&envelope, subject.as_deref()))
        {
            Ok((version, frame)) => (
                Some(version),
                subject.and_then(|subject| self.data(&envelope, &subject, version, frame).err()),
            ),
            Err(fault) => (None, Some(fault)),
        };
        Judged {
            envelope,
            version,
            fault,
        }
    }

    fn attributes(&self, envelope: &Envelope<'_>) -> Result<(), Fault> {
        let Contract {
            name,
            optional,
            source_prefixes,
            types,
            ..
        } = self.contract;
        let required = [
            ("id", &envelope.id),
            ("source", &envelope.source),
            ("type", &envelope.kind),
            ("subject", &envelope.subject),
            ("contractVersion", &envelope.contract_version),
            ("occurredAt", &envelope.occurred_at),
        ];
        if let Some((field, _)) = required
            .iter()
            .find(|(field, text)| text.is_empty() && !optional.iter().any(|one| one == field))
        {
            return Err(Fault::new(
                format!("missing-{field}"),
                format!("the contract '{name}' needs {field} as a string that is not empty"),
            ));
        }
        if !source_prefixes.is_empty()
            && !source_prefixes
                .iter()
                .any(|prefix| envelope.source.starts_with(prefix))
        {
            let detail = format!(
                "the source '{}' begins with none of the contract's prefixes",
                envelope.source
            );
            return Err(Fault::new(
                format!("source-outside-{name}-boundary"),
                detail,
            ));
        }
        if !types.is_empty() && !types.iter().any(|kind| *kind == envelope.kind) {
            return Err(Fault::new(
                "unknown-type",
                format!(
                    "the contract '{name}' does not list the type '{}'",
                    envelope.kind
                ),
            ));
        }
        Ok(())
    }

    /// The schema version, and the frame of the data if it has one.
    fn version<'e>(
        &self,
        envelope: &'e Envelope<'_>,
        subject: Option<&str>,
    ) -> Result<(i32, Option<Frame<'e>>), Fault> {
        let framed = subject
            .zip(Frame::of(envelope.schema_id, &envelope.data))
            .map(|(subject, frame)| {
                schemas::in_subject(self.registry, subject, frame.id)
                    .map(|(_, version)| (version, Some(frame)))
            });
        let stated = match (&*envelope.schema_version, framed) {
            ("", Some(framed)) => return framed,
            ("", None) => envelope.version_in_data()?.map(|version| (version, None)),
            // Unframed binary data may begin as a frame does, so an unknown id is no fault here.
            (text, framed) => text
                .parse()
                .ok()
                .map(|version| (version, framed.and_then(|framed| framed.ok()?.1))),
        };
        stated.ok_or_else(|| {
            Fault::new(
                "missing-schema-version",
                "give an integer as data.schemaVersion, or as the extension schemaversion",
            )
        })
    }

    fn data(
        &self,
        envelope: &Envelope<'_>,
        subject: &str,
        version: i32,
        frame: Option<Frame<'_>>,
    ) -> Result<(), Fault> {
        let stored = schemas::at_version(self.registry, subject, version);
        let stored = stored.ok_or_else(|| {
            Fault::new(
                UNKNOWN_VERSION,
                format!("the subject '{subject}' has no version {version}"),
            )
        })?;
        let parsed = self.checks.0.schemas.get(self.registry, stored)?;
        let (path, payload) = frame.map_or(Ok((Vec::new(), &*envelope.data)), |frame| {
            parsed.open(frame)
        })?;
        parsed.check(payload, &path)
    }
}

/// The consumers that do not accept the newest version of the contract's subject, by id.
pub fn behind(registry: &Registry, contract: &Contract) -> (Option<i32>, Vec<String>) {
    let subject = contract
        .subject
        .as_deref()
        .map(|subject| name::qualified("", subject));
    let newest = subject.and_then(|subject| registry.numbers(&subject, false).next_back());
    let consumers = contract
        .consumers
        .iter()
        .filter(|consumer| newest.is_some_and(|newest| !consumer.accepts.contains(&newest)));
    (newest, consumers.map(|consumer| consumer.id()).collect())
}

/// A field in `reads` that no registered version has.
pub struct UnknownField {
    pub message: String,
    /// The consumer accepts a version that is not registered yet.
    pub may_come: bool,
}

/// Names the first field that a consumer reads and that none of its accepted versions has.
pub fn check_reads(registry: &Registry, contract: &Contract) -> Result<(), UnknownField> {
    let subject = name::qualified("", contract.subject.as_deref().unwrap_or_default());
    for consumer in contract
        .consumers
        .iter()
        .filter(|consumer| !consumer.reads.is_empty())
    {
        let mut missing: Vec<&String> = consumer.reads.iter().collect();
        for stored in consumer
            .accepts
            .iter()
            .filter_map(|version| registry.schema_at(&subject, *version))
        {
            let schema = crate::parse_stored(registry, &subject, stored).map_err(|refused| {
                UnknownField {
                    message: refused.message,
                    may_come: false,
                }
            })?;
            missing.retain(|field| !schema.has_field(field));
        }
        if let Some(field) = missing.first() {
            let may_come = consumer
                .accepts
                .iter()
                .any(|version| registry.schema_at(&subject, *version).is_none());
            let message = format!(
                "{} reads '{field}', and none of the versions {:?} of '{subject}' has that field",
                consumer.id(),
                consumer.accepts
            );
            return Err(UnknownField { message, may_come });
        }
    }
    Ok(())
}
