//! Whether the default of each field is a value of the field's type.

use serde_json::Value;

use super::{Id, Kind, Primitive, Schema};
use crate::comparison::Budget;
use crate::{Difference, Invalid};

pub(super) fn check(schema: &Schema) -> Result<(), Invalid> {
    let mut budget = Budget::default();
    for record in schema.nodes.iter().skip(schema.first_own) {
        let Kind::Record { fields, .. } = &record.kind else {
            continue;
        };
        for field in fields {
            let Some(default) = &field.default else {
                continue;
            };
            let problem = match fits(schema, field.of, default, &mut budget, 0) {
                Ok(true) => continue,
                Ok(false) => "is not a value of its type",
                Err(_) => "is too complex to check",
            };
            return Err(Invalid::new(format!(
                "the default of the field '{}' of '{}' {problem}: {default}",
                field.name,
                record.label()
            )));
        }
    }
    Ok(())
}

fn fits(
    schema: &Schema,
    id: Id,
    value: &Value,
    budget: &mut Budget,
    depth: usize,
) -> Result<bool, Difference> {
    budget.spend(1, depth)?;
    // Whether the parts all fit, or whether one does.
    let mut each = |parts: &mut dyn Iterator<Item = (Id, Option<&Value>)>, decisive: bool| {
        for (id, value) in parts {
            let is_fit = value.map_or(Ok(false), |value| {
                fits(schema, id, value, budget, depth + 1)
            })?;
            if is_fit == decisive {
                return Ok(decisive);
            }
        }
        Ok(!decisive)
    };
    match (&schema.node(id).kind, value) {
        (Kind::Primitive(primitive), _) => Ok(fits_primitive(*primitive, value)),
        (Kind::Fixed(_) | Kind::Enum { .. }, _) => Ok(value.is_string()),
        (Kind::Union(branches), _) => each(&mut branches.iter().map(|id| (*id, Some(value))), true),
        (Kind::Array(of), Value::Array(items)) => {
            each(&mut items.iter().map(|item| (*of, Some(item))), false)
        }
        (Kind::Map(of), Value::Object(entries)) => {
            each(&mut entries.values().map(|entry| (*of, Some(entry))), false)
        }
        (Kind::Record { fields, .. }, Value::Object(given)) => {
            let mut parts = fields
                .iter()
                .map(|field| (field.of, given.get(&field.name).or(field.default.as_ref())));
            each(&mut parts, false)
        }
        _ => Ok(false),
    }
}

fn fits_primitive(primitive: Primitive, value: &Value) -> bool {
    match primitive {
        Primitive::Null => value.is_null(),
        Primitive::Boolean => value.is_boolean(),
        Primitive::Int => value
            .as_i64()
            .is_some_and(|number| i32::try_from(number).is_ok()),
        Primitive::Long => value.is_i64(),
        Primitive::Float | Primitive::Double => {
            value.is_number()
                || value
                    .as_str()
                    .is_some_and(|text| text.parse::<f64>().is_ok())
        }
        Primitive::Bytes | Primitive::String => value.is_string(),
    }
}
