//! `ConsumerGroupMemberMetadata` in `__consumer_offsets`; int16 5 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-group-05-consumer-group-member-metadata.txt` by `tests/it/codegen.rs`; edits are overwritten.

use bytes::Bytes;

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

#[derive(Clone, Debug, PartialEq)]
pub struct Value {
    pub instance_id: Option<Str>,
    pub rack_id: Option<Str>,
    pub client_id: Str,
    pub client_host: Str,
    pub subscribed_topic_names: Vec<Str>,
    pub subscribed_topic_regex: Option<Str>,
    pub rebalance_timeout_ms: i32,
    pub server_assignor: Option<Str>,
    pub classic_member_metadata: Option<ClassicMemberMetadata>,
}

impl Default for Value {
    fn default() -> Self {
        Self {
            instance_id: None,
            rack_id: None,
            client_id: Str::default(),
            client_host: Str::default(),
            subscribed_topic_names: Vec::new(),
            subscribed_topic_regex: None,
            rebalance_timeout_ms: -1,
            server_assignor: None,
            classic_member_metadata: None,
        }
    }
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = 0;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let mut message = Self {
            instance_id: r.nullable_string()?,
            rack_id: r.nullable_string()?,
            client_id: r.string()?,
            client_host: r.string()?,
            subscribed_topic_names: r.array(1, Reader::string)?,
            subscribed_topic_regex: r.nullable_string()?,
            rebalance_timeout_ms: r.int32()?,
            server_assignor: r.nullable_string()?,
            classic_member_metadata: None,
        };
        r.tagged_fields(|r, tag| {
            match tag {
                0 => {
                    message.classic_member_metadata =
                        r.nullable_struct(|r| ClassicMemberMetadata::decode(r, version))?
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.string(self.instance_id.as_deref());
        w.string(self.rack_id.as_deref());
        w.string(Some(&self.client_id));
        w.string(Some(&self.client_host));
        w.array(Some(&self.subscribed_topic_names), |w, x| w.string(Some(x)));
        w.string(self.subscribed_topic_regex.as_deref());
        w.int32(self.rebalance_timeout_ms);
        w.string(self.server_assignor.as_deref());
        let mut tagged = TaggedFields::default();
        if self.classic_member_metadata.is_some() {
            w.tagged_field(&mut tagged, 0, |w| {
                w.nullable_struct(self.classic_member_metadata.as_ref(), |w, x| {
                    x.encode(w, version)
                });
            });
        }
        w.end_struct(&tagged);
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClassicMemberMetadata {
    pub session_timeout_ms: i32,
    pub supported_protocols: Vec<ClassicProtocol>,
}

impl ClassicMemberMetadata {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let message = Self {
            session_timeout_ms: r.int32()?,
            supported_protocols: r.array(3, |r| ClassicProtocol::decode(r, version))?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.int32(self.session_timeout_ms);
        w.array(Some(&self.supported_protocols), |w, x| x.encode(w, version));
        w.end_plain_struct();
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClassicProtocol {
    pub name: Str,
    pub metadata: Bytes,
}

impl ClassicProtocol {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let message = Self {
            name: r.string()?,
            metadata: r.bytes()?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, _version: i16) {
        w.string(Some(&self.name));
        w.bytes(Some(&self.metadata));
        w.end_plain_struct();
    }
}
