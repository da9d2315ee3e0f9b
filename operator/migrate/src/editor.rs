//! Manifests for the console: of one live object, and of an applied manifest with an edit. Pure.

use std::collections::BTreeSet;
use std::fmt;

use api::admin::{ErrorBody, ErrorCode};
use api::manifest::{Edit, Exported};
use crds::admission::{Admission, Violation};
use crds::consumer_group::ConsumerGroup;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Brokers, export, yaml};
use operator::plan;
use operator_local::manifest::{self, Manifests, Problem};

mod binding;
mod setting;
#[cfg(test)]
mod tests;

pub struct Editor {
    pub brokers: Box<dyn Brokers + Send + Sync>,
    /// The dry run of `millrace check`.
    pub refused_by_brokers: fn(&Manifests) -> anyhow::Result<Vec<Problem>>,
}

impl fmt::Debug for Editor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Editor").finish_non_exhaustive()
    }
}

impl api::manifest::Manifests for Editor {
    fn export(&self, object: Exported<'_>, cluster: &str) -> Result<String, ErrorBody> {
        export::one(object, cluster, &*self.brokers).map_err(invalid)
    }

    fn edit(&self, applied: &str, edit: &Edit) -> Result<String, ErrorBody> {
        let violated = |violations| violated(violations, edit);
        let old: Value = serde_json::from_str(applied).map_err(invalid)?;
        if !old["spec"].is_object() {
            return Err(invalid(
                "the manifest is too large for the brokers to keep; edit its file",
            ));
        }
        if *edit == Edit::Nothing {
            return yaml::document(&old).map_err(invalid);
        }
        let kind = old["kind"].as_str().unwrap_or_default();
        let unfit = || invalid(format!("the kind '{kind}' has no such setting"));
        let admission = Admission::of(kind).ok_or_else(unfit)?;
        let stored = admission.admit(old.clone(), None).map_err(violated)?;
        let mut new = old.clone();
        let (spec, before) = (&mut new["spec"], &stored["spec"]);
        match (kind, edit) {
            (
                "Topic",
                Edit::Topic {
                    partitions,
                    configs,
                },
            ) => {
                setting::of_topic(spec, &typed(before)?, configs);
                if let Some(partitions) = *partitions {
                    spec["partitions"] = partitions.into();
                }
            }
            ("Queue", Edit::Queue { arguments }) => {
                setting::of_queue(spec, &typed(before)?, arguments)
            }
            ("Exchange", Edit::Bind(added)) => binding::add(spec, &typed(before)?, added),
            ("Exchange", Edit::Unbind(gone)) => binding::remove(spec, &typed(before)?, gone)?,
            // Without the field the operator would leave a paused group paused.
            ("ConsumerGroup", Edit::Pause(paused)) => spec["paused"] = (*paused).into(),
            _ => return Err(unfit()),
        }
        let text = yaml::document(&new).map_err(invalid)?;
        admission.admit(new, Some(&stored)).map_err(violated)?;
        self.check(&text, edit)?;
        Ok(text)
    }

    fn settings(&self, applied: &str) -> BTreeSet<String> {
        let resource: Value = serde_json::from_str(applied).unwrap_or_default();
        let spec = &resource["spec"];
        let names = match resource["kind"].as_str() {
            Some("Topic") => {
                typed(spec).map(|s| plan::topic::creation(&s).configs.into_keys().collect())
            }
            Some("Queue") => {
                typed(spec).map(|s| plan::queue::declaration(&s).arguments.into_keys().collect())
            }
            Some("Exchange") => typed(spec).map(|s| {
                plan::exchange::declaration(&s)
                    .arguments
                    .into_keys()
                    .collect()
            }),
            _ => Ok(BTreeSet::new()),
        };
        names.unwrap_or_default()
    }

    fn lag_objective_seconds(&self, applied: &str) -> Option<f64> {
        let group: ConsumerGroup = serde_json::from_str(applied).ok()?;
        Some(group.spec.slo?.max_lag_time?.as_secs_f64())
    }
}

impl Editor {
    fn check(&self, text: &str, edit: &Edit) -> Result<(), ErrorBody> {
        let problems = match manifest::read_text(text) {
            Ok(manifests) => (self.refused_by_brokers)(&manifests).map_err(invalid)?,
            Err(problems) => problems,
        };
        if problems.is_empty() {
            return Ok(());
        }
        let violation = |problem: Problem| Violation {
            path: problem.field,
            message: problem.reason,
        };
        Err(violated(
            problems.into_iter().map(violation).collect(),
            edit,
        ))
    }
}

fn typed<T: DeserializeOwned>(spec: &Value) -> Result<T, ErrorBody> {
    T::deserialize(spec).map_err(invalid)
}

/// The error names the field of the edit, and its message the fields of the manifest.
fn violated(violations: Vec<Violation>, edit: &Edit) -> ErrorBody {
    let sentence = |v: &Violation| format!("{}: {}", v.path, v.message);
    let sentences: Vec<_> = violations.iter().map(sentence).collect();
    let field = match edit {
        _ if violations.iter().any(|v| v.path == "spec.partitions") => Some("partitions"),
        Edit::Topic { .. } => Some("configs"),
        Edit::Queue { .. } => Some("arguments"),
        _ => None,
    };
    ErrorBody {
        field: field.map(str::to_owned),
        ..invalid(sentences.join("; "))
    }
}

fn invalid(cause: impl fmt::Display) -> ErrorBody {
    ErrorBody {
        code: ErrorCode::Invalid,
        message: cause.to_string(),
        field: None,
    }
}
