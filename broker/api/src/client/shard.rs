//! Requests about the shards of quorum queues.

use reqwest::Method;

use super::{Admin, Error, REQUEST_TIMEOUT};
use crate::admin::{Shard, ShardDigests};

impl Admin {
    /// None before the first quorum queue.
    pub async fn shards(&self) -> Result<Vec<Shard>, Error> {
        self.get(&["v1", "shards"]).await
    }

    /// Has a broker begin to join a shard, or calls off its leaving.
    pub async fn add_member(&self, shard: u32, broker: i32) -> Result<(), Error> {
        self.member(Method::PUT, shard, broker).await
    }

    /// Has a broker begin to leave a shard, or calls off its joining.
    pub async fn remove_member(&self, shard: u32, broker: i32) -> Result<(), Error> {
        self.member(Method::DELETE, shard, broker).await
    }

    /// Waits until a broker has joined the shard, or left it, for as long as that takes.
    pub async fn await_member(
        &self,
        shard: u32,
        broker: i32,
        is_member: bool,
    ) -> Result<(), Error> {
        let is_done = |s: &Shard| {
            s.id == shard && !s.is_changing() && s.members.contains(&broker) == is_member
        };
        let mut index = 0;
        while !self.shards().await?.iter().any(is_done) {
            index = self.changes(index, REQUEST_TIMEOUT).await?.index;
        }
        Ok(())
    }

    /// Has every member of a shard take a digest of its state at the same index.
    pub async fn digests(&self, shard: u32) -> Result<ShardDigests, Error> {
        let path = ["v1", "shards", &shard.to_string(), "digests"];
        self.json(Method::POST, &path, &[], &()).await
    }

    async fn member(&self, method: Method, shard: u32, broker: i32) -> Result<(), Error> {
        let (shard, broker) = (shard.to_string(), broker.to_string());
        let path = ["v1", "shards", &shard, "members", &broker];
        self.empty(method, &path, &[], &()).await
    }
}
