//! Proof that a manifest declares its object: the text is read as kubectl reads it, admitted, and planned.

use std::collections::BTreeMap;
use std::path::Path;

use api::admin::{self, Arguments};
use crds::admission::Admission;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::draft::{Kind, Object};
use super::yaml;
use operator::plan;
use operator_local::manifest::raw;

/// Keeps the compiled schema of each kind.
#[derive(Default)]
pub(super) struct Reader {
    admissions: BTreeMap<Kind, Option<Admission>>,
}

impl Reader {
    /// The text of `resource`, which must declare `object` and `bindings` and nothing else.
    ///
    /// # Errors
    /// Why no manifest can state them.
    pub(super) fn text(
        &mut self,
        resource: &Value,
        object: &Object,
        bindings: &[&admin::Binding],
    ) -> Result<String, String> {
        let text = yaml::document(resource).map_err(|error| error.to_string())?;
        let spec = self.admit(object.kind(), &text)?["spec"].take();
        match object {
            Object::Topic(_, wanted) => {
                let planned = plan::topic::creation(&typed(spec)?);
                same_entries(&wanted.configs, &planned.configs)?;
                same(wanted, &planned)?;
            }
            Object::Queue(_, wanted) if wanted.auto_delete => {
                return Err("a Queue cannot be auto-delete".to_owned());
            }
            Object::Queue(_, wanted) => {
                let planned = plan::queue::declaration(&typed(spec)?);
                same_entries(&wanted.arguments, &planned.arguments)?;
                same(wanted, &planned)?;
            }
            Object::Exchange(_, wanted) => {
                let spec: crds::exchange::ExchangeSpec = typed(spec)?;
                let planned = plan::exchange::declaration(&spec);
                same_entries(&wanted.arguments, &planned.arguments)?;
                same(wanted, &planned)?;
                for (wanted, entry) in bindings.iter().zip(&spec.bindings) {
                    let planned = plan::exchange::binding(entry);
                    let none = Arguments::new();
                    let arguments = planned.as_ref().map_or(&none, |of| &of.arguments);
                    same_entries(&wanted.arguments, arguments)?;
                    same(&Some(*wanted), &planned.as_ref())?;
                }
            }
            Object::Group(..) => {}
        }
        Ok(text)
    }

    fn admit(&mut self, kind: Kind, text: &str) -> Result<Value, String> {
        let admission = self.admissions.entry(kind);
        let admission = admission.or_insert_with(|| Admission::of(kind.name()));
        let documents = raw::parse(Path::new(""), text).map_err(|problem| problem.reason)?;
        let (Some(admission), [document]) = (admission, documents.as_slice()) else {
            return Err(DIFFERS.to_owned());
        };
        admission
            .admit(raw::value(document), None)
            .map_err(|violations| {
                let violations = violations.iter();
                let rules: Vec<_> = violations
                    .map(|v| format!("{}: {}", v.path, v.message))
                    .collect();
                let article = if kind.name().starts_with('E') {
                    "an"
                } else {
                    "a"
                };
                format!(
                    "{article} {} cannot state it ({})",
                    kind.name(),
                    rules.join("; ")
                )
            })
    }
}

const DIFFERS: &str = "its manifest would declare something else";

fn typed<T: DeserializeOwned>(spec: Value) -> Result<T, String> {
    serde_json::from_value(spec).map_err(|error| error.to_string())
}

fn same<T: PartialEq>(wanted: &T, planned: &T) -> Result<(), String> {
    (wanted == planned)
        .then_some(())
        .ok_or_else(|| DIFFERS.to_owned())
}

/// Kubernetes drops a null and makes an integer of `1.0`.
fn same_entries<V: PartialEq>(
    wanted: &BTreeMap<String, V>,
    planned: &BTreeMap<String, V>,
) -> Result<(), String> {
    match wanted
        .iter()
        .find(|(key, value)| planned.get(*key) != Some(value))
    {
        Some((key, _)) => Err(format!(
            "a manifest cannot hold the value of '{key}' unchanged"
        )),
        None => Ok(()),
    }
}
