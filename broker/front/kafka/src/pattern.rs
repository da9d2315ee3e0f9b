//! Regular expressions from clients. They have RE2's syntax and must match a whole name.

mod re2;

use regex::bytes::{Regex, RegexBuilder};

/// Memory of one compiled pattern.
const COMPILED_BYTES_MAX: usize = 1 << 20;
/// That limit applies only after the parser has expanded each class to kilobytes.
const UNICODE_CLASSES_MAX: usize = 256;

/// `is_unicode` is for names that may have other characters than ASCII.
pub(crate) fn compile(pattern: &str, is_unicode: bool) -> Result<Regex, regex::Error> {
    if machine::policy::large_classes(pattern) > UNICODE_CLASSES_MAX {
        return Err(regex::Error::CompiledTooBig(COMPILED_BYTES_MAX));
    }
    let build = |text: &str| {
        let mut builder = RegexBuilder::new(text);
        builder.size_limit(COMPILED_BYTES_MAX);
        // ASCII classes are far smaller. For ASCII names, only classes such as `\pL` need Unicode.
        let built = builder.unicode(is_unicode).build();
        built.or_else(|_| builder.unicode(true).build())
    };
    let pattern = re2::translated(pattern);
    // Alone first: the parentheses below would make `a)(b` valid.
    build(&pattern)?;
    build(&format!("^(?:{pattern})$"))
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
            (r"a{2,}b{1,2}", "aab", true),
            (r"orders|${topic}|x{,2}", "orders", true),
            (r"[a&&b]", "a", true),
            (r"[a-c[]+", "ab", true),
            (r"[a-z--c]+", "c-.", true),
            (r"[+--~~]", "-", true),
            (r"[]a][^]b]", "ac", true),
            (r"[[:alpha:]_-]+", "a_-", true),
            (r"[\x{61}-\x63\p{Nd}]+", "b7", true),
            (r"\<a\>", "a", false),
            (r"\141\C", "ab", true),
        ] {
            let regex = compile(pattern, false).unwrap();
            assert_eq!(regex.is_match(name.as_bytes()), matches, "{pattern} {name}");
        }
    }

    #[test]
    fn perl_classes_have_only_ascii() {
        for (pattern, name, matches) in [
            (r"\w", "é", false),
            (r"[\W]", "é", true),
            (r"\d", "٣", false),
            (r"a\bé", "aé", true),
        ] {
            let regex = compile(pattern, true).unwrap();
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
