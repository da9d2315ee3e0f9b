//! The forms that `jsonschema_regex` does not translate: those of ECMA-262's annex B, and ASCII word boundaries.

use std::str::Chars;

/// Whether JavaScript takes the pattern.
pub(in crate::json) fn is_valid(pattern: &str) -> bool {
    jsonschema_regex::is_valid_ecma_regex(&strict(pattern))
}

/// Escapes each brace, bracket and hyphen that annex B reads as a literal, and spells out `[]` and `[^]`.
pub(super) fn strict(pattern: &str) -> String {
    let (mut rest, mut strict) = (pattern.chars(), String::new());
    while let Some(next) = rest.next() {
        match next {
            '\\' => drop(escape(&mut rest, &mut strict)),
            '[' => class(&mut rest, &mut strict),
            '{' if is_count(rest.as_str()) => {
                strict.push('{');
                copy_braced(&mut rest, &mut strict);
            }
            '{' | '}' | ']' => strict.extend(['\\', next]),
            _ => strict.push(next),
        }
    }
    strict
}

/// Replaces `\b` and `\B`, which the engines read by Unicode's letters. `translated` has none in a class.
pub(super) fn with_boundaries(translated: &str, [boundary, inside]: [&str; 2]) -> String {
    let (mut rest, mut replaced) = (translated.chars(), String::new());
    while let Some(next) = rest.next() {
        match (next == '\\').then(|| rest.next()).flatten() {
            Some('b') => replaced.push_str(boundary),
            Some('B') => replaced.push_str(inside),
            escaped => replaced.extend(std::iter::once(next).chain(escaped)),
        }
    }
    replaced
}

/// `rest` follows a backslash. Returns whether the escape stands for a class.
fn escape(rest: &mut Chars<'_>, strict: &mut String) -> bool {
    let escaped = rest.next();
    // The engines read `\<` and `\>` as boundaries.
    if escaped.is_none_or(|escaped| escaped.is_ascii() && !matches!(escaped, '<' | '>')) {
        strict.push('\\');
    }
    strict.extend(escaped);
    if matches!(escaped, Some('p' | 'P' | 'u' | 'x')) && rest.as_str().starts_with('{') {
        copy_braced(rest, strict);
    }
    escaped.is_some_and(is_class_letter)
}

/// `rest` follows the opening bracket.
fn class(rest: &mut Chars<'_>, strict: &mut String) {
    for (end, spelled) in [("]", r"[^\s\S]"), ("^]", r"[\s\S]")] {
        if let Some(after) = rest.as_str().strip_prefix(end) {
            *rest = after.chars();
            return strict.push_str(spelled);
        }
    }
    strict.push('[');
    let mut follows_class = false;
    while let Some(next) = rest.next() {
        let escaped = rest.as_str().strip_prefix('\\');
        let precedes_class = escaped.is_some_and(|escaped| escaped.starts_with(is_class_letter));
        let was_class = std::mem::take(&mut follows_class);
        match next {
            '\\' => follows_class = escape(rest, strict),
            '-' if was_class || precedes_class => strict.push_str(r"\-"),
            ']' => return strict.push(']'),
            _ => strict.push(next),
        }
    }
}

fn is_class_letter(letter: char) -> bool {
    matches!(letter, 'd' | 'D' | 's' | 'S' | 'w' | 'W' | 'p' | 'P')
}

/// Whether the text behind an opening brace is `n}`, `n,}` or `n,m}`.
fn is_count(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let rest = text.trim_start_matches(is_digit);
    let end = rest.strip_prefix(',').unwrap_or(rest);
    rest.len() < text.len() && end.trim_start_matches(is_digit).starts_with('}')
}

/// Copies up to the closing brace, and that brace.
fn copy_braced(rest: &mut Chars<'_>, strict: &mut String) {
    for next in rest {
        strict.push(next);
        if next == '}' {
            return;
        }
    }
}
