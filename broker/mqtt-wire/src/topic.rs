//! Topic names, topic filters, and which of them match.

mod tree;

pub use tree::FilterTree;

use crate::reason::Result;
use crate::{Reason, Violation};

pub(crate) const SHARE_PREFIX: &str = "$share/";

/// Whether a message may be published to `name`.
pub fn check_name(name: &str) -> Result<()> {
    let text = if name.is_empty() {
        "a topic name must not be empty"
    } else if name.bytes().any(|byte| matches!(byte, b'+' | b'#' | 0)) {
        "a topic name must not contain +, # or U+0000"
    } else {
        return Ok(());
    };
    Err(Violation::new(Reason::TOPIC_NAME_INVALID, text))
}

/// A valid topic filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Filter<'a> {
    /// The share name of `$share/GROUP/PATTERN`.
    pub group: Option<&'a str>,
    /// The filter without its `$share/GROUP/` prefix.
    pub pattern: &'a str,
}

impl<'a> Filter<'a> {
    pub fn parse(filter: &'a str) -> Result<Self> {
        let invalid = |text| Err(Violation::new(Reason::TOPIC_FILTER_INVALID, text));
        let (group, pattern) = match filter
            .strip_prefix(SHARE_PREFIX)
            .map(|rest| rest.split_once('/'))
        {
            None => (None, filter),
            Some(Some((group, pattern))) if check_name(group).is_ok() => (Some(group), pattern),
            Some(_) => {
                return invalid(
                    "a shared subscription is $share/GROUP/FILTER, without + or # in GROUP",
                );
            }
        };
        if pattern.is_empty() || pattern.contains('\0') {
            return invalid("a topic filter must not be empty or contain U+0000");
        }
        let mut levels = pattern.split('/').peekable();
        while let Some(level) = levels.next() {
            if level.len() > 1 && level.contains(['+', '#']) {
                return invalid("a wildcard must be a whole level of the topic filter");
            }
            if level == "#" && levels.peek().is_some() {
                return invalid("# must be the last level of the topic filter");
            }
        }
        Ok(Self { group, pattern })
    }

    pub fn has_wildcard(&self) -> bool {
        self.pattern.contains(['+', '#'])
    }
}

/// Whether a valid [`Filter::pattern`] matches `topic`. `a/#` matches `a`. A pattern that begins
/// with a wildcard matches no topic that begins with `$`.
pub fn matches(pattern: &str, topic: &str) -> bool {
    if topic.starts_with('$') && pattern.starts_with(['+', '#']) {
        return false;
    }
    let mut levels = topic.split('/');
    for wanted in pattern.split('/') {
        match (wanted, levels.next()) {
            ("#", _) => return true,
            (_, Some(level)) if wanted == "+" || wanted == level => {}
            _ => return false,
        }
    }
    levels.next().is_none()
}

/// The routing key of a topic, or the topic of a routing key. `/` and `.` change places, so no two topics share a key.
pub fn swap(text: &str) -> String {
    let swapped = |letter| match letter {
        '/' => '.',
        '.' => '/',
        other => other,
    };
    let mut result = String::with_capacity(text.len());
    result.extend(text.chars().map(swapped));
    result
}

#[cfg(test)]
mod tests;
