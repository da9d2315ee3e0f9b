//! Writes values in their shortest encoding. Lists and maps count what is written into them.

use bytes::{BufMut as _, BytesMut};

use crate::{Items, Value};

/// The format code, the size and the count of a long list or map.
const LONG_HEAD_BYTES: usize = 9;
const SHORT_HEAD_BYTES: usize = 3;

pub struct Writer<'a> {
    out: &'a mut BytesMut,
    count: u32,
    /// Nulls since the last other value.
    nulls: u32,
}

impl<'a> Writer<'a> {
    pub fn new(out: &'a mut BytesMut) -> Self {
        Self {
            out,
            count: 0,
            nulls: 0,
        }
    }

    pub fn value(&mut self, value: Value<'_>) -> &mut Self {
        match value {
            Value::Null => self.null(),
            Value::Bool(is) => self.put(if is { 0x41 } else { 0x42 }, &[]),
            Value::U8(number) => self.put(0x50, &[number]),
            Value::U16(number) => self.put(0x60, &number.to_be_bytes()),
            Value::U32(number) => self.uint(number),
            Value::U64(0) => self.put(0x44, &[]),
            Value::U64(number) => match u8::try_from(number) {
                Ok(small) => self.put(0x53, &[small]),
                Err(_) => self.put(0x80, &number.to_be_bytes()),
            },
            Value::I8(number) => self.put(0x51, &number.to_be_bytes()),
            Value::I16(number) => self.put(0x61, &number.to_be_bytes()),
            Value::I32(number) => match i8::try_from(number) {
                Ok(small) => self.put(0x54, &small.to_be_bytes()),
                Err(_) => self.put(0x71, &number.to_be_bytes()),
            },
            Value::I64(number) => match i8::try_from(number) {
                Ok(small) => self.put(0x55, &small.to_be_bytes()),
                Err(_) => self.put(0x81, &number.to_be_bytes()),
            },
            Value::F32(number) => self.put(0x72, &number.to_be_bytes()),
            Value::F64(number) => self.put(0x82, &number.to_be_bytes()),
            Value::Timestamp(ms) => self.put(0x83, &ms.to_be_bytes()),
            Value::Uuid(bytes) => self.put(0x98, &bytes),
            Value::Opaque(code, bytes) => self.put(code, bytes),
            Value::Binary(bytes) => self.sized(0xa0, bytes),
            Value::String(text) => self.string(text),
            Value::Symbol(text) => self.symbol(text),
            Value::List(items) => self.items(0xd0, items),
            Value::Map(items) => self.items(0xd1, items),
            Value::Array(items) => self.items(0xf0, items),
            Value::Described(described) => {
                self.out.put_slice(described.constructor);
                self.out.put_slice(described.encoded);
                self.counted()
            }
        }
    }

    /// A null for `None`.
    pub fn maybe(&mut self, value: Option<Value<'_>>) -> &mut Self {
        self.value(value.unwrap_or_default())
    }

    #[inline]
    pub fn null(&mut self) -> &mut Self {
        self.out.put_u8(0x40);
        self.count += 1;
        self.nulls += 1;
        self
    }

    #[inline]
    pub fn bool(&mut self, is: bool) -> &mut Self {
        self.put(if is { 0x41 } else { 0x42 }, &[])
    }

    #[inline]
    pub fn uint(&mut self, number: u32) -> &mut Self {
        match u8::try_from(number) {
            Ok(0) => self.put(0x43, &[]),
            Ok(small) => self.put(0x52, &[small]),
            Err(_) => self.put(0x70, &number.to_be_bytes()),
        }
    }

    #[inline]
    pub fn string(&mut self, text: &str) -> &mut Self {
        self.sized(0xa1, text.as_bytes())
    }

    #[inline]
    pub fn symbol(&mut self, text: &str) -> &mut Self {
        self.sized(0xa3, text.as_bytes())
    }

    /// An array of symbols, or a null if there are none.
    pub fn symbols(&mut self, texts: &[&str]) -> &mut Self {
        match texts {
            [] => self.null(),
            _ => self.texts(0xa3, texts.iter().copied()),
        }
    }

