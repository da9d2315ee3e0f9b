//! The texts of `Schema` resources, from the `ConfigMap` documents among the manifests.

use api::admin::SchemaSpec;
use crds::schema::Schema;
use operator::plan;

use super::{Document, Located, Manifests, Place, Problem};

pub(super) fn is_config_map(document: &Document) -> bool {
    document.api_version == "v1" && document.kind == "ConfigMap"
}

impl Manifests {
    /// # Errors
    /// A version names an entry that the manifests lack.
    pub fn schema_declaration(&self, schema: &Located<Schema>) -> Result<SchemaSpec, Problem> {
        plan::schema::declaration(&schema.resource.spec, |index, entry| {
            let text = self
                .config_map(&schema.document, &entry.name)
                .and_then(|map| map.root.get("data")?.text(&entry.key));
            text.map(str::to_owned).ok_or_else(|| {
                let reason = format!(
                    "the manifests have no ConfigMap '{}' with the key '{}'; add it with -f",
                    entry.name, entry.key
                );
                schema
                    .document
                    .problem(&format!("spec.versions[{index}].configMapRef"), reason)
            })
        })
    }

    /// The schemas, each after those that it refers to.
    #[must_use]
    pub fn schemas_in_order(&self) -> Vec<&Located<Schema>> {
        let (mut ordered, mut left) = (Vec::new(), Vec::from_iter(&self.schemas));
        while !left.is_empty() {
            let subjects: std::collections::BTreeSet<&str> = left
                .iter()
                .map(|schema| schema.resource.subject())
                .collect();
            let (ready, waiting): (Vec<_>, Vec<_>) = left.into_iter().partition(|schema| {
                let mut references = schema
                    .resource
                    .spec
                    .versions
                    .iter()
                    .flat_map(|version| &version.references);
                references.all(|other| {
                    other.subject == schema.resource.subject()
                        || !subjects.contains(&*other.subject)
                })
            });
            // Subjects that refer to each other keep the order of the files.
            (left, ordered) = if ready.is_empty() {
                (ready, [ordered, waiting].concat())
            } else {
                (waiting, [ordered, ready].concat())
            };
        }
        ordered
    }

    pub(super) fn config_maps_in_use(&self) -> Vec<Place> {
        let places = self.schemas.iter().flat_map(|schema| {
            let entries = schema
                .resource
                .spec
                .versions
                .iter()
                .filter_map(|version| version.config_map_ref.as_ref());
            entries
                .filter_map(|entry| Some(self.config_map(&schema.document, &entry.name)?.place("")))
        });
        places.collect()
    }

    /// The last one counts, as with `kubectl apply`.
    fn config_map(&self, from: &Document, name: &str) -> Option<&Document> {
        self.config_maps.iter().rfind(|map| {
            let namespaces = map.metadata("namespace").zip(from.metadata("namespace"));
            map.metadata("name") == Some(name) && namespaces.is_none_or(|(a, b)| a == b)
        })
    }
}
