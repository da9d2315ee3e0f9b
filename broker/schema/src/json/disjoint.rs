//! Proves that no value of the writer passes a rule of the reader, as `not` and the other branches of a `oneOf` need.

use super::compare::{Comparison, Written};
use super::equal::is_equal;
use super::evaluate::{Verdict, rules_for};
use super::members::{property_sets, required_names};
use super::rule::{Id, Rule, Types};
use crate::Difference;

/// How many properties within each other are searched for one that tells two objects apart.
const LEVELS_MAX: usize = 3;

impl Comparison<'_> {
    pub(super) fn is_disjoint(
        &mut self,
        refused: Id,
        written: &Written,
        depth: usize,
    ) -> Result<bool, Difference> {
        self.budget.spend(1, depth)?;
        self.excludes(refused, written, 0)
    }

    fn excludes(
        &mut self,
        refused: Id,
        written: &Written,
        level: usize,
    ) -> Result<bool, Difference> {
        let wanted = Written::of(self.reader, &[refused], &mut self.budget)?;
        let weight: usize = wanted.rules.iter().map(|id| self.reader.weight(*id)).sum();
        self.budget.spend(weight + self.weight(written), 0)?;
        let common = wanted.types.and(written.types);
        if common == Types::NONE {
            return Ok(true);
        }
        if let Some(values) = self.values(written)? {
            for value in values {
                if self.verdict(refused, value)? != Verdict::Fails {
                    return Ok(false);
                }
            }
            return Ok(true);
        }
        let known = self.rules(written);

        for rule in &known {
            if let Rule::Not(excluded) = rule
                && is_equal(
                    self.reader,
                    self.writer,
                    (refused, *excluded),
                    &mut self.budget,
                )?
            {
                return Ok(true);
            }
        }
        let wanted: Vec<&Rule> = wanted
            .rules
            .iter()
            .map(|id| self.reader.rule(*id))
            .collect();
        Ok(common == Types::OBJECT
            && level < LEVELS_MAX
            && self.differ_in_a_property(&wanted, &known, level)?)
    }

    /// Whether one side requires a property for which the two sides share no value.
    fn differ_in_a_property(
        &mut self,
        wanted: &[&Rule],
        known: &[&Rule],
        level: usize,
    ) -> Result<bool, Difference> {
        for name in required_names(wanted).chain(required_names(known)) {
            self.budget.spend(wanted.len() + known.len(), 0)?;
            let written = self.written_property(name, known)?;
            let written = Written::of(self.writer, &written, &mut self.budget)?;
            if written.types == Types::NONE {
                return Ok(true);
            }
            for set in property_sets(wanted) {
                for rule in rules_for(set, name, &mut self.budget)?.unwrap_or_default() {
                    if self.excludes(rule, &written, level + 1)? {
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }
}
