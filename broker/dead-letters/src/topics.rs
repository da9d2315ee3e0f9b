//! Which topics hold dead letters, and to which the brokers may write them.

use broker_contract::Gate;
use machine::metadata::contract;
use machine::metadata::failure::group_of_dead_letters;
use machine::metadata::image::{ConfigResource, Image, Topic};

/// A topic has dead letters if a failure policy names it, or if its configs or its name say so.
pub fn has_dead_letters(image: &Image, name: &std::sync::Arc<str>) -> bool {
    let configs = image.configs.get(&ConfigResource::Topic(name.clone()));
    let enabled = configs.and_then(|configs| configs.get("errors.deadletterqueue.group.enable"));
    broker_coordinator::is_dead_letter(image, name)
        || enabled.is_some_and(|value| value.eq_ignore_ascii_case("true"))
        || group_of_dead_letters(image, name).is_some()
}

/// The brokers' own writes bypass schema checks and contracts.
///
/// # Errors
/// The reason why the brokers must not write to this topic.
pub fn check_writable(image: &Image, topic: &Topic) -> Result<(), String> {
    if topic.internal || contract::is_topic(topic.id) {
        Err(format!("the topic '{}' belongs to the cluster", topic.name))
    } else if Gate::of_topic(image, topic).is_some() {
        Err(format!(
            "the topic '{}' checks its records against a schema or a contract, which dead letters would bypass",
            topic.name
        ))
    } else {
        Ok(())
    }
}
