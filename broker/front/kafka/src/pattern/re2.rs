//! Rewrites the forms that RE2 and the `regex` crate read differently. No Rust library parses RE2's syntax.
//!
//! In RE2 a class has no operators and no nested classes, a brace that begins no count is a literal, Perl's classes are
//! ASCII, and `\Q…\E` quotes text. Bad syntax stays bad.

/// One character, or one escape.
struct Atom {
    text: String,
    is_class: bool,
}

pub(super) fn translated(mut pattern: &str) -> String {
    let mut result = String::with_capacity(pattern.len());
    while let Some(next) = take(&mut pattern) {
        match next {
            '\\' if pattern.starts_with('Q') => {
                let quoted = &pattern[1..];
                let (literal, rest) = quoted.split_once("\\E").unwrap_or((quoted, ""));
                result += &regex::escape(literal);
                pattern = rest;
            }
            '\\' => result += &escape(&mut pattern).text,
            '[' => class(&mut pattern, &mut result),
            '{' if !begins_count(pattern) => result += "\\{",
            other => result.push(other),
        }
    }
    result
}

fn take(pattern: &mut &str) -> Option<char> {
    let next = pattern.chars().next()?;
    *pattern = &pattern[next.len_utf8()..];
    Some(next)
}

fn take_bytes<'a>(pattern: &mut &'a str, count: usize) -> &'a str {
    let (taken, rest) = pattern.split_at(pattern.floor_char_boundary(count));
    *pattern = rest;
    taken
}

fn begins_count(after_brace: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let rest = after_brace.trim_start_matches(is_digit);
    let end = rest
        .strip_prefix(',')
        .map_or(rest, |max| max.trim_start_matches(is_digit));
    rest.len() < after_brace.len() && end.starts_with('}')
}

/// `pattern` follows the opening bracket.
fn class(pattern: &mut &str, result: &mut String) {
    result.push('[');
    if pattern.starts_with('^') {
        *result += take_bytes(pattern, 1);
    }
    // A closing bracket at the start is a literal.
    while let Some(first) = member(pattern) {
        *result += &first.text;
        if !first.is_class && pattern.starts_with('-') && !pattern.starts_with("-]") {
            *result += take_bytes(pattern, 1);
            result.extend(member(pattern).map(|last| last.text));
        }
        if pattern.starts_with(']') {
            *result += take_bytes(pattern, 1);
            return;
        }
    }
}

fn member(pattern: &mut &str) -> Option<Atom> {
    let name = pattern
        .strip_prefix("[:")
        .map(|name| name.trim_start_matches(|c: char| c == '^' || c.is_ascii_lowercase()));
    if let Some(rest) = name.and_then(|rest| rest.strip_prefix(":]")) {
        let text = take_bytes(pattern, pattern.len() - rest.len()).to_owned();
        return Some(Atom {
            text,
            is_class: true,
        });
    }
    Some(match take(pattern)? {
        '\\' => escape(pattern),
        literal => Atom {
            text: regex::escape(literal.encode_utf8(&mut [0; 4])),
            is_class: false,
        },
    })
}

/// `pattern` follows the backslash.
fn escape(pattern: &mut &str) -> Atom {
    let octal = pattern
        .bytes()
        .take(3)
        .take_while(|digit| (b'0'..=b'7').contains(digit))
        .count();
    // A single digit other than 0 would be a backreference.
    if octal > 1 || pattern.starts_with('0') {
        let code = u32::from_str_radix(take_bytes(pattern, octal), 8).unwrap_or(0);
        return Atom {
            text: format!("\\x{{{code:x}}}"),
            is_class: false,
        };
    }
    let letter = take(pattern);
    let text = match letter {
        Some('d') => "[0-9]".to_owned(),
        Some('D') => "[^0-9]".to_owned(),
        Some('w') => "[0-9A-Za-z_]".to_owned(),
        Some('W') => "[^0-9A-Za-z_]".to_owned(),
        Some('s') => r"[\t\n\f\r ]".to_owned(),
        Some('S') => r"[^\t\n\f\r ]".to_owned(),
        Some('C') => "(?s-u:.)".to_owned(),
        Some(boundary @ ('b' | 'B')) => format!("(?-u:\\{boundary})"),
        Some(literal @ ('<' | '>')) => literal.to_string(),
        Some(letter @ ('p' | 'P' | 'x')) => {
            let count = match letter {
                _ if pattern.starts_with('{') => {
                    pattern.find('}').map_or(pattern.len(), |end| end + 1)
                }
                'x' => 2,
                _ => 1,
            };
            format!("\\{letter}{}", take_bytes(pattern, count))
        }
        other => std::iter::once('\\').chain(other).collect(),
    };
    let is_class = letter.is_some_and(|letter| "dDwWsSpP".contains(letter));
    Atom { text, is_class }
}
