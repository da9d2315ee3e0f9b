//! The pattern of a `LIKE`. A match goes back only to the last `%`, so it takes at most text times pattern steps.

#[derive(Clone, Debug)]
pub(super) struct Like(Vec<Part>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Byte(u8),
    /// `_`
    Character,
    /// `%`
    Anything,
}

impl Like {
    /// `None` if the pattern has a control character, or ends with its escape.
    pub(super) fn new(pattern: &str, escape: Option<char>) -> Option<Self> {
        let (mut parts, mut chars) = (Vec::new(), pattern.chars());
        while let Some(next) = chars.next() {
            let is_escape = Some(next) == escape;
            match if is_escape { chars.next()? } else { next } {
                '%' if !is_escape => parts.push(Part::Anything),
                '_' if !is_escape => parts.push(Part::Character),
                control if control.is_ascii_control() => return None,
                plain => parts.extend(plain.encode_utf8(&mut [0; 4]).bytes().map(Part::Byte)),
            }
        }
        Some(Self(parts))
    }

    /// `None` when `steps` are used up.
    pub(super) fn matches(&self, mut text: &[u8], steps: &mut usize) -> Option<bool> {
        let mut parts = self.0.as_slice();
        let mut last_wildcard = None;
        loop {
            *steps = steps.checked_sub(1)?;
            match (parts, text) {
                ([], []) | ([Part::Anything], _) => return Some(true),
                ([Part::Anything, rest @ ..], _) => {
                    (parts, last_wildcard) = (rest, Some((rest, text)))
                }
                ([Part::Character, rest @ ..], [_, ..]) => {
                    (parts, text) = (rest, after_character(text))
                }
                ([Part::Byte(wanted), rest @ ..], [given, after @ ..]) if wanted == given => {
                    (parts, text) = (rest, after);
                }
                _ => {
                    let Some((rest, from @ [_, ..])) = last_wildcard else {
                        return Some(false);
                    };
                    (parts, text) = (rest, after_character(from));
                    last_wildcard = Some((parts, text));
                }
            }
        }
    }
}

fn after_character(text: &[u8]) -> &[u8] {
    let continuations = text
        .iter()
        .skip(1)
        .take(3)
        .take_while(|byte| *byte & 0xc0 == 0x80);
    text.get(1 + continuations.count()..).unwrap_or_default()
}
