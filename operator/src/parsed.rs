//! A resource from the API server, which this build may be unable to read.
//!
//! The API server admits values that the types refuse, and a newer definition admits more. A typed list
//! fails as a whole on one such resource. Every list, watch and patch therefore uses [`Parsed`].

use std::borrow::Cow;
use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta, Time};
use kube::Resource;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::status::Kind;

#[cfg(test)]
pub(crate) mod tests;

#[derive(Clone, Debug)]
pub enum Parsed<K> {
    Valid(Box<K>),
    Invalid(Box<Invalid>),
}

/// The readable parts of a resource that does not deserialize.
#[derive(Clone, Debug)]
pub struct Invalid {
    /// Path of the first unreadable field, and its fault.
    pub error: String,
    pub(crate) metadata: ObjectMeta,
    pub(crate) target: Target,
    /// Kept verbatim: it records whether the resource created its object in the brokers.
    pub(crate) status: BTreeMap<String, Box<RawValue>>,
    pub(crate) conditions: Vec<Condition>,
}

/// The spec fields that name an object in the brokers.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Target {
    pub(crate) cluster_ref: Option<crds::cluster_ref::ClusterRef>,
    pub(crate) vhost: String,
    #[serde(alias = "groupId")]
    pub(crate) name: Option<String>,
}

impl<K> Parsed<K> {
    pub fn valid(&self) -> Option<&K> {
        match self {
            Self::Valid(object) => Some(object),
            Self::Invalid(_) => None,
        }
    }

    pub(crate) fn conditions(&self) -> &[Condition]
    where
        K: Kind,
    {
        match self {
            Self::Valid(object) => object.status().map_or(&[][..], K::conditions),
            Self::Invalid(invalid) => &invalid.conditions,
        }
    }
}

impl<'de, K: DeserializeOwned + Resource> Deserialize<'de> for Parsed<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // Raw text has no limit of nesting, which a `serde_json::Value` would apply to the whole list.
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        let mut json = serde_json::Deserializer::from_str(raw.get());
        match serde_path_to_error::deserialize::<_, Box<K>>(&mut json) {
            Ok(mut object) => {
                slim(object.meta_mut());
                Ok(Self::Valid(object))
            }
            Err(error) => Invalid::read(raw.get(), &error)
                .map(|invalid| Self::Invalid(Box::new(invalid)))
                .map_err(D::Error::custom),
        }
    }
}

/// Drops the metadata that the operator never reads. It would be most of a resource's memory.
fn slim(metadata: &mut ObjectMeta) {
    metadata.managed_fields = None;
    if let Some(annotations) = &mut metadata.annotations {
        annotations.remove(crate::applied::LAST_APPLIED);
    }
    metadata
        .annotations
        .take_if(|annotations| annotations.is_empty());
}

impl Invalid {
    fn read(
        json: &str,
        error: &serde_path_to_error::Error<serde_json::Error>,
    ) -> serde_json::Result<Self> {
        let Envelope {
            metadata,
            spec,
            status,
        } = serde_json::from_str(json)?;
        // The position is one in the API server's JSON, not in the user's file.
        let cause = error.inner();
        let position = format!(" at line {} column {}", cause.line(), cause.column());
        let cause = cause.to_string();
        Ok(Self {
            error: format!("{}: {}", error.path(), cause.trim_end_matches(&position)),
            metadata: ObjectMeta {
                name: metadata.name,
                namespace: metadata.namespace,
                uid: metadata.uid,
                resource_version: metadata.resource_version,
                generation: metadata.generation,
                creation_timestamp: metadata.creation_timestamp,
                deletion_timestamp: metadata.deletion_timestamp,
                finalizers: metadata.finalizers,
                ..ObjectMeta::default()
            },
            target: or_default(spec.as_deref()),
            conditions: or_default(status.get("conditions").map(|raw| &**raw)),
            status,
        })
    }
}

fn or_default<T: DeserializeOwned + Default>(raw: Option<&RawValue>) -> T {
    raw.and_then(|raw| serde_json::from_str(raw.get()).ok())
        .unwrap_or_default()
}

#[derive(Deserialize)]
struct Envelope {
    metadata: Metadata,
    spec: Option<Box<RawValue>>,
    #[serde(default)]
    status: BTreeMap<String, Box<RawValue>>,
}

/// Leaves out `managedFields`, which nests as deep as the spec.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: Option<String>,
    namespace: Option<String>,
    uid: Option<String>,
    resource_version: Option<String>,
    generation: Option<i64>,
    creation_timestamp: Option<Time>,
    deletion_timestamp: Option<Time>,
    finalizers: Option<Vec<String>>,
}

impl<K: Resource> Resource for Parsed<K> {
    type DynamicType = K::DynamicType;
    type Scope = K::Scope;

    fn kind(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::kind(dynamic)
    }

    fn group(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::group(dynamic)
    }

    fn version(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::version(dynamic)
    }

    fn plural(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::plural(dynamic)
    }

    fn meta(&self) -> &ObjectMeta {
        match self {
            Self::Valid(object) => object.meta(),
            Self::Invalid(invalid) => &invalid.metadata,
        }
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        match self {
            Self::Valid(object) => object.meta_mut(),
            Self::Invalid(invalid) => &mut invalid.metadata,
        }
    }
}
