//! One compiled pattern, on the cheapest engine that can run it.

use std::sync::Mutex;

use jsonschema_regex::{RepeatedClass, Search};
use regex_automata::Input;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_syntax::hir::{Hir, HirKind};

use super::{Unchecked, dialect};

/// The translation parses a text again for each control escape in it, and a parsed Unicode class takes kilobytes.
const TEXT_BYTES_MAX: usize = 32 << 10;
const UNICODE_CLASSES_MAX: usize = 256;
const CONTROL_ESCAPES_MAX: usize = 64;
const AUTOMATON_BYTES_MAX: usize = 4 << 20;
/// Characters and classes, with counts multiplied out. A match may look at each of them for each byte.
const POSITIONS_MAX: usize = 6_000;
/// The cache of an automaton has this much more than twice its minimum.
const CACHE_BYTES: usize = 16 << 10;
/// Covers the ranges of the largest Unicode class.
const COUNTED_BYTES: usize = 16 << 10;

const BACKTRACKS_MAX: usize = 10_000;
/// Bytes of the automaton of one part between look-arounds.
const PART_BYTES_MAX: usize = 512 << 10;
/// `fancy_regex` does not report its memory, so a pattern counts by the length of its text.
const BACKTRACKING_BYTES_PER_BYTE: usize = 32 << 10;

const ASCII_BOUNDARIES: [&str; 2] = [r"(?-u:\b)", r"(?-u:\B)"];
const LOOKED_BOUNDARIES: [&str; 2] = [
    "(?:(?<=[A-Za-z0-9_])(?![A-Za-z0-9_])|(?<![A-Za-z0-9_])(?=[A-Za-z0-9_]))",
    "(?:(?<=[A-Za-z0-9_])(?=[A-Za-z0-9_])|(?<![A-Za-z0-9_])(?![A-Za-z0-9_]))",
];

#[derive(Debug)]
pub(super) enum Matcher {
    /// `^X{m,n}$`, which needs no automaton.
    Counted(RepeatedClass),
    Linear(Box<(DFA, Mutex<Cache>)>),
    /// With look-around or backreferences.
    Backtracking(Box<fancy_regex::Regex>),
}

impl Matcher {
    /// Takes its memory from `bytes_left`. A failed compilation counts too, which bounds the time for a schema.
    pub(super) fn new(pattern: &str, bytes_left: &mut usize) -> Result<Self, Unchecked> {
        let count = |escape| pattern.matches(escape).count();
        if pattern.len() > TEXT_BYTES_MAX {
            return Err(Unchecked::TooLarge);
        }
        if count(r"\p") + count(r"\P") > UNICODE_CLASSES_MAX
            || count(r"\c") + count(r"\0") + count(r"\b") > CONTROL_ESCAPES_MAX
        {
            return Err(Unchecked::TooManyEscapes);
        }
        spend(bytes_left, pattern.len())?;
        let strict = dialect::strict(pattern);
        let translated =
            jsonschema_regex::to_rust_regex(&strict).map_err(|()| Unchecked::Syntax)?;
        let searched = match jsonschema_regex::search_form(&strict, &translated) {
            Some(Search::RepeatedClass(class)) => {
                return spend(bytes_left, COUNTED_BYTES).map(|()| Self::Counted(class));
            }
            Some(Search::Collapsed(collapsed)) => collapsed.into(),
            None => translated,
        };
        match regex_syntax::parse(&dialect::with_boundaries(&searched, ASCII_BOUNDARIES)) {
            Ok(tree) => Self::linear(&tree, bytes_left),
            Err(_) => {
                spend(bytes_left, pattern.len() * BACKTRACKING_BYTES_PER_BYTE)?;
                Self::backtracking(&dialect::with_boundaries(&searched, LOOKED_BOUNDARIES))
            }
        }
    }

