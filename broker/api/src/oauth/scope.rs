//! One permission in a token, in the syntax of RabbitMQ's OAuth 2 plugin: `configure|write|read:VHOST/NAME[/KEY]`.
//!
//! The value of a `{CLAIM}` is always literal text. A user who is named `*` therefore gets no wildcard.

use std::borrow::Cow;
use std::fmt;

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Names have at most 255 bytes, so a longer pattern matches nothing.
const PATTERN_BYTES_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Configure,
    Write,
    Read,
}

#[derive(Clone, Debug)]
pub struct Scope {
    action: Action,
    vhost: Pattern,
    name: Pattern,
    routing_key: Option<Pattern>,
}

/// The pieces between its wildcards. Each piece is the texts between its `{vhost}` variables.
#[derive(Clone, Debug)]
struct Pattern(Vec<Vec<String>>);

impl Scope {
    /// `None` if the text is no permission, or needs a claim that the token lacks.
    pub fn parse<'a>(text: &str, claim: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let (action, patterns) = text.split_once(':')?;
        let action = match action {
            "configure" => Action::Configure,
            "write" => Action::Write,
            "read" => Action::Read,
            _ => return None,
        };
        let mut patterns = patterns.split('/').map(|text| Pattern::parse(text, &claim));
        let scope = Self {
            action,
            vhost: patterns.next()??,
            name: patterns.next()??,
            routing_key: patterns.next().map_or(Some(None), |key| key.map(Some))?,
        };
        patterns.next().is_none().then_some(scope)
    }

    pub fn opens(&self, vhost: &str) -> bool {
        self.vhost.matches(vhost, vhost)
    }

    pub fn allows(&self, vhost: &str, action: Action, name: &str) -> bool {
        self.action == action && self.opens(vhost) && self.name.matches(vhost, name)
    }

    /// A scope without a third part allows no routing key of a topic exchange.
    pub fn allows_key(&self, vhost: &str, routing_key: &str) -> bool {
        let pattern = self.routing_key.as_ref();
        pattern.is_some_and(|pattern| pattern.matches(vhost, routing_key))
    }
}

/// With the values of its claims, so [`Scope::parse`] needs no token to read it again.
impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let action = match self.action {
            Action::Configure => "configure",
            Action::Write => "write",
            Action::Read => "read",
        };
        let patterns = [&self.vhost, &self.name].into_iter();
        let texts = Vec::from_iter(patterns.chain(&self.routing_key).map(Pattern::text));
        write!(f, "{action}:{}", texts.join("/"))
    }
}

impl Pattern {
    fn text(&self) -> String {
        let encoded = |text: &String| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let piece = |texts: &Vec<String>| Vec::from_iter(texts.iter().map(encoded)).join("{vhost}");
        Vec::from_iter(self.0.iter().map(piece)).join("*")
    }

    fn parse<'a>(text: &str, claim: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let decoded = |text| percent_decode_str(text).decode_utf8().ok();
        let (mut pieces, mut bytes) = (Vec::new(), text.len());
        for mut rest in text.split('*') {
            let (mut texts, mut last) = (Vec::new(), String::new());
            while let Some((before, after)) = rest.split_once('{') {
                let (variable, after) = after.split_once('}')?;
                last += &decoded(before)?;
                if variable == "vhost" {
                    texts.push(std::mem::take(&mut last));
                } else {
                    let value = claim(variable).filter(|value| !value.is_empty())?;
                    bytes += value.len();
                    last += (bytes <= PATTERN_BYTES_MAX).then_some(value)?;
                }
                rest = after;
            }
            last += &decoded(rest)?;
            texts.push(last);
            pieces.push(texts);
        }
        Some(Self(pieces))
    }

    fn matches(&self, vhost: &str, name: &str) -> bool {
        let mut pieces = self.0.iter().map(|texts| match texts.as_slice() {
            [text] => Cow::Borrowed(text.as_str()),
            texts => Cow::Owned(texts.join(vhost)),
        });
        let Some(rest) = pieces.next().and_then(|first| name.strip_prefix(&*first)) else {
            return false;
        };
        let Some(last) = pieces.next_back() else {
            return rest.is_empty();
        };
        let after = |rest: &'_ str, piece: Cow<'_, str>| Some(rest.find(&*piece)? + piece.len());
        rest.strip_suffix(&*last)
            .and_then(|middle| {
                pieces.try_fold(middle, |rest, piece| rest.get(after(rest, piece)?..))
            })
            .is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Option<Scope> {
        Scope::parse(text, |claim| match claim {
            "sub" => Some("ann"),
            "star" => Some("*"),
            "empty" => Some(""),
            _ => None,
        })
    }

    #[test]
    fn a_scope_matches_whole_names() {
        for (scope, vhost, name, is_allowed) in [
            ("read:*/*", "/", "", true),
            ("write:*/*", "/", "q", false),
            ("read:%2F/q", "/", "q", true),
            ("read:%2F/q", "/", "q2", false),
            ("read:%2F/q", "shop", "q", false),
            ("read:s*p/a*b*c", "shop", "a.b.b.c", true),
            ("read:*/a*b*c", "/", "a.c", false),
            ("read:*/ab*ba", "/", "aba", false),
            ("read:*/a.b", "/", "axb", false),
            ("read:*/%2A", "/", "q", false),
            ("read:*/%2A", "/", "*", true),
            ("read:*/q-{vhost}-{sub}*", "/", "q-/-ann.1", true),
            ("read:*/q-{vhost}-{sub}*", "b", "q-a-ann.1", false),
            ("read:*/{star}", "/", "q", false),
            ("read:*/q/key", "/", "q", true),
        ] {
            let found = parse(scope).unwrap().allows(vhost, Action::Read, name);
            assert_eq!(found, is_allowed, "{scope} for {name} in {vhost}");
            let stored = parse(scope).unwrap().to_string();
            let found = Scope::parse(&stored, |_| None).unwrap();
            assert_eq!(
                found.allows(vhost, Action::Read, name),
                is_allowed,
                "{stored}"
            );
        }
    }

    #[test]
    fn a_malformed_scope_or_a_missing_claim_grants_nothing() {
        for text in [
            "read",
            "read:*",
            "read:*/*/*/*",
            "all:*/*",
            "read:*/{sub",
            "read:*/{team}*",
            "read:*/{empty}*",
            "read:*/*/{team}",
            "read:*/%FF",
        ] {
            assert!(parse(text).is_none(), "{text}");
        }
    }
}
