//! Policies of the virtual hosts, compiled when they change and not with each queue that asks.
//!
//! One may hold for many queues, and not each of its settings suits all of them: a queue goes by the others
//! ([`machine::queue::Config::fitting`]), as in RabbitMQ.

use std::collections::HashMap;
use std::sync::Arc;

use machine::metadata::image::{Image, Queue, Vhost};
use machine::metadata::policy;
use machine::policy::Matcher;
use machine::queue::InvalidArgument;
use machine::value::Table;
use parking_lot::Mutex;

/// Those that were asked for last, by virtual host.
#[derive(Default)]
pub(crate) struct Policies(Mutex<HashMap<Arc<str>, Compiled>>);

struct Compiled {
    of: Both,
    matcher: Arc<Matcher>,
}

/// The policies of one virtual host: its users' and its operators'.
#[derive(Clone, PartialEq)]
struct Both(policy::Policies, policy::Policies);

impl Both {
    fn of(vhost: &Vhost) -> Self {
        Self(vhost.policies.clone(), vhost.operator_policies.clone())
    }

    fn are_none(&self) -> bool {
        self.0.is_empty() && self.1.is_empty()
    }
}

/// Says what a queue does not go by, though a policy asks for it.
pub(crate) fn report(queue: &Queue, unfit: &[InvalidArgument]) {
    for InvalidArgument { name, reason } in unfit {
        tracing::warn!(
            vhost = %queue.vhost, queue = %queue.name, setting = name, reason,
            "a queue does not go by a setting of a policy that does not suit it; it goes by all others"
        );
    }
}

impl Policies {
    /// What `queue` goes by in `image`: its own arguments and what policies add.
    pub(crate) fn arguments_of(&self, image: &Image, queue: &Queue) -> Table {
        let policies = image.vhosts.get(&queue.vhost).map(|vhost| Both::of(vhost));
        let mut arguments = match policies.filter(|policies| !policies.are_none()) {
            Some(policies) => {
                let matcher = self.matcher(&queue.vhost, image, policies);
                matcher.queue_arguments(queue)
            }
            None => queue.own_arguments().into_owned(),
        };
        arguments.remove(crate::quorum::arriving::STAGE);
        image.restore.protect(queue, &mut arguments);
        arguments
    }

    fn matcher(&self, vhost: &Arc<str>, image: &Image, policies: Both) -> Arc<Matcher> {
        let mut compiled = self.0.lock();
        if let Some(compiled) = compiled.get(vhost)
            && compiled.of == policies
        {
            return compiled.matcher.clone();
        }
        let found = image.vhosts.get(vhost);
        let matcher = found.map(|vhost| Matcher::new(vhost)).unwrap_or_default();
        let matcher = Arc::new(matcher);
        let made = Compiled {
            of: policies,
            matcher: matcher.clone(),
        };
        compiled.insert(vhost.clone(), made);
        matcher
    }
}

#[cfg(test)]
mod tests;
