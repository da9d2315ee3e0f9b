//! `ConsumerGroupTargetAssignmentMetadata` in `__consumer_offsets`; int16 6 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-group-06-consumer-group-target-assignment-metadata.txt` by `tests/it/codegen.rs`; edits are overwritten.

use crate::message::{Message, Versions};
use crate::reader::{DecodeError, Reader};
use crate::string::Str;
use crate::writer::{TaggedFields, Writer};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Key {
    pub group_id: Str,
}

impl Message for Key {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = i16::MAX;

    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(false);
        let message = Self {
            group_id: r.string()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.set_flexible(false);
        w.string(Some(&self.group_id));
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Value {
    pub assignment_epoch: i32,
    pub assignment_timestamp: i64,
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = 0;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let mut message = Self {
            assignment_epoch: r.int32()?,
            assignment_timestamp: 0,
        };
        r.tagged_fields(|r, tag| {
            match tag {
                0 => message.assignment_timestamp = r.int64()?,
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.int32(self.assignment_epoch);
        let mut tagged = TaggedFields::default();
        if self.assignment_timestamp != 0 {
            w.tagged_field(&mut tagged, 0, |w| {
                w.int64(self.assignment_timestamp);
            });
        }
        w.end_struct(&tagged);
    }
}
