//! `ShareGroupMemberMetadata` in `__consumer_offsets`; int16 10 goes in front of the key, an int16 version in front of the value.
//!
//! Generated from `schema/coordinator-group-10-share-group-member-metadata.txt` by `tests/it/codegen.rs`; edits are overwritten.

use crate::message::{Message, Versions};
use crate::reader::{DecodeError, Reader};
use crate::string::Str;
use crate::writer::Writer;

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
    pub rack_id: Option<Str>,
    pub client_id: Str,
    pub client_host: Str,
    pub subscribed_topic_names: Vec<Str>,
}

impl Message for Value {
    const VERSIONS: Versions = Versions::new(0, 0);
    const FLEXIBLE_FROM: i16 = 0;

    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.set_flexible(version >= Self::FLEXIBLE_FROM);
        let message = Self {
            rack_id: r.nullable_string()?,
            client_id: r.string()?,
            client_host: r.string()?,
            subscribed_topic_names: r.array(1, Reader::string)?,
        };
        r.skip_tagged_fields()?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) {
        w.set_flexible(version >= Self::FLEXIBLE_FROM);
        w.string(self.rack_id.as_deref());
        w.string(Some(&self.client_id));
        w.string(Some(&self.client_host));
        w.array(Some(&self.subscribed_topic_names), |w, x| w.string(Some(x)));
        w.end_plain_struct();
    }
}
