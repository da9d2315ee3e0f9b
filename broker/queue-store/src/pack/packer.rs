//! Making packs.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

use super::{BYTES_MAX, Contents, Head, MESSAGES_MAX, Pack, Packed, Place, large};
use crate::codec;
use crate::message::Message;

/// Room for the lengths and numbers of an envelope.
const NUMBERS_BYTES: usize = 32;

/// Makes one pack after another.
#[derive(Default)]
pub struct Packer {
    bytes: BytesMut,
    places: Vec<Place>,
    /// Takes the place of `bytes` while the only message is a large one.
    large: Option<Pack>,
}

/// Packs any number of encoded messages, each with something beside it.
pub struct Packs<T> {
    sealed: Vec<Pack>,
    packer: Packer,
    beside: Vec<T>,
}

// === impl Packer ===

impl Packer {
    /// Messages since the last [`Self::seal`].
    #[inline]
    pub fn len(&self) -> usize {
        self.places.len()
    }

    /// For a message of about so many bytes. Asked before each push.
    #[inline]
    pub fn has_room(&self, bytes: usize) -> bool {
        let fits = self.large.is_none() && self.bytes.len() + bytes <= BYTES_MAX;
        self.len() < MESSAGES_MAX && (self.len() == 0 || fits)
    }

    pub fn push(&mut self, message: &Message) {
        let names = message.exchange.len() + message.routing_key.len();
        self.put(
            names + message.properties.len() + message.original_len(),
            &message.body,
            |out| {
                codec::message::put_envelope(out, message);
            },
        );
    }

    /// A message of which `head` says all.
    #[inline]
    pub fn push_plain(&mut self, head: &Head<'_>, body: &[u8]) {
        self.put(head.size(), body, |out| head.put(out));
    }

    /// `envelope` has passed `codec::message::envelope_len`.
    #[inline]
    pub fn push_encoded(&mut self, envelope: &[u8], body: &[u8]) {
        self.put(envelope.len(), body, |out| out.put_slice(envelope));
    }

    #[inline]
    fn put(&mut self, envelope_bytes: usize, body: &[u8], envelope: impl FnOnce(&mut BytesMut)) {
        if body.len() >= large::BODY_BYTES_MIN && self.len() == 0 {
            envelope(&mut self.bytes);
            return self.put_large(body);
        }
        if self.len() == 1 {
            if let Some(large) = self.large.take() {
                self.bytes.put_slice(&large.0.bytes);
            }
            // Where a second comes, more do.
            self.bytes.reserve(BYTES_MAX);
            self.places.reserve(MESSAGES_MAX - 1);
        }
        self.bytes
            .reserve(NUMBERS_BYTES + envelope_bytes + body.len());
        // A message begins below `BYTES_MAX`, and its envelope is bounded by a frame.
        let here = |bytes: &BytesMut| u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        let start = here(&self.bytes);
        envelope(&mut self.bytes);
        let envelope_end = here(&self.bytes);
        self.bytes.reserve(NUMBERS_BYTES + body.len());
        codec::put_bytes(&mut self.bytes, body);
        self.places.push(Place {
            start,
            envelope_end,
        });
    }

    /// The buffer holds its envelope.
    #[cold]
    fn put_large(&mut self, body: &[u8]) {
        let large = large::pack(&self.bytes, body);
        self.bytes.clear();
        self.places.extend_from_slice(&large.0.places);
        self.large = Some(large);
    }

    /// What was pushed since the last time, if anything.
    pub fn seal(&mut self) -> Option<Pack> {
        (self.len() > 0).then(|| self.pack())
    }

    /// Takes no more memory than it counts.
    pub(super) fn pack(&mut self) -> Pack {
        if let Some(large) = self.large.take() {
            self.places.clear();
            return large;
        }
        let bytes = if self.len() == 1 && self.bytes.len() > BYTES_MAX {
            let bytes = Vec::from(std::mem::take(&mut self.bytes));
            Bytes::from(bytes.into_boxed_slice())
        } else {
            Bytes::copy_from_slice(&self.bytes)
        };
        let places = self.places.as_slice().into();
        self.bytes.clear();
        self.places.clear();
        Pack(Arc::new(Contents { bytes, places }))
    }
}

// === impl Packs ===

impl<T> Packs<T> {
    #[inline]
    pub fn len(&self) -> usize {
        self.beside.len()
    }

    /// See [`Packer::push_encoded`].
    pub fn push(&mut self, beside: T, envelope: &[u8], body: &[u8]) {
        if !self.packer.has_room(envelope.len() + body.len()) {
            self.sealed.extend(self.packer.seal());
        }
        self.packer.push_encoded(envelope, body);
        self.beside.push(beside);
    }

    /// Gives all to `each`, in order.
    pub fn finish(mut self, mut each: impl FnMut(T, Packed)) {
        self.sealed.extend(self.packer.seal());
        let messages = self.sealed.iter().flat_map(Pack::iter);
        for (beside, message) in self.beside.into_iter().zip(messages) {
            each(beside, message);
        }
    }
}

impl<T> Default for Packs<T> {
    fn default() -> Self {
        Self {
            sealed: Vec::new(),
            packer: Packer::default(),
            beside: Vec::new(),
        }
    }
}
