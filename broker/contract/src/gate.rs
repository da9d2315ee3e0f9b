//! All checks of one topic, queue or exchange.

mod trial;

use std::sync::Arc;

use machine::metadata::contract::Contract;
use machine::metadata::image::{Image, Topic};
use machine::metadata::registry::{Registry, name};
use machine::routing::Routed;
use machine::routing::checks::{Checked, Depth};
use model::schema::Format;

pub use self::trial::Verdict;
use crate::fault::{Fault, IN_KEY, WRONG_SUBJECT};
use crate::frame::{self, Frame, SchemaId};
use crate::judge::Judge;
use crate::schemas::{self, Parsed};
use crate::{Checks, Parts, topic};

const LEVEL: i16 = 9;

pub struct Gate {
    kind: &'static str,
    name: Arc<str>,
    rules: Vec<Rule>,
    contracts: Vec<Arc<Contract>>,
}

pub(crate) struct Rule {
    pub(crate) side: Side,
    pub(crate) depth: Depth,
    pub(crate) subject: Subject,
    pub(crate) observes: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Key,
    Value,
}

pub(crate) enum Subject {
    Named(String),
    RecordName { prefix: String },
}

/// A gate at work on one batch or message.
pub struct Inspection<'a> {
    gate: &'a Gate,
    checks: &'a Checks,
    registry: &'a Registry,
    /// For each rule, the last id that passed, with its schema if the payload is checked.
    passed: [Option<(SchemaId, Option<Arc<Parsed>>)>; 2],
    /// The metadata may be behind, so a fault that depends on them is not counted.
    is_stale: bool,
}

impl Side {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }
}

impl Subject {
    pub(crate) fn named(subject: &str) -> Self {
        Self::Named(name::qualified("", subject))
    }
}

impl Gate {
    /// `None` for a topic without checks.
    pub fn of_topic(image: &Image, topic: &Topic) -> Option<Self> {
        let (rules, contracts) = (
            topic::rules(image, topic),
            image.contracts.by_topic.get(&*topic.name),
        );
        (!rules.is_empty() || contracts.is_some()).then(|| Self {
            kind: "topic",
            name: topic.name.clone(),
            rules,
            contracts: named(image, contracts.into_iter().flatten()),
        })
    }

    /// Of the exchanges, the queues and the topics of streams on a route.
    pub fn of_route<'a>(image: &'a Image, routed: &'a Routed) -> impl Iterator<Item = Self> + 'a {
        let own = routed
            .checked
            .iter()
            .map(|checked| Self::of(image, checked));
        let of_topics = routed
            .topics()
            .filter_map(|topic| Self::of_topic(image, image.topics.get(&topic)?));
        // Older builds stored these arguments and ignored them.
        own.chain(of_topics).filter(|_| image.level.0 >= LEVEL)
    }

    fn of(image: &Image, checked: &Checked) -> Self {
        let rule = checked.schema.as_ref().map(|check| Rule {
            side: Side::Value,
            depth: check.depth,
            subject: Subject::named(
                &check
                    .subject
                    .clone()
                    .unwrap_or_else(|| format!("{}-value", checked.name)),
            ),
            observes: check.observes,
        });
        Self {
            kind: checked.kind,
            name: checked.name.clone(),
            rules: Vec::from_iter(rule),
            contracts: named(image, &checked.contracts),
        }
    }

    /// Whether its work grows with the size of the records.
    pub fn reads_payloads(&self) -> bool {
        !self.contracts.is_empty() || self.rules.iter().any(|rule| rule.depth == Depth::Payload)
    }

    /// As in "topic 'orders'".
    pub fn describe(&self) -> String {
        format!("{} '{}'", self.kind, self.name)
    }

    pub fn inspect<'a>(
        &'a self,
        checks: &'a Checks,
        image: &'a Image,
        is_stale: bool,
    ) -> Inspection<'a> {
        Inspection {
            gate: self,
            checks,
            registry: &image.registry,
            passed: [None, None],
            is_stale,
        }
    }
}

fn named<'a>(image: &Image, names: impl IntoIterator<Item = &'a String>) -> Vec<Arc<Contract>> {
    names
        .into_iter()
        .filter_map(|name| image.contracts.by_name.get(name).cloned())
        .collect()
}

