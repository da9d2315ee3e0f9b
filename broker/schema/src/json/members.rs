//! The part of a comparison that concerns the properties of objects and the items of arrays.

use std::collections::BTreeSet;

use model::schema::Policy;

use super::compare::{Comparison, Written};
use super::compile::TRUE;
use super::evaluate::rules_for;
use super::rule::{Id, Properties, Rule, Types};
use crate::Difference;
use crate::comparison::succeeded;

const USE_LENIENT: &str =
    "set compatibilityPolicy to LENIENT (Lenient in a manifest) to allow this";

impl Comparison<'_> {
    /// As in Confluent's registry, the reader is expected to fill in a default.
    pub(super) fn required(
        &mut self,
        wanted: Id,
        names: &BTreeSet<String>,
        known: &[&Rule],
    ) -> Result<(), Difference> {
        self.budget.spend(names.len() * known.len(), 0)?;
        let defaults = self.reader.defaults.get(&wanted);
        let has_default = |name: &String| defaults.is_some_and(|names| names.contains(name));
        match names
            .iter()
            .find(|name| !is_required(name, known) && !has_default(name))
        {
            Some(name) => Err(Difference::new(
                "REQUIRED_PROPERTY_ADDED",
                "only the reader requires this property; give it a default, or make it optional",
            )
            .at(name)),
            None => Ok(()),
        }
    }

    pub(super) fn properties(
        &mut self,
        wanted: &Properties,
        known: &[&Rule],
        depth: usize,
    ) -> Result<(), Difference> {
        let sets: Vec<&Properties> = property_sets(known).collect();
        let named = sets.iter().flat_map(|set| set.named.keys());
        let names: BTreeSet<&String> = named.chain(wanted.named.keys()).collect();
        self.budget.spend(names.len() * known.len(), depth)?;
        for name in names {
            self.property(name, wanted, known, depth)
                .map_err(|found| found.at(name))?;
        }
        // Any one of the writer's sets bounds the properties that have no name on either side.
        let mut result = Ok(());
        for set in &sets {
            result = self.unnamed(wanted, Some(set), depth);
            if succeeded(result.clone())? {
                break;
            }
        }
        if sets.is_empty() {
            self.unnamed(wanted, None, depth)
        } else {
            result
        }
    }

    fn property(
        &mut self,
        name: &str,
        wanted: &Properties,
        known: &[&Rule],
        depth: usize,
    ) -> Result<(), Difference> {
        let is_written = property_sets(known).any(|set| set.named.contains_key(name));
        let is_optional = !is_required(name, known);
        let is_added = !is_written && is_optional;
        let Some(rules) = rules_for(wanted, name, &mut self.budget)? else {
            return Err(Difference::new(
                "KEYWORD_CHANGED",
                "a pattern of 'patternProperties' cannot be evaluated",
            ));
        };
        let is_removed =
            is_optional && !wanted.named.contains_key(name) && self.is_false(&rules)?;
        let written = self.written_property(name, known)?;
        let is_open = is_added && self.is_anything(&written)?;
        if self.policy == Policy::Lenient && (is_open || is_removed) {
            return Ok(());
        }
        let result = rules
            .iter()
            .try_for_each(|rule| self.member(*rule, &written, depth));
        match succeeded(result.clone())? {
            false if is_open => Err(Difference::new(
                "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                format!(
                    "the writer's object is open, so it may send this property with any value; {USE_LENIENT}"
                ),
            )),
            false if is_removed => Err(Difference::new(
                "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                format!("the reader's object is closed and lacks this property; {USE_LENIENT}"),
            )),
            _ => result,
        }
    }

    /// The rules that the writer's property `name` passes. A set whose patterns cannot be evaluated adds none.
    pub(super) fn written_property(
        &mut self,
        name: &str,
        known: &[&Rule],
    ) -> Result<Vec<Id>, Difference> {
        let mut rules = Vec::new();
        for set in property_sets(known) {
            rules.extend(rules_for(set, name, &mut self.budget)?.unwrap_or_default());
        }
        Ok(rules)
    }

    fn unnamed(
        &mut self,
        wanted: &Properties,
        set: Option<&Properties>,
        depth: usize,
    ) -> Result<(), Difference> {
        let patterns = set.map_or(&[][..], |set| &set.patterns);
        let others = set.map_or(TRUE, |set| set.others);
        self.budget
            .spend(wanted.patterns.len() * patterns.len(), depth)?;
        // The rule of the reader, and each rule that such a property may have passed at the writer.
        let mut pairs: Vec<(Id, Id)> = vec![(wanted.others, others)];
        let own = patterns
            .iter()
            .filter(|(pattern, _)| wanted.pattern(&pattern.text).is_none());
        pairs.extend(own.map(|(_, rule)| (wanted.others, *rule)));
        for (pattern, rule) in &wanted.patterns {
            match set.and_then(|set| set.pattern(&pattern.text)) {
                Some(written) => pairs.push((*rule, written)),
                None => pairs.extend(
                    patterns
                        .iter()
                        .map(|(_, written)| *written)
                        .chain([others])
                        .map(|written| (*rule, written)),
                ),
            }
        }
        for (rule, written) in pairs {
            let is_open = written == others && self.is_anything(&[written])?;
            if is_open && self.policy == Policy::Lenient {
                continue;
            }
            let result = self.member(rule, &[written], depth);
            if is_open && !succeeded(result.clone())? {
                let detail = format!(
                    "the writer's object is open, and the reader restricts other properties; {USE_LENIENT}"
                );
                return Err(Difference::new("ADDITIONAL_PROPERTIES_NARROWED", detail));
            }
            result.map_err(|found| found.at("*"))?;
        }
        Ok(())
    }

    pub(super) fn items(
        &mut self,
        first: &[Id],
        rest: Id,
        known: &[&Rule],
        depth: usize,
    ) -> Result<(), Difference> {
        let lists = known.iter().filter_map(|rule| match rule {
            Rule::Items { first, rest } => Some((first, rest)),
            _ => None,
        });
        let listed = lists
            .clone()
            .map(|(first, _)| first.len())
            .fold(first.len(), usize::max);
        for index in 0..=listed {
            let written: Vec<Id> = lists
                .clone()
                .map(|(first, rest)| *first.get(index).unwrap_or(rest))
                .collect();
            let result = self.member(*first.get(index).unwrap_or(&rest), &written, depth);
            result.map_err(|found| {
                if index == listed {
                    found.at("items")
                } else {
                    found.at(index.to_string())
                }
            })?;
        }
        Ok(())
    }

    pub(super) fn is_false(&mut self, wanted: &[Id]) -> Result<bool, Difference> {
        Ok(Written::of(self.reader, wanted, &mut self.budget)?.types == Types::NONE)
    }

    fn is_anything(&mut self, written: &[Id]) -> Result<bool, Difference> {
        let written = Written::of(self.writer, written, &mut self.budget)?;
        Ok(written.types == Types::ALL && written.rules.is_empty())
    }
}

pub(super) fn property_sets<'r>(rules: &[&'r Rule]) -> impl Iterator<Item = &'r Properties> {
    rules.iter().filter_map(|rule| match rule {
        Rule::Properties(properties) => Some(properties),
        _ => None,
    })
}

pub(super) fn required_names<'r>(rules: &[&'r Rule]) -> impl Iterator<Item = &'r String> {
    let sets = rules.iter().filter_map(|rule| match rule {
        Rule::Required(names) => Some(names),
        _ => None,
    });
    sets.flatten()
}

fn is_required(name: &str, rules: &[&Rule]) -> bool {
    rules
        .iter()
        .any(|rule| matches!(rule, Rule::Required(names) if names.contains(name)))
}
