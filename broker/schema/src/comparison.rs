//! The result of a comparison, and the bound on its work.

use std::fmt;

/// Steps of one comparison.
const STEPS_MAX: usize = 2_000_000;
/// Types within each other that a comparison follows, through named types and `$ref` too.
const DEPTH_MAX: usize = 128;
const TOO_COMPLEX: &str = "TOO_COMPLEX";

/// The reason why a reader cannot read all data of a writer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// Innermost first.
    path: Vec<String>,
    pub rule: &'static str,
    pub detail: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The new schema is the reader.
    Backward,
    /// The earlier schema is the reader.
    Forward,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    pub direction: Direction,
    pub difference: Difference,
}

impl Difference {
    pub(crate) fn new(rule: &'static str, detail: impl AsRef<str>) -> Self {
        Self {
            path: Vec::new(),
            rule,
            detail: crate::excerpt(detail.as_ref()),
        }
    }

    /// The same difference, seen from the parent of `segment`.
    pub(crate) fn at(mut self, segment: impl AsRef<str>) -> Self {
        self.path.push(crate::excerpt(segment.as_ref()));
        self
    }

    pub(crate) fn going(self, direction: Direction) -> Incompatibility {
        Incompatibility {
            direction,
            difference: self,
        }
    }

    /// Such a difference ends the whole comparison, also where an alternative remains.
    pub(crate) fn is_too_complex(&self) -> bool {
        self.rule == TOO_COMPLEX
    }

    /// The names of the fields from the root, each after a slash.
    pub fn path(&self) -> String {
        let segments: Vec<&str> = self.path.iter().rev().map(String::as_str).collect();
        crate::excerpt(&format!("/{}", segments.join("/")))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}: {}", self.rule, self.path(), self.detail)
    }
}

impl Incompatibility {
    /// One sentence. `earlier` names the earlier schema, as in "version 3".
    pub fn describe(&self, earlier: &str) -> String {
        let difference = &self.difference;
        match self.direction {
            Direction::Backward => format!(
                "the new schema (reader) cannot read data of {earlier} (writer): {difference}"
            ),
            Direction::Forward => format!(
                "{earlier} (reader) cannot read data of the new schema (writer): {difference}"
            ),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Budget {
    steps: usize,
}

impl Budget {
    /// Counts `steps` at this depth.
    pub(crate) fn spend(&mut self, steps: usize, depth: usize) -> Result<(), Difference> {
        self.steps = self.steps.saturating_add(steps);
        if self.steps > STEPS_MAX || depth > DEPTH_MAX {
            return Err(Difference::new(
                TOO_COMPLEX,
                format!(
                    "the comparison takes more than {STEPS_MAX} steps or {DEPTH_MAX} levels; simplify the schema, or set the compatibility NONE"
                ),
            ));
        }
        Ok(())
    }
}

/// Whether an attempt at one of several alternatives has succeeded.
pub(crate) fn succeeded(attempt: Result<(), Difference>) -> Result<bool, Difference> {
    match attempt {
        Err(difference) if difference.is_too_complex() => Err(difference),
        attempt => Ok(attempt.is_ok()),
    }
}
