//! The settings of an object, each with its origin.

use api::config::{Scope, Source, catalogue};
use broker_config::effective::with_layers;
use broker_queue_store::values::json;
use machine::metadata::image::ConfigResource;
use machine::policy::Held;
use machine::value::Table as Arguments;

use super::manifest;
use crate::input::plain;
use crate::object::{Kind, Object};
use crate::view::unit::{bytes, seconds};
use crate::view::{Card, Line, Link, Span, Table, Tone, line, row};
use crate::visit::Visit;

const TITLES: [&str; 3] = ["Setting", "Value", "Comes from"];
/// These configs are shown even with their defaults.
const MAIN_CONFIGS: [&str; 5] = [
    "cleanup.policy",
    "max.message.bytes",
    "min.insync.replicas",
    "retention.bytes",
    "retention.ms",
];

pub(super) fn of_topic(visit: &Visit, topic: Object<'_>) -> Card {
    let (catalogue, shows_all) = (catalogue(Scope::Topic), visit.query.has("all"));
    let declared = manifest::declared_settings(visit, topic);
    let rows = with_layers(
        &visit.console.parts.config,
        &visit.image,
        &ConfigResource::Topic(topic.name.into()),
        |layers| {
            let rows = catalogue
                .iter()
                .filter(|key| !key.internal)
                .filter_map(|key| {
                    let effective = catalogue.effective(key, layers);
                    let origin = match effective.source {
                        Source::Topic if declared.contains(key.name) => {
                            Span::badge(Tone::Info, "manifest")
                        }
                        Source::Topic => Span::tag("topic"),
                        _ if !shows_all && !MAIN_CONFIGS.contains(&key.name) => return None,
                        Source::Default => Span::muted("default"),
                        Source::Cluster => Span::muted("cluster config"),
                        _ => Span::muted("broker config"),
                    };
                    Some(row![
                        Span::code(key.name),
                        value(key.name, &effective.value.unwrap_or_default()),
                        origin
                    ])
                });
            rows.collect::<Vec<_>>()
        },
    );
    Card::new("Settings")
        .action(Span::choice(
            "Main",
            visit.here().with("all", ""),
            !shows_all,
        ))
        .action(Span::choice("All", visit.here().with("all", 1), shows_all))
        .add(Table::new(&TITLES).rows(rows))
}

/// `defaults` are shown where no argument and no policy gives a value.
pub(super) fn of_arguments(
    visit: &Visit,
    object: Object<'_>,
    own: &Arguments,
    effective: &Arguments,
    held: &Held,
    defaults: &[(&str, &str)],
) -> Card {
    let declared = manifest::declared_settings(visit, object);
    let set = effective.iter().map(|(name, holds)| {
        let policy = held.source_of(name, holds);
        let origin = match policy.filter(|_| own.get(name) != Some(holds)) {
            Some((kind, policy)) => Span::tag(format!("{kind} {}", policy.name))
                .link(Link::to("policies").with("q", &policy.name)),
            None if declared.contains(name) => Span::badge(Tone::Info, "manifest"),
            None => Span::tag("argument"),
        };
        if object.kind == Kind::Queue && own.contains_key(name) && !api::arguments::is_known(name) {
            return row![
                Span::code(name),
                Span::excerpt(&plain(&json::of(holds)), 500),
                Span::badge(Tone::Warning, "unknown")
            ];
        }
        row![
            Span::code(name),
            value(name, &plain(&json::of(holds))),
            origin
        ]
    });
    let unset = defaults
        .iter()
        .filter(|(name, _)| !effective.contains_key(*name));
    Card::new("Settings").add(
        Table::new(&TITLES).rows(set).rows(
            unset.map(|(name, value)| row![Span::code(name), *value, Span::muted("default")]),
        ),
    )
}

fn value(name: &str, text: &str) -> Line {
    let is_time = [".ms", "-ttl", "-expires", "-timeout"]
        .iter()
        .any(|end| name.ends_with(end));
    let meaning = match text.parse::<i64>() {
        Ok(-1) if name.starts_with("retention.") => Some("no limit".to_owned()),
        Ok(i64::MAX) => Some("no limit".to_owned()),
        Ok(ms @ 1_000..) if is_time => Some(seconds(ms as f64 / 1_000.0)),
        Ok(size @ 1_024..) if name.ends_with("bytes") => Some(bytes(size.unsigned_abs())),
        _ => text.is_empty().then(|| "empty".to_owned()),
    };
    line![
        Span::excerpt(text, 500),
        meaning.map(|meaning| Span::muted(format!(" ({meaning})")))
    ]
}
