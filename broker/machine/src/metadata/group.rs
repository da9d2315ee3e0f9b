//! Millrace's own configs of a consumer group. They need level 9.

use super::image::{ConfigResource, Image};
use super::owner::{Kind, Owned};

pub const PREFIX: &str = "millrace.group.";
pub const START_FROM: &str = "millrace.group.start.from";
pub const PAUSED: &str = "millrace.group.paused";
pub const KEEPS_OFFSETS: &str = "millrace.group.offsets.keep";

pub fn config<'a>(image: &'a Image, group: &str, key: &str) -> Option<&'a str> {
    let value = image
        .configs
        .get(&ConfigResource::Group(group.into()))?
        .get(key)?
        .trim();
    Some(value).filter(|value| !value.is_empty())
}

pub fn is_set(image: &Image, group: &str, key: &str) -> bool {
    config(image, group, key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// A group with an owner has a `ConsumerGroup` resource.
pub fn keeps_offsets(image: &Image, group: &str) -> bool {
    let owned = Owned {
        kind: Kind::Group,
        vhost: String::new(),
        name: group.to_owned(),
    };
    image.owners.contains_key(&owned) || is_set(image, group, KEEPS_OFFSETS)
}
