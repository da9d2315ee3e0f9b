//! The annotations that consumers add to the messages of a shard when they give them back.
//!
//! A stored body never changes. The annotations lie beside it in the replicated state, and are added whenever it is read.

use std::sync::Arc;

use amqp_wire::Properties;
use bytes::{Bytes, BytesMut};
use imbl::OrdMap;
use machine::queue::ConsumerKey;

use super::Shard;
use crate::codec::{self, Malformed};
use crate::message::{ANNOTATIONS_BYTES_MAX, annotations_len};
use crate::pack::Packed;
use crate::protocol::{EncodedAnnotation, LINKS_LEVEL, QueueId, request};

/// For all messages of a shard. Members hold them in memory, and every snapshot has them.
const SHARD_BYTES_MAX: usize = 32 << 20;
/// The memory of an annotation beyond its size.
const OVERHEAD_BYTES: usize = 128;
/// Larger properties get no headers for their annotations, because they must fit one frame.
const PROPERTIES_BYTES_MAX: usize = 96 << 10;

/// By position. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Annotated {
    messages: OrdMap<u64, Arc<[EncodedAnnotation]>>,
    bytes: usize,
}

fn size(annotations: &[EncodedAnnotation]) -> usize {
    annotations.iter().map(EncodedAnnotation::size).sum()
}

fn memory_bytes(annotations: &[EncodedAnnotation]) -> usize {
    size(annotations) + annotations.len() * OVERHEAD_BYTES
}

impl Annotated {
    pub(super) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The earlier annotations of the message go if they do not fit beside the new ones. False if the shard has no room.
    fn add(&mut self, position: u64, new: &[EncodedAnnotation]) -> bool {
        let old = self.messages.get(&position).map_or(&[][..], |old| old);
        let kept = old
            .iter()
            .filter(|old| new.iter().all(|new| new.name != old.name));
        let mut all: Vec<EncodedAnnotation> = kept.cloned().collect();
        if size(&all) + size(new) > ANNOTATIONS_BYTES_MAX {
            all.clear();
        }
        all.extend_from_slice(new);
        let bytes = self.bytes - memory_bytes(old) + memory_bytes(&all);
        if bytes > SHARD_BYTES_MAX {
            return false;
        }
        self.bytes = bytes;
        self.messages.insert(position, all.into());
        true
    }

    #[inline]
    pub(super) fn remove(&mut self, position: u64) {
        if !self.is_empty()
            && let Some(gone) = self.messages.remove(&position)
        {
            self.bytes -= memory_bytes(&gone);
        }
    }

    /// The message at that position, with its annotations.
    #[inline]
    pub(super) fn apply(&self, position: u64, message: Packed) -> Packed {
        if self.is_empty() {
            return message;
        }
        match self.messages.get(&position) {
            Some(annotations) => annotate(&message, annotations),
            None => message,
        }
    }

    pub(super) fn put(&self, out: &mut BytesMut) {
        codec::put_uint(out, self.messages.len() as u64);
        for (position, annotations) in &self.messages {
            codec::put_uint(out, *position);
            request::put_annotations(out, annotations);
        }
    }

    pub(super) fn parse(input: &mut Bytes) -> Result<Self, Malformed> {
        let mut all = Self::default();
        for _ in 0..codec::count(input)? {
            let (position, annotations) = (codec::uint(input)?, request::annotations(input)?);
            all.bytes += memory_bytes(&annotations);
            all.messages.insert(position, annotations.into());
        }
        Ok(all)
    }
}

fn annotate(message: &Packed, annotations: &[EncodedAnnotation]) -> Packed {
    let mut message = message.unpack();
    let new = || {
        annotations
            .iter()
            .map(|one| (one.name.clone(), one.value.clone()))
    };
    // A dead letter brings those of its former queue.
    let all = Arc::make_mut(message.annotations.get_or_insert_default());
    all.extend(new());
    if annotations_len(all) > ANNOTATIONS_BYTES_MAX {
        *all = new().collect();
    }
    if let Ok(mut properties) = Properties::parse(message.properties.clone()) {
        let parsed = annotations
            .iter()
            .map(|one| Properties::parse(one.header.clone()));
        for (name, value) in parsed
            .filter_map(|one| one.ok()?.headers)
            .flat_map(|table| table.0)
        {
            properties
                .headers
                .get_or_insert_default()
                .set(name.as_str(), value);
        }
        let properties = properties.to_bytes();
        if properties.len() <= PROPERTIES_BYTES_MAX {
            message.properties = properties;
        }
    }
    (&message).into()
}

impl Shard {
    /// Keeps annotations for a message that `consumer` holds.
    pub(super) fn annotate(
        &mut self,
        id: QueueId,
        consumer: ConsumerKey,
        position: u64,
        annotations: &[EncodedAnnotation],
    ) {
        let Some(hosted) = self.state.queues.get(&id) else {
            return;
        };
        if self.state.level < LINKS_LEVEL
            || annotations.is_empty()
            || !hosted.machine.holds(consumer, position)
        {
            return;
        }
        let had_room = !self.lacks_room_for_annotations;
        self.lacks_room_for_annotations = !self.state.annotated.add(position, annotations);
        if self.leading && had_room && self.lacks_room_for_annotations {
            tracing::warn!(shard = %self.id, queue = ?hosted.queue.name, limit = SHARD_BYTES_MAX, "the shard has no room for more annotations; messages come back without them until annotated ones are settled");
        }
    }
}
