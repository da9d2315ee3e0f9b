//! An object that is restored under its old name, and that its clients use as before.
//!
//! A queue is filled without limits, and then gets its declared arguments and its policies. A [`Guard`] keeps those from dropping
//! the restored messages.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::super::feature::Level;
use super::super::image::{Image, Queue, QueueKind};
use super::super::topology;
use super::Restore;
use crate::policy::Matcher;
use crate::queue::{Config, Kind, Overflow};
use crate::value::{Table, Value};

/// Below it the old name is treated as any other.
pub const LEVEL: Level = Level(11);

pub const EXPIRES: &str = "x-expires";
pub const OVERFLOW: &str = "x-overflow";

/// The object's settings at the point.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Original {
    /// Of a queue or a stream, as the image stores them.
    pub arguments: Table,
    pub overrides: Table,
    pub auto_delete: bool,
    /// The number of consumer groups with an offset in the topic.
    pub groups: u64,
}

/// Overrides that a queue has until its own settings would drop no restored message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Guard {
    pub queue_id: u64,
    pub overrides: Table,
}

/// The contents and the use of a queue.
#[derive(Clone, Copy, Debug, Default)]
pub struct Depth {
    pub ready: u64,
    pub ready_bytes: u64,
    pub consumers: u32,
}

impl Original {
    pub(super) fn applied_to(&self, queue: &Queue) -> Queue {
        Queue {
            arguments: Arc::new(self.arguments.clone()),
            overrides: shared(self.overrides.clone()),
            ..queue.clone()
        }
    }

    /// The overrides without which `queue` would drop messages at that depth, by these settings and the policies of `image`.
    pub fn protection(&self, image: &Image, queue: &Queue, depth: Depth) -> Table {
        let policies = image.vhosts.get(&queue.vhost);
        let policies = policies.map_or_else(Matcher::default, |vhost| Matcher::new(vhost));
        let kind = match queue.kind {
            QueueKind::Classic { .. } => Kind::Classic,
            _ => Kind::Quorum,
        };
        let (config, _) = Config::fitting(kind, &policies.queue_arguments(&self.applied_to(queue)));
        let is_too_long = config.length_max.is_some_and(|max| depth.ready > max)
            || (config.length_bytes_max).is_some_and(|max| depth.ready_bytes > max);
        let mut overrides = Table::new();
        if is_too_long && config.overflow == Overflow::DropHead {
            let refuse = Value::String("reject-publish".to_owned());
            overrides.insert(OVERFLOW.to_owned(), refuse);
        }
        if config.expires_ms.is_some() && depth.ready > 0 && depth.consumers == 0 {
            overrides.insert(EXPIRES.to_owned(), Value::Void);
        }
        overrides
    }

    pub(super) fn reinstate(&self, image: &mut Image, guard: &Guard) {
        let Some(queue) = image.indexes().queues.get(guard.queue_id).cloned() else {
            return;
        };
        let mut overrides = self.overrides.clone();
        overrides.extend(guard.overrides.clone());
        let queue = Queue {
            overrides: shared(overrides),
            ..self.applied_to(&queue)
        };
        topology::replace_queue(image, queue);
    }

    /// An override that a user has changed since stays.
    pub(super) fn release(&self, image: &mut Image, guard: &Guard) {
        let Some(queue) = image.indexes().queues.get(guard.queue_id).cloned() else {
            return;
        };
        let mut overrides = queue.overrides.as_deref().cloned().unwrap_or_default();
        for (name, value) in &guard.overrides {
            if overrides.get(name) == Some(value) {
                match self.overrides.get(name) {
                    Some(own) => overrides.insert(name.clone(), own.clone()),
                    None => overrides.remove(name),
                };
            }
        }
        let queue = Queue {
            overrides: shared(overrides),
            ..Queue::clone(&queue)
        };
        topology::replace_queue(image, queue);
    }
}

impl Restore {
    /// Takes from the arguments of a queue and its policies those that would drop restored messages. No override does that for a policy.
    pub fn protect(&self, queue: &Queue, arguments: &mut Table) {
        let is_filling = self.is_filling(queue.id);
        if !is_filling && !queue.is_overridden(EXPIRES) {
            return;
        }
        for job in self.jobs.values().filter(|job| job.original.is_some()) {
            if job.filling().is_some_and(|of| of.queue_id == queue.id) {
                arguments.retain(|name, _| !super::plan::is_dropping(name));
            }
            if job.guard.as_ref().is_some_and(|of| of.queue_id == queue.id) {
                arguments.remove(EXPIRES);
            }
        }
    }
}

fn shared(overrides: Table) -> Option<Arc<Table>> {
    (!overrides.is_empty()).then(|| Arc::new(overrides))
}
