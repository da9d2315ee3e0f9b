//! Topics as routing keys, filters as binding keys, and the names of the queues.

use std::borrow::Cow;

use amqp_wire::ShortStr;
use api::mqtt::SESSION_QUEUE_PREFIX as SESSION_PREFIX;
pub(crate) use api::mqtt::session_queue;
pub(crate) use mqtt_wire::topic::swap;

/// The limit of a topic, a filter and a queue's name, in bytes.
pub(crate) const BYTES_MAX: usize = ShortStr::LEN_MAX;

/// The longest client id whose queue has a name.
pub(crate) const CLIENT_ID_BYTES_MAX: usize = BYTES_MAX - SESSION_PREFIX.len() - "qos1".len();

/// The binding key matches more than the filter does: a literal `*` is a wildcard, and topics with `$` are not special.
pub(crate) fn binding_key(filter: &str) -> String {
    swap(filter).replace('+', "*")
}

/// The value of `{client_id}` in topic permissions. An id with a wildcard would allow the filters that match other
/// clients' topics, so it becomes a NUL, which no topic has.
pub(crate) fn in_permissions(client_id: &str) -> String {
    match client_id
        .split('/')
        .any(|level| matches!(level, "#" | "+" | "*"))
    {
        true => "\0".to_owned(),
        false => swap(client_id),
    }
}

pub(crate) fn filter_of(binding_key: &str) -> String {
    let levels = binding_key.split('.').map(|word| {
        if word == "*" {
            "+".to_owned()
        } else {
            swap(word)
        }
    });
    levels.collect::<Vec<_>>().join("/")
}

/// A topic that a client accepts. The routing keys of other protocols may be empty or have wildcards.
pub(crate) fn deliverable(topic: &str) -> Cow<'_, str> {
    const FORBIDDEN: [char; 3] = ['+', '#', '\0'];
    match topic {
        "" => "_".into(),
        _ if topic.contains(FORBIDDEN) => topic.replace(FORBIDDEN, "_").into(),
        _ => topic.into(),
    }
}

/// The broker declares no such queue. RabbitMQ has one, so the permissions of a subscriber with QoS 0 name it.
pub(crate) fn qos0_queue(client_id: &str) -> String {
    format!("{SESSION_PREFIX}{client_id}qos0")
}

pub(crate) fn group_queue(group: &str, filter: &str) -> String {
    format!("mqtt-share-{group}/{filter}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_with_dots_comes_back_from_its_key() {
        assert_eq!(swap("d/1.5/température"), "d.1/5.température");
        assert_eq!(swap(&swap("/a//b.c")), "/a//b.c");
    }

    #[test]
    fn a_filter_comes_back_from_its_binding_key() {
        assert_eq!(binding_key("d/+/1.5/#"), "d.*.1/5.#");
        assert_eq!(filter_of("d.*.1/5.x*.#"), "d/+/1.5/x*/#");
    }

    #[test]
    fn every_routing_key_gives_a_valid_topic() {
        assert_eq!(["", "a/+/#", "a/b"].map(deliverable), ["_", "a/_/_", "a/b"]);
    }

    #[test]
    fn the_longest_client_id_fills_a_queue_name() {
        assert_eq!(
            session_queue(&"c".repeat(CLIENT_ID_BYTES_MAX)).len(),
            BYTES_MAX
        );
    }
}
