//! AMQP arguments as the admin API carries them.

use api::admin::Arguments;
use broker_queue_store::values::json;
use machine::value::Table;

#[cfg(test)]
mod tests;

pub(super) fn to_json(table: &Table) -> Arguments {
    let entries = table.iter();
    entries.map(|(k, v)| (k.clone(), json::of(v))).collect()
}

/// The first value that AMQP cannot carry is told by its name.
pub(super) fn from_json(arguments: &Arguments) -> Result<Table, String> {
    let mut table = Table::new();
    for (name, given) in arguments {
        let value = json::value(given).ok_or_else(|| name.clone())?;
        table.insert(name.clone(), value);
    }
    Ok(table)
}

/// RabbitMQ's terms in the refusal of an argument, and how to write the value instead.
const ADVICE: [(&str, &str); 6] = [
    (
        "invalid arg 'x-max-age'",
        "a stream takes a whole number and one of Y, M, D, h, m and s, like 7D",
    ),
    (
        "{unacceptable_type,longstr}",
        "write true or false, without quotes",
    ),
    (
        "expected integer, got",
        "write a whole number, without quotes or a unit",
    ),
    (
        "invalid_overflow",
        "write drop-head, reject-publish or reject-publish-dlx",
    ),
    (
        "invalid_dlx_strategy",
        "write at-most-once or at-least-once",
    ),
    (
        "invalid_queue_locator_arg",
        "write client-local or balanced",
    ),
];

/// AMQP clients get RabbitMQ's text as it is. The author of a manifest also gets the fix.
pub(super) fn with_advice(refusal: String) -> String {
    match ADVICE.iter().find(|(term, _)| refusal.contains(term)) {
        Some((_, advice)) => format!("{refusal}; {advice}"),
        None => refusal,
    }
}