    /// An array of strings.
    pub fn strings<'t>(&mut self, texts: impl Iterator<Item = &'t str> + Clone) -> &mut Self {
        self.texts(0xa1, texts)
    }

    pub fn list(&mut self, fill: impl FnOnce(&mut Writer<'_>)) -> &mut Self {
        self.compound(0xc0, false, fill)
    }

    /// `fill` writes keys and values by turns.
    #[inline]
    pub fn map(&mut self, fill: impl FnOnce(&mut Writer<'_>)) -> &mut Self {
        self.compound(0xc1, false, fill)
    }

    /// An array with one map for each of `items`.
    pub fn maps<T>(&mut self, items: &[T], fill: impl Fn(&mut Writer<'_>, &T)) -> &mut Self {
        let start = self.out.len();
        self.out.put_slice(&[0xf0, 0, 0, 0, 0, 0, 0, 0, 0, 0xd1]);
        for item in items {
            let start = self.out.len();
            self.out.put_u64(0);
            let mut entries = Writer::new(self.out);
            fill(&mut entries, item);
            let count = entries.count;
            self.set_long_head(start, count);
        }
        self.set_long_head(start + 1, length(items.len()));
        self.counted()
    }

    /// Makes the next value a described one.
    #[inline]
    pub fn descriptor(&mut self, code: u8) -> &mut Self {
        self.out.put_slice(&[0x00, 0x53, code]);
        self
    }

    /// A described list, without the nulls at its end.
    #[inline]
    pub fn composite(&mut self, code: u8, fill: impl FnOnce(&mut Writer<'_>)) -> &mut Self {
        self.descriptor(code).compound(0xc0, true, fill)
    }

    #[inline]
    fn compound(&mut self, code: u8, trims: bool, fill: impl FnOnce(&mut Writer<'_>)) -> &mut Self {
        let start = self.out.len();
        self.out.put_slice(&[code, 0, 0]);
        let mut inner = Writer::new(self.out);
        fill(&mut inner);
        let nulls = if trims { inner.nulls } else { 0 };
        let count = inner.count - nulls;
        self.out.truncate(self.out.len() - nulls as usize);
        self.set_head(start, code, count);
        self.counted()
    }

    /// The head at `start` is short. It becomes long if the elements need that.
    fn set_head(&mut self, start: usize, code: u8, count: u32) {
        let (first, end) = (start + SHORT_HEAD_BYTES, self.out.len());
        if let (Ok(size), Ok(count)) = (u8::try_from(end - first + 1), u8::try_from(count)) {
            return self.patch(start + 1, &[size, count]);
        }
        self.out.put_bytes(0, LONG_HEAD_BYTES - SHORT_HEAD_BYTES);
        self.out.copy_within(first..end, start + LONG_HEAD_BYTES);
        self.patch(start, &[code | 0x10]);
        self.set_long_head(start + 1, count);
    }

    /// Sets the size at `at`, and the count after it.
    fn set_long_head(&mut self, at: usize, count: u32) {
        let size = length(self.out.len() - at - 4);
        self.patch(at, &size.to_be_bytes());
        self.patch(at + 4, &count.to_be_bytes());
    }

    fn patch(&mut self, at: usize, bytes: &[u8]) {
        if let Some(place) = self.out.get_mut(at..at + bytes.len()) {
            place.copy_from_slice(bytes);
        }
    }

    fn texts<'t>(&mut self, code: u8, texts: impl Iterator<Item = &'t str> + Clone) -> &mut Self {
        let is_short = texts.clone().all(|text| text.len() <= usize::from(u8::MAX));
        let (start, mut count) = (self.out.len(), 0);
        let code = if is_short { code } else { code | 0x10 };
        self.out.put_slice(&[0xe0, 0, 0, code]);
        for text in texts {
            let width = if is_short { 1 } else { 4 };
            self.out.put_uint(text.len() as u64, width);
            self.out.put_slice(text.as_bytes());
            count += 1;
        }
        self.set_head(start, 0xe0, count);
        self.counted()
    }

    fn items(&mut self, code: u8, items: Items<'_>) -> &mut Self {
        self.out.put_u8(code);
        self.out.put_u32(length(items.bytes.len() + 4));
        self.out.put_u32(items.count);
        self.out.put_slice(items.bytes);
        self.counted()
    }

    #[inline]
    fn sized(&mut self, code: u8, bytes: &[u8]) -> &mut Self {
        match u8::try_from(bytes.len()) {
            Ok(size) => self.out.put_slice(&[code, size]),
            Err(_) => {
                self.out.put_u8(code | 0x10);
                self.out.put_u32(length(bytes.len()));
            }
        }
        self.out.put_slice(bytes);
        self.counted()
    }

    #[inline]
    fn put(&mut self, code: u8, bytes: &[u8]) -> &mut Self {
        self.out.put_u8(code);
        self.out.put_slice(bytes);
        self.counted()
    }

    #[inline]
    fn counted(&mut self) -> &mut Self {
        self.count += 1;
        self.nulls = 0;
        self
    }
}

/// The largest message is far below 4 GiB.
pub(crate) fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX)
}