impl Inspection<'_> {
    /// Counts every fault. Returns the first one of a check that is enforced. A null value passes.
    #[inline]
    pub fn check(&mut self, parts: &Parts<'_>) -> Result<(), Fault> {
        let gate = self.gate;
        for (index, rule) in gate.rules.iter().enumerate() {
            if let Err(fault) = self.rule(index, rule, parts) {
                let detail = if rule.side == Side::Key {
                    format!("{IN_KEY}{}", fault.detail)
                } else {
                    fault.detail
                };
                self.fail(Fault { detail, ..fault }, rule.observes)?;
            }
        }
        for contract in gate.contracts.iter().filter(|_| parts.value.is_some()) {
            let judge = Judge {
                contract,
                checks: self.checks,
                registry: self.registry,
            };
            if let Some(fault) = judge.judge(parts).fault {
                self.fail(fault, contract.observe)?;
            }
        }
        Ok(())
    }

    #[cold]
    fn fail(&self, fault: Fault, observes: bool) -> Result<(), Fault> {
        if !(self.is_stale && fault.may_be_stale()) {
            self.checks
                .count(self.gate.kind, &self.gate.name, &fault.reason, observes);
        }
        if observes { Ok(()) } else { Err(fault) }
    }

    #[inline]
    fn rule(&mut self, index: usize, rule: &Rule, parts: &Parts<'_>) -> Result<(), Fault> {
        let (bytes, header) = match rule.side {
            Side::Key => (parts.key, frame::KEY_HEADER),
            Side::Value => (parts.value, frame::VALUE_HEADER),
        };
        let Some(bytes) = bytes else { return Ok(()) };
        let Some(frame) = Frame::of(parts.header(header), bytes) else {
            return self.unframed(rule, bytes);
        };
        if !matches!(self.passed.get(index), Some(Some((id, _))) if *id == frame.id) {
            let (parsed, holds_for_id) = self.resolve(rule, frame)?;
            match self.passed.get_mut(index).filter(|_| holds_for_id) {
                Some(passed) => *passed = Some((frame.id, parsed)),
                None => return check_payload(parsed.as_deref(), frame),
            }
        }
        check_payload(
            self.passed
                .get(index)
                .and_then(|passed| passed.as_ref()?.1.as_deref()),
            frame,
        )
    }

    /// The schema to check the payload with, and whether the answer holds for every frame with this id.
    fn resolve(&self, rule: &Rule, frame: Frame<'_>) -> Result<(Option<Arc<Parsed>>, bool), Fault> {
        let parse = |stored| self.checks.0.schemas.get(self.registry, stored);
        let (stored, holds_for_id) = match &rule.subject {
            Subject::Named(subject) => (
                schemas::in_subject(self.registry, subject, frame.id)?.0,
                true,
            ),
            Subject::RecordName { prefix } => {
                let any = schemas::with_id(self.registry, "", frame.id)?
                    .pop()
                    .ok_or_else(frame::unframed)?;
                let parsed = parse(any)?;
                let name = parsed.schema.record_name(&parsed.open(frame)?.0);
                let name = name.ok_or_else(|| {
                    Fault::new(
                        WRONG_SUBJECT,
                        format!("schema {} has no record name", frame.id),
                    )
                })?;
                (
                    schemas::in_subject(self.registry, &format!("{prefix}{name}"), frame.id)?.0,
                    parsed.format != Format::Protobuf,
                )
            }
        };
        Ok((
            (rule.depth == Depth::Payload)
                .then(|| parse(stored))
                .transpose()?,
            holds_for_id,
        ))
    }

    /// JSON describes itself, so it can be held against the latest version.
    fn unframed(&self, rule: &Rule, bytes: &[u8]) -> Result<(), Fault> {
        let (Depth::Payload, Subject::Named(subject)) = (rule.depth, &rule.subject) else {
            return Err(frame::unframed());
        };
        let latest = self.registry.numbers(subject, false).next_back();
        match latest.and_then(|latest| schemas::at_version(self.registry, subject, latest)) {
            Some(stored) if stored.schema.format == Format::Json => self
                .checks
                .0
                .schemas
                .get(self.registry, stored)?
                .check(bytes, &[]),
            Some(_) => Err(frame::unframed()),
            None => Err(Fault::new(
                WRONG_SUBJECT,
                format!("the subject '{subject}' has no version; register a schema there"),
            )),
        }
    }
}

#[inline]
fn check_payload(parsed: Option<&Parsed>, frame: Frame<'_>) -> Result<(), Fault> {
    let Some(parsed) = parsed else { return Ok(()) };
    let (path, payload) = parsed.open(frame)?;
    parsed.check(payload, &path)
}
