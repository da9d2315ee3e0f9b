//! The entry point for commands: picks the rules by the type of the group, and changes that type where a member asks for it.

use super::request::JOIN_EPOCH;
use super::{
    Change, Cluster, Fault, GroupKind, MemberHeartbeat, MemberStatus, ModernGroup, migration,
    validate,
};
use crate::membership::Membership;
use crate::pause::WithoutTopics;
use crate::{
    Command, Decision, Error, GroupId, Join, Left, OffsetReset, Record, Reply, ResetPhase,
    ResetPlan, ResetRefusal, State, Ticket,
};

/// The surroundings of one command.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub now_ms: i64,
    pub cluster: &'a dyn Cluster,
}

/// The records of a command, and the replies to release once those are committed. The records belong in one batch.
#[derive(Debug, Default)]
#[must_use]
pub struct Outcome {
    pub records: Vec<Record>,
    pub replies: Vec<(Ticket, Reply)>,
}

/// One command on its way through a [`State`].
struct Route<'a> {
    state: &'a mut State,
    id: &'a GroupId,
    context: Context<'a>,
    is_paused: bool,
    outcome: Outcome,
}

impl State {
    /// Runs a command on a group of any type and changes the state. `ticket` is answered now or in a later outcome.
    pub fn run(
        &mut self,
        id: &GroupId,
        ticket: Ticket,
        command: Command,
        context: Context<'_>,
    ) -> Outcome {
        let hidden = WithoutTopics(context.cluster);
        // Commits are the most frequent commands, and no pause concerns them.
        let is_paused = !matches!(command, Command::Commit(_)) && context.cluster.is_paused(id);
        let context = if is_paused {
            Context {
                cluster: &hidden,
                ..context
            }
        } else {
            context
        };
        let mut route = Route {
            state: self,
            id,
            context,
            is_paused,
            outcome: Outcome::default(),
        };
        if let Some(reply) = route.run(ticket, command) {
            route.outcome.replies.push((ticket, reply));
        }
        route.settle();
        route.outcome
    }

    /// As [`Self::lead`], for groups of all types.
    pub fn lead_all(&mut self, context: Context<'_>) {
        for (id, group) in &mut self.groups {
            if let Some(modern) = &mut group.modern {
                modern.lead(id, context.cluster, context.now_ms);
            }
        }
        self.lead(context.now_ms);
    }
}

