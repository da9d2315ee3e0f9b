//! The queues of a virtual host, by name. Where there are many, neighbours mostly have the same arguments, and share
//! them: a table of one argument takes more memory than all else that the metadata know of a queue.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Deserializer};

use super::image::Queue;

type Queues = OrdMap<Arc<str>, Arc<Queue>>;

pub(super) fn insert(queues: &mut Queues, mut queue: Queue) {
    let neighbours = [queues.get_prev(&queue.name), queues.get_next(&queue.name)];
    let mut theirs = neighbours.iter().flatten().map(|(_, of)| &of.arguments);
    if let Some(same) = theirs.find(|theirs| **theirs == queue.arguments) {
        queue.arguments = same.clone();
    }
    queues.insert(queue.name.clone(), Arc::new(queue));
}

/// Of a snapshot, which repeats the arguments for each.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Queues, D::Error> {
    let mut queues = Queues::new();
    for queue in BTreeMap::<String, Queue>::deserialize(from)?.into_values() {
        insert(&mut queues, queue);
    }
    Ok(queues)
}

#[cfg(test)]
mod tests {
    use model::BrokerId;

    use super::*;
    use crate::metadata::image::{QueueKind, Vhost};
    use crate::value::{Table, Value};

    #[test]
    fn equal_arguments_of_neighbours_are_kept_once_also_after_a_snapshot() {
        let mut vhost = Vhost::default();
        for (name, ttl) in [("b", 1), ("c", 2), ("a", 1)] {
            let arguments = Table::from([("x-message-ttl".to_owned(), Value::Int(ttl))]);
            let queue = Queue {
                vhost: "/".into(),
                name: name.into(),
                id: 1,
                kind: QueueKind::Classic { home: BrokerId(0) },
                durable: true,
                auto_delete: false,
                exclusive: None,
                arguments: arguments.into(),
                overrides: None,
                moving_to: None,
                converting_to: None,
                move_attempt: 0,
            };
            insert(&mut vhost.queues, queue);
        }
        let restored: Vhost = serde_json::from_value(serde_json::json!(vhost)).unwrap();
        assert_eq!(restored, vhost);
        for Vhost { queues, .. } in [vhost, restored] {
            let [a, b, c] = ["a", "b", "c"].map(|name| &queues[name].arguments);
            assert!(Arc::ptr_eq(a, b) && b != c);
        }
    }
}
