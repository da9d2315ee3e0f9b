//! Whether an absent topic is left to a link. A topic that exists cannot become a mirror.

use api::admin::{self, LinkSpec, LinkState};

/// The link that may still create `topic`. `declared` has the name and the spec of each `Link` resource, and `known` the
/// brokers' links.
pub(crate) fn awaited_link<'a>(
    topic: &str,
    declared: &'a [(String, LinkSpec)],
    known: &'a [admin::Link],
) -> Option<&'a str> {
    let selects = |spec: &LinkSpec| {
        spec.kafka
            .as_ref()
            .is_some_and(|kafka| kafka.topics.selects(topic))
    };
    let is_stored = |name: &str| {
        known
            .iter()
            .any(|link| link.name == name && selects(&link.spec))
    };
    let unstored = declared
        .iter()
        .find(|(name, spec)| selects(spec) && !is_stored(name));
    // A link that follows has a mirror of each selected topic of its source, unless a finding says otherwise.
    let may_create = |link: &&admin::Link| match link.status.state {
        LinkState::Promoted => false,
        LinkState::Following => (link.status.findings.first.iter())
            .any(|finding| finding.is_blocking && finding.subject == topic),
        _ => true,
    };
    let stored = known
        .iter()
        .filter(|link| selects(&link.spec))
        .find(may_create);
    let name = unstored
        .map(|(name, _)| name)
        .or_else(|| stored.map(|link| &link.name));
    name.map(String::as_str)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn spec(pattern: &str) -> LinkSpec {
        serde_json::from_value(json!({ "kafka": { "topics": { "include": [pattern] } } })).unwrap()
    }

    fn link(pattern: &str, state: LinkState) -> admin::Link {
        admin::Link {
            name: "old".to_owned(),
            spec: spec(pattern),
            status: admin::LinkStatus {
                state,
                ..admin::LinkStatus::default()
            },
        }
    }

    #[test]
    fn a_selected_topic_waits_until_its_link_has_shown_that_the_source_lacks_it() {
        use LinkState::{Copying, Following, Promoted, Unreachable};
        let declared = [("old".to_owned(), spec("st*"))];
        assert_eq!(awaited_link("stock", &declared, &[]), Some("old"));
        assert_eq!(
            awaited_link("orders", &declared, &[link("st*", Copying)]),
            None
        );
        for (pattern, state, waits) in [
            ("st*", Copying, true),
            ("st*", Unreachable, true),
            ("before-the-edit", Following, true),
            ("st*", Following, false),
            ("st*", Promoted, false),
        ] {
            let known = [link(pattern, state)];
            assert_eq!(
                awaited_link("stock", &declared, &known).is_some(),
                waits,
                "{pattern} {state:?}"
            );
        }
    }

    #[test]
    fn a_topic_that_was_deleted_for_a_conflict_waits_also_for_a_link_without_a_resource() {
        let mut link = link("*", LinkState::Following);
        link.status.findings.first.push(admin::LinkFinding {
            subject: "stock".to_owned(),
            is_blocking: true,
            ..admin::LinkFinding::default()
        });
        assert_eq!(awaited_link("stock", &[], &[link]), Some("old"));
    }
}
