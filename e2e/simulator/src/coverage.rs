//! What a long search must have reached.

use clap::ValueEnum as _;
use simulated_os::trace::Line;

use crate::check::{self, Counts};
use crate::{fault, workload};

/// Rare branches of the broker, by a part of their log lines.
const RARE_BRANCHES: &[&str] = &[];

pub(crate) fn count_rare_branches(lines: &[Line]) {
    for words in RARE_BRANCHES {
        if lines.iter().any(|line| line.text.contains(words)) {
            check::count(format!("branch: {words}"));
        }
    }
}

/// The features, faults and rare branches that have not occurred.
pub(crate) fn missing(counts: &Counts) -> Vec<String> {
    let faults = fault::Kind::value_variants()
        .iter()
        .map(|kind| format!("fault: {kind}"));
    let workloads = workload::ALL
        .iter()
        .map(|workload| format!("workload: {}", workload.name));
    let features = workload::ALL
        .iter()
        .flat_map(|workload| workload.expects)
        .map(|&name| name.to_owned());
    let branches = RARE_BRANCHES.iter().map(|words| format!("branch: {words}"));
    let all = faults.chain(workloads).chain(features).chain(branches);
    all.filter(|name| !counts.contains_key(name)).collect()
}
