//! The held records of a share partition, in pages of 256 offsets. A write carries only the pages that have changed.
//!
//! ```text
//! page:   record...
//! record: slot u8, state u8, key u64, and unless the state is 0: failures i16, time i64, error length u16, error
//! ```
//!
//! The last page number holds no records but the *marks*: the shell's positions in other topics.
//!
//! Pages with negative numbers hold *placeholders*. A placeholder keeps a key parked whose failed record has left the log.
//! It has the form of a record, followed by the length of the key's text as a u16, and that text.
//! The last negative numbers hold [`Backlogs`].

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Buf, BufMut, Bytes};

use super::backlogs::{Backlog, Backlogs};
use super::handling::Key;
use crate::letter::Cause;

const SLOT_BITS: u32 = 8;
/// The number of the page of marks. It is written last, so marks are never ahead of the other pages.
const MARKS: i64 = i64::MAX >> SLOT_BITS;
/// Of an error text that is stored.
pub(super) const ERROR_BYTES_MAX: usize = 512;

/// The stored form of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The offset of its first record. A page without records has the first offset that it covers.
    pub first: i64,
    /// 0 removes the page.
    pub records: i32,
    pub parked_keys: i32,
    pub bytes: Bytes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// Deliverable once the earlier records of its key are finished.
    Queued,
    Locked,
    /// Until `Entry::at_ms`.
    Waiting,
    /// Since `Entry::at_ms`.
    Parked(Cause),
    /// Its dead letter is due.
    Dead(Cause),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) key: Key,
    pub(super) at_ms: i64,
    pub(super) deliveries: i16,
    pub(super) stage: Stage,
    /// Its last delivery ended without an answer. Not stored.
    pub(super) is_suspect: bool,
    slot: u8,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Pages {
    /// Each page is sorted by slot, and not empty.
    pages: BTreeMap<i64, Vec<Entry>>,
    /// The consumer's error texts of parked and dead records.
    pub(super) errors: BTreeMap<i64, Box<str>>,
    /// The first bytes of each placeholder's key.
    pub(super) names: BTreeMap<i64, Box<[u8]>>,
    pub(super) marks: Bytes,
    pub(super) backlogs: Backlogs,
    changed: BTreeSet<i64>,
    len: usize,
    /// Rises with each change of the stored form.
    pub(super) version: u64,
}

impl Page {
    pub fn number(&self) -> i64 {
        self.first >> SLOT_BITS
    }

    pub fn is_marks(&self) -> bool {
        self.number() == MARKS
    }

    pub fn has_placeholders(&self) -> bool {
        is_placeholder(self.first)
    }

    pub fn removal(number: i64) -> Self {
        Self {
            first: number << SLOT_BITS,
            records: 0,
            parked_keys: 0,
            bytes: Bytes::new(),
        }
    }
}

impl Entry {
    pub(super) fn queued(key: Key, deliveries: i16) -> Self {
        Self {
            key,
            at_ms: 0,
            deliveries,
            stage: Stage::Queued,
            is_suspect: false,
            slot: 0,
        }
    }
}

impl Pages {
    pub(super) fn load(stored: &[Page]) -> Self {
        let mut pages = Self::default();
        for page in stored {
            if page.is_marks() {
                pages.marks = page.bytes.clone();
                continue;
            }
            if Backlogs::owns_page(page.number()) {
                pages.backlogs.load(&page.bytes);
                continue;
            }
            let mut bytes = &page.bytes[..];
            while let Some((entry, error)) = decode(&mut bytes) {
                let offset = offset(page.number(), &entry);
                pages.insert(offset, entry);
                if is_placeholder(offset) {
                    let name = decode_name(&mut bytes).unwrap_or_default();
                    pages.names.insert(offset, name.into());
                }
                if !error.is_empty() {
                    pages.errors.insert(offset, error);
                }
            }
        }
        pages.changed.clear();
        pages.version = 0;
        pages
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, offset: i64) -> Option<Entry> {
        let page = self.pages.get(&(offset >> SLOT_BITS))?;
        Some(page[search(page, offset).ok()?])
    }

    /// For a change that is not stored, or is followed by [`Self::touch`].
    pub(super) fn get_mut(&mut self, offset: i64) -> Option<&mut Entry> {
        let page = self.pages.get_mut(&(offset >> SLOT_BITS))?;
        let index = search(page, offset).ok()?;
        page.get_mut(index)
    }

    /// The records from `start` on, in order.
    pub(super) fn from(&self, start: i64) -> impl Iterator<Item = (i64, Entry)> {
        let pages = self.pages.range(start >> SLOT_BITS..);
        let entries = pages
            .flat_map(|(number, page)| page.iter().map(|entry| (offset(*number, entry), *entry)));
        entries.skip_while(move |(offset, _)| *offset < start)
    }

    pub(super) fn insert(&mut self, offset: i64, entry: Entry) {
        let page = self.pages.entry(offset >> SLOT_BITS).or_default();
        if let Err(index) = search(page, offset) {
            page.insert(
                index,
                Entry {
                    slot: slot(offset),
                    ..entry
                },
            );
            self.len += 1;
            self.touch(offset);
        }
    }

