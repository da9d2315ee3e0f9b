//! Finds the fields that a consumer reads and that a later version of its subject has dropped.

use machine::metadata::contract::Contract;
use machine::metadata::registry::{Registry, name};

use crate::{Checks, schemas};

impl Checks {
    /// One sentence for each field in `reads` that an accepted version has and a later accepted one lacks. May parse schemas.
    pub fn dropped_fields(&self, registry: &Registry, contract: &Contract) -> Vec<String> {
        let subject = name::qualified("", contract.subject.as_deref().unwrap_or_default());
        let mut warnings = Vec::new();
        for consumer in contract
            .consumers
            .iter()
            .filter(|one| !one.reads.is_empty())
        {
            let mut versions = consumer.accepts.clone();
            versions.sort_unstable();
            // The newest version so far that has each field.
            let mut last_with = vec![None; consumer.reads.len()];
            for version in versions {
                let stored = schemas::at_version(registry, &subject, version);
                let Some(Ok(parsed)) = stored.map(|one| self.0.schemas.get(registry, one)) else {
                    continue;
                };
                for (field, last) in consumer.reads.iter().zip(&mut last_with) {
                    if parsed.schema.has_field(field) {
                        *last = Some(version);
                    } else if let Some(earlier) = last.take() {
                        warnings.push(format!(
                            "{} reads '{field}', which version {earlier} has and version {version} lacks",
                            consumer.id()
                        ));
                    }
                }
            }
        }
        warnings
    }
}
