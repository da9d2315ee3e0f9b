//! `ssl.principal.mapping.rules`: from the distinguished name of a certificate to the name of a user (KIP-371).

use regex::{Regex, RegexBuilder};

/// Bytes of one compiled pattern.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// The first rule that matches decides. The default keeps every name.
#[derive(Clone, Debug)]
pub struct Rules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Replace {
        pattern: Regex,
        replacement: String,
        case: Case,
    },
}

#[derive(Clone, Copy, Debug)]
enum Case {
    Kept,
    Lower,
    Upper,
}

#[derive(Debug, thiserror::Error)]
pub enum InvalidRules {
    #[error("'{0}' is not DEFAULT or RULE:pattern/replacement/[LU]")]
    Syntax(String),
    #[error("'{0}' is not a regular expression without look-around and back-references")]
    Pattern(String),
}

impl Default for Rules {
    fn default() -> Self {
        Self(vec![Rule::Default])
    }
}

impl Rules {
    /// # Errors
    /// The first rule that cannot be read.
    pub fn parse(text: &str) -> Result<Self, InvalidRules> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            let syntax = || InvalidRules::Syntax(rest.to_owned());
            let (rule, after) = match rest.strip_prefix("DEFAULT") {
                Some(after) => (Rule::Default, after),
                None => {
                    let (pattern, after) = rest
                        .strip_prefix("RULE:")
                        .and_then(until_slash)
                        .ok_or_else(syntax)?;
                    let (replacement, after) = until_slash(after).ok_or_else(syntax)?;
                    let (case, after) = match after.split_at_checked(1) {
                        Some(("L", after)) => (Case::Lower, after),
                        Some(("U", after)) => (Case::Upper, after),
                        _ => (Case::Kept, after),
                    };
                    (
                        Rule::Replace {
                            pattern: whole(pattern)?,
                            replacement: replacement.to_owned(),
                            case,
                        },
                        after,
                    )
                }
            };
            rules.push(rule);
            rest = match after.trim_start() {
                "" => "",
                after => after.strip_prefix(',').ok_or_else(syntax)?.trim_start(),
            };
        }
        Ok(Self(rules))
    }

    /// `None` if no rule matches, or the name would be empty.
    pub fn apply(&self, distinguished_name: &str) -> Option<String> {
        let name = self
            .0
            .iter()
            .find_map(|rule| rule.apply(distinguished_name));
        name.filter(|name| !name.is_empty())
    }
}

impl Rule {
    fn apply(&self, name: &str) -> Option<String> {
        let Self::Replace {
            pattern,
            replacement,
            case,
        } = self
        else {
            return Some(name.to_owned());
        };
        let groups = pattern.captures(name)?;
        let mut mapped = String::new();
        let mut characters = replacement.chars();
        while let Some(character) = characters.next() {
            let digit = characters.clone().next().and_then(|next| next.to_digit(10));
            match (character, digit.map(|digit| digit as usize)) {
                ('\\', _) => mapped.extend(characters.next()),
                ('$', Some(group)) if group < groups.len() => {
                    characters.next();
                    mapped.push_str(groups.get(group).map_or("", |group| group.as_str()));
                }
                _ => mapped.push(character),
            }
        }
        Some(match case {
            Case::Kept => mapped,
            Case::Lower => mapped.to_lowercase(),
            Case::Upper => mapped.to_uppercase(),
        })
    }
}

/// Splits at the first slash that no backslash escapes.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    text.split_once(|character| {
        let ends = character == '/' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        ends
    })
}

fn whole(pattern: &str) -> Result<Regex, InvalidRules> {
    let compile = |text: &str| {
        RegexBuilder::new(text)
            .size_limit(PATTERN_BYTES_MAX)
            .build()
    };
    // Alone first: an unbalanced parenthesis could close the group below and escape the anchors.
    let anchored = compile(pattern).and_then(|_| compile(&format!("^(?:{pattern})$")));
    anchored.map_err(|_| InvalidRules::Pattern(pattern.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_rule_that_matches_the_whole_name_decides() {
        let rules = r"RULE:^CN=(.*?),OU=Services$/$1/, RULE:^CN=([a-z]{1,9}),OU=(.*?)$/$1@$2/L,RULE:CN=a\/(.*)/$1\/$2/U";
        let strict = Rules::parse(rules).unwrap();
        for (name, user) in [
            ("CN=App,OU=Services", Some("App")),
            ("CN=ann,OU=Admins", Some("ann@admins")),
            ("CN=a/b", Some("B/$2")),
            ("O=x,CN=a/b", None),
            ("CN=,OU=Services", None),
        ] {
            assert_eq!(strict.apply(name).as_deref(), user, "{name}");
        }
        let lenient = Rules::parse(&format!("{rules}, DEFAULT")).unwrap();
        assert_eq!(lenient.apply("O=x").as_deref(), Some("O=x"));
    }

    #[test]
    fn a_malformed_rule_is_refused() {
        for text in [
            "RULE:",
            "RULE:a/b",
            "RULE:a/b/X",
            "DEFAULT DEFAULT",
            "RULE:a)|(b/c/",
            "rule:a/b/",
        ] {
            assert!(Rules::parse(text).is_err(), "{text}");
        }
    }
}
