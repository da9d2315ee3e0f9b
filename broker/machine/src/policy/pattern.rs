//! The regular expressions of policies, permissions and listings.
//!
//! RabbitMQ's dialect is PCRE, see [`pcre`]. This file has the dialect of the patterns that were stored below level 10.
//! There the `regex` crate matches every pattern that it accepts, in linear time. It refuses look-around, which RabbitMQ's
//! users write for "all but" (`^(?!amq\.).*`). Only those patterns go to the backtracking engine of `fancy-regex`.
//!
//! The metadata machine matches policies, so all brokers must get the same result. The bound on a match is therefore
//! a count of steps, never a time. A change of the constants here, or of the way the engine counts, needs a new
//! level. A test holds the exact name length at which one pattern reaches the bound.

mod pcre;
mod source;
#[cfg(test)]
mod tests;

use fancy_regex::Expr;

pub use source::{PCRE_LEVEL, Source};

/// Bytes that a compiled pattern may take: patterns come from clients.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// The `regex` crate applies its size limit only after it has parsed a text, and a parsed Unicode class takes kilobytes.
const TEXT_BYTES_MAX: usize = 256 << 10;
const UNICODE_CLASSES_MAX: usize = 1_024;

/// Bytes of the text of a pattern with look-around.
const LOOK_AROUND_BYTES_MAX: usize = 4_096;

/// Largest [`size`] of a pattern with look-around.
const SIZE_MAX: usize = 1_000;

/// Steps of one match. The engine counts only backtracks, and may run through the whole pattern between two of them,
/// so a backtrack is charged the [`size`] of the pattern.
const STEPS_MAX: usize = 1_000_000;

/// A compiled pattern. It matches anywhere in a name.
#[derive(Debug)]
pub struct Pattern(Engine);

#[derive(Debug)]
enum Engine {
    Linear(regex::Regex),
    Backtracking(Box<fancy_regex::Regex>),
    Pcre(pcre::Regex),
}

/// A match that was given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the pattern needs more than {STEPS_MAX} steps for one name; simplify its repetitions")]
pub struct TooManySteps;

impl Pattern {
    /// Reads `text` as PCRE. A text that only the earlier dialect takes is read in that one.
    ///
    /// # Errors
    /// The text says what is wrong with the pattern.
    pub fn new(text: &str) -> Result<Self, String> {
        match pcre::Regex::new(text) {
            Ok(regex) => Ok(Self(Engine::Pcre(regex))),
            Err(why) => Self::before_pcre(text).map_err(|_| why),
        }
    }

    fn before_pcre(text: &str) -> Result<Self, String> {
        let words = text.matches(r"\w").count() + text.matches(r"\W").count();
        if text.len() > TEXT_BYTES_MAX || words + large_classes(text) > UNICODE_CLASSES_MAX {
            return Err("the pattern is too large; use a shorter one".to_owned());
        }
        let linear = regex::RegexBuilder::new(text)
            .size_limit(COMPILED_BYTES_MAX)
            .dfa_size_limit(COMPILED_BYTES_MAX)
            .build();
        match linear {
            Ok(regex) => Ok(Self(Engine::Linear(regex))),
            Err(_) if has_look_around_syntax(text) => {
                backtracking(text).map(|regex| Self(Engine::Backtracking(Box::new(regex))))
            }
            Err(error) => Err(error.to_string()),
        }
    }

    /// # Errors
    /// The match has reached the bound on steps.
    pub fn matches(&self, name: &str) -> Result<bool, TooManySteps> {
        match &self.0 {
            Engine::Linear(regex) => Ok(regex.is_match(name)),
            Engine::Backtracking(regex) => regex.is_match(name).map_err(|_| TooManySteps),
            Engine::Pcre(regex) => regex.matches(name),
        }
    }
}

/// Whether `text` is a valid pattern with look-around. Builds before level 9 match no name with such a pattern.
pub fn looks_around(text: &str) -> bool {
    has_look_around_syntax(text)
        && matches!(
            Pattern::before_pcre(text),
            Ok(Pattern(Engine::Backtracking(_)))
        )
}

