//! Takes parts out of a failing scenario while it still breaks the same rule.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Mutex;
use std::thread;

use anyhow::Context as _;

use crate::run::Runner;
use crate::scenario::Scenario;
use crate::search;

/// Each change gives another order of events, so a smaller scenario gets several schedules to fail. They run at once.
const TRIES: u64 = 2;
/// The load goes on for this long after the beginning of the last fault.
const TAIL_MS: u64 = 6_000;

struct Shrinker<F> {
    scenario: Scenario,
    /// Whether a scenario breaks the rule.
    fails: F,
}

/// Returns the path of the saved scenario and its timeline, without their extensions.
pub(crate) fn run(runner: &Runner, scenario: Scenario) -> anyhow::Result<PathBuf> {
    let violation = runner.run(&scenario)?.violation;
    let rule = violation.context("the scenario passes")?.rule;
    println!("the scenario breaks: {rule}");
    // Each smaller failure is saved at once, so an interrupted run leaves the newest.
    let name = Mutex::new(format!("{}-shrunk", scenario.seed));
    let fails = |smaller: &Scenario| {
        let report = runner.run(smaller)?;
        let is_same = report
            .violation
            .as_ref()
            .is_some_and(|broken| broken.rule == rule);
        if is_same {
            search::save(&name.lock().expect("no run panics"), smaller, &report)?;
        }
        Ok(is_same)
    };
    let shrunk = Shrinker { scenario, fails }.shrink()?;
    let name = name.into_inner().expect("no run panics");
    search::save(&name, &shrunk, &runner.run(&shrunk)?)
}

impl<F: Fn(&Scenario) -> anyhow::Result<bool> + Sync> Shrinker<F> {
    fn shrink(mut self) -> anyhow::Result<Scenario> {
        self.thin_out(
            |scenario| scenario.workloads.len(),
            |scenario, range| drop(scenario.workloads.drain(range)),
        )?;
        self.thin_out(
            |scenario| scenario.faults.len(),
            |scenario, range| drop(scenario.faults.drain(range)),
        )?;
        self.attempt(|scenario| {
            let last_ms = scenario.faults.last().map_or(0, |last| last.at_ms);
            scenario.load_ms = scenario.load_ms.min(last_ms + TAIL_MS);
        })?;
        self.attempt(|scenario| scenario.brokers = 3)?;
        self.attempt(|scenario| scenario.preempts_one_in = u64::MAX)?;
        self.thin_out(
            |scenario| scenario.optional_settings().len(),
            |scenario, range| {
                for key in &scenario.optional_settings()[range] {
                    scenario.settings.remove(key);
                }
            },
        )?;
        Ok(self.scenario)
    }

    /// Removes all items, then halves, and so on down to single ones.
    fn thin_out(
        &mut self,
        len: fn(&Scenario) -> usize,
        remove: fn(&mut Scenario, Range<usize>),
    ) -> anyhow::Result<()> {
        let mut step = len(&self.scenario);
        while step > 0 {
            let mut end = len(&self.scenario);
            while end > 0 {
                let start = end.saturating_sub(step);
                self.attempt(|scenario| remove(scenario, start..end))?;
                end = start;
            }
            step = step.min(len(&self.scenario));
            step = if step == 1 { 0 } else { step.div_ceil(2) };
        }
        Ok(())
    }

    fn attempt(&mut self, change: impl FnOnce(&mut Scenario)) -> anyhow::Result<()> {
        let mut smaller = self.scenario.clone();
        change(&mut smaller);
        let tries = Vec::from_iter((0..TRIES).map(|number| Scenario {
            schedule: smaller.schedule + number,
            ..smaller.clone()
        }));
        let failures = thread::scope(|scope| {
            let runs = Vec::from_iter(tries.iter().map(|run| scope.spawn(|| (self.fails)(run))));
            let ends = runs
                .into_iter()
                .map(|run| run.join().expect("no run panics"));
            ends.collect::<anyhow::Result<Vec<bool>>>()
        })?;
        if let Some((failing, _)) = tries.into_iter().zip(failures).find(|(_, fails)| *fails) {
            println!(
                "still fails with {} faults, {} settings and {:?}",
                failing.faults.len(),
                failing.settings.len(),
                failing.workloads
            );
            self.scenario = failing;
        } else {
            println!("a smaller scenario passes");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Only;

    #[test]
    fn only_the_parts_that_a_failure_needs_stay() {
        let workloads = ["queues", "records", "mqtt"].map(str::to_owned).into();
        let only = Only {
            workloads,
            faults: Vec::new(),
        };
        let scenario = Scenario::draw(1, &only);
        let needed_ms = [1, 4].map(|index| scenario.faults[index].at_ms);
        let needed_key = scenario.optional_settings().remove(3);
        let fails = |smaller: &Scenario| {
            let has_fault = |at_ms| smaller.faults.iter().any(|fault| fault.at_ms == at_ms);
            Ok(smaller.workloads.iter().any(|name| name == "records")
                && needed_ms.into_iter().all(has_fault)
                && smaller.settings.contains_key(&needed_key))
        };
        let shrunk = Shrinker { scenario, fails }.shrink().unwrap();
        assert_eq!(shrunk.workloads, ["records"]);
        assert_eq!(
            Vec::from_iter(shrunk.faults.iter().map(|fault| fault.at_ms)),
            needed_ms
        );
        assert_eq!(shrunk.optional_settings(), [needed_key]);
        assert_eq!(shrunk.brokers, 3);
    }
}
