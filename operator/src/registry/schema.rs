//! `Schema` resources: a subject with its versions.

use std::collections::BTreeMap;

use api::admin::{self, ErrorCode, Outcome, OwnedKind};
use api::client::Admin;
use crds::condition::Summary;
use crds::deletion::DeletionPolicy;
use crds::schema::{Registered, Schema, SchemaStatus};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt};

use crate::declared::{
    Applied, Cause, Declared, Gap, Health, OnlyIf, Removal, Report, Surroundings,
    managed_by_its_fields,
};
use crate::desk::Note;
use crate::error::{Doing, Error};
use crate::plan::{self, Facts, Refusal};

#[derive(Default)]
pub(crate) struct Seen {
    /// With the texts of the ConfigMaps.
    spec: admin::SchemaSpec,
    subject: admin::SchemaSubject,
    /// Of the texts from ConfigMaps. `None` until the subject was compared.
    texts_hash: Option<String>,
    waiting: Option<super::Waiting>,
}

impl Declared for Schema {
    type Seen = Seen;
    const OWNED: OwnedKind = OwnedKind::Schema;
    const NOUN: &'static str = "subject";

    managed_by_its_fields!(default adoption: Adopt);

    fn identity(&self) -> (&str, &str) {
        ("", self.subject())
    }

    /// Records outlive their schema's resource, and cannot be read without the schema.
    fn deletion(&self) -> DeletionPolicy {
        self.spec.deletion_policy.unwrap_or(DeletionPolicy::Retain)
    }

    fn needs_finalizer(&self) -> bool {
        self.deletion() != DeletionPolicy::Retain
    }

    async fn look(&self, _: &Admin) -> Result<Seen, Error> {
        Ok(Seen::default())
    }

    async fn prepare(
        &self,
        seen: &mut Seen,
        around: Surroundings<'_>,
    ) -> Result<Option<Summary>, Error> {
        if let Some(summary) = super::needs_level(around.brokers, "a Schema").await? {
            return Ok(Some(summary));
        }
        let api: Api<ConfigMap> = Api::namespaced(
            around.client.clone(),
            &self.namespace().ok_or(Error::Incomplete("namespace"))?,
        );
        let mut maps = BTreeMap::new();
        for entry in self
            .spec
            .versions
            .iter()
            .filter_map(|version| version.config_map_ref.as_ref())
        {
            if !maps.contains_key(&entry.name) {
                let map = api.get_opt(&entry.name).await.doing("read a ConfigMap")?;
                maps.insert(
                    entry.name.clone(),
                    map.and_then(|map| map.data).unwrap_or_default(),
                );
            }
        }
        let declared = plan::schema::declaration(&self.spec, |index, entry| {
            let (name, key) = (&entry.name, &entry.key);
            let text = maps.get(name).and_then(|data| data.get(key)).cloned();
            text.ok_or_else(|| format!("spec.versions[{index}].configMapRef: this namespace has no ConfigMap {name} with the key {key}"))
        });
        seen.spec = match declared {
            Ok(spec) => spec,
            Err(message) => {
                return Ok(Some(Cause::new("ConfigMapNotFound", message).reconciling()));
            }
        };
        seen.subject = around
            .brokers
            .compare_schema(self.subject(), &seen.spec)
            .await
            .doing("describe the subject")?;
        seen.texts_hash = Some(plan::schema::texts_hash(&self.spec, &seen.spec));
        Ok(None)
    }

    fn gap(&self, seen: &Seen, _: &Facts) -> Gap {
        Gap {
            is_absent: !seen.subject.exists,
            changes: plan::schema::changes(&seen.subject),
            has_new_input: self
                .status
                .as_ref()
                .is_none_or(|status| Some(&status.config_maps_hash) != seen.texts_hash.as_ref()),
            ..Gap::default()
        }
    }

    async fn apply(&self, brokers: &Admin, seen: &mut Seen, _: &Facts) -> Result<Applied, Error> {
        let mut applied = Applied::default();
        if plan::schema::changes(&seen.subject).is_empty() {
            return Ok(applied);
        }
        match brokers.put_schema(self.subject(), &seen.spec).await {
            Ok(put) if put.outcome == Outcome::Altered => applied.notes.push(Note::normal(
                "Registered",
                plan::schema::summary(&put.object),
            )),
            Ok(_) => {}
            Err(error) if error.is_not_found() => {
                (seen.waiting, applied.is_partial) =
                    (Some(super::waiting_for(&error, &self.metadata)), true)
            }
            Err(error) if error.code() == Some(ErrorCode::Conflict) => {
                applied.refusals.push(Refusal {
                    field: "versions",
                    reason: "Incompatible",
                    message: error.to_string(),
                });
            }
            Err(error) => applied
                .refusals
                .push(Refusal::by_brokers("versions", error).doing("register the versions")?),
        }
        seen.subject = brokers
            .compare_schema(self.subject(), &seen.spec)
            .await
            .doing("describe the subject")?;
        applied.is_still_absent = !seen.subject.exists;
        Ok(applied)
    }

    fn report(&self, seen: &Seen, _: bool) -> Report<SchemaStatus> {
        let mut status = self.status.clone().unwrap_or_default();
        let Some(texts_hash) = &seen.texts_hash else {
            let mut report = Report::absent(status, Self::NOUN);
            report.health = Health::unknown();
            return report;
        };
        if plan::schema::changes(&seen.subject).is_empty() {
            status.config_maps_hash.clone_from(texts_hash);
        }
        status.versions = seen
            .subject
            .versions
            .iter()
            .flatten()
            .map(|one| Registered {
                version: one.version,
                id: one.id,
            })
            .collect();
        status.latest_version = status.versions.iter().map(|one| one.version).max();
        super::report(
            status,
            Self::NOUN,
            seen.subject
                .exists
                .then(|| plan::schema::summary(&seen.subject)),
            seen.waiting.as_ref(),
        )
    }

    async fn remove(&self, brokers: &Admin, _: OnlyIf) -> Result<Removal, Error> {
        Removal::of(brokers.delete_schema(self.subject()).await)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn applied() -> Schema {
        let spec = json!({"clusterRef": {"name": "main"}, "type": "Json", "versions": [{"configMapRef": {"name": "a", "key": "b"}}]});
        let status = json!({"versions": [{"version": 1, "id": 7}], "configMapsHash": "old"});
        serde_json::from_value(
            json!({"metadata": {"name": "orders"}, "spec": spec, "status": status}),
        )
        .unwrap()
    }

    #[test]
    fn another_text_in_a_config_map_counts_as_an_edit() {
        let is_edited = |hash: &str| {
            let seen = Seen {
                texts_hash: Some(hash.to_owned()),
                ..Seen::default()
            };
            applied().gap(&seen, &Facts { brokers: 3 }).has_new_input
        };
        assert_eq!([is_edited("old"), is_edited("new")], [false, true]);
    }

    #[test]
    fn a_subject_that_was_not_compared_keeps_its_status() {
        assert_eq!(
            Some(applied().report(&Seen::default(), false).status),
            applied().status
        );
    }
}
