//! Consumer groups and share groups as tools and metrics see them.

use bytes::Bytes;

use super::route::wrong_kind;
use super::{GroupKind, ModernConfig, ModernGroup, Partitions, Profile};
use crate::{Condition, Description, Error, GroupId, Listed, MemberDescription, MemberId, State};

/// The answer to `ConsumerGroupDescribe` or `ShareGroupDescribe`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModernDescription {
    pub condition: Condition,
    pub epoch: i32,
    pub target_epoch: i32,
    pub assignor: &'static str,
    pub members: Vec<ModernMemberDescription>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModernMemberDescription {
    pub id: MemberId,
    pub epoch: i32,
    pub profile: Profile,
    /// Includes the partitions that the member has yet to revoke.
    pub assigned: Partitions,
    pub target: Partitions,
}

/// Whether a group id belongs to a share group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareGroupStatus {
    Absent,
    OtherType,
    Empty,
    HasMembers,
}

impl State {
    /// Describes a group of the given kind.
    pub fn describe_modern(&self, id: &str, kind: GroupKind) -> Result<ModernDescription, Error> {
        let Some(group) = self.modern(id).filter(|group| group.kind == kind) else {
            return Err(wrong_kind(id, self.kind(id), kind));
        };
        let members = group.members.values();
        let members = members.map(|member| ModernMemberDescription {
            id: member.id.clone(),
            epoch: member.current.epoch,
            profile: member.profile.clone(),
            assigned: member
                .current
                .assigned
                .keys()
                .chain(member.current.revoking.keys())
                .copied()
                .collect(),
            target: member.target.clone(),
        });
        Ok(ModernDescription {
            condition: group.condition(),
            epoch: group.epoch.epoch,
            // A group without members has nothing to assign.
            target_epoch: if group.is_empty() {
                group.epoch.epoch
            } else {
                group.target.epoch
            },
            assignor: group.assignor(&self.config.modern).name(),
            members: members.collect(),
        })
    }

    pub fn share_group(&self, id: &str) -> ShareGroupStatus {
        match (self.kind(id), self.modern(id)) {
            (None, _) => ShareGroupStatus::Absent,
            (Some(GroupKind::Share), Some(group)) if group.is_empty() => ShareGroupStatus::Empty,
            (Some(GroupKind::Share), _) => ShareGroupStatus::HasMembers,
            (Some(_), _) => ShareGroupStatus::OtherType,
        }
    }

    /// `None` if there is no such group.
    pub fn kind(&self, id: &str) -> Option<GroupKind> {
        let modern = self.groups.get(id)?.modern.as_ref();
        Some(modern.map_or(GroupKind::Classic, |group| group.kind))
    }

    pub(super) fn modern(&self, id: &str) -> Option<&ModernGroup> {
        self.groups.get(id)?.modern.as_deref()
    }
}

impl ModernGroup {
    pub(crate) fn listed(&self, id: &GroupId) -> Listed {
        Listed {
            group: id.clone(),
            kind: self.kind,
            protocol_type: self.kind.name().into(),
            condition: self.condition(),
            members: self.members.len(),
        }
    }

    pub(crate) fn describe(&self, config: &ModernConfig) -> Description {
        let members = self.members.values().map(|member| MemberDescription {
            id: member.id.clone(),
            instance_id: member.profile.instance_id.clone(),
            client_id: member.profile.client_id.clone(),
            client_host: member.profile.client_host.clone(),
            metadata: Bytes::new(),
            assignment: Bytes::new(),
            partitions: member.current.assigned.keys().copied().collect(),
        });
        let assignor = (!self.is_empty()).then(|| self.assignor(config).name());
        Description {
            kind: self.kind,
            epoch: self.epoch.epoch,
            condition: self.condition(),
            protocol_type: self.kind.name().into(),
            protocol: assignor.unwrap_or_default().into(),
            members: members.collect(),
        }
    }
}
