//! The owner of each partition in each generation.

use std::collections::BTreeMap;
use std::time::Duration;

use kafka_wire::Str;
use simulated_os::time;

use crate::check::{self, Excuse, ensure};
use crate::client::kafka::group::member::Member;

pub(super) const NEW_PROTOCOL: Excuse = Excuse {
    name: "a group with both protocols counts its generations anew",
    page: "internals/groups.md",
    words: "A group without members takes the protocol of the next member",
};

pub(super) struct Owners {
    has_both_protocols: bool,
    /// By partition and generation.
    claims: BTreeMap<(i32, i32), Claim>,
}

struct Claim {
    owner: Str,
    /// When the request was sent, and when its answer came.
    asked: Duration,
    learned: Duration,
}

impl Owners {
    pub(super) fn new(has_both_protocols: bool) -> Self {
        Self {
            has_both_protocols,
            claims: BTreeMap::new(),
        }
    }

    pub(super) fn learn(&mut self, member: &Member, asked: Duration) {
        let (owner, epoch) = (name(member), member.identity.epoch);
        for &index in &member.owned {
            let claim = Claim {
                owner: owner.clone(),
                asked,
                learned: time::now(),
            };
            let former = self.claims.insert((index, epoch), claim);
            let Some(former) = former.filter(|former| former.owner != *owner) else {
                continue;
            };
            ensure!(
                self.has_both_protocols && former.learned <= member.joined,
                "a partition has one owner in a generation",
                "{} and {owner} own {index} in {epoch}",
                former.owner
            );
            check::excuse(&NEW_PROTOCOL);
        }
    }

    /// Another member that has got the partition since `member` did, in a later generation.
    pub(super) fn successor(&self, member: &Member, index: i32) -> Option<(i32, Str)> {
        let epoch = member.identity.epoch;
        let mut claims = self.claims.range((index, epoch)..=(index, i32::MAX));
        let (_, own) = claims.next()?;
        let ((_, epoch), later) =
            claims.find(|(_, later)| later.owner != *name(member) && later.asked >= own.learned)?;
        Some((*epoch, later.owner.clone()))
    }
}

/// A static member keeps its partitions and its generation under a new member id.
fn name(member: &Member) -> &Str {
    let identity = &member.identity;
    identity.instance.as_ref().unwrap_or(&identity.member)
}
