//! Regular expressions from clients. They have RE2's syntax and must match a whole name.

use regex::bytes::{Regex, RegexBuilder};

/// Memory of one compiled pattern.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// `is_unicode` is for names that may have other characters than ASCII.
pub(crate) fn compile(pattern: &str, is_unicode: bool) -> Result<Regex, regex::Error> {
    let build = |text: &str| {
        let mut builder = RegexBuilder::new(text);
        builder.size_limit(COMPILED_BYTES_MAX);
        // ASCII classes are far smaller. For ASCII names, only classes such as `\pL` need Unicode.
        let built = builder.unicode(is_unicode).build();
        built.or_else(|_| builder.unicode(true).build())
    };
    let pattern = unquoted(pattern);
    // Alone first: the parentheses below would make `a)(b` valid.
    build(&pattern)?;
    build(&format!("^(?:{pattern})$"))
}

/// Replaces RE2's `\Q…\E`, which Java's `Pattern.quote` produces, by escaped text. Escapes the hyphen in `[\w-.]` too,
/// which is a literal in RE2.
fn unquoted(mut pattern: &str) -> String {
    let mut result = String::with_capacity(pattern.len());
    while let Some((before, after)) = pattern.split_once('\\') {
        result.push_str(before);
        if let Some(quoted) = after.strip_prefix('Q') {
            let (literal, rest) = quoted.split_once("\\E").unwrap_or((quoted, ""));
            result.push_str(&regex::escape(literal));
            pattern = rest;
        } else {
            let mut chars = after.chars();
            result.push('\\');
            let escaped = chars.next();
            result.extend(escaped);
            pattern = chars.as_str();
            if pattern.starts_with('-') && escaped.is_some_and(|class| "wdsWDS".contains(class)) {
                result.push('\\');
            }
        }
    }
    result + pattern
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_matches_whole_names() {
        for (pattern, name, matches) in [
            ("orders", "orders", true),
            ("orders", "orders-v2", false),
            ("a|orders", "my-orders", false),
            (r"orders-\d+", "orders-12", true),
            (r"\Qa.b\E.*", "a.b-1", true),
            (r"[\w-.]+", "a-b.c", true),
            (r"\Qa.b", "axb", false),
            (r"a\\Q", "a", false),
            (r"(?i)\pL+", "Orders", true),
            (r"\w{249}", "orders", false),
        ] {
            let regex = compile(pattern, false).unwrap();
            assert_eq!(regex.is_match(name.as_bytes()), matches, "{pattern} {name}");
        }
    }

    #[test]
    fn bad_syntax_and_huge_programs_are_refused() {
        for pattern in ["[", "a)(b", "(?=a)", r"(a)\1", "\\", "((a{999}){999}){999}"] {
            assert!(compile(pattern, false).is_err(), "{pattern}");
        }
    }
}
