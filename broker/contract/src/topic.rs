//! The schema checks that a topic's configs ask for.

use machine::metadata::image::{ConfigResource, Image, Topic};
use machine::routing::checks::Depth;

use crate::gate::{Rule, Side, Subject};

pub(crate) fn rules(image: &Image, topic: &Topic) -> Vec<Rule> {
    let Some(configs) = image
        .configs
        .get(&ConfigResource::Topic(topic.name.clone()))
    else {
        return Vec::new();
    };
    rules_by(&topic.name, |key| configs.get(key).map(|value| &**value))
}

pub(crate) fn rules_by<'a>(topic: &str, config: impl Fn(&str) -> Option<&'a str>) -> Vec<Rule> {
    let text = |key: &str| config(key).map(str::trim);
    let is_set = |key: &str| text(key).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    let own = match text("millrace.schema.check") {
        Some("id") => Some(Depth::Id),
        Some("payload") => Some(Depth::Payload),
        _ => None,
    };
    let sides = [
        (
            Side::Value,
            own,
            "confluent.value.schema.validation",
            "confluent.value.subject.name.strategy",
        ),
        (
            Side::Key,
            own.filter(|_| is_set("millrace.schema.key")),
            "confluent.key.schema.validation",
            "confluent.key.subject.name.strategy",
        ),
    ];
    let rule = |(side, depth, validation, strategy): (Side, Option<Depth>, &str, &str)| {
        let depth = depth.or_else(|| is_set(validation).then_some(Depth::Id))?;
        let named = text("millrace.schema.subject")
            .filter(|subject| side == Side::Value && !subject.is_empty());
        let subject = match (
            named,
            text(strategy).and_then(|class| class.rsplit('.').next()),
        ) {
            (Some(subject), _) => Subject::named(subject),
            (None, Some("RecordNameStrategy")) => Subject::RecordName {
                prefix: String::new(),
            },
            (None, Some("TopicRecordNameStrategy")) => Subject::RecordName {
                prefix: format!("{topic}-"),
            },
            (None, _) => Subject::named(&format!("{topic}-{}", side.as_str())),
        };
        Some(Rule {
            side,
            depth,
            subject,
            observes: text("millrace.schema.mode") == Some("observe"),
        })
    };
    sides.into_iter().filter_map(rule).collect()
}