    pub(super) fn remove(&mut self, offset: i64) {
        let number = offset >> SLOT_BITS;
        let Some(page) = self.pages.get_mut(&number) else {
            return;
        };
        let Ok(index) = search(page, offset) else {
            return;
        };
        page.remove(index);
        if page.is_empty() {
            self.pages.remove(&number);
        } else if page.len() < page.capacity() / 2 {
            page.shrink_to_fit();
        }
        self.errors.remove(&offset);
        self.names.remove(&offset);
        self.len -= 1;
        self.touch(offset);
    }

    pub(super) fn touch(&mut self, offset: i64) {
        self.changed.insert(offset >> SLOT_BITS);
        self.version += 1;
    }

    pub(super) fn set_marks(&mut self, marks: Bytes) {
        if self.marks != marks {
            self.marks = marks;
            self.touch(MARKS << SLOT_BITS);
        }
    }

    /// `None` removes the key's backlog.
    pub(super) fn set_backlog(&mut self, key: Key, backlog: Option<Backlog>, is_stored: bool) {
        let before = match backlog {
            Some(backlog) => self.backlogs.0.insert(key, backlog),
            None => self.backlogs.0.remove(&key),
        };
        if is_stored && before != backlog {
            self.touch(Backlogs::page_of(key) << SLOT_BITS);
        }
    }

    pub(super) fn take_changed(&mut self) -> Vec<Page> {
        std::mem::take(&mut self.changed)
            .into_iter()
            .map(|number| self.encode(number))
            .collect()
    }

    fn encode(&self, number: i64) -> Page {
        if number == MARKS {
            return Page {
                records: i32::from(!self.marks.is_empty()),
                bytes: self.marks.clone(),
                ..Page::removal(MARKS)
            };
        }
        if Backlogs::owns_page(number) {
            return self.backlogs.encode(number);
        }
        let Some(entries) = self.pages.get(&number) else {
            return Page::removal(number);
        };
        let mut page = Page {
            first: offset(number, &entries[0]),
            ..Page::removal(number)
        };
        let mut bytes = Vec::with_capacity(entries.len() * 10);
        for entry in entries {
            // A locked record is stored as it was before this delivery.
            let failures = entry.deliveries - i16::from(entry.stage == Stage::Locked);
            let state = match entry.stage {
                Stage::Queued | Stage::Locked => u8::from(failures > 0),
                Stage::Waiting => 2,
                Stage::Parked(cause) => 0x10 | cause as u8,
                Stage::Dead(cause) => 0x20 | cause as u8,
            };
            bytes.extend([entry.slot, state]);
            bytes.put_u64(entry.key.0);
            if state != 0 {
                let error = self
                    .errors
                    .get(&offset(number, entry))
                    .map_or("", |error| error);
                bytes.put_i16(failures);
                bytes.put_i64(entry.at_ms);
                bytes.put_u16(error.len() as u16);
                bytes.put_slice(error.as_bytes());
            }
            if let Some(name) = self.names.get(&offset(number, entry)) {
                bytes.put_u16(name.len() as u16);
                bytes.put_slice(name);
            }
            page.records += 1;
            page.parked_keys += i32::from(matches!(entry.stage, Stage::Parked(_)));
        }
        Page {
            bytes: bytes.into_boxed_slice().into(),
            ..page
        }
    }
}

/// An unknown state reads as queued, which loses no record.
fn decode(bytes: &mut &[u8]) -> Option<(Entry, Box<str>)> {
    let (slot, state) = (bytes.try_get_u8().ok()?, bytes.try_get_u8().ok()?);
    let mut entry = Entry {
        slot,
        ..Entry::queued(Key(bytes.try_get_u64().ok()?), 0)
    };
    if state == 0 {
        return Some((entry, Box::default()));
    }
    (entry.deliveries, entry.at_ms) = (bytes.try_get_i16().ok()?, bytes.try_get_i64().ok()?);
    let len = bytes.try_get_u16().ok()?.into();
    let error = String::from_utf8_lossy(bytes.split_off(..len)?).into();
    entry.stage = match (state >> 4, Cause::ALL.get(usize::from(state & 0xf))) {
        _ if state == 2 => Stage::Waiting,
        (1, Some(cause)) => Stage::Parked(*cause),
        (2, Some(cause)) => Stage::Dead(*cause),
        _ => Stage::Queued,
    };
    Some((entry, error))
}

fn decode_name<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = bytes.try_get_u16().ok()?.into();
    bytes.split_off(..len)
}

/// The place of the placeholder for the record at `offset`, or the reverse. A placeholder sorts before all records of its
/// key, and a write that ends half way has stored it before the end of its record.
pub(super) fn mirrored(offset: i64) -> i64 {
    offset ^ i64::MIN
}

pub(super) fn is_placeholder(offset: i64) -> bool {
    offset < 0
}

fn slot(offset: i64) -> u8 {
    offset.to_le_bytes()[0]
}

fn offset(number: i64, entry: &Entry) -> i64 {
    (number << SLOT_BITS) | i64::from(entry.slot)
}

fn search(page: &[Entry], offset: i64) -> Result<usize, usize> {
    page.binary_search_by_key(&slot(offset), |entry| entry.slot)
}
