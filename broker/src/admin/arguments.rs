//! AMQP arguments as the admin API carries them.

use api::admin::Arguments;
use machine::value::Table;

use crate::values::json;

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
