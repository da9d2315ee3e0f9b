//! Policies: arguments that whoever runs the cluster gives to queues and exchanges by pattern, and may change
//! while they are in use. RabbitMQ's rules (`rabbit_policy`, `rabbit_policies`).
//!
//! Here they are kept; which one holds for a queue, and what it makes of the queue's own arguments, is for
//! [`crate::policy`]. The bounds of streams and the places of new queues depend on that, so for them it changes
//! only with a level.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::command::{Refusal, Reply};
use super::image::{Image, Vhost};
use super::topology::stream_bounds;
use crate::policy::Source;
use crate::value::Table;

/// Policies of one virtual host, by name.
pub type Policies = OrdMap<Arc<str>, Arc<Policy>>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Policy {
    pub name: Arc<str>,
    /// A regular expression that is looked for anywhere in the name.
    pub pattern: Source,
    pub apply_to: ApplyTo,
    /// Of those that match, the highest one holds.
    pub priority: i64,
    /// Arguments by their names in policies: `message-ttl` for a queue's `x-message-ttl`.
    pub definition: Table,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApplyTo {
    #[default]
    All,
    Queues,
    ClassicQueues,
    QuorumQueues,
    Streams,
    Exchanges,
}

/// Whose policies: those of users give arguments, those of operators bound them too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Author {
    User,
    Operator,
}

impl Vhost {
    pub fn policies_of(&self, author: Author) -> &Policies {
        match author {
            Author::User => &self.policies,
            Author::Operator => &self.operator_policies,
        }
    }

    fn policies_mut(&mut self, author: Author) -> &mut Policies {
        match author {
            Author::User => &mut self.policies,
            Author::Operator => &mut self.operator_policies,
        }
    }
}

/// Sets a policy, or takes the place of the one with its name.
pub(super) fn set(
    image: &mut Image,
    vhost: &str,
    author: Author,
    mut policy: Policy,
) -> Result<Reply, Refusal> {
    let level = image.level;
    change(image, vhost, author, |policies| {
        let known = policies.get(&policy.name).map(|known| &known.pattern);
        policy.pattern = policy.pattern.stored(known, level);
        policies.insert(Arc::clone(&policy.name), Arc::new(policy));
        Ok(())
    })
}

/// # Errors
/// [`Refusal::NotFound`] when there is none of that name.
pub(super) fn clear(
    image: &mut Image,
    vhost: &str,
    author: Author,
    name: &str,
) -> Result<Reply, Refusal> {
    change(image, vhost, author, |policies| {
        let removed = policies.remove(name).map(drop);
        removed.ok_or_else(|| Refusal::NotFound(name.into()))
    })
}

fn change(
    image: &mut Image,
    name: &str,
    author: Author,
    edit: impl FnOnce(&mut Policies) -> Result<(), Refusal>,
) -> Result<Reply, Refusal> {
    let vhost = image.vhosts.get_mut(name);
    let vhost = vhost.ok_or_else(|| Refusal::NotFound(name.into()))?;
    let before = Arc::clone(vhost);
    edit(Arc::make_mut(vhost).policies_mut(author))?;
    stream_bounds::policies_changed(image, name, &before);
    Ok(Reply::Done)
}
