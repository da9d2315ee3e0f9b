//! SQL filter expressions. Their logic has three values, and only a result of true selects a message.

mod lexer;
mod like;
mod parser;

use std::cmp::Ordering;

use like::Like;

use super::Subject;
use super::operand::Operand;

pub const CHARACTERS_MAX: usize = 4096;
pub const TOKENS_MAX: usize = 200;
/// Parentheses and `NOT`s within each other.
pub const DEPTH_MAX: usize = 32;
/// Steps of all `LIKE`s of an expression for one message. A `LIKE` that needs more is unknown.
pub const LIKE_STEPS_MAX: usize = 1 << 18;
/// The priority of a message that names none (section 3.2.1).
const DEFAULT_PRIORITY: u8 = 4;

#[derive(Clone, Debug)]
pub struct Sql(Expression);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the SQL expression has more than {CHARACTERS_MAX} characters")]
    TooLong,
    #[error("the SQL expression has more than {TOKENS_MAX} tokens")]
    TooManyTokens,
    #[error("the SQL expression nests deeper than {DEPTH_MAX} levels")]
    TooDeep,
    #[error("the SQL expression has an invalid token at byte {0}; keywords are in upper case")]
    Token(usize),
    #[error("the SQL expression lacks {0}")]
    Expected(&'static str),
}

#[derive(Clone, Debug)]
enum Expression {
    Literal(Operand<'static>),
    Field(Field),
    Now,
    Not(Box<Self>),
    IsNull(Field),
    Like(Box<Self>, Like),
    In(Box<Self>, Vec<Self>),
    Binary(Operator, Box<(Self, Self)>),
}

#[derive(Clone, Debug)]
enum Field {
    Priority,
    /// An index in `Properties::NAMES`.
    Property(usize),
    Application(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Or,
    And,
    Equal,
    Unequal,
    Less,
    AtMost,
    Greater,
    AtLeast,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl Sql {
    pub fn parse(text: &str) -> Result<Self, Error> {
        if text.chars().count() > CHARACTERS_MAX {
            return Err(Error::TooLong);
        }
        parser::parse(lexer::tokens(text)?).map(Self)
    }

    pub fn admits(&self, subject: Subject<'_>) -> bool {
        self.0.evaluate(subject, &mut { LIKE_STEPS_MAX }).as_bool() == Some(true)
    }
}

impl Expression {
    fn evaluate<'a>(&'a self, subject: Subject<'a>, steps: &mut usize) -> Operand<'a> {
        match self {
            Self::Literal(operand) => operand.borrowed(),
            Self::Field(field) => field.of(subject),
            Self::Now => Operand::Integer(subject.now_ms.into()),
            Self::Not(inner) => inner
                .evaluate(subject, steps)
                .as_bool()
                .map(|is| !is)
                .into(),
            Self::IsNull(field) => Operand::Bool(matches!(field.of(subject), Operand::Unknown)),
            Self::Like(text, pattern) => match text.evaluate(subject, steps) {
                Operand::Bytes(text) => pattern.matches(&text, steps).into(),
                _ => Operand::Unknown,
            },
            Self::In(wanted, among) => match wanted.evaluate(subject, steps) {
                Operand::Unknown => Operand::Unknown,
                wanted => Operand::Bool(
                    among
                        .iter()
                        .any(|one| one.evaluate(subject, steps).equals(&wanted)),
                ),
            },
            Self::Binary(operator, sides) => {
                let left = sides.0.evaluate(subject, steps);
                match (operator, left.as_bool()) {
                    (Operator::Or, Some(true)) | (Operator::And, Some(false)) => left,
                    _ => operator.apply(&left, &sides.1.evaluate(subject, steps)),
                }
            }
        }
    }
}

impl Field {
    fn of<'a>(&self, subject: Subject<'a>) -> Operand<'a> {
        let sections = subject.sections;
        match self {
            Self::Priority => Operand::Integer(subject.priority.unwrap_or(DEFAULT_PRIORITY).into()),
            Self::Property(index) => Operand::of(sections.properties.field(*index)),
            Self::Application(name) => Operand::of(
                sections
                    .application_properties
                    .get(name)
                    .unwrap_or_default(),
            ),
        }
    }
}

impl Operator {
    fn apply(self, left: &Operand<'_>, right: &Operand<'_>) -> Operand<'static> {
        let is_unknown = matches!(left, Operand::Unknown) || matches!(right, Operand::Unknown);
        let ordered = |is: fn(Ordering) -> bool| Operand::Bool(left.order(right).is_some_and(is));
        match self {
            Self::Or | Self::And => {
                let decisive = Some(self == Self::Or);
                match (left.as_bool(), right.as_bool()) {
                    (left, right) if left == decisive || right == decisive => decisive.into(),
                    (left, right) => left.and(right).into(),
                }
            }
            _ if is_unknown => Operand::Unknown,
            Self::Equal => Operand::Bool(left.equals(right)),
            Self::Unequal => Operand::Bool(!left.equals(right)),
            Self::Less => ordered(Ordering::is_lt),
            Self::AtMost => ordered(Ordering::is_le),
            Self::Greater => ordered(Ordering::is_gt),
            Self::AtLeast => ordered(Ordering::is_ge),
            _ => self.calculate(left, right).unwrap_or(Operand::Unknown),
        }
    }

    /// A division has a fraction. An overflow has no result.
    fn calculate(self, left: &Operand<'_>, right: &Operand<'_>) -> Option<Operand<'static>> {
        if let (&Operand::Integer(left), &Operand::Integer(right)) = (left, right)
            && self != Self::Divide
        {
            let result = match self {
                Self::Add => left.checked_add(right),
                Self::Subtract => left.checked_sub(right),
                Self::Multiply => left.checked_mul(right),
                _ => left.checked_rem(right),
            };
            return result.map(Operand::Integer);
        }
        let (left, right) = (left.as_float()?, right.as_float()?);
        let result = match self {
            Self::Add => left + right,
            Self::Subtract => left - right,
            Self::Multiply => left * right,
            Self::Divide => left / right,
            _ => return None,
        };
        result.is_finite().then_some(Operand::Float(result))
    }
}

#[cfg(test)]
mod tests;
