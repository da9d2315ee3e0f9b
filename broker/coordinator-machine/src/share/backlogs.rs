//! The backlogs of the keys whose failed record retention has reached.
//!
//! The dead letter of the failed record may free its key. The records that waited behind it still need a delivery or a dead
//! letter, also under a new leader, and also if the group has not read them yet.
//!
//! ```text
//! page:    backlog...
//! backlog: key u64, expired below i64, end i64
//! ```

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Buf, BufMut};

use super::handling::Key;
use super::pages::Page;

/// The first bits of a key choose its page.
const PAGE_BITS: u32 = 10;
/// No placeholder has these page numbers. They sort before the pages of records, so a write that ends half way has stored a
/// backlog before the end of its failed record.
const PAGES: Range<i64> = -(1 << PAGE_BITS)..0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Backlog {
    /// The key's records below this offset become dead letters.
    pub(super) expired_below: i64,
    /// The backlog exists until the group has finished all records below this offset.
    pub(super) end: i64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Backlogs(pub(super) BTreeMap<Key, Backlog>);

impl Backlogs {
    pub(super) fn owns_page(number: i64) -> bool {
        PAGES.contains(&number)
    }

    pub(super) fn page_of(key: Key) -> i64 {
        PAGES.start + (key.0 >> (u64::BITS - PAGE_BITS)).cast_signed()
    }

    pub(super) fn is_expired(&self, offset: i64, key: Key) -> bool {
        let backlog = self.0.get(&key);
        backlog.is_some_and(|backlog| offset < backlog.expired_below)
    }

    pub(super) fn load(&mut self, mut bytes: &[u8]) {
        while let (Ok(key), Ok(expired_below), Ok(end)) = (
            bytes.try_get_u64(),
            bytes.try_get_i64(),
            bytes.try_get_i64(),
        ) {
            self.0.insert(Key(key), Backlog { expired_below, end });
        }
    }

    pub(super) fn encode(&self, number: i64) -> Page {
        let first = Key((number - PAGES.start).cast_unsigned() << (u64::BITS - PAGE_BITS));
        let from_first = self.0.range(first..);
        let (mut records, mut bytes) = (0, Vec::new());
        for (key, backlog) in from_first.take_while(|(key, _)| Self::page_of(**key) == number) {
            bytes.put_u64(key.0);
            bytes.put_i64(backlog.expired_below);
            bytes.put_i64(backlog.end);
            records += 1;
        }
        Page {
            records,
            bytes: bytes.into_boxed_slice().into(),
            ..Page::removal(number)
        }
    }
}
