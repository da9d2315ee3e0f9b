//! Makes text safe for terminals and logs. Clients choose names, keys and headers, and must not be able to move the
//! cursor or forge a line with them.
//!
//! Escapes are written as in JSON (`\n`, `\u001b`), so JSON output stays valid and loses nothing.

use std::fmt::{self, Write as _};

/// Passes text on with its control characters escaped.
pub struct Escaping<W>(pub W);

impl<W: fmt::Write> fmt::Write for Escaping<W> {
    fn write_str(&mut self, mut text: &str) -> fmt::Result {
        while let Some((at, c)) = text.char_indices().find(|(_, c)| needs_escape(*c)) {
            self.0.write_str(&text[..at])?;
            match c {
                '\n' => self.0.write_str("\\n")?,
                '\r' => self.0.write_str("\\r")?,
                '\t' => self.0.write_str("\\t")?,
                c => write!(self.0, "\\u{:04x}", u32::from(c))?,
            }
            text = &text[at + c.len_utf8()..];
        }
        self.0.write_str(text)
    }
}

/// Control characters, Unicode's line and paragraph separators, and the characters that reverse the text after them.
fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A cell or a sentence: it stays on one line and in one column.
pub fn line(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    // Writing to a String cannot fail.
    let _written = Escaping(&mut escaped).write_str(text);
    escaped
}

/// Finished output: its line feeds and tabs stay.
pub fn lines(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for piece in text.split_inclusive(['\n', '\t']) {
        let content = piece.trim_end_matches(['\n', '\t']);
        let _written = Escaping(&mut escaped).write_str(content);
        escaped.push_str(&piece[content.len()..]);
    }
    escaped
}
