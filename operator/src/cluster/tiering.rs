//! The conditions `TieringHealthy` and `SelfContained`. Sends no request.

use api::admin::TieringStatus;
use crds::broker_cluster::{SELF_CONTAINED, TIERING_HEALTHY};
use crds::condition::Finding;

use super::pass::Pass;
use super::restore;
use super::view::View;
use crate::declared::Cause;

pub(super) fn report(pass: &mut Pass<'_>, view: &View) {
    let is_restored = restore::is_open(&pass.status);
    let findings = match &view.backup {
        Some(seen) => findings(&seen.tiering, is_restored),
        None => {
            let cause = Cause::new("NotObserved", "no broker tells of the tiered partitions");
            let kinds = [TIERING_HEALTHY, SELF_CONTAINED].into_iter();
            let shown = kinds.filter(|kind| pass.condition(kind).is_some());
            shown.map(|kind| cause.finding(kind, None)).collect()
        }
    };
    pass.findings.extend(findings);
}

fn findings(seen: &TieringStatus, is_restored: bool) -> Vec<Finding> {
    let (tiered, inherited) = (seen.partitions, seen.inherited_partitions);
    let mut findings = Vec::new();
    if let Some(problem) = &seen.problem {
        findings.push(Cause::new("Failing", problem).finding(TIERING_HEALTHY, Some(false)));
    } else if tiered > 0 {
        let cause = Cause::new("Tiered", format!("{tiered} partitions are tiered"));
        findings.push(cause.finding(TIERING_HEALTHY, Some(true)));
    }
    let reading = format!("{inherited} partitions still read objects of an earlier timeline");
    let cause = match (inherited, &seen.problem) {
        (0, _) if !is_restored => return findings,
        (0, _) => Cause::new(
            SELF_CONTAINED,
            "the cluster reads no object of an earlier timeline",
        ),
        (_, None) => Cause::new("Copying", reading),
        (_, Some(problem)) => Cause::new("CopyBlocked", format!("{reading}; {problem}")),
    };
    findings.push(cause.finding(SELF_CONTAINED, Some(inherited == 0)));
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_is_present_only_where_it_has_a_subject() {
        for (partitions, inherited_partitions, problem, is_restored, expected) in [
            (0, 0, None, false, ""),
            (0, 0, None, true, "SelfContained"),
            (4, 0, None, false, "Tiered"),
            (4, 1, None, false, "Tiered !Copying"),
            (4, 1, Some("no bucket"), true, "!Failing !CopyBlocked"),
        ] {
            let seen = TieringStatus {
                partitions,
                inherited_partitions,
                problem: problem.map(str::to_owned),
                ..TieringStatus::default()
            };
            let word = |of: Finding| match of.holds {
                Some(true) => of.reason,
                _ => format!("!{}", of.reason),
            };
            let words: Vec<_> = findings(&seen, is_restored).into_iter().map(word).collect();
            assert_eq!(words.join(" "), expected);
        }
    }
}
