//! Proves that every value of the writer passes the reader.

use std::collections::BTreeSet;

use model::schema::Policy;
use serde_json::Value;

use super::Schema;
use super::equal::is_equal;
use super::evaluate::{Evaluation, Verdict};
use super::rule::{self, Bound, Id, Rule, Types};
use crate::Difference;
use crate::comparison::{Budget, succeeded};

pub(super) struct Comparison<'a> {
    pub(super) reader: &'a Schema,
    pub(super) writer: &'a Schema,
    pub(super) policy: Policy,
    pub(super) budget: Budget,
    /// Pairs that are proved, or are being proved. The second case ends a recursion.
    assumed: BTreeSet<(Id, Written)>,
    /// `assumed` in the order of insertion. A pair that fails takes back all that was concluded from it.
    trail: Vec<(Id, Written)>,
}

/// The writer's values have one of these types and pass all these rules. No rule is an `All` or a `Types`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Written {
    pub(super) types: Types,
    pub(super) rules: BTreeSet<Id>,
}

pub(super) fn reads(reader: &Schema, writer: &Schema, policy: Policy) -> Result<(), Difference> {
    let mut comparison = Comparison {
        reader,
        writer,
        policy,
        budget: Budget::default(),
        assumed: BTreeSet::new(),
        trail: Vec::new(),
    };
    comparison.member(reader.root, &[writer.root], 0)
}

impl Written {
    pub(super) fn of(
        schema: &Schema,
        rules: &[Id],
        budget: &mut Budget,
    ) -> Result<Self, Difference> {
        let anything = Self {
            types: Types::ALL,
            rules: BTreeSet::new(),
        };
        anything.and(schema, rules, budget)
    }

    fn and(
        mut self,
        schema: &Schema,
        rules: &[Id],
        budget: &mut Budget,
    ) -> Result<Self, Difference> {
        let mut open = rules.to_vec();
        budget.spend(self.rules.len(), 0)?;
        while let Some(id) = open.pop() {
            budget.spend(1, 0)?;
            match schema.rule(id) {
                Rule::All(parts) => open.extend(parts),
                Rule::Types(types) => self.types = self.types.and(*types),
                _ => drop(self.rules.insert(id)),
            }
        }
        Ok(self)
    }
}

impl<'a> Comparison<'a> {
    /// For the root, a property or an item.
    pub(super) fn member(
        &mut self,
        wanted: Id,
        rules: &[Id],
        depth: usize,
    ) -> Result<(), Difference> {
        let written = Written::of(self.writer, rules, &mut self.budget)?;
        let pair = (wanted, written.clone());
        if !self.assumed.insert(pair.clone()) {
            return Ok(());
        }
        let before = self.trail.len();
        self.trail.push(pair);
        let result = self.accepts(wanted, &written, depth + 1);
        if result.is_err() {
            for pair in self.trail.drain(before..) {
                self.assumed.remove(&pair);
            }
        }
        result
    }

