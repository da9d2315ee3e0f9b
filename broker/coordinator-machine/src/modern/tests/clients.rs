//! Well-behaved consumers of both protocols, for the randomized test.

use super::super::embedded;
use super::*;

pub(super) struct Client {
    pub(super) id: String,
    pub(super) instance: Option<Arc<str>>,
    pub(super) topics: &'static str,
    /// The partitions that the client reads.
    pub(super) owned: Partitions,
    epoch: i32,
    style: Style,
}

enum Style {
    Consumer {
        /// The last assignment, which the client applies some time later.
        assigned: Partitions,
        rack: Option<Arc<str>>,
    },
    /// A cooperative classic consumer.
    Classic { is_known: bool, next: Next },
}

enum Next {
    Join,
    Sync(Vec<(MemberId, Bytes)>),
    Heartbeat,
    Await(Ticket),
}

impl Client {
    pub(super) fn consumer(
        id: String,
        instance: Option<Arc<str>>,
        topics: &'static str,
        rack: Option<&str>,
    ) -> Self {
        let style = Style::Consumer {
            assigned: Partitions::new(),
            rack: rack.map(Arc::from),
        };
        Self {
            id,
            instance,
            topics,
            owned: Partitions::new(),
            epoch: 0,
            style,
        }
    }

    pub(super) fn classic(id: String) -> Self {
        let style = Style::Classic {
            is_known: false,
            next: Next::Join,
        };
        Self {
            style,
            ..Self::consumer(id, None, "t u", None)
        }
    }

    pub(super) fn is_classic(&self) -> bool {
        matches!(self.style, Style::Classic { .. })
    }

    /// A static member leaves for a restart.
    pub(super) fn leave(self, w: &mut World) {
        if self.is_classic() {
            w.send(classic_leave(&self.id));
        } else {
            let epoch = if self.instance.is_some() { -2 } else { -1 };
            w.beat(MemberHeartbeat {
                instance_id: self.instance,
                ..beat(&self.id, epoch)
            });
        }
    }

    /// The coordinator has moved, so a request that waits has failed.
    pub(super) fn disconnect(&mut self) {
        if let Style::Classic {
            next: next @ Next::Await(_),
            ..
        } = &mut self.style
        {
            *next = Next::Join;
        }
    }

    /// Sends one request. With `is_troubled`, the client is slow to revoke and may lose the answer.
    pub(super) fn act(&mut self, w: &mut World, dice: &mut Dice, is_troubled: bool) {
        let Style::Consumer { assigned, rack } = &mut self.style else {
            return self.act_classic(w);
        };
        if !is_troubled || dice.below(2) == 0 {
            self.owned.clone_from(assigned);
        }
        let request = MemberHeartbeat {
            epoch: self.epoch,
            instance_id: self.instance.clone(),
            rack: rack.clone(),
            // A partition that the client is about to start counts as owned.
            owned: Some(&self.owned | assigned),
            ..join(&self.id, self.topics)
        };
        match w.try_beat(request) {
            _ if is_troubled && dice.below(10) == 0 => {}
            Ok(status) => (self.epoch, *assigned) = (status.epoch, status.assignment.unwrap()),
            Err(_) => (self.epoch, self.owned, *assigned) = Default::default(),
        }
    }

    fn act_classic(&mut self, w: &mut World) {
        let Style::Classic { is_known, next } = &mut self.style else {
            return;
        };
        let ticket = match std::mem::replace(next, Next::Join) {
            Next::Await(ticket) => ticket,
            Next::Join => w.send(Command::Join(classic_join(
                &w.cluster,
                &self.id,
                *is_known,
                &self.owned,
            ))),
            Next::Sync(assignments) => w.send(classic_sync(&self.id, self.epoch, assignments)),
            Next::Heartbeat => w.send(classic_beat(&self.id, self.epoch)),
        };
        *next = Next::Await(ticket);
        self.receive(w);
    }

    /// Takes the answer to a classic request, if it has come.
    pub(super) fn receive(&mut self, w: &mut World) {
        let Style::Classic { is_known, next } = &mut self.style else {
            return;
        };
        let Next::Await(ticket) = next else { return };
        let Some(reply) = w.replies.remove(ticket) else {
            return;
        };
        *next = match reply {
            Reply::Join(Ok(joined)) => {
                (*is_known, self.epoch) = (true, joined.generation);
                Next::Sync(lead(&joined.members, &w.cluster))
            }
            Reply::Sync(Ok(synced)) => {
                let assigned = embedded::assignment(&synced.assignment, &w.cluster)
                    .unwrap()
                    .partitions;
                let has_revoked = !self.owned.is_subset(&assigned);
                self.owned = assigned;
                if has_revoked {
                    Next::Join
                } else {
                    Next::Heartbeat
                }
            }
            Reply::Heartbeat(Ok(())) => Next::Heartbeat,
            Reply::Join(Err(error)) | Reply::Sync(Err(error)) | Reply::Heartbeat(Err(error)) => {
                if error != Error::RebalanceInProgress {
                    self.owned.clear();
                }
                *is_known &= error != Error::UnknownMember;
                Next::Join
            }
            other => panic!("{other:?}"),
        };
    }

    /// A classic leader joins again when it sees new partitions.
    pub(super) fn notice_new_partitions(&mut self) {
        if let Style::Classic {
            next: next @ (Next::Heartbeat | Next::Sync(_)),
            ..
        } = &mut self.style
        {
            *next = Next::Join;
        }
    }
}

/// The classic leader's assignor: members keep their partitions, and free ones go to the member with the fewest.
fn lead(members: &[JoinedMember], cluster: &FakeCluster) -> Vec<(MemberId, Bytes)> {
    let owned = |member: &JoinedMember| {
        embedded::subscription(&member.metadata, cluster)
            .unwrap()
            .owned
    };
    let mut targets: Vec<Partitions> = members.iter().map(owned).collect();
    for partition in all_partitions(cluster, "t u") {
        if !targets.iter().any(|target| target.contains(&partition))
            && let Some(least) = targets.iter_mut().min_by_key(|target| target.len())
        {
            least.insert(partition);
        }
    }
    let encoded = targets
        .into_iter()
        .map(|target| embedded::encode_assignment(target.into_iter(), &[], cluster));
    members
        .iter()
        .map(|m| m.member_id.clone())
        .zip(encoded)
        .collect()
}

pub(super) fn all_partitions(cluster: &FakeCluster, topics: &str) -> Partitions {
    let shapes = topics
        .split_whitespace()
        .filter_map(|name| cluster.topic(name));
    let of_topic = |s: TopicShape| {
        (0..s.partitions).map(move |partition| TopicPartition {
            topic: s.id,
            partition,
        })
    };
    shapes.flat_map(of_topic).collect()
}