    fn linear(tree: &Hir, bytes_left: &mut usize) -> Result<Self, Unchecked> {
        if positions(tree) > POSITIONS_MAX {
            return Err(Unchecked::TooLarge);
        }
        let config = thompson::Config::new()
            .which_captures(WhichCaptures::None)
            .nfa_size_limit(Some(AUTOMATON_BYTES_MAX));
        let Ok(automaton) = thompson::Compiler::new()
            .configure(config)
            .build_from_hir(tree)
        else {
            return spend(bytes_left, AUTOMATON_BYTES_MAX).and(Err(Unchecked::TooLarge));
        };
        let minimum = DFA::config().get_minimum_cache_capacity(&automaton);
        let cache_bytes = CACHE_BYTES + 2 * minimum.map_err(|_| Unchecked::Syntax)?;
        spend(bytes_left, automaton.memory_usage() + cache_bytes)?;
        let dfa = DFA::builder()
            .configure(DFA::config().cache_capacity(cache_bytes))
            .build_from_nfa(automaton)
            .map_err(|_| Unchecked::Syntax)?;
        let cache = Mutex::new(dfa.create_cache());
        Ok(Self::Linear(Box::new((dfa, cache))))
    }

    fn backtracking(pattern: &str) -> Result<Self, Unchecked> {
        fancy_regex::Expr::parse_tree(pattern).map_err(|_| Unchecked::Syntax)?;
        let built = fancy_regex::RegexBuilder::new(pattern)
            .backtrack_limit(BACKTRACKS_MAX)
            .delegate_size_limit(PART_BYTES_MAX)
            .delegate_dfa_size_limit(CACHE_BYTES)
            .delegate_dfa_skip_cache_capacity_check(false)
            .build();
        let regex = built.map_err(|_| Unchecked::TooLarge)?;
        Ok(Self::Backtracking(Box::new(regex)))
    }

    pub(super) fn cost(&self, text: &str) -> usize {
        match self {
            Self::Counted(_) | Self::Linear(_) => 1 + text.len() / 4,
            // Each backtrack may scan the rest of the string.
            Self::Backtracking(_) => 100 + text.len() * (1 + text.len().min(BACKTRACKS_MAX) / 256),
        }
    }

    /// The most states that a match may visit for each byte.
    pub(super) fn weight(&self) -> usize {
        match self {
            Self::Counted(_) => 1,
            Self::Linear(linear) => linear.0.get_nfa().states().len().min(POSITIONS_MAX),
            Self::Backtracking(_) => POSITIONS_MAX,
        }
    }

    pub(super) fn matches(&self, text: &str) -> Result<bool, Unchecked> {
        match self {
            Self::Counted(class) => Ok(class.is_match(text)),
            Self::Linear(linear) => {
                let (dfa, cache) = &**linear;
                let input = Input::new(text).earliest(true);
                // A check on another thread does not wait for this cache.
                let found = match cache.try_lock() {
                    Ok(mut cache) => dfa.try_search_fwd(&mut cache, &input),
                    Err(_) => dfa.try_search_fwd(&mut dfa.create_cache(), &input),
                };
                Ok(found.map_err(|_| Unchecked::TooLarge)?.is_some())
            }
            Self::Backtracking(regex) => regex.is_match(text).map_err(|_| Unchecked::Backtracks),
        }
    }
}

/// An overdrawn budget is empty, so that no later pattern is compiled.
fn spend(bytes_left: &mut usize, bytes: usize) -> Result<(), Unchecked> {
    let rest = bytes_left.checked_sub(bytes);
    *bytes_left = rest.unwrap_or(0);
    rest.map(drop).ok_or(Unchecked::OverBudget)
}

/// The parser bounds the depth of the tree.
fn positions(tree: &Hir) -> usize {
    match tree.kind() {
        HirKind::Literal(literal) => literal.0.len(),
        HirKind::Repetition(repeated) => {
            let count = repeated.max.unwrap_or(repeated.min).max(1);
            positions(&repeated.sub).saturating_mul(count as usize)
        }
        HirKind::Capture(group) => positions(&group.sub),
        HirKind::Concat(parts) => parts.iter().map(positions).fold(0, usize::saturating_add),
        // A list of words is compiled into a tree, of which a match follows one branch.
        HirKind::Alternation(parts) if tree.properties().is_alternation_literal() => {
            parts.iter().map(positions).max().unwrap_or(0)
        }
        HirKind::Alternation(parts) => parts.iter().map(positions).fold(0, usize::saturating_add),
        HirKind::Empty | HirKind::Class(_) | HirKind::Look(_) => 1,
    }
}
