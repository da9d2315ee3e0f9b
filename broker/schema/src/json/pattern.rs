//! The patterns of one schema, which are ECMA-262 regular expressions. They share one memory budget.

mod answers;
mod dialect;
mod matcher;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

pub(super) use answers::Answers;
pub(super) use dialect::is_valid;
use matcher::Matcher;

/// Bytes that the compiled patterns of one schema may take, with their caches.
const COMPILED_BYTES_MAX: usize = 32 << 20;

#[derive(Debug)]
pub(super) struct Pattern {
    pub(super) text: String,
    index: usize,
    set: Arc<Set>,
}

/// Hands out the patterns of a schema while its rules are made.
#[derive(Default)]
pub(super) struct Collector {
    indexes: BTreeMap<String, usize>,
    /// The index of each use.
    uses: Vec<usize>,
    set: Arc<Set>,
}

/// The first match compiles all patterns in one order, so that the budget refuses the same ones on every broker.
#[derive(Debug, Default)]
pub(super) struct Set {
    texts: OnceLock<Vec<String>>,
    uses: OnceLock<Vec<usize>>,
    compiled: OnceLock<Compiled>,
}

#[derive(Debug)]
struct Compiled {
    matchers: Vec<Result<Matcher, Unchecked>>,
    bytes: usize,
}

/// The reason why a pattern gives no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Unchecked {
    #[error("its syntax is not supported; use that of JavaScript")]
    Syntax,
    #[error("it is too large; use smaller counts, or minLength and maxLength")]
    TooLarge,
    #[error(r"it has more than 64 of \b, \c and \0, or more than 256 of \p; split it")]
    TooManyEscapes,
    #[error("the schema's patterns need more than {} MiB; use fewer or smaller ones", COMPILED_BYTES_MAX >> 20)]
    OverBudget,
    #[error(
        "it backtracks too often on this string; write it without look-around and backreferences"
    )]
    Backtracks,
}

impl Collector {
    pub(super) fn pattern(&mut self, text: &str) -> Pattern {
        let next = self.indexes.len();
        let index = *self.indexes.entry(text.to_owned()).or_insert(next);
        self.uses.push(index);
        Pattern {
            text: text.to_owned(),
            index,
            set: Arc::clone(&self.set),
        }
    }

    pub(super) fn finish(self) -> Arc<Set> {
        let mut texts = Vec::from_iter(self.indexes);
        texts.sort_unstable_by_key(|(_, index)| *index);
        let texts = texts.into_iter().map(|(text, _)| text);
        self.set.texts.get_or_init(|| texts.collect());
        self.set.uses.get_or_init(|| self.uses);
        self.set
    }
}

impl Set {
    /// Compiles the patterns.
    pub(super) fn compiled_bytes(&self) -> usize {
        self.compiled().bytes
    }

    pub(super) fn weight(&self) -> usize {
        let uses = self.uses.get().into_iter().flatten();
        let used = uses.filter_map(|index| self.compiled().matchers.get(*index));
        used.flatten().map(Matcher::weight).sum()
    }

    /// The first pattern that gives no answer for any string, with the reason.
    pub(super) fn uncheckable(&self) -> Option<String> {
        let mut all = self.texts.get()?.iter().zip(&self.compiled().matchers);
        all.find_map(|(text, matcher)| {
            let why = matcher.as_ref().err()?;
            Some(format!(
                "the pattern '{}' cannot be checked: {why}",
                crate::excerpt(text)
            ))
        })
    }

    fn compiled(&self) -> &Compiled {
        self.compiled.get_or_init(|| {
            let mut bytes_left = COMPILED_BYTES_MAX;
            let texts = self.texts.get().into_iter().flatten();
            let matchers = texts.map(|text| Matcher::new(text, &mut bytes_left));
            Compiled {
                matchers: matchers.collect(),
                bytes: COMPILED_BYTES_MAX - bytes_left,
            }
        })
    }
}

impl Pattern {
    /// The steps that a match counts for.
    pub(super) fn cost(&self, text: &str) -> usize {
        self.matcher().map_or(1, |matcher| matcher.cost(text))
    }

    pub(super) fn matches(&self, text: &str) -> Result<bool, Unchecked> {
        self.matcher()?.matches(text)
    }

    fn matcher(&self) -> Result<&Matcher, Unchecked> {
        let found = self.set.compiled().matchers.get(self.index);
        let found = found.ok_or(Unchecked::Syntax)?;
        found.as_ref().map_err(|unchecked| *unchecked)
    }
}
