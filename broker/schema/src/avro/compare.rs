//! Avro's schema resolution, with the verdicts and rule names of Java's `SchemaCompatibility`.

use std::collections::{BTreeMap, BTreeSet};

use super::{Field, Id, Kind, Node, Primitive, Schema, alias_in, split};
use crate::Difference;
use crate::comparison::{Budget, succeeded};

struct Comparison<'a> {
    reader: &'a Schema,
    writer: &'a Schema,
    /// Pairs of records that are compatible, or are being compared. The second case ends a recursion.
    assumed: BTreeSet<(Id, Id)>,
    /// `assumed` in the order of insertion. A pair that fails takes back all that was concluded from it.
    trail: Vec<(Id, Id)>,
    budget: Budget,
}

pub(super) fn reads(reader: &Schema, writer: &Schema) -> Result<(), Difference> {
    let mut comparison = Comparison {
        reader,
        writer,
        assumed: BTreeSet::new(),
        trail: Vec::new(),
        budget: Budget::default(),
    };
    comparison.types(reader.root, writer.root, 0)
}

impl Comparison<'_> {
    fn types(&mut self, reader_id: Id, writer_id: Id, depth: usize) -> Result<(), Difference> {
        self.budget.spend(1, depth)?;
        let (reader, writer) = (self.reader.node(reader_id), self.writer.node(writer_id));
        match (&reader.kind, &writer.kind) {
            (_, Kind::Union(branches)) => branches
                .iter()
                .try_for_each(|branch| self.types(reader_id, *branch, depth)),
            (Kind::Union(branches), _) => self.any_branch(branches, writer_id, depth),
            (Kind::Primitive(to), Kind::Primitive(from)) if is_promotable(*from, *to) => Ok(()),
            (Kind::Array(to), Kind::Array(from)) => self
                .types(*to, *from, depth + 1)
                .map_err(|found| found.at("items")),
            (Kind::Map(to), Kind::Map(from)) => self
                .types(*to, *from, depth + 1)
                .map_err(|found| found.at("values")),
            (Kind::Fixed(_), Kind::Fixed(_))
            | (Kind::Enum { .. }, Kind::Enum { .. })
            | (Kind::Record { .. }, Kind::Record { .. })
                if !has_name_of(reader, writer) =>
            {
                Err(Difference::new(
                    "NAME_MISMATCH",
                    format!(
                        "the writer's '{}' is '{}' in the reader; add an alias",
                        writer.label(),
                        reader.label()
                    ),
                ))
            }
            (Kind::Fixed(to), Kind::Fixed(from)) if to == from => Ok(()),
            (Kind::Fixed(to), Kind::Fixed(from)) => Err(Difference::new(
                "FIXED_SIZE_MISMATCH",
                format!("the writer has {from} bytes and the reader {to}"),
            )),
            (
                Kind::Enum {
                    default: Some(_), ..
                },
                Kind::Enum { .. },
            ) => Ok(()),
            (Kind::Enum { symbols: known, .. }, Kind::Enum { symbols, .. }) => {
                self.symbols(known, symbols)
            }
            (Kind::Record { fields: wanted, .. }, Kind::Record { fields, .. }) => {
                self.records((reader_id, writer_id), wanted, fields, depth + 1)
            }
            _ => Err(Difference::new(
                "TYPE_MISMATCH",
                format!(
                    "the writer's {} cannot be read as {}",
                    writer.label(),
                    reader.label()
                ),
            )),
        }
    }

    fn any_branch(
        &mut self,
        branches: &[Id],
        writer_id: Id,
        depth: usize,
    ) -> Result<(), Difference> {
        let writer = self.writer.node(writer_id);
        let mut nearest = None;
        for branch in branches {
            let attempt = self.types(*branch, writer_id, depth);
            let reader = self.reader.node(*branch);
            if reader.kind.keyword() == writer.kind.keyword() && has_name_of(reader, writer) {
                nearest = attempt.clone().err();
            }
            if succeeded(attempt)? {
                return Ok(());
            }
        }
        Err(nearest.unwrap_or_else(|| {
            Difference::new(
                "MISSING_UNION_BRANCH",
                format!(
                    "the reader's union has no branch for the writer's {}",
                    writer.label()
                ),
            )
        }))
    }

    fn symbols(&mut self, known: &[String], written: &[String]) -> Result<(), Difference> {
        self.budget.spend(known.len() + written.len(), 0)?;
        let known: BTreeSet<&String> = known.iter().collect();
        match written.iter().find(|symbol| !known.contains(symbol)) {
            Some(symbol) => Err(Difference::new(
                "MISSING_ENUM_SYMBOLS",
                format!("the reader lacks the symbol '{symbol}' and has no default"),
            )),
            None => Ok(()),
        }
    }

    fn records(
        &mut self,
        pair: (Id, Id),
        wanted: &[Field],
        written: &[Field],
        depth: usize,
    ) -> Result<(), Difference> {
        if !self.assumed.insert(pair) {
            return Ok(());
        }
        let before = self.trail.len();
        self.trail.push(pair);
        self.budget.spend(wanted.len() + written.len(), depth)?;
        let written: BTreeMap<&String, Id> = written
            .iter()
            .map(|field| (&field.name, field.of))
            .collect();
        let mut wanted = wanted.iter();
        let result = wanted.try_for_each(|field| {
            self.field(field, &written, depth)
                .map_err(|found| found.at(&field.name))
        });
        if result.is_err() {
            for pair in self.trail.drain(before..) {
                self.assumed.remove(&pair);
            }
        }
        result
    }

    fn field(
        &mut self,
        wanted: &Field,
        written: &BTreeMap<&String, Id>,
        depth: usize,
    ) -> Result<(), Difference> {
        self.budget.spend(wanted.aliases.len(), depth)?;
        let aliases = wanted.aliases.iter().filter(|alias| **alias != wanted.name);
        let mut matches = aliases
            .chain([&wanted.name])
            .filter_map(|name| written.get(name));
        match (matches.next(), matches.next()) {
            (Some(of), None) => self.types(wanted.of, *of, depth),
            (Some(_), Some(_)) => Err(Difference::new(
                "AMBIGUOUS_FIELD",
                "the field's name and aliases match several fields of the writer",
            )),
            (None, _) if wanted.default.is_some() => Ok(()),
            (None, _) => Err(Difference::new(
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                "the writer lacks this field, and the reader has no default for it",
            )),
        }
    }
}

/// The namespace does not count, except in an alias.
fn has_name_of(reader: &Node, writer: &Node) -> bool {
    let is_alias = reader.name.as_ref().is_some_and(|name| {
        name.aliases
            .contains(&alias_in(writer.label(), split(&name.full).0))
    });
    is_alias || split(reader.label()).1 == split(writer.label()).1
}

fn is_promotable(from: Primitive, to: Primitive) -> bool {
    use Primitive::{Bytes, Double, Float, Int, Long, String};
    from == to
        || matches!(
            (from, to),
            (Int, Long | Float | Double)
                | (Long, Float | Double)
                | (Float, Double)
                | (Bytes, String)
                | (String, Bytes)
        )
}
