//! Source text: indented JSON, and the difference of two texts.

use std::time::Duration;

use askama::Template;
use similar::{DiffTag, TextDiff};

use super::Text;

const INDENT_MAX: usize = 16;
const DIFF_ROWS_MAX: usize = 2_000;

/// Two texts side by side.
#[derive(Template)]
#[template(path = "diff.html")]
pub(crate) struct Diff {
    titles: [String; 2],
    rows: Vec<DiffRow>,
    omitted: usize,
}

struct DiffRow {
    is_changed: bool,
    old: Option<Text>,
    new: Option<Text>,
}

impl Diff {
    pub(crate) fn new(titles: [String; 2], old: &str, new: &str) -> Self {
        let (old, new): (Vec<_>, Vec<_>) = (old.lines().collect(), new.lines().collect());
        let mut rows = Vec::new();
        for operation in TextDiff::configure()
            .timeout(Duration::from_millis(200))
            .diff_slices(&old, &new)
            .ops()
        {
            let (tag, mut left, mut right) = operation.as_tag_tuple();
            for _ in 0..left.len().max(right.len()) {
                rows.push(DiffRow {
                    is_changed: tag != DiffTag::Equal,
                    old: left
                        .next()
                        .and_then(|at| old.get(at))
                        .map(|line| Text::lines(line)),
                    new: right
                        .next()
                        .and_then(|at| new.get(at))
                        .map(|line| Text::lines(line)),
                });
            }
        }
        let omitted = rows.len().saturating_sub(DIFF_ROWS_MAX);
        rows.truncate(DIFF_ROWS_MAX);
        Self {
            titles,
            rows,
            omitted,
        }
    }
}

/// Changes only white space, so numbers and the order of keys stay exact. The text may be cut off.
pub(crate) fn indent_json(json: &str) -> String {
    let (mut text, mut depth, mut in_string) = (String::new(), 0_usize, false);
    let break_line = |text: &mut String, depth: usize| {
        if depth <= INDENT_MAX {
            text.push('\n');
            text.extend(std::iter::repeat_n("  ", depth));
        }
    };
    let mut chars = json.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\\' if in_string => text.extend([c].into_iter().chain(chars.next())),
            '"' => {
                in_string = !in_string;
                text.push(c);
            }
            _ if in_string => text.push(c),
            '{' | '[' if matches!(chars.peek(), Some('}' | ']')) => {
                text.extend([c].into_iter().chain(chars.next()))
            }
            '{' | '[' | ',' => {
                depth += usize::from(c != ',');
                text.push(c);
                break_line(&mut text, depth);
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                break_line(&mut text, depth);
                text.push(c);
            }
            ':' => text.push_str(": "),
            _ if c.is_ascii_whitespace() => {}
            _ => text.push(c),
        }
    }
    text
}
