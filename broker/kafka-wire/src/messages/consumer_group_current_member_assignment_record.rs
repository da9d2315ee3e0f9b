//! `ConsumerGroupCurrentMemberAssignment` in `__consumer_offsets`; int16 8 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-group-08-consumer-group-current-member-assignment.txt` by `tests/it/codegen.rs`; edits are overwritten.

use uuid::Uuid;

use crate::message::{Message, Versions};
use crate::reader::{DecodeError, Reader};
use crate::string::Str;
use crate::writer::{TaggedFields, Writer};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Key {
    pub group_id: Str,
    pub member_id: Str,
}

impl Message for Key {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = i16::MAX;

    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(false);
        let message = Self {
            group_id: r.string()?,
            member_id: r.string()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.set_flexible(false);
        w.string(Some(&self.group_id));
        w.string(Some(&self.member_id));
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Value {
    pub member_epoch: i32,
    pub previous_member_epoch: i32,
    pub state: i8,
    pub assigned_partitions: Vec<TopicPartitions>,
    pub partitions_pending_revocation: Vec<TopicPartitions>,
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = 0;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let message = Self {
            member_epoch: r.int32()?,
            previous_member_epoch: r.int32()?,
            state: r.int8()?,
            assigned_partitions: r.array(18, |r| TopicPartitions::decode(r, version))?,
            partitions_pending_revocation: r.array(18, |r| TopicPartitions::decode(r, version))?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.int32(self.member_epoch);
        w.int32(self.previous_member_epoch);
        w.int8(self.state);
        w.array(Some(&self.assigned_partitions), |w, x| x.encode(w, version));
        w.array(Some(&self.partitions_pending_revocation), |w, x| {
            x.encode(w, version)
        });
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicPartitions {
    pub topic_id: Uuid,
    pub partitions: Vec<i32>,
    pub assignment_epochs: Option<Vec<i32>>,
}

impl TopicPartitions {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let mut message = Self {
            topic_id: r.uuid()?,
            partitions: r.array(4, Reader::int32)?,
            assignment_epochs: None,
        };
        r.tagged_fields(|r, tag| {
            match tag {
                0 => message.assignment_epochs = r.nullable_array(4, Reader::int32)?,
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.uuid(self.topic_id);
        w.array(Some(&self.partitions), |w, x| w.int32(*x));
        let mut tagged = TaggedFields::default();
        if self.assignment_epochs.is_some() {
            w.tagged_field(&mut tagged, 0, |w| {
                w.array(self.assignment_epochs.as_deref(), |w, x| w.int32(*x));
            });
        }
        w.end_struct(&tagged);
    }
}
