//! What a cluster holds, read through the admin API. This is the only IO of an export.

use api::admin::{Exchange, Group, Ownership, Queue, Topic};
use api::client::{Admin, Error};
use futures::{StreamExt, TryStreamExt, stream};

use super::{Kind, Options};

/// Groups that are described at once.
const GROUPS_AT_ONCE: usize = 16;

#[derive(Debug, Default)]
pub struct Snapshot {
    pub vhosts: Vec<String>,
    pub topics: Vec<Topic>,
    pub queues: Vec<Queue>,
    pub exchanges: Vec<Exchange>,
    pub groups: Vec<Group>,
    pub owners: Vec<Ownership>,
}

impl Snapshot {
    /// Reads what `options` needs. An object that is deleted meanwhile is passed over.
    ///
    /// # Errors
    /// The first request that fails: a part of a cluster must not pass for the whole.
    pub async fn read(admin: &Admin, options: &Options) -> Result<Self, Error> {
        let mut snapshot = Self {
            vhosts: admin.vhosts().await?,
            // Brokers of level 8 record no owners.
            owners: or_none(admin.owners().await)?,
            ..Self::default()
        };
        // Topics come before queues, so that the stream of each topic is seen.
        if options.wants(Kind::Topic) {
            snapshot.topics = admin.topics().await?;
        }
        for vhost in &snapshot.vhosts {
            let wants = |kind| options.wants(kind) && options.wants_vhost(vhost);
            if wants(Kind::Exchange) {
                let exchanges = or_none(admin.exchanges(vhost).await)?;
                snapshot.exchanges.extend(exchanges);
            }
            // The queues also decide which topics and bindings are left out.
            if wants(Kind::Queue) || wants(Kind::Exchange) || options.wants(Kind::Topic) {
                snapshot.queues.extend(or_none(admin.queues(vhost).await)?);
            }
        }
        if options.wants(Kind::Group) {
            let described = stream::iter(admin.every_group().await?)
                .map(|group| async move { or_none(admin.group(&group.id).await.map(Some)) });
            let groups: Vec<_> = described.buffered(GROUPS_AT_ONCE).try_collect().await?;
            snapshot.groups = groups.into_iter().flatten().collect();
        }
        Ok(snapshot)
    }
}

fn or_none<T: Default>(answer: Result<T, Error>) -> Result<T, Error> {
    match answer {
        Err(error) if error.is_not_found() => Ok(T::default()),
        answer => answer,
    }
}
