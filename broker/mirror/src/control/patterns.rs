//! Names the patterns of a link that match nothing at the source.

use api::admin::{LinkFinding, NameFilter, pattern_advice, unmatched_patterns};
use broker_link::Reason;
use broker_link::finding::warning;

use super::groups::SourceGroup;
use super::topics::Catalog;

pub(super) fn without_topic(filter: &NameFilter, catalog: &Catalog) -> Vec<LinkFinding> {
    let names = catalog.topics.keys().map(String::as_str);
    unmatched(Reason::NoTopic, "topic", filter, names)
}

pub(super) fn without_group(filter: &NameFilter, groups: &[SourceGroup]) -> Vec<LinkFinding> {
    let names = groups.iter().map(|group| group.id.as_str());
    let mut findings = unmatched(Reason::NoGroup, "group", filter, names);
    // `*` is the default, and a source needs no groups.
    findings.retain(|finding| finding.subject != "*");
    findings
}

fn unmatched<'a>(
    reason: Reason,
    noun: &str,
    filter: &NameFilter,
    names: impl Iterator<Item = &'a str> + Clone,
) -> Vec<LinkFinding> {
    let mut findings = Vec::new();
    for (patterns, effect) in [
        (&filter.include, ""),
        (&filter.exclude, ", so it excludes nothing"),
    ] {
        for pattern in unmatched_patterns(patterns, names.clone()) {
            let advice = pattern_advice(pattern).unwrap_or_else(|| {
                format!("The source hides a {noun} from a user without the right Describe.")
            });
            let message = format!("No {noun} of the source matches '{pattern}'{effect}. {advice}");
            findings.push(warning(reason, pattern, message));
        }
    }
    findings
}
