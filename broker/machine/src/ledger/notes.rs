//! The notes of a journal, in chunks. Every member keeps a note for each event, so a note has no allocation of its own.
//!
//! The serialized form is that of a list of [`Note`].

use std::sync::Arc;

use imbl::Vector;
use serde::ser::SerializeSeq as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Event, Key, Note, Outcome};

/// A push after a clone copies the last chunk.
const CHUNK_NOTES: usize = 64;

/// The source, the id and the place of an event, in UTF-8.
pub type Texts<'a> = [&'a [u8]; 3];

/// Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    /// All but the last are full.
    chunks: Vector<Arc<Chunk>>,
    /// Notes of the first chunk that were removed.
    removed: usize,
    len: usize,
}

/// A [`Note`] as its chunk has it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NoteRef<'a> {
    pub outcome: Outcome,
    pub reason: Option<&'a str>,
    key: Key,
    content: Option<Key>,
    identity: u32,
    pub source: &'a str,
    pub id: &'a str,
    pub version: i32,
    pub place: &'a str,
    pub at_ms: i64,
    pub result: Option<&'a str>,
}

#[derive(Clone, Debug)]
struct Chunk {
    notes: Vec<Stored>,
    texts: Vec<u8>,
}

#[derive(Clone, Debug)]
struct Stored {
    outcome: Outcome,
    reason: Option<Arc<str>>,
    key: Key,
    content: Option<Key>,
    identity: u32,
    version: i32,
    at_ms: i64,
    result: Option<Arc<str>>,
    /// Where its three texts begin in the chunk, and where the last ends.
    bounds: [usize; 4],
}

impl Notes {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, index: usize) -> Option<NoteRef<'_>> {
        let at = index.checked_add(self.removed)?;
        let chunk = self.chunks.get(at / CHUNK_NOTES)?;
        let note = chunk.notes.get(at % CHUNK_NOTES)?;
        let text = |from: usize, to: usize| {
            let bytes = chunk.texts.get(from..to).unwrap_or_default();
            str::from_utf8(bytes).unwrap_or_default()
        };
        let [source, id, place, end] = note.bounds;
        Some(NoteRef {
            outcome: note.outcome,
            reason: note.reason.as_deref(),
            key: note.key,
            content: note.content,
            identity: note.identity,
            source: text(source, id),
            id: text(id, place),
            version: note.version,
            place: text(place, end),
            at_ms: note.at_ms,
            result: note.result.as_deref(),
        })
    }

    /// `texts` stand for those of the note's event. Returns the bytes of the texts and the result.
    pub(super) fn push(&mut self, note: &Note, texts: Texts<'_>) -> usize {
        if (self.removed + self.len).is_multiple_of(CHUNK_NOTES) {
            let text_bytes = self.chunks.back().map_or(0, |chunk| chunk.texts.len());
            self.chunks.push_back(Arc::new(Chunk {
                notes: Vec::with_capacity(CHUNK_NOTES),
                texts: Vec::with_capacity(text_bytes),
            }));
        }
        let Some(chunk) = self.chunks.back_mut().map(Arc::make_mut) else {
            return 0;
        };
        let start = chunk.texts.len();
        let [id, place, end] = texts.map(|text| {
            chunk.texts.extend_from_slice(text);
            chunk.texts.len()
        });
        let stored = Stored {
            outcome: note.outcome,
            reason: note.reason.as_deref().map(Arc::from),
            key: note.event.key,
            content: note.event.content,
            identity: note.event.identity,
            version: note.event.version,
            at_ms: note.at_ms,
            result: note.result.as_deref().map(Arc::from),
            bounds: [start, id, place, end],
        };
        let bytes = stored.bytes();
        chunk.notes.push(stored);
        self.len += 1;
        bytes
    }

    /// Returns what [`Self::push`] returned for the note.
    pub(super) fn pop_front(&mut self) -> Option<usize> {
        let bytes = self.chunks.front()?.notes.get(self.removed)?.bytes();
        self.removed += 1;
        self.len -= 1;
        if self.removed == CHUNK_NOTES || self.len == 0 {
            self.chunks.pop_front();
            self.removed = 0;
        }
        Some(bytes)
    }

    fn iter(&self) -> impl Iterator<Item = NoteRef<'_>> {
        (0..self.len).filter_map(|index| self.get(index))
    }
}

impl Stored {
    fn bytes(&self) -> usize {
        let [start, _, _, end] = self.bounds;
        end - start + self.result.as_deref().map_or(0, str::len)
    }
}

impl NoteRef<'_> {
    fn to_note(self) -> Note {
        Note {
            outcome: self.outcome,
            reason: self.reason.map(str::to_owned),
            event: Event {
                key: self.key,
                content: self.content,
                identity: self.identity,
                source: self.source.to_owned(),
                id: self.id.to_owned(),
                version: self.version,
                place: self.place.to_owned(),
            },
            at_ms: self.at_ms,
            result: self.result.map(str::to_owned),
        }
    }
}

impl PartialEq for Notes {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Serialize for Notes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len))?;
        for note in self.iter() {
            list.serialize_element(&note.to_note())?;
        }
        list.end()
    }
}

impl<'de> Deserialize<'de> for Notes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut notes = Self::default();
        for note in Vec::<Note>::deserialize(deserializer)? {
            notes.push(&note, note.event.texts());
        }
        Ok(notes)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    fn note(number: u8) -> Note {
        let event = Event {
            key: [number; 16],
            content: number.is_multiple_of(2).then_some([7; 16]),
            identity: u32::from(number),
            source: "é".repeat(usize::from(number % 4)),
            id: number.to_string(),
            version: -1,
            place: "exchange/key".to_owned(),
        };
        Note {
            reason: number.is_multiple_of(3).then(|| "why".to_owned()),
            result: number.is_multiple_of(5).then(|| "{}".to_owned()),
            ..Note::new(Outcome::Recorded, &event, i64::from(number))
        }
    }

    #[test]
    fn notes_are_stored_as_a_list_and_share_few_chunks() {
        let mut notes = Notes::default();
        let mut model: VecDeque<Note> = VecDeque::new();
        let mut sizes: VecDeque<usize> = VecDeque::new();
        for (pushes, pops) in [(3, 3), (64, 64), (200, 70), (1, 58), (130, 203), (5, 1)] {
            let (clone, before) = (notes.clone(), serde_json::to_string(&model).unwrap());
            for note in (0..pushes).map(note) {
                sizes.push_back(notes.push(&note, note.event.texts()));
                model.push_back(note);
            }
            for _ in 0..pops {
                assert_eq!(notes.pop_front(), sizes.pop_front());
                model.pop_front();
            }
            let json = serde_json::to_string(&model).unwrap();
            assert_eq!(serde_json::to_string(&notes).unwrap(), json);
            assert_eq!(serde_json::from_str::<Notes>(&json).unwrap(), notes);
            assert_eq!(serde_json::to_string(&clone).unwrap(), before);
            assert_eq!(notes.get(model.len()), None);
            assert!(notes.chunks.len() <= model.len() / CHUNK_NOTES + 2);
        }
    }
}
