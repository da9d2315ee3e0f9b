//! `ShareSnapshot` in `__share_group_state`; int16 0 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-share-00-share-snapshot.txt` by `tests/it/codegen.rs`; edits are overwritten.

use uuid::Uuid;

use crate::message::{Message, Versions};
use crate::reader::{DecodeError, Reader};
use crate::string::Str;
use crate::writer::{TaggedFields, Writer};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Key {
    pub group_id: Str,
    pub topic_id: Uuid,
    pub partition: i32,
}

impl Message for Key {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = i16::MAX;

    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(false);
        let message = Self {
            group_id: r.string()?,
            topic_id: r.uuid()?,
            partition: r.int32()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.set_flexible(false);
        w.string(Some(&self.group_id));
        w.uuid(self.topic_id);
        w.int32(self.partition);
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Value {
    pub snapshot_epoch: i32,
    pub state_epoch: i32,
    pub leader_epoch: i32,
    pub start_offset: i64,
    pub delivery_complete_count: i32,
    pub create_timestamp: i64,
    pub write_timestamp: i64,
    pub state_batches: Vec<StateBatch>,
}

impl Default for Value {
    fn default() -> Self {
        Self {
            snapshot_epoch: 0,
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: 0,
            delivery_complete_count: -1,
            create_timestamp: 0,
            write_timestamp: 0,
            state_batches: Vec::new(),
        }
    }
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = 0;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let mut message = Self {
            snapshot_epoch: r.int32()?,
            state_epoch: r.int32()?,
            leader_epoch: r.int32()?,
            start_offset: r.int64()?,
            delivery_complete_count: -1,
            create_timestamp: r.int64()?,
            write_timestamp: r.int64()?,
            state_batches: r.array(20, |r| StateBatch::decode(r, version))?,
        };
        r.tagged_fields(|r, tag| {
            match tag {
                0 => message.delivery_complete_count = r.int32()?,
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.int32(self.snapshot_epoch);
        w.int32(self.state_epoch);
        w.int32(self.leader_epoch);
        w.int64(self.start_offset);
        w.int64(self.create_timestamp);
        w.int64(self.write_timestamp);
        w.array(Some(&self.state_batches), |w, x| x.encode(w, version));
        let mut tagged = TaggedFields::default();
        if self.delivery_complete_count != -1 {
            w.tagged_field(&mut tagged, 0, |w| {
                w.int32(self.delivery_complete_count);
            });
        }
        w.end_struct(&tagged);
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct StateBatch {
    pub first_offset: i64,
    pub last_offset: i64,
    pub delivery_state: i8,
    pub delivery_count: i16,
}

impl StateBatch {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let message = Self {
            first_offset: r.int64()?,
            last_offset: r.int64()?,
            delivery_state: r.int8()?,
            delivery_count: r.int16()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.int64(self.first_offset);
        w.int64(self.last_offset);
        w.int8(self.delivery_state);
        w.int16(self.delivery_count);
        w.end_plain_struct();
    }
}
