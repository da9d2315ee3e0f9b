//! Who is to join the in-sync set must be active, and in the life in which it showed that it may (KIP-903).
//!
//! A broker that crashed may be registered and alive before it says where its logs end now. The proposal
//! names the version of the partition, which each registration raises: what holds here still holds when the
//! cluster agrees.

use model::BrokerId;
use replica::Effect;

use super::hosted::Hosted;

impl Hosted {
    /// Adds the follower to a proposal that still waits for its batch. Two followers then join with one change.
    pub(super) fn widen_proposal(&mut self, follower: BrokerId, now_ms: i64) {
        let proposals = &self.context.proposals;
        if self.local.machine().proposal_lacks(follower, now_ms)
            && proposals.metadata.image().is_active(follower)
            && self.ticket.take().is_some_and(|ticket| ticket.claim())
        {
            let effects = self.local.propose_again(now_ms);
            self.act(effects);
        }
    }

    /// As [`replica::Local::leave_out`], by what is known here of the brokers.
    pub(super) fn leave_out(
        &mut self,
        in_sync: &[BrokerId],
        partition_epoch: i32,
    ) -> Option<Vec<Effect>> {
        let image = self.context.proposals.metadata.image();
        let watermark = self.local.machine().high_watermark();
        let nearby = &self.shared.nearby;
        let can_join = |id| {
            let life = image.brokers.get(&id).map_or(-1, |broker| broker.epoch);
            image.is_active(id) && !nearby.is_outdated(id, life, watermark)
        };
        let now_ms = self.context.clock.now_ms();
        self.local
            .leave_out(in_sync, partition_epoch, can_join, now_ms)
    }
}
