//! The template of `topic consume --format`.

#[cfg(test)]
mod tests;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Template(pub(super) Vec<Part>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Literal(char),
    Partition,
    Offset,
    Time,
    TimeMs,
    Key,
    Headers,
    Body,
    BodyBytes,
}

impl Template {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let (mut chars, mut parts) = (text.chars(), Vec::new());
        while let Some(first) = chars.next() {
            parts.push(match first {
                '%' => match chars.next() {
                    Some('p') => Part::Partition,
                    Some('o') => Part::Offset,
                    Some('d') => Part::Time,
                    Some('T') => Part::TimeMs,
                    Some('k') => Part::Key,
                    Some('h') => Part::Headers,
                    // The letters of rpk and of kcat.
                    Some('v' | 's') => Part::Body,
                    Some('V' | 'S') => Part::BodyBytes,
                    Some('%') => Part::Literal('%'),
                    _ => return Err("expected %p, %o, %d, %T, %k, %h, %v, %V or %%".to_owned()),
                },
                '\\' => Part::Literal(match chars.next() {
                    Some('n') => '\n',
                    Some('r') => '\r',
                    Some('t') => '\t',
                    Some('0') => '\0',
                    Some('\\') => '\\',
                    _ => return Err(r"expected \n, \r, \t, \0 or \\".to_owned()),
                }),
                other => Part::Literal(other),
            });
        }
        Ok(Self(parts))
    }
}
