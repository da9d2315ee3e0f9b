//! JSON that stays text. `serde_json::Value` would round long numbers and reorder members.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

#[cfg(test)]
mod tests;

/// The text on one line, with `\u` escapes resolved so that a search finds the characters. `None` if it is not JSON.
pub(crate) fn compact(text: &str) -> Option<String> {
    let mut rest = serde_json::from_str::<&RawValue>(text).ok()?.get();
    let mut line = String::with_capacity(rest.len());
    while let Some(start) = rest.find('"') {
        let (before, tail) = rest.split_at(start);
        line.extend(before.split_ascii_whitespace());
        let string = serde_json::Deserializer::from_str(tail)
            .into_iter::<&RawValue>()
            .next()?
            .ok()?
            .get();
        let resolved = string
            .contains("\\u")
            .then(|| serde_json::from_str::<serde_json::Value>(string));
        match resolved {
            Some(Ok(resolved)) => line.push_str(&resolved.to_string()),
            _ => line.push_str(string),
        }
        rest = tail.get(string.len()..)?;
    }
    line.extend(rest.split_ascii_whitespace());
    Some(line)
}

/// The value at a path such as `items.0.sku`: the content of a string, or the JSON of anything else.
pub(crate) fn field(json: &str, path: &str) -> Option<String> {
    let value = path.split('.').try_fold(json, child)?;
    Some(serde_json::from_str(value).unwrap_or_else(|_| value.to_owned()))
}

/// Whether `wanted` is this JSON in any layout, or the content of this string.
pub(crate) fn equals(json: &str, wanted: &str) -> bool {
    let parsed = |text| serde_json::from_str::<serde_json::Value>(text).ok();
    match json.as_bytes().first() {
        _ if json == wanted => true,
        Some(b'"') => parsed(json).is_some_and(|text| text == wanted),
        Some(b'{' | b'[') => parsed(wanted).is_some_and(|wanted| parsed(json) == Some(wanted)),
        _ => false,
    }
}

fn child<'a>(json: &'a str, name: &str) -> Option<&'a str> {
    let child = match json.starts_with('[') {
        true => *serde_json::from_str::<Vec<&RawValue>>(json)
            .ok()?
            .get(name.parse::<usize>().ok()?)?,
        false => serde_json::from_str::<BTreeMap<String, &RawValue>>(json)
            .ok()?
            .remove(name)?,
    };
    Some(child.get())
}
