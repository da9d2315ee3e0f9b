//! Takes parts out of a failing scenario while it still breaks the same rule.

use anyhow::Context as _;

use crate::run::{Report, Runner};
use crate::scenario::Scenario;
use crate::search;

/// Each change gives another schedule, so a smaller scenario gets several seeds to fail.
const TRIES: u64 = 2;
/// The load goes on for this long after the beginning of the last fault.
const TAIL_MS: u64 = 6_000;

struct Shrinker<'a> {
    runner: &'a Runner,
    name: String,
    scenario: Scenario,
    report: Report,
}

pub(crate) fn run(runner: &Runner, scenario: Scenario) -> anyhow::Result<()> {
    let report = runner.run(&scenario)?;
    report.violation.as_ref().context("the scenario passes")?;
    let name = format!("{}-shrunk", scenario.seed);
    let mut shrinker = Shrinker {
        runner,
        name,
        scenario,
        report,
    };
    shrinker.thin_out(
        |of| of.workloads.len(),
        |of, range| drop(of.workloads.drain(range)),
    )?;
    shrinker.thin_out(
        |of| of.faults.len(),
        |of, range| drop(of.faults.drain(range)),
    )?;
    shrinker.attempt(|of| {
        of.load_ms = of
            .load_ms
            .min(of.faults.last().map_or(0, |last| last.at_ms) + TAIL_MS)
    })?;
    shrinker.attempt(|of| of.brokers = 3)?;
    shrinker.attempt(|of| of.preempts_one_in = u64::MAX)?;
    shrinker.thin_out(
        |of| of.optional_settings().len(),
        |of, range| {
            of.optional_settings()[range]
                .iter()
                .for_each(|key| drop(of.settings.remove(key)))
        },
    )?;
    let path = search::save(&shrinker.name, &shrinker.scenario, &shrinker.report)?;
    println!("{}.{{json,log}}", path.display());
    Ok(())
}

impl Shrinker<'_> {
    /// Removes all items, then halves, and so on down to single ones.
    fn thin_out(
        &mut self,
        len: fn(&Scenario) -> usize,
        remove: fn(&mut Scenario, std::ops::Range<usize>),
    ) -> anyhow::Result<()> {
        let mut step = len(&self.scenario);
        while step > 0 {
            let mut end = len(&self.scenario);
            while end > 0 {
                let start = end.saturating_sub(step);
                self.attempt(|scenario| remove(scenario, start..end))?;
                end = start;
            }
            step = if step == 1 { 0 } else { step.div_ceil(2) };
        }
        Ok(())
    }

    fn attempt(&mut self, change: impl FnOnce(&mut Scenario)) -> anyhow::Result<()> {
        let mut smaller = self.scenario.clone();
        change(&mut smaller);
        let rule = |report: &Report| {
            report
                .violation
                .as_ref()
                .map(|violation| violation.rule.clone())
        };
        for _ in 0..TRIES {
            let report = self.runner.run(&smaller)?;
            if rule(&report) == rule(&self.report) {
                println!(
                    "still fails with {} faults, {} settings and {:?}",
                    smaller.faults.len(),
                    smaller.settings.len(),
                    smaller.workloads
                );
                search::save(&self.name, &smaller, &report)?;
                (self.scenario, self.report) = (smaller, report);
                break;
            }
            smaller.seed += 1;
        }
        Ok(())
    }
}
