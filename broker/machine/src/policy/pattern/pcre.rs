//! PCRE2 as RabbitMQ runs it: on bytes, unless the pattern begins with `(*UTF8)`.

use super::{STEPS_MAX, TooManySteps};

const HEAP_KIB_MAX: usize = 4_096;
/// The positions in the longest name.
const STARTS_MAX: usize = 256;
/// PCRE2 counts only the points to which it may backtrack, and may run through all operators between two of them.
const OPERATORS_PER_STEP: usize = 16;
/// Options, verbs and recursions that have another meaning inside a larger pattern.
const UNWRAPPABLE_FORMS: [&str; 5] = ["(*", "(?R", "(?0", r"\g<0", r"\g'0"];

#[derive(Debug)]
pub(super) struct Regex(Box<pcre2::bytes::Regex>);

impl Regex {
    pub(super) fn new(text: &str) -> Result<Self, String> {
        let compile = |text: &str| pcre2::bytes::Regex::new(text).map_err(|why| why.to_string());
        compile(text)?;
        if text.contains("(*LIMIT_") {
            return Err("a pattern cannot set its own limits; remove (*LIMIT_...)".to_owned());
        }
        let steps = STEPS_MAX / (1 + operators(text) / OPERATORS_PER_STEP);
        // PCRE2 counts the steps anew at each start position. With the search inside the pattern, there is one count.
        let bounded = match UNWRAPPABLE_FORMS.iter().any(|part| text.contains(part)) {
            true => format!("(*LIMIT_MATCH={}){text}", steps / STARTS_MAX),
            // The end closes an open `\Q`, and a comment of the extended syntax.
            false => format!("(*LIMIT_MATCH={steps})\\A(?s:.*?)(?:{text}\\E(?x)\n)"),
        };
        let regex = compile(&format!("(*LIMIT_HEAP={HEAP_KIB_MAX}){bounded}"))?;
        Ok(Self(Box::new(regex)))
    }

    pub(super) fn matches(&self, name: &str) -> Result<bool, TooManySteps> {
        // A regex keeps at least 20 KiB after a match, and each connection has its own patterns. A clone shares only the code.
        let regex = pcre2::bytes::Regex::clone(&self.0);
        regex.is_match(name.as_bytes()).map_err(|_| TooManySteps)
    }
}

/// An upper bound on the operators that can match without consuming a byte. The name bounds the cost of all others.
fn operators(text: &str) -> usize {
    let bytes = text.as_bytes();
    let plain = bytes.iter().filter(|byte| b"?*{^$)".contains(byte));
    let escapes = bytes.windows(2);
    plain.count()
        + escapes
            .filter(|pair| pair[0] == b'\\' && pair[1].is_ascii_alphanumeric())
            .count()
}