    pub(super) fn rules(&self, written: &Written) -> Vec<&'a Rule> {
        written
            .rules
            .iter()
            .map(|id| self.writer.rule(*id))
            .collect()
    }

    pub(super) fn weight(&self, written: &Written) -> usize {
        written.rules.iter().map(|id| self.writer.weight(*id)).sum()
    }

    fn accepts(&mut self, wanted: Id, written: &Written, depth: usize) -> Result<(), Difference> {
        self.budget
            .spend(self.reader.weight(wanted) + self.weight(written), depth)?;
        let rule = self.reader.rule(wanted);
        if !written.types.meets(rule.concerns()) {
            return Ok(());
        }
        if let Rule::All(parts) = rule {
            let mut open: Vec<Id> = parts.iter().rev().copied().collect();
            while let Some(part) = open.pop() {
                self.budget.spend(1, depth)?;
                match self.reader.rule(part) {
                    Rule::All(parts) => open.extend(parts.iter().rev()),
                    _ => self.accepts(part, written, depth)?,
                }
            }
            return Ok(());
        }
        for id in &written.rules {
            if is_equal(self.reader, self.writer, (wanted, *id), &mut self.budget)? {
                return Ok(());
            }
        }
        if let Some(values) = self.values(written)? {
            return values
                .into_iter()
                .try_for_each(|value| self.accepts_value(wanted, value));
        }
        let direct = self.implied(wanted, written, depth);
        if succeeded(direct.clone())? {
            return Ok(());
        }
        match self.cases(written)? {
            Some(cases) => cases
                .iter()
                .try_for_each(|case| self.accepts(wanted, case, depth + 1)),
            None => direct,
        }
    }

    /// Every value that the writer may send, if it has an `enum` or a `const`.
    pub(super) fn values(
        &mut self,
        written: &Written,
    ) -> Result<Option<Vec<&'a Value>>, Difference> {
        let listed = self.rules(written).into_iter().find_map(|rule| match rule {
            Rule::Values(values) => Some(values),
            _ => None,
        });
        let Some(listed) = listed else {
            return Ok(None);
        };
        let is_other = |id: &&Id| !matches!(self.writer.rule(**id), Rule::Values(values) if std::ptr::eq(values, listed));
        let others: Vec<Id> = written.rules.iter().filter(is_other).copied().collect();
        self.budget.spend(listed.len(), 0)?;
        let mut evaluation = Evaluation {
            schema: self.writer,
            budget: &mut self.budget,
        };
        let mut values = Vec::new();
        for value in listed
            .iter()
            .filter(|value| written.types.meets(Types::of(value)))
        {
            if evaluation.of(others.iter().map(|id| (*id, value)), 0)? != Verdict::Fails {
                values.push(value);
            }
        }
        Ok(Some(values))
    }

    pub(super) fn verdict(&mut self, wanted: Id, value: &Value) -> Result<Verdict, Difference> {
        let mut evaluation = Evaluation {
            schema: self.reader,
            budget: &mut self.budget,
        };
        evaluation.of([(wanted, value)], 0)
    }

    fn accepts_value(&mut self, wanted: Id, value: &Value) -> Result<(), Difference> {
        match self.verdict(wanted, value)? {
            Verdict::Passes => Ok(()),
            _ => Err(Difference::new(
                "ENUM_NARROWED",
                format!("the writer may send {value}, and the reader may refuse it"),
            )),
        }
    }

    /// One case for each branch of the writer's first `anyOf` or `oneOf`.
    pub(super) fn cases(&mut self, written: &Written) -> Result<Option<Vec<Written>>, Difference> {
        let is_choice = |id: &&Id| matches!(self.writer.rule(**id), Rule::Any(_) | Rule::One(_));
        let Some(choice) = written.rules.iter().find(is_choice) else {
            return Ok(None);
        };
        let mut rest = written.clone();
        rest.rules.remove(choice);
        let rule = self.writer.rule(*choice);
        let mut cases = Vec::new();
        for (index, branch) in rule.operands().into_iter().enumerate() {
            let mut rules = vec![branch];
            if let Rule::One(branches) = rule {
                let others = branches
                    .iter()
                    .enumerate()
                    .filter(|(other, _)| *other != index);
                rules.extend(others.map(|(_, (_, negation))| negation));
            }
            cases.push(rest.clone().and(self.writer, &rules, &mut self.budget)?);
        }
        Ok(Some(cases))
    }

    /// Whether the rule `wanted` follows from the writer's rules as they stand, without a look into their branches.
    fn implied(&mut self, wanted: Id, written: &Written, depth: usize) -> Result<(), Difference> {
        let (rule, known) = (self.reader.rule(wanted), self.rules(written));
        let (is_implied, name, detail) = match rule {
            Rule::All(_) => return Ok(()),
            Rule::Any(_) | Rule::One(_) => return self.one_branch(rule, written, depth),
            Rule::Properties(properties) => return self.properties(properties, &known, depth),
            Rule::Items { first, rest } => return self.items(first, *rest, &known, depth),
            Rule::Required(names) => return self.required(wanted, names, &known),
            Rule::Types(types) => {
                let lost = written.types.without(*types);
                (
                    lost == Types::NONE,
                    "TYPE_NARROWED",
                    format!("the writer may send {lost}"),
                )
            }
            Rule::Not(refused) => {
                let is_disjoint = self.is_disjoint(*refused, written, depth + 1)?;
                (
                    is_disjoint,
                    "NOT_EXTENDED",
                    "the writer may send what `not` refuses".to_owned(),
                )
            }
            Rule::Values(_) => (
                false,
                "ENUM_ADDED",
                "only the reader lists its values".to_owned(),
            ),
            Rule::Bound(bound) => {
                let detail = format!(
                    "the writer may go past the reader's {} of {}",
                    bound.keyword, bound.limit
                );
                (is_bounded(bound, &known), "BOUND_NARROWED", detail)
            }
            Rule::MultipleOf(of) => {
                let is_whole =
                    !written.types.meets(Types::FRACTION) && rule::is_multiple(&1.into(), of);
                let is_kept = |rule: &&Rule| matches!(rule, Rule::MultipleOf(step) if rule::is_multiple(step, of));
                (
                    is_whole || known.iter().any(is_kept),
                    "MULTIPLE_OF_CHANGED",
                    format!("only the reader asks for a multiple of {of}"),
                )
            }
            Rule::Pattern(pattern) => (
                false,
                "PATTERN_CHANGED",
                format!("only the reader asks for '{}'", pattern.text),
            ),
            Rule::Unique => (
                false,
                "UNIQUE_ITEMS_ADDED",
                "only the reader asks for unique items".to_owned(),
            ),
            Rule::Opaque { keyword, .. } => (
                false,
                "KEYWORD_CHANGED",
                format!("'{keyword}' differs, and cannot be compared"),
            ),
        };
        if is_implied {
            Ok(())
        } else {
            Err(Difference::new(name, detail))
        }
    }

    /// Each type of the writer may go to another branch.
    fn one_branch(
        &mut self,
        rule: &Rule,
        written: &Written,
        depth: usize,
    ) -> Result<(), Difference> {
        let branches = rule.operands();
        for types in written.types.each() {
            let written = Written {
                types,
                ..written.clone()
            };
            let taker = self.taker(&branches, &written, depth + 1)?;
            if matches!(rule, Rule::Any(_)) || self.policy == Policy::Lenient {
                continue;
            }
            for (index, other) in branches.iter().enumerate() {
                if index != taker && !self.is_disjoint(*other, &written, depth + 1)? {
                    let detail = format!(
                        "a value may pass the branches {taker} and {index} of the reader's oneOf; give them a required property with a const, or set compatibilityPolicy to LENIENT (Lenient in a manifest)"
                    );
                    return Err(Difference::new("ONE_OF_OVERLAPS", detail));
                }
            }
        }
        Ok(())
    }

    /// The index of a branch that accepts every value.
    fn taker(
        &mut self,
        branches: &[Id],
        written: &Written,
        depth: usize,
    ) -> Result<usize, Difference> {
        let mut nearest = None;
        for (index, branch) in branches.iter().enumerate() {
            let attempt = self.accepts(*branch, written, depth);
            if succeeded(attempt.clone())? {
                return Ok(index);
            }
            if nearest.is_none() && !self.is_disjoint(*branch, written, depth)? {
                nearest = attempt.err();
            }
        }
        let detail = format!(
            "no branch of the reader accepts the writer's {}",
            written.types
        );
        Err(nearest.unwrap_or_else(|| Difference::new("BRANCH_REMOVED", detail)))
    }
}

fn is_bounded(bound: &Bound, known: &[&Rule]) -> bool {
    // No length is below zero.
    let is_empty = bound.of != Types::NUMBER && bound.side.is_gt() && bound.allows(&0.into());
    is_empty
        || known
            .iter()
            .any(|rule| matches!(rule, Rule::Bound(own) if own.implies(bound)))
}
