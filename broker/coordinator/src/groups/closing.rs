//! Keeps members out of a share group while its state in `__share_group_state` is changed or deleted.
//!
//! A member that asks meanwhile is told that the coordinator is loading, and asks again.

use std::sync::Weak;
use std::time::Duration;

use broker_coordinator_machine::{Command, Context, GroupId, Reply, ShareGroupStatus, Ticket};
use machine::metadata::feature::Level;

use super::{Groups, Input};
use crate::Unavailable;
use crate::cluster::View;
use crate::runtime::Step;

/// From this level on a deletion is stored before it changes anything, and the next coordinator finishes it.
pub(super) const DELETION_LEVEL: Level = Level(11);
const RETRY: Duration = Duration::from_millis(100);

impl Groups {
    /// Whether `command` must wait until the group is open again.
    pub(super) fn is_closed_to(&self, group: &GroupId, command: &Command) -> bool {
        let is_held = || {
            let holders = self.closed.get(group);
            holders.is_some_and(|holders| holders.iter().any(|holder| holder.strong_count() > 0))
        };
        match command {
            Command::MemberHeartbeat(_) | Command::Delete => {
                self.state.is_deleting(group) || is_held()
            }
            Command::CreateShareGroup => self.state.is_deleting(group),
            _ => false,
        }
    }

    /// Closes a share group without members as long as `holder` lives.
    pub(super) fn close(
        &mut self,
        group: &GroupId,
        ticket: Ticket,
        holder: Weak<()>,
        step: &mut Step<Self>,
    ) {
        self.closed.retain(|_, holders| {
            holders.retain(|holder| holder.strong_count() > 0);
            !holders.is_empty()
        });
        let status = self.state.share_group(group);
        if status != ShareGroupStatus::Empty || self.state.is_deleting(group) {
            return step.refuse(ticket, Unavailable::NotAvailable);
        }
        self.closed.entry(group.clone()).or_default().push(holder);
        step.reply(ticket, Reply::CreateShareGroup(status));
    }

    pub(super) fn delete(&mut self, group: &GroupId, ticket: Ticket, step: &mut Step<Self>) {
        let has_share_state = self.share_state.get().is_some();
        match has_share_state
            .then(|| self.state.begin_deletion(group))
            .flatten()
        {
            Some(record) => {
                super::write(group, &[record], step);
                self.delete_state(group, ticket, step);
            }
            None => self.decide(group, ticket, Command::Delete, step),
        }
    }

    /// One attempt. It ends with this coordinator, so that none is repeated after the next one has freed the name.
    pub(super) fn delete_state(&self, group: &GroupId, ticket: Ticket, step: &mut Step<Self>) {
        let (share_state, id) = (self.share_state.clone(), group.clone());
        step.after_commit(group.clone(), async move {
            // A coordinator may load before the broker has attached the state.
            let result = match share_state.get() {
                Some(state) => state.delete(id).await,
                None => Err(Unavailable::NotAvailable),
            };
            if result.is_err() {
                tokio::time::sleep(RETRY).await;
            }
            Some(Input::StateDeleted(ticket, result))
        });
    }

    /// After a failure the client is told to ask again, and the deletion goes on without it.
    pub(super) fn end_deletion(
        &mut self,
        group: &GroupId,
        ticket: Ticket,
        result: Result<(), Unavailable>,
        step: &mut Step<Self>,
    ) {
        if let Err(why) = result {
            step.refuse(ticket, why);
            return self.delete_state(group, ticket, step);
        }
        let cluster = &View {
            image: step.image(),
            timeouts: &self.timeouts,
        };
        let now_ms = step.now_ms();
        let outcome = self
            .state
            .end_deletion(group, ticket, Context { now_ms, cluster });
        super::carry_out(group, outcome, step);
    }
}
