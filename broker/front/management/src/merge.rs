//! What is shown of a thing is put together from what was declared, what holds for it and what it is at.

use serde_json::Value;

/// One object with the fields of both; where both have one, that of `more`.
pub(super) fn merge(object: Value, more: Value) -> Value {
    match (object, more) {
        (Value::Object(mut object), Value::Object(more)) => {
            object.extend(more);
            Value::Object(object)
        }
        (object, _) => object,
    }
}
