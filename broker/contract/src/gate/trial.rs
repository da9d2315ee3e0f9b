//! The verdict of each check of a gate on a message that is not published.

use machine::metadata::image::Image;

use super::{Gate, Subject};
use crate::judge::Judge;
use crate::{Checks, Fault, Parts};

pub struct Verdict {
    /// Such as `contract 'orders'`.
    pub rule: String,
    pub observes: bool,
    /// `None` without a message.
    pub outcome: Option<Result<(), Fault>>,
}

impl Gate {
    /// `topic`, `queue` or `exchange`, and its name.
    pub fn place(&self) -> (&'static str, &str) {
        (self.kind, &self.name)
    }

    /// Runs every check, and counts no failure.
    pub fn trial(&self, checks: &Checks, image: &Image, parts: Option<&Parts<'_>>) -> Vec<Verdict> {
        let mut inspection = self.inspect(checks, image, false);
        let rules = self.rules.iter().enumerate().map(|(index, rule)| Verdict {
            rule: match &rule.subject {
                Subject::Named(subject) => format!("subject '{subject}'"),
                Subject::RecordName { .. } => {
                    format!("subject of the {}'s record name", rule.side.as_str())
                }
            },
            observes: rule.observes,
            outcome: parts.map(|parts| inspection.rule(index, rule, parts)),
        });
        let contracts = self.contracts.iter().map(|contract| {
            let judge = Judge {
                contract,
                checks,
                registry: &image.registry,
            };
            Verdict {
                rule: format!("contract '{}'", contract.name),
                observes: contract.observe,
                outcome: parts.map(|parts| judge.judge(parts).fault.map_or(Ok(()), Err)),
            }
        });
        rules.chain(contracts).collect()
    }
}
