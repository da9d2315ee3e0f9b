//! The grammar of SQL expressions, by recursive descent. From loose to tight: `OR`, `AND`, `NOT`, comparisons, sums, products, signs.

use std::iter::Peekable;
use std::vec;

use super::lexer::Token;
use super::like::Like;
use super::{DEPTH_MAX, Error, Expression, Operator};
use crate::filter::operand::Operand;

const COMPARISONS: [(&str, Operator); 7] = [
    ("=", Operator::Equal),
    ("<>", Operator::Unequal),
    ("!=", Operator::Unequal),
    ("<", Operator::Less),
    ("<=", Operator::AtMost),
    (">", Operator::Greater),
    (">=", Operator::AtLeast),
];
const SUMS: [(&str, Operator); 2] = [("+", Operator::Add), ("-", Operator::Subtract)];
const PRODUCTS: [(&str, Operator); 3] = [
    ("*", Operator::Multiply),
    ("/", Operator::Divide),
    ("%", Operator::Remainder),
];

type Parsed = Result<Expression, Error>;

struct Parser {
    tokens: Peekable<vec::IntoIter<Token>>,
    depth: usize,
}

pub(super) fn parse(tokens: Vec<Token>) -> Parsed {
    let tokens = tokens.into_iter().peekable();
    let mut parser = Parser { tokens, depth: 0 };
    let expression = parser.disjunction()?;
    match parser.tokens.next() {
        None => Ok(expression),
        Some(_) => Err(Error::Expected("an operator")),
    }
}

impl Parser {
    fn disjunction(&mut self) -> Parsed {
        self.chain(&[("OR", Operator::Or)], |parser| {
            parser.chain(&[("AND", Operator::And)], Self::negation)
        })
    }

    fn negation(&mut self) -> Parsed {
        match self.eat("NOT") {
            true => Ok(negated(true, self.nested(Self::negation)?)),
            false => self.comparison(),
        }
    }

    fn comparison(&mut self) -> Parsed {
        let left = self.sum()?;
        if let Some(operator) = self.operator(&COMPARISONS) {
            return Ok(Expression::Binary(operator, Box::new((left, self.sum()?))));
        }
        if self.eat("IS") {
            let Expression::Field(field) = left else {
                return Err(Error::Expected("a field before IS"));
            };
            let is_negated = self.eat("NOT");
            self.expect("NULL")?;
            return Ok(negated(is_negated, Expression::IsNull(field)));
        }
        let is_negated = self.eat("NOT");
        let test = if self.eat("LIKE") {
            Expression::Like(Box::new(left), self.pattern()?)
        } else if self.eat("IN") {
            self.expect("(")?;
            let mut among = vec![self.sum()?];
            while self.eat(",") {
                among.push(self.sum()?);
            }
            self.expect(")")?;
            Expression::In(Box::new(left), among)
        } else if is_negated {
            return Err(Error::Expected("LIKE or IN after NOT"));
        } else {
            left
        };
        Ok(negated(is_negated, test))
    }

    fn pattern(&mut self) -> Result<Like, Error> {
        let pattern = self.text()?;
        let escape = match self.eat("ESCAPE") {
            true => Some(
                self.text()?
                    .parse()
                    .map_err(|_| Error::Expected("one character after ESCAPE"))?,
            ),
            false => None,
        };
        Like::new(&pattern, escape).ok_or(Error::Expected("a valid pattern after LIKE"))
    }

    fn sum(&mut self) -> Parsed {
        self.chain(&SUMS, |parser| parser.chain(&PRODUCTS, Self::signed))
    }

    fn signed(&mut self) -> Parsed {
        let Some(sign) = self.operator(&SUMS) else {
            return self.primary();
        };
        let zero = Expression::Literal(Operand::Integer(0));
        Ok(Expression::Binary(sign, Box::new((zero, self.primary()?))))
    }

    fn primary(&mut self) -> Parsed {
        let inner = match self.tokens.next() {
            Some(Token::Literal(operand)) => return Ok(Expression::Literal(operand)),
            Some(Token::Text(text)) => {
                return Ok(Expression::Literal(Operand::Bytes(
                    text.into_bytes().into(),
                )));
            }
            Some(Token::Field(field)) => return Ok(Expression::Field(field)),
            Some(Token::Word("(")) => self.nested(Self::disjunction)?,
            Some(Token::Word("UTC")) => self.expect("(").map(|()| Expression::Now)?,
            _ => return Err(Error::Expected("a value")),
        };
        self.expect(")").map(|()| inner)
    }

    /// Operands with operators of one rank between them, joined from the left.
    fn chain(
        &mut self,
        operators: &[(&str, Operator)],
        operand: fn(&mut Self) -> Parsed,
    ) -> Parsed {
        let mut left = operand(self)?;
        while let Some(operator) = self.operator(operators) {
            left = Expression::Binary(operator, Box::new((left, operand(self)?)));
        }
        Ok(left)
    }

    fn nested(&mut self, inner: fn(&mut Self) -> Parsed) -> Parsed {
        if self.depth == DEPTH_MAX {
            return Err(Error::TooDeep);
        }
        self.depth += 1;
        let parsed = inner(self);
        self.depth -= 1;
        parsed
    }

    fn operator(&mut self, among: &[(&str, Operator)]) -> Option<Operator> {
        let found = among.iter().find(|(word, _)| self.eat(word));
        found.map(|(_, operator)| *operator)
    }

    fn text(&mut self) -> Result<String, Error> {
        match self.tokens.next() {
            Some(Token::Text(text)) => Ok(text),
            _ => Err(Error::Expected("a string")),
        }
    }

    fn eat(&mut self, word: &str) -> bool {
        let is_it = |token: &Token| matches!(token, Token::Word(given) if *given == word);
        self.tokens.next_if(is_it).is_some()
    }

    fn expect(&mut self, word: &'static str) -> Result<(), Error> {
        self.eat(word).then_some(()).ok_or(Error::Expected(word))
    }
}

fn negated(is_negated: bool, expression: Expression) -> Expression {
    match is_negated {
        true => Expression::Not(Box::new(expression)),
        false => expression,
    }
}
