//! Adds and removes entries of an Exchange's `spec.bindings`. `before` is the typed form of `spec`.

use api::admin::{Binding, ErrorBody};
use crds::exchange::ExchangeSpec;
use serde_json::{Value, json};

use super::invalid;
use crate::draft::destination;
use crate::{name, spec};
use operator::plan;

pub(super) fn add(spec: &mut Value, before: &ExchangeSpec, binding: &Binding) {
    if matches(before, binding).contains(&true) {
        return;
    }
    let mut taken = before.bindings.iter().map(|b| b.name.clone()).collect();
    let name = name::of_binding(&mut taken, Some(destination(binding).1), binding);
    let entry = spec::exchange::entry(&name, &plan::exchange::declaration(before), binding);
    match &mut spec["bindings"] {
        Value::Array(entries) => entries.push(entry),
        absent => *absent = json!([entry]),
    }
}

pub(super) fn remove(
    spec: &mut Value,
    before: &ExchangeSpec,
    binding: &Binding,
) -> Result<(), ErrorBody> {
    let matches = matches(before, binding);
    if !matches.contains(&true) {
        return Err(invalid(
            "the manifest does not declare this binding; remove it with the client that made it, or with the command line",
        ));
    }
    if let Some(entries) = spec["bindings"].as_array_mut() {
        let mut matches = matches.into_iter();
        entries.retain(|_| matches.next() != Some(true));
    }
    Ok(())
}

/// For each entry, whether it declares `binding`.
fn matches(spec: &ExchangeSpec, binding: &Binding) -> Vec<bool> {
    let declared = spec.bindings.iter().map(plan::exchange::binding);
    declared.map(|one| one.as_ref() == Some(binding)).collect()
}
