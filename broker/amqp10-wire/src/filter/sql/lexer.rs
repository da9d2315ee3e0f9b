//! Splits an SQL expression into tokens.

use super::{Error, Field, TOKENS_MAX};
use crate::filter::operand::Operand;
use crate::message::Properties;

/// Longer ones come before their prefixes.
const SIGNS: [&str; 15] = [
    "<>", "!=", "<=", ">=", "=", "<", ">", "+", "-", "*", "/", "%", "(", ")", ",",
];
const KEYWORDS: [&str; 9] = [
    "AND", "OR", "NOT", "LIKE", "IN", "IS", "NULL", "ESCAPE", "UTC",
];
/// Further words that are no plain identifier, in any case.
const RESERVED: [&str; 11] = [
    "TRUE",
    "FALSE",
    "EXISTS",
    "NAN",
    "INF",
    "LOWER",
    "UPPER",
    "LEFT",
    "RIGHT",
    "SUBSTRING",
    "DATE",
];

#[derive(Debug)]
pub(super) enum Token {
    /// A sign or a keyword.
    Word(&'static str),
    Text(String),
    Literal(Operand<'static>),
    Field(Field),
}

pub(super) fn tokens(text: &str) -> Result<Vec<Token>, Error> {
    let (mut tokens, mut rest) = (Vec::new(), text.trim_ascii_start());
    while !rest.is_empty() {
        if tokens.len() == TOKENS_MAX {
            return Err(Error::TooManyTokens);
        }
        let at = text.len() - rest.len();
        tokens.push(token(&mut rest).ok_or(Error::Token(at))?);
        rest = rest.trim_ascii_start();
    }
    Ok(tokens)
}

fn token(rest: &mut &str) -> Option<Token> {
    if let Some(sign) = SIGNS.into_iter().find(|sign| eat(rest, sign)) {
        return Some(Token::Word(sign));
    }
    match rest.chars().next()? {
        quote @ ('\'' | '"') => delimited(rest, quote, quote).map(Token::Text),
        '[' => delimited(rest, '[', ']')
            .filter(|name| !name.contains(|c: char| c.is_ascii_control()))
            .map(|name| Token::Field(Field::Application(name))),
        '0'..='9' => number(rest).map(Token::Literal),
        first if first.is_ascii_alphabetic() => word(rest),
        _ => None,
    }
}

/// A delimiter within is written twice.
fn delimited(rest: &mut &str, open: char, close: char) -> Option<String> {
    let (mut chars, mut text) = (rest.strip_prefix(open)?.chars(), String::new());
    loop {
        let next = chars.next()?;
        if next == open || next == close {
            if !chars.as_str().starts_with(next) {
                *rest = chars.as_str();
                return (next == close).then_some(text);
            }
            chars.next();
        }
        text.push(next);
    }
}

fn number(rest: &mut &str) -> Option<Operand<'static>> {
    if eat(rest, "0x") {
        let digits = span(rest, |c| matches!(c, '0'..='9' | 'A'..='F'));
        let byte = |at: usize| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
        let bytes: Vec<u8> = (0..digits.len())
            .step_by(2)
            .map(byte)
            .collect::<Option<_>>()?;
        return (!bytes.is_empty()).then(|| Operand::Bytes(bytes.into()));
    }
    let digits = |rest: &mut &str| (!span(rest, |c| c.is_ascii_digit()).is_empty()).then_some(());
    let whole = *rest;
    digits(rest)?;
    let has_fraction = eat(rest, ".");
    if has_fraction {
        digits(rest)?;
        if eat(rest, "E") {
            *rest = rest.strip_prefix(['+', '-']).unwrap_or(rest);
            digits(rest)?;
        }
    }
    let text = whole.get(..whole.len() - rest.len())?;
    match has_fraction {
        true => (text.parse().ok().filter(|number: &f64| number.is_finite())).map(Operand::Float),
        false => text.parse().ok().map(Operand::Integer),
    }
}

fn word(rest: &mut &str) -> Option<Token> {
    let is_letter = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let word = span(rest, is_letter);
    if eat(rest, ".") {
        let name = span(rest, is_letter);
        name.chars().next().filter(char::is_ascii_alphabetic)?;
        let is_named = |known: &&str| known.replace('-', "_") == name;
        return Some(Token::Field(match word {
            "header" | "h" if name == "priority" => Field::Priority,
            "properties" | "p" => Field::Property(Properties::NAMES.iter().position(is_named)?),
            "application_properties" | "a" => Field::Application(name.to_owned()),
            _ => return None,
        }));
    }
    if let "TRUE" | "FALSE" = word {
        return Some(Token::Literal(Operand::Bool(word == "TRUE")));
    }
    if let Some(keyword) = KEYWORDS.into_iter().find(|keyword| *keyword == word) {
        return Some(Token::Word(keyword));
    }
    let is_reserved =
        (KEYWORDS.iter().chain(&RESERVED)).any(|known| known.eq_ignore_ascii_case(word));
    (!is_reserved).then(|| Token::Field(Field::Application(word.to_owned())))
}

fn eat(rest: &mut &str, prefix: &str) -> bool {
    rest.strip_prefix(prefix)
        .map(|after| *rest = after)
        .is_some()
}

fn span<'a>(rest: &mut &'a str, belongs: impl Fn(char) -> bool) -> &'a str {
    let (taken, after) = rest.split_at(rest.find(|c| !belongs(c)).unwrap_or(rest.len()));
    *rest = after;
    taken
}
