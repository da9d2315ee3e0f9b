//! A subject as a `Schema` resource declares it, and the requests that bring the registry there.

use std::sync::Arc;

use api::admin::{SchemaSpec, SchemaVersion};
use machine::metadata::registry::{Config, Reference, Registry, Request, name};
use model::schema::Format;
use serde::de::DeserializeOwned;

use super::{Given, Judgement, Limits, Offer, Refused, SUBJECT_BYTES_MAX};

pub struct Declared {
    pub subject: Arc<str>,
    config: Config,
    pub versions: Vec<Offer>,
}

impl Declared {
    pub fn new(subject: &str, spec: &SchemaSpec, limits: Limits) -> Result<Self, Refused> {
        let subject: Arc<str> = name::qualified("", subject).into();
        let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if subject.len() > SUBJECT_BYTES_MAX
            || subject.contains(char::is_control)
            || name::without_context(&subject).is_empty()
            || !name::context(&subject).chars().all(is_plain)
        {
            return Err(Refused::new(
                42208,
                format!(
                    "a subject has 1 to {SUBJECT_BYTES_MAX} bytes, no control character, and a plain context"
                ),
            ));
        }
        let format: Format = word("format", &spec.format)?;
        let offer = |(index, version): (usize, &SchemaVersion)| {
            let references = version.references.iter().map(|reference| Reference {
                name: reference.name.clone(),
                subject: reference.subject.clone(),
                version: reference.version,
            });
            let given = Given::of(format, &version.text, references.collect());
            given
                .check(limits)
                .map_err(|refused| at_index(index, refused))?;
            Ok(Offer {
                subject: subject.clone(),
                given: Arc::new(given),
                asks_normalized: false,
                limits,
            })
        };
        Ok(Self {
            config: Config {
                compatibility: spec
                    .compatibility
                    .as_deref()
                    .map(|text| word("compatibility", text))
                    .transpose()?,
                policy: spec
                    .policy
                    .as_deref()
                    .map(|text| word("policy", text))
                    .transpose()?,
                normalize: None,
            },
            versions: spec
                .versions
                .iter()
                .enumerate()
                .map(offer)
                .collect::<Result<_, Refused>>()?,
            subject,
        })
    }

    /// The request that sets the subject's config, if it differs. It comes before the versions.
    pub fn configuration(&self, registry: &Registry) -> Option<Request> {
        let own = registry
            .own_settings(&self.subject)
            .config
            .unwrap_or_default();
        (self.config.or(own) != own).then(|| Request::Configure {
            scope: self.subject.to_string(),
            config: Some(self.config),
        })
    }

    /// The request that registers the version at `index`, unless the subject has it.
    pub fn registration(
        &self,
        registry: &Registry,
        index: usize,
    ) -> Result<Option<Request>, Refused> {
        let references = self
            .versions
            .get(index)
            .into_iter()
            .flat_map(|offer| offer.given.references());
        let mut places = references.map(|reference| reference.place(&self.subject));
        if let Some((subject, version)) = places.find(|(subject, version)| {
            *version > 0 && registry.version(subject, *version).is_none()
        }) {
            return Err(at_index(
                index,
                Refused::new(
                    40402,
                    format!(
                        "it refers to version {version} of the subject '{subject}', which does not exist yet"
                    ),
                ),
            ));
        }
        match self.versions.get(index).map(|offer| offer.judge(registry)) {
            None | Some(Ok(Judgement::Known(_))) => Ok(None),
            Some(Ok(Judgement::New(registration))) => {
                Ok(Some(Request::Register(registration.into())))
            }
            Some(Err(refused)) => Err(at_index(index, refused)),
        }
    }
}

fn at_index(index: usize, refused: Refused) -> Refused {
    Refused {
        message: format!("versions[{index}]: {}", refused.message),
        ..refused
    }
}

fn word<T: DeserializeOwned>(field: &str, text: &str) -> Result<T, Refused> {
    serde_json::from_value(text.into())
        .map_err(|error| Refused::new(42203, format!("{field}: {error}")))
}