/// Whether `text` is a valid pattern in PCRE only. Builds before level 10 match no name with such a pattern.
pub fn needs_pcre(text: &str) -> bool {
    Pattern::before_pcre(text).is_err() && pcre::Regex::new(text).is_ok()
}

/// An upper bound on the classes that the `regex` crate expands to kilobytes: Unicode properties, and all classes that ignore case.
pub fn large_classes(text: &str) -> usize {
    let ignores_case = text.split("(?").skip(1).any(|rest| {
        let mut flags = rest.chars().take_while(char::is_ascii_alphabetic);
        flags.any(|flag| flag == 'i')
    });
    let folded = if ignores_case {
        text.matches('[').count()
    } else {
        0
    };
    text.matches(r"\p").count() + text.matches(r"\P").count() + folded
}

/// Also true where the characters are escaped or in a class.
fn has_look_around_syntax(text: &str) -> bool {
    let openings = ["(?=", "(?!", "(?<=", "(?<!"];
    openings.iter().any(|opening| text.contains(opening))
}

fn backtracking(text: &str) -> Result<fancy_regex::Regex, String> {
    if text.len() > LOOK_AROUND_BYTES_MAX {
        return Err(format!(
            "a pattern with look-around may have {LOOK_AROUND_BYTES_MAX} bytes, and this one has {}",
            text.len()
        ));
    }
    let tree = Expr::parse_tree(text).map_err(|error| error.to_string())?;
    if !tree.expr.has_descendant_or_self(is_look_around) {
        return Err("the pattern is invalid or too large".to_owned());
    }
    let size = size(&tree.expr)?;
    if size > SIZE_MAX {
        return Err(format!(
            "a pattern with look-around may have {SIZE_MAX} elements, with repetitions such as {{10}} multiplied out; \
             use smaller counts, or * and +"
        ));
    }
    fancy_regex::RegexBuilder::new(text)
        .backtrack_limit(STEPS_MAX / size.max(1))
        .delegate_size_limit(COMPILED_BYTES_MAX)
        .delegate_dfa_size_limit(COMPILED_BYTES_MAX)
        .delegate_dfa_skip_cache_capacity_check(false)
        .build()
        .map_err(|error| error.to_string())
}

/// Elements of a pattern, with counted repetitions multiplied out. Literal text is free: the name bounds its cost.
///
/// # Errors
/// Constructs whose work the count of backtracks does not bound.
fn size(expr: &Expr) -> Result<usize, &'static str> {
    let copies = match expr {
        Expr::Literal { .. } => return Ok(0),
        Expr::Repeat { lo, hi, .. } if *hi == usize::MAX => (*lo).max(1),
        Expr::Repeat { lo, hi, .. } => (*lo).max(*hi).max(1),
        // A look-around that succeeds drops its pending backtracks, so the loop inside would never be counted.
        Expr::LookAround(body, _) if body.has_descendant_or_self(repeats_look_around) => {
            return Err("a look-around may not contain a repeated look-around");
        }
        Expr::LookAround(..)
        | Expr::Empty
        | Expr::Any { .. }
        | Expr::Assertion(_)
        | Expr::Delegate { .. }
        | Expr::Concat(_)
        | Expr::Alt(_)
        | Expr::Group(_) => 1,
        _ => {
            return Err(
                "backreferences, atomic groups, possessive repetitions, conditions and recursion are not supported",
            );
        }
    };
    let mut own: usize = match expr {
        Expr::Alt(branches) => branches.len(),
        _ => 1,
    };
    for child in expr.children_iter() {
        own = own.saturating_add(size(child)?);
    }
    Ok(own.saturating_mul(copies))
}

fn is_look_around(expr: &Expr) -> bool {
    matches!(expr, Expr::LookAround(..))
}

fn repeats_look_around(expr: &Expr) -> bool {
    matches!(expr, Expr::Repeat { hi, .. } if *hi > 1) && expr.has_descendant(is_look_around)
}