impl Route<'_> {
    /// `None` if the command has no reply, or if the classic rules give it.
    fn run(&mut self, ticket: Ticket, command: Command) -> Option<Reply> {
        let kind = self.state.kind(self.id).unwrap_or(GroupKind::Classic);
        match (kind, command) {
            (_, Command::MemberHeartbeat(request)) => {
                Some(Reply::MemberHeartbeat(self.heartbeat(&request)))
            }
            (_, Command::PatternTopics(found)) => {
                self.change(|change| change.resolve(found));
                Some(Reply::PatternTopics)
            }
            (_, Command::CreateShareGroup) => {
                if self.state.kind(self.id).is_none() {
                    let mut group = ModernGroup::new(GroupKind::Share);
                    let (records, ()) = self.try_out(&mut group, |_| ());
                    self.install(group, records);
                }
                Some(Reply::CreateShareGroup(self.state.share_group(self.id)))
            }
            (_, Command::Reset(reset)) => Some(Reply::Reset(self.reset(*reset))),
            (_, Command::Start(goals)) => {
                self.write(
                    self.state
                        .start_records(self.id, &goals, self.context.now_ms),
                );
                Some(Reply::Start)
            }
            (_, Command::CommitSource(goals)) => {
                self.write(
                    self.state
                        .source_records(self.id, &goals, self.context.now_ms),
                );
                Some(Reply::Start)
            }
            (_, Command::Copy(copy)) => {
                let (records, outcome) = self.state.copy(self.id, copy, self.context.now_ms);
                self.write(records);
                Some(Reply::Copy(outcome))
            }
            (GroupKind::Classic, command) => self.classic(ticket, command),
            (_, Command::Elapse) => self.change(|change| change.elapse()).and(None),
            (GroupKind::Share, Command::Join(_)) => {
                Some(Reply::Join(Err(Error::InconsistentProtocol)))
            }
            (GroupKind::Share, Command::Sync(_)) => Some(Reply::Sync(Err(Error::UnknownMember))),
            (GroupKind::Share, Command::Heartbeat(_)) => {
                Some(Reply::Heartbeat(Err(Error::UnknownMember)))
            }
            (GroupKind::Share, Command::Leave(leave)) => {
                let unknown = |member| Left {
                    member,
                    result: Err(Error::UnknownMember),
                };
                Some(Reply::Leave(Ok(leave
                    .members
                    .into_iter()
                    .map(unknown)
                    .collect())))
            }
            (_, Command::Join(join)) => self.join_consumer_group(ticket, join),
            (_, Command::Sync(sync)) => {
                self.change(|change| Reply::Sync(change.classic_sync(&sync)))
            }
            (_, Command::Heartbeat(heartbeat)) => {
                self.change(|change| Reply::Heartbeat(change.classic_heartbeat(&heartbeat)))
            }
            (_, Command::Leave(leave)) => {
                self.change(|change| Reply::Leave(Ok(change.classic_leave(leave))))
            }
            // Offsets and deletion work alike for all types.
            (_, command) => self.classic(ticket, command),
        }
    }

    fn classic(&mut self, ticket: Ticket, command: Command) -> Option<Reply> {
        let mut draft = self.state.draft(self.id, self.context.now_ms);
        draft.is_paused = self.is_paused;
        let decision = draft.run(ticket, command);
        self.accept(decision);
        None
    }

    /// A commit that names a removed member is refused.
    fn reset(&mut self, reset: OffsetReset) -> Result<ResetPlan, ResetRefusal> {
        let plan = self.state.plan_reset(self.id, &reset)?;
        if plan.phase != ResetPhase::Applied {
            return Ok(plan);
        }
        let remove_all = |change: &mut Change<'_>| {
            change.remove(&change.group.members.keys().cloned().collect::<Vec<_>>())
        };
        if plan.members > 0 && self.change(remove_all).is_none() {
            let mut draft = self.state.draft(self.id, self.context.now_ms);
            draft.drop_all_members();
            let decision = draft.finish();
            self.accept(decision);
        }
        self.write(self.state.reset_records(
            self.id,
            reset.request_id,
            &plan.moves,
            self.context.now_ms,
        ));
        Ok(plan)
    }

    fn write(&mut self, mut records: Vec<Record>) {
        records.iter().for_each(|record| self.state.apply(record));
        self.outcome.records.append(&mut records);
    }

    fn accept(&mut self, mut decision: Decision) {
        self.state.accept(&decision);
        self.outcome.records.append(&mut decision.records);
        self.outcome.replies.append(&mut decision.replies);
    }

    /// `None` if the group is classic or absent.
    fn change<T>(&mut self, work: impl FnOnce(&mut Change<'_>) -> T) -> Option<T> {
        Some(work(&mut Change {
            config: &self.state.config,
            id: self.id,
            group: self.state.groups.get_mut(self.id)?.modern.as_mut()?,
            cluster: self.context.cluster,
            now_ms: self.context.now_ms,
            records: &mut self.outcome.records,
        }))
    }

    /// Works on a group that is not in the state yet. Returns the records that create and change it.
    fn try_out<T>(
        &self,
        group: &mut ModernGroup,
        work: impl FnOnce(&mut Change<'_>) -> T,
    ) -> (Vec<Record>, T) {
        let Context { now_ms, cluster } = self.context;
        group.lead(self.id, cluster, now_ms);
        let mut records = Vec::new();
        let mut change = Change {
            config: &self.state.config,
            id: self.id,
            group,
            cluster,
            now_ms,
            records: &mut records,
        };
        change.group.epoch.topics_hash = change.topics_hash();
        change.write_whole_group();
        let result = work(&mut change);
        (records, result)
    }

    /// Replaces the classic group, if there is one. The offsets stay.
    fn install(&mut self, group: ModernGroup, mut records: Vec<Record>) {
        if self.state.kind(self.id).is_some() {
            let group = self.id.clone();
            self.outcome
                .records
                .push(Record::Group { group, value: None });
        }
        self.outcome.records.append(&mut records);
        let entry = self.state.groups.entry(self.id.clone()).or_default();
        entry.modern = Some(Box::new(group));
        for member in std::mem::take(&mut entry.membership).members.values() {
            let replies = &mut self.outcome.replies;
            let again = || Error::RebalanceInProgress;
            replies.extend(member.awaiting_join.map(|t| (t, Reply::Join(Err(again())))));
            replies.extend(member.awaiting_sync.map(|t| (t, Reply::Sync(Err(again())))));
        }
    }

    fn heartbeat(&mut self, request: &MemberHeartbeat) -> Result<MemberStatus, Error> {
        validate::heartbeat(&self.state.config.modern, self.id, request)?;
        let found = self.state.kind(self.id);
        if found == Some(request.kind)
            && let Some(result) = self.change(|change| change.heartbeat(request))
        {
            return result;
        }
        let is_upgrade = (found, request.kind) == (Some(GroupKind::Classic), GroupKind::Consumer);
        if request.epoch != JOIN_EPOCH || !(found.is_none() || is_upgrade) {
            return Err(wrong_kind(self.id, found, request.kind));
        }
        let classic = self.state.groups.get(self.id).map(|g| &g.membership);
        let mut group = match classic.filter(|classic| !classic.members.is_empty()) {
            Some(classic) => {
                migration::upgraded(&self.state.config, self.id, classic, self.context.cluster)?
            }
            None => ModernGroup::new(request.kind),
        };
        let (records, result) = self.try_out(&mut group, |change| change.heartbeat(request));
        if result.is_ok() {
            self.install(group, records);
        }
        result
    }

    /// A consumer group without members becomes a classic group, whatever the migration policy.
    fn join_consumer_group(&mut self, ticket: Ticket, join: Join) -> Option<Reply> {
        let config = &self.state.config;
        let limits = config.session_timeout_min_ms..=config.session_timeout_max_ms;
        let is_empty = self
            .state
            .modern(self.id)
            .is_some_and(ModernGroup::is_empty);
        let refusal = if !limits.contains(&join.session_timeout_ms) {
            Error::InvalidSessionTimeout
        } else if !is_empty {
            return self.change(|change| Reply::Join(change.classic_join(join)));
        } else if !join.member_id.is_empty() {
            Error::UnknownMember
        } else if !Membership::default().supports(&join.protocol_type, &join.protocols) {
            Error::InconsistentProtocol
        } else {
            let since_ms = Some(self.context.now_ms);
            self.become_classic(Membership {
                since_ms,
                ..Membership::default()
            });
            return self.classic(ticket, Command::Join(join));
        };
        Some(Reply::Join(Err(refusal)))
    }

    fn become_classic(&mut self, membership: Membership) {
        let Some(entry) = self.state.groups.get_mut(self.id) else {
            return;
        };
        if let Some(modern) = entry.modern.take() {
            self.outcome.records.extend(modern.tombstones(self.id));
        }
        let mut stored = membership.record();
        // A classic group stores no rebalance under way. With a generation that no member has, all members join again
        // after a fail-over, and the partitions of the last member that left are assigned.
        if !stored.members.is_empty() {
            stored.generation = stored.generation.saturating_add(1);
        }
        self.outcome.records.push(Record::Group {
            group: self.id.clone(),
            value: Some(stored),
        });
        entry.membership = membership;
    }

    /// Downgrades a consumer group that has only classic members left, and sets the group's timer.
    fn settle(&mut self) {
        let Context { now_ms, cluster } = self.context;
        let Some(group) = self.state.modern(self.id) else {
            return;
        };
        match group.downgraded(&self.state.config, cluster, now_ms) {
            None => self.state.set_due(self.id, group.next_deadline_ms()),
            Some(membership) => {
                self.become_classic(membership);
                let mut draft = self.state.draft(self.id, now_ms);
                draft.rebalance();
                let decision = draft.finish();
                self.accept(decision);
            }
        }
    }
}

pub(super) fn wrong_kind(id: &str, found: Option<GroupKind>, wanted: GroupKind) -> Error {
    Fault::GroupNotFound.because(match found {
        None => format!("Group {id} not found."),
        Some(_) => format!("Group {id} is not a {} group.", wanted.name()),
    })
}
