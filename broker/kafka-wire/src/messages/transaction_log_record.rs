//! `TransactionLog` in `__transaction_state`; int16 0 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-transaction-00-transaction-log.txt` by `tests/it/codegen.rs`; edits are overwritten.

use crate::message::{Message, Versions};
use crate::reader::{DecodeError, Reader};
use crate::string::Str;
use crate::writer::{TaggedFields, Writer};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Key {
    pub transactional_id: Str,
}

impl Message for Key {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = i16::MAX;

    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(false);
        let message = Self {
            transactional_id: r.string()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.set_flexible(false);
        w.string(Some(&self.transactional_id));
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Value {
    pub producer_id: i64,
    /// Versions 1 and later.
    pub previous_producer_id: i64,
    /// Versions 1 and later.
    pub next_producer_id: i64,
    pub producer_epoch: i16,
    /// Versions 1 and later.
    pub next_producer_epoch: i16,
    pub transaction_timeout_ms: i32,
    pub transaction_status: i8,
    pub transaction_partitions: Option<Vec<PartitionsSchema>>,
    pub transaction_last_update_timestamp_ms: i64,
    pub transaction_start_timestamp_ms: i64,
    /// Versions 1 and later.
    pub client_transaction_version: i16,
}

impl Default for Value {
    fn default() -> Self {
        Self {
            producer_id: 0,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: 0,
            next_producer_epoch: -1,
            transaction_timeout_ms: 0,
            transaction_status: 0,
            transaction_partitions: None,
            transaction_last_update_timestamp_ms: 0,
            transaction_start_timestamp_ms: 0,
            client_transaction_version: 0,
        }
    }
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 1);
    const FLEXIBLE_FROM: i16 = 1;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let mut message = Self {
            producer_id: r.int64()?,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: r.int16()?,
            next_producer_epoch: -1,
            transaction_timeout_ms: r.int32()?,
            transaction_status: r.int8()?,
            transaction_partitions: r
                .nullable_array(3, |r| PartitionsSchema::decode(r, version))?,
            transaction_last_update_timestamp_ms: r.int64()?,
            transaction_start_timestamp_ms: r.int64()?,
            client_transaction_version: 0,
        };
        r.tagged_fields(|r, tag| {
            match tag {
                0 => message.previous_producer_id = r.int64()?,
                1 => message.next_producer_id = r.int64()?,
                2 => message.client_transaction_version = r.int16()?,
                3 => message.next_producer_epoch = r.int16()?,
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.int64(self.producer_id);
        w.int16(self.producer_epoch);
        w.int32(self.transaction_timeout_ms);
        w.int8(self.transaction_status);
        w.array(self.transaction_partitions.as_deref(), |w, x| {
            x.encode(w, version)
        });
        w.int64(self.transaction_last_update_timestamp_ms);
        w.int64(self.transaction_start_timestamp_ms);
        let mut tagged = TaggedFields::default();
        if self.previous_producer_id != -1 {
            if version >= 1 {
                w.tagged_field(&mut tagged, 0, |w| {
                    w.int64(self.previous_producer_id);
                });
            } else {
                w.refuse_set(true, "previous_producer_id");
            }
        }
        if self.next_producer_id != -1 {
            if version >= 1 {
                w.tagged_field(&mut tagged, 1, |w| {
                    w.int64(self.next_producer_id);
                });
            } else {
                w.refuse_set(true, "next_producer_id");
            }
        }
        if self.client_transaction_version != 0 {
            if version >= 1 {
                w.tagged_field(&mut tagged, 2, |w| {
                    w.int16(self.client_transaction_version);
                });
            } else {
                w.refuse_set(true, "client_transaction_version");
            }
        }
        if self.next_producer_epoch != -1 {
            if version >= 1 {
                w.tagged_field(&mut tagged, 3, |w| {
                    w.int16(self.next_producer_epoch);
                });
            } else {
                w.refuse_set(true, "next_producer_epoch");
            }
        }
        w.end_struct(&tagged);
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct PartitionsSchema {
    pub topic: Str,
    pub partition_ids: Vec<i32>,
}

impl PartitionsSchema {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let message = Self {
            topic: r.string()?,
            partition_ids: r.array(4, Reader::int32)?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.string(Some(&self.topic));
        w.array(Some(&self.partition_ids), |w, x| w.int32(*x));
        w.end_plain_struct();
    }
}
