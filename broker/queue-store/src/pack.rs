//! Messages as queues keep and pass them: encoded, and those that came together in one piece of memory.
//!
//! The encoding is that of the mesh, of the shards' commands and of the queues' logs (`codec::message`), so a
//! message goes from one to the other by a copy of its bytes, and costs no allocation of its own. Whatever is in a pack was
//! written by [`Packer`] from a [`Message`] or a [`Head`], or has passed `codec::message::envelope_len`: it can be read.
//!
//! One message keeps its whole pack in memory. Who keeps messages for long counts that ([`Cache`](super::cache::Cache)).

pub mod large;
mod packer;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

pub use self::packer::Packer;
pub use self::packer::Packs;
use super::codec;
pub use super::codec::message::Head;
use super::message::{Annotations, Message};

/// Messages of one pack, and about their bytes; a larger message is alone.
pub const MESSAGES_MAX: usize = 64;
pub const BYTES_MAX: usize = 16 << 10;

/// What a pack takes in memory beside its messages, and each of those beside its bytes: its places in the queue and in
/// what carries it to and fro.
const PACK_BYTES: usize = 256;
const MESSAGE_BYTES: usize = 64;

/// Some messages, at least one. Cheap to clone.
#[derive(Clone, PartialEq)]
pub struct Pack(Arc<Contents>);

#[derive(PartialEq)]
struct Contents {
    bytes: Bytes,
    places: Box<[Place]>,
}

/// Of one message in the bytes of its pack. It ends where the next begins.
#[derive(Clone, Copy, Default, PartialEq)]
struct Place {
    start: u32,
    envelope_end: u32,
}

/// One message of a pack. Cheap to clone.
#[derive(Clone)]
pub struct Packed {
    pack: Pack,
    index: usize,
}

// === impl Pack ===

impl Pack {
    #[inline]
    pub fn len(&self) -> usize {
        self.0.places.len()
    }

    /// A number for each message, from `first` on.
    #[inline]
    pub fn numbers(&self, first: u64) -> Range<u64> {
        first..first.saturating_add(self.len() as u64)
    }

    pub fn iter(&self) -> impl Iterator<Item = Packed> {
        (0..self.len()).map(|index| self.get(index))
    }

    #[inline]
    pub fn get(&self, index: usize) -> Packed {
        let pack = self.clone();
        Packed { pack, index }
    }

    /// The bytes of each message.
    #[inline]
    pub fn encoded(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.len()).map(|index| self.slice(self.span(index)))
    }

    #[inline]
    pub fn encoded_len(&self) -> usize {
        self.0.bytes.len()
    }

    /// What it takes in memory.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        PACK_BYTES + self.len() * MESSAGE_BYTES + self.encoded_len()
    }

    /// Whether they are one in memory.
    #[inline]
    pub fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// `None` unless it is one [large] message.
    #[inline]
    pub fn identity(&self) -> Option<large::Identity> {
        let is_large = self.encoded_len() > large::BODY_BYTES_MIN && self.len() == 1;
        is_large.then(|| large::Identity(Arc::downgrade(&self.0)))
    }

    #[inline]
    fn span(&self, index: usize) -> Range<usize> {
        let start = |index: usize| self.0.places.get(index).map(|place| place.start as usize);
        let end = self.encoded_len();
        start(index).unwrap_or(end)..start(index + 1).unwrap_or(end)
    }

    #[inline]
    fn slice(&self, range: Range<usize>) -> &[u8] {
        self.0.bytes.get(range).unwrap_or_default()
    }
}

impl From<&Message> for Pack {
    fn from(message: &Message) -> Self {
        let mut packer = Packer::default();
        packer.push(message);
        packer.pack()
    }
}

impl fmt::Debug for Pack {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_list().entries(self.iter()).finish()
    }
}

// === impl Packed ===

impl Packed {
    /// Its pack, and where it is there.
    #[inline]
    pub fn place(&self) -> (&Pack, usize) {
        (&self.pack, self.index)
    }

    /// Envelope, length of the body, body.
    #[inline]
    pub fn encoded(&self) -> &[u8] {
        self.pack.slice(self.pack.span(self.index))
    }

    /// Its envelope, encoded, and its body.
    #[inline(always)]
    pub fn split(&self) -> (&[u8], &[u8]) {
        let Range { start, end } = self.pack.span(self.index);
        let place = self.pack.0.places.get(self.index).copied();
        let middle = place.unwrap_or_default().envelope_end as usize;
        let body = codec::slice(&mut self.pack.slice(middle..end));
        (self.pack.slice(start..middle), body.unwrap_or_default())
    }

    /// What most who handle it need to know, and its body. Allocates nothing.
    #[inline(always)]
    pub fn open(&self) -> (Head<'_>, &[u8]) {
        let (mut envelope, body) = self.split();
        (Head::read(&mut envelope).unwrap_or_default(), body)
    }

    /// See [`Message::stamp`].
    pub fn stamp(&self) -> Option<Cow<'_, [u8]>> {
        let (envelope, _) = self.split();
        let mut rest = envelope;
        Head::read(&mut rest).ok()?.stamp(envelope, rest)
    }

    /// The metadata of [`Message::original`], if that is of `protocol`. Allocates nothing unless the message has died or waited.
    #[inline]
    pub fn original(&self, protocol: u8) -> Option<&[u8]> {
        let (mut rest, _) = self.split();
        Head::read(&mut rest).ok()?.original(rest, protocol)
    }

    /// See [`Message::annotations`]. Reads one byte if there are none.
    #[inline]
    pub fn annotations(&self) -> Option<Arc<Annotations>> {
        if !codec::message::is_annotated(self.encoded()) {
            return None;
        }
        let mut envelope = Bytes::copy_from_slice(self.split().0);
        codec::message::envelope(&mut envelope).ok()?.annotations
    }

    /// As [`Head::is_persistent`], without reading the rest.
    #[inline]
    pub fn is_persistent(&self) -> bool {
        codec::message::is_persistent(self.encoded())
    }

    /// All of it. It keeps no other message in memory.
    pub fn unpack(&self) -> Message {
        let mut encoded = match self.pack.len() {
            1 => self.pack.0.bytes.clone(),
            _ => Bytes::copy_from_slice(self.encoded()),
        };
        codec::message::message(&mut encoded).unwrap_or_default()
    }

    /// What it takes in memory, the others of its pack aside.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        let alone = if self.pack.len() == 1 { PACK_BYTES } else { 0 };
        alone + MESSAGE_BYTES + self.pack.span(self.index).len()
    }
}

/// What `messages` keep in memory: each pack as a whole.
pub fn kept_bytes<'a>(messages: impl Iterator<Item = &'a Packed>) -> usize {
    let mut last: Option<&Pack> = None;
    let packs = messages.map(|message| &message.pack);
    let packs = packs.filter(|pack| last.replace(pack).is_none_or(|last| !last.is(pack)));
    packs.map(Pack::memory_bytes).sum()
}

impl From<&Message> for Packed {
    fn from(message: &Message) -> Self {
        let pack = message.into();
        Self { pack, index: 0 }
    }
}

impl PartialEq for Packed {
    fn eq(&self, other: &Self) -> bool {
        self.encoded() == other.encoded()
    }
}

impl fmt::Debug for Packed {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.unpack().fmt(to)
    }
}
