//! Warns of patterns of names that are written as regular expressions.

use api::admin::pattern_advice;

use super::{Document, Located, Manifests, Problem};

impl Manifests {
    pub(super) fn doubtful_patterns(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for Located { resource, document } in &self.links {
            let spec = &resource.spec;
            let mut lists = vec![("promote", &spec.promote), ("failOver", &spec.fail_over)];
            if let Some(kafka) = &spec.kafka {
                lists.push(("kafka.topics.include", &kafka.topics.include));
                lists.push(("kafka.topics.exclude", &kafka.topics.exclude));
                if let Some(groups) = &kafka.groups {
                    lists.push(("kafka.groups.include", &groups.include));
                    lists.push(("kafka.groups.exclude", &groups.exclude));
                }
            }
            if let Some(rabbitmq) = &spec.rabbitmq {
                lists.push(("rabbitmq.vhosts", &rabbitmq.vhosts));
            }
            for (field, patterns) in lists {
                problems.extend(doubtful(document, field, patterns));
            }
        }
        if let Some(Located { resource, document }) = &self.cluster
            && let Some(backup) = &resource.spec.backup
        {
            problems.extend(doubtful(document, "backup.exclude", &backup.exclude));
        }
        problems
    }
}

fn doubtful(document: &Document, field: &str, patterns: &[String]) -> Vec<Problem> {
    let problem = |(index, pattern): (usize, &String)| {
        let advice = pattern_advice(pattern).filter(|_| !has_dotted_prefixes(pattern))?;
        Some(document.problem(&format!("spec.{field}[{index}]"), advice))
    };
    patterns.iter().enumerate().filter_map(problem).collect()
}

/// `orders.*` is the usual pattern for names such as `orders.eu`. Only the source can tell whether it matches.
fn has_dotted_prefixes(pattern: &str) -> bool {
    let is_plain = |c: char| c.is_alphanumeric() || "._-*?/".contains(c);
    let ends_a_word = |(at, _)| pattern[..at].ends_with(char::is_alphanumeric);
    pattern.chars().all(is_plain) && pattern.match_indices(".*").all(ends_a_word)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_word_before_a_dot_and_a_star_is_no_regular_expression() {
        let patterns = ["orders.*", "a.*.b.*", ".*", "orders-.*", "a.*|b", "a.*.*"];
        assert_eq!(
            patterns.map(super::has_dotted_prefixes),
            [true, true, false, false, false, false]
        );
    }
}
