//! The in-sync set: who leaves it, who joins it, and what it allows the watermark.

use model::{BrokerId, Offset};

use super::{Effect, Leading, Replica};

/// Milliseconds between a refused proposal and the next one.
pub(super) const PROPOSE_AGAIN_MS: i64 = 500;

impl Replica {
    /// Where the watermark may go now, if that is further than where it is.
    ///
    /// It counts the agreed set and the proposed one together: whichever of the two the cluster ends
    /// up with, each of its members has everything below.
    pub(super) fn advanced_watermark(&self) -> Option<Offset> {
        let leading = self.leading.as_ref()?;
        if self.is_under_min_in_sync() || self.is_failing() {
            return None;
        }
        let proposed = leading.proposed.iter().flatten();
        let mut watermark = self.held();
        for member in self.membership.in_sync.iter().chain(proposed) {
            if *member != self.this {
                watermark = watermark.min(leading.followers.get(*member)?.at?.held);
            }
        }
        (watermark > self.high_watermark).then_some(watermark)
    }

    /// Proposes another in-sync set when one is due and none is in flight.
    pub(super) fn propose(&mut self, now_ms: i64) -> Option<Effect> {
        let leading = self.leading.as_ref()?;
        if leading.proposed.is_some() || now_ms < leading.propose_after_ms {
            return None;
        }
        // It goes itself: putting others out would leave nobody to go to.
        if self.is_failing() && !self.may_recover() {
            return None;
        }
        let agreed = &self.membership.in_sync;
        let mut wanted: Vec<BrokerId> = agreed
            .iter()
            .copied()
            .filter(|b| *b == self.this || !self.is_to_leave(leading, *b, now_ms))
            .collect();
        wanted.extend(
            leading
                .followers
                .iter()
                .filter(|(b, f)| {
                    !agreed.contains(b)
                        && now_ms >= f.join_after_ms
                        && self.may_join(leading, *b, f.at.map(|a| a.held))
                })
                .map(|(b, _)| b),
        );
        // A set is only ever agreed on with its leader in it.
        if wanted == *agreed || !wanted.contains(&self.this) {
            return None;
        }
        let effect = Effect::Propose {
            in_sync: wanted.clone(),
            leader_epoch: self.membership.leader_epoch,
            partition_epoch: self.membership.partition_epoch,
        };
        self.leading.as_mut()?.proposed = Some(wanted);
        Some(effect)
    }

    /// Whether the follower could join, but has come too late for the proposal in flight.
    pub fn proposal_lacks(&self, id: BrokerId, now_ms: i64) -> bool {
        let Some(leading) = &self.leading else {
            return false;
        };
        let proposed = leading.proposed.as_ref();
        proposed.is_some_and(|proposed| !proposed.contains(&id))
            && !self.membership.in_sync.contains(&id)
            && !self.is_failing()
            && leading.followers.get(id).is_some_and(|follower| {
                now_ms >= follower.join_after_ms
                    && self.may_join(leading, id, follower.at.map(|at| at.held))
            })
    }

    /// Replaces the proposal in flight, which must never be submitted. The watermark does not move in between, so
    /// the followers of that proposal can still join.
    pub fn propose_again(&mut self, now_ms: i64) -> Option<Effect> {
        self.leading.as_mut()?.proposed = None;
        self.propose(now_ms)
    }

    /// Who of the set that was just proposed cannot join now; the set must not have been submitted. The
    /// others are asked for without them, if that is another set than the agreed one: who is away must keep
    /// nobody out, or in.
    pub fn cannot_join(
        &mut self,
        absent: &[BrokerId],
        partition_epoch: i32,
        now_ms: i64,
    ) -> Vec<Effect> {
        if partition_epoch != self.membership.partition_epoch {
            return Vec::new();
        }
        if let Some(leading) = &mut self.leading {
            leading.proposed = None;
            for follower in absent {
                leading.followers.put_off(*follower, now_ms);
            }
        }
        self.settle(now_ms)
    }

    /// When the clock alone would change the set.
    pub(super) fn next_in_sync_change(&self, leading: &Leading) -> Option<i64> {
        if leading.proposed.is_some() || (self.is_failing() && !self.may_recover()) {
            return None;
        }
        let agreed = &self.membership.in_sync;
        let due = leading.followers.iter().filter_map(|(b, f)| {
            if agreed.contains(&b) {
                let behind = !f.has_all(self.ends.end);
                let late_ms = f.caught_up_ms.saturating_add(self.rules.lag_max_ms) + 1;
                behind.then(|| if self.is_done_without(b) { 0 } else { late_ms })
            } else {
                let may_join = self.may_join(leading, b, f.at.map(|a| a.held));
                may_join.then_some(f.join_after_ms)
            }
        });
        due.min().map(|due| due.max(leading.propose_after_ms))
    }

    fn is_to_leave(&self, leading: &Leading, member: BrokerId, now_ms: i64) -> bool {
        let Some(follower) = leading.followers.get(member) else {
            return false;
        };
        // A member without what is committed has lost it: an unclean stop or another disk. It must not
        // be elected before it has caught up again.
        if follower.at.is_some_and(|at| at.next < self.high_watermark) {
            return true;
        }
        !follower.has_all(self.ends.end)
            && (now_ms.saturating_sub(follower.caught_up_ms) > self.rules.lag_max_ms
                || self.is_done_without(member))
    }

    /// It is not heard any more, and those that are suffice. With fewer nothing could be acknowledged anyway,
    /// and it may come back.
    fn is_done_without(&self, member: BrokerId) -> bool {
        let in_sync = self.membership.in_sync.iter();
        self.unheard.contains(&member)
            && in_sync.filter(|b| !self.unheard.contains(b)).count() >= self.required()
    }

    /// A follower joins when it holds all that is committed and all that this leader took over.
    fn may_join(&self, leading: &Leading, follower: BrokerId, held: Option<Offset>) -> bool {
        self.membership.replicas.contains(&follower)
            && held.is_some_and(|held| held >= self.high_watermark && held >= leading.epoch_start)
    }
}
