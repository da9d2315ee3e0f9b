//! Whether a queue serves, and with how many of its members. Pure.

use api::admin::{self, QueueKind};

use crate::declared::{Cause, Health};

pub(super) fn of(queue: &admin::Queue) -> Health {
    let name = format!("queue {} in virtual host {}", queue.name, queue.vhost);
    let silent = || {
        let message = format!("the broker that serves {name} does not answer");
        // A new queue and an election look the same, so this does not prove a fault.
        Health::new(Some(false), None, Cause::new("NoAnswer", message))
    };
    let Some(online) = &queue.online else {
        let message =
            "the queue answers; its members are known only to brokers that support feature level 9";
        let answering = Health::new(Some(true), None, Cause::new("Serving", message));
        return queue.ready.map_or_else(silent, |_| answering);
    };
    let down = queue.members.iter().filter(|id| !online.contains(id));
    let down: Vec<String> = down.map(ToString::to_string).collect();
    let (members, brokers) = (queue.members.len(), down.join(", "));
    match queue.kind {
        QueueKind::Quorum if !down.is_empty() && down.len() * 2 >= members => {
            let message = format!(
                "{name} has no quorum: of its {members} members, brokers {brokers} are down"
            );
            Health::down(Cause::new("NoQuorum", message))
        }
        QueueKind::Classic if !down.is_empty() => {
            let message = format!("{name} is on broker {brokers}, which is down");
            Health::down(Cause::new("BrokerDown", message))
        }
        _ if queue.ready.is_none() => silent(),
        _ if !down.is_empty() => {
            let message = format!("{name} serves without its members on brokers {brokers}");
            Health::degraded(Cause::new("MembersDown", message))
        }
        _ => Health::sound("all members are online"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_quorum_queue_needs_a_majority_and_a_classic_one_its_broker() {
        for (kind, members, online, ready, reason) in [
            (
                "quorum",
                json!([0, 1, 2]),
                json!([0, 1, 2]),
                Some(0),
                "Serving",
            ),
            (
                "quorum",
                json!([0, 1, 2]),
                json!([0, 2]),
                Some(0),
                "MembersDown",
            ),
            ("quorum", json!([0, 1, 2]), json!([0]), None, "NoQuorum"),
            ("quorum", json!([0, 1]), json!([0]), Some(0), "NoQuorum"),
            (
                "quorum",
                json!([0, 1, 2]),
                json!([0, 1, 2]),
                None,
                "NoAnswer",
            ),
            ("quorum", json!([0, 1, 2]), json!(null), None, "NoAnswer"),
            ("quorum", json!([0, 1, 2]), json!(null), Some(0), "Serving"),
            ("classic", json!([1]), json!([]), None, "BrokerDown"),
            (
                "stream",
                json!([0, 1, 2]),
                json!([0]),
                Some(0),
                "MembersDown",
            ),
        ] {
            let queue = json!({
                "vhost": "/", "name": "q", "kind": kind, "durable": true, "auto_delete": false, "exclusive": false,
                "arguments": {}, "members": members, "online": online, "ready": ready,
            });
            let health = of(&serde_json::from_value(queue.clone()).unwrap());
            assert_eq!(health.cause.reason, reason, "{queue}");
        }
    }
}
