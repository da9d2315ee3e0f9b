//! Checks the types of the fields that a conversion reads from plain JSON. A field of another type would count as absent, and lose its meaning.

use operator_local::manifest::Problem;
use serde_json::Value;

use super::resource::Resource;

#[derive(Clone, Copy)]
pub(super) enum Shape {
    Mapping,
    List,
    Text,
    Number,
    Flag,
}

/// Each path has the names of fields with dots between them. `*` stands for each item of a list, and `a|b` for both fields.
pub(super) fn check(resource: &Resource, shapes: &[(&str, Shape)]) -> Result<(), Problem> {
    for (path, shape) in shapes {
        if let Some(field) = misfit(&resource.value, &Vec::from_iter(path.split('.')), *shape) {
            let expected = match shape {
                Shape::Mapping => "a mapping",
                Shape::List => "a list",
                Shape::Text => "a string",
                Shape::Number => "a whole number without quotes",
                Shape::Flag => "true or false, without quotes",
            };
            let field = field.trim_start_matches('.');
            return Err(resource
                .origin
                .problem(field, format!("must be {expected}")));
        }
    }
    Ok(())
}

/// The path of the first value with another shape.
fn misfit(value: &Value, path: &[&str], shape: Shape) -> Option<String> {
    match path {
        ["*", rest @ ..] => {
            let mut items = value.as_array()?.iter().enumerate();
            items.find_map(|(index, item)| Some(format!("[{index}]{}", misfit(item, rest, shape)?)))
        }
        [fields, rest @ ..] => (fields.split('|'))
            .find_map(|field| Some(format!(".{field}{}", misfit(&value[field], rest, shape)?))),
        [] => {
            let fits = match shape {
                Shape::Mapping => value.is_object(),
                Shape::List => value.is_array(),
                Shape::Text => value.is_string(),
                Shape::Number => value.is_i64(),
                Shape::Flag => value.is_boolean(),
            };
            (!fits && !value.is_null()).then(String::new)
        }
    }
}
