//! The type system (part 1 of the specification), read in place.
//!
//! [`read`] finds one value without looking into it. [`read_checked`] also walks all that it contains. The iterators of a
//! value that is not checked end at the first fault.

use crate::Invalid;

/// How deep lists, maps, arrays and described values may nest. It is below the limit of an AMQP 0-9-1 table.
pub const DEPTH_MAX: usize = 100;
/// Values that a checked value may contain beyond one for each of its bytes. An array of nulls takes no byte for an element.
const FREE_VALUES_MAX: usize = 256;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Value<'a> {
    #[default]
    Null,
    Bool(bool),
    U8(u8),
    U16(u16),
    U32(u32),
    U64(u64),
    I8(i8),
    I16(i16),
    I32(i32),
    I64(i64),
    F32(f32),
    F64(f64),
    /// Milliseconds since 1970.
    Timestamp(i64),
    Uuid([u8; 16]),
    /// A decimal or a character: its constructor and its bytes.
    Opaque(u8, &'a [u8]),
    Binary(&'a [u8]),
    String(&'a str),
    Symbol(&'a str),
    List(Items<'a>),
    /// Keys and values alternate.
    Map(Items<'a>),
    Array(Items<'a>),
    Described(Described<'a>),
}

/// The elements of a list, a map or an array.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Items<'a> {
    pub(crate) count: u32,
    /// Bytes of the constructor that the elements of an array share. It precedes them in `bytes`.
    shared: u32,
    pub(crate) bytes: &'a [u8],
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Described<'a> {
    pub(crate) constructor: &'a [u8],
    pub(crate) encoded: &'a [u8],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Descriptor<'a> {
    Code(u64),
    Name(&'a [u8]),
}

/// Takes one value from `input`.
#[inline]
pub fn read<'a>(input: &mut &'a [u8]) -> Result<Value<'a>, Invalid> {
    let constructor = constructor(input)?;
    construct(constructor, input)
}

/// As [`read`], and checks all that the value contains.
pub fn read_checked<'a>(input: &mut &'a [u8]) -> Result<Value<'a>, Invalid> {
    let before = input.len();
    let value = read(input)?;
    value.check(0, &mut (before - input.len() + FREE_VALUES_MAX))?;
    Ok(value)
}

// === impl Value ===

impl<'a> Value<'a> {
    /// The text of a string or a symbol.
    pub fn as_text(self) -> Option<&'a str> {
        match self {
            Self::String(text) | Self::Symbol(text) => Some(text),
            _ => None,
        }
    }

    /// The number, whatever its width.
    pub fn as_integer(self) -> Option<i128> {
        Some(match self {
            Self::U8(number) => number.into(),
            Self::U16(number) => number.into(),
            Self::U32(number) => number.into(),
            Self::U64(number) => number.into(),
            Self::I8(number) => number.into(),
            Self::I16(number) => number.into(),
            Self::I32(number) => number.into(),
            Self::I64(number) => number.into(),
            _ => return None,
        })
    }

    /// The symbols of a field that may hold one or several.
    pub fn symbols(self) -> impl Iterator<Item = &'a str> {
        let several = match self {
            Self::Array(items) | Self::List(items) => items,
            _ => Items::default(),
        };
        several.iter().chain([self]).filter_map(Self::as_text)
    }

    fn check(self, depth: usize, values_left: &mut usize) -> Result<(), Invalid> {
        match self {
            Self::List(_) | Self::Map(_) | Self::Array(_) | Self::Described(_)
                if depth >= DEPTH_MAX =>
            {
                Err(Invalid::TooDeep)
            }
            Self::Described(described) => described.try_value()?.check(depth + 1, values_left),
            Self::List(items) | Self::Map(items) | Self::Array(items) => {
                let left = values_left.checked_sub(items.len());
                *values_left = left.ok_or(Invalid::Count)?;
                let mut elements = items.iter();
                while !elements.has_ended() {
                    if elements.next_simple().is_none()
                        && let Some(element) = elements.try_next()?
                    {
                        element.check(depth + 1, values_left)?;
                    }
                }
                elements.rest.is_empty().then_some(()).ok_or(Invalid::Count)
            }
            _ => Ok(()),
        }
    }
}

// === impl Items ===

impl<'a> Items<'a> {
    pub fn len(self) -> usize {
        self.count as usize
    }

    pub fn is_empty(self) -> bool {
        self.count == 0
    }

    pub fn iter(self) -> Elements<'a> {
        let parts = self.bytes.split_at_checked(self.shared as usize);
        let (shared, rest) = parts.unwrap_or_default();
        let left = self.count;
        Elements { left, shared, rest }
    }

    /// The entries of a map.
    pub fn pairs(self) -> impl Iterator<Item = (Value<'a>, Value<'a>)> {
        let mut elements = self.iter();
        std::iter::from_fn(move || Some((elements.next()?, elements.next()?)))
    }

    /// The first entry of a map whose key is this string or symbol.
    pub fn get(self, name: &str) -> Option<Value<'a>> {
        let found = self.pairs().find(|(key, _)| key.as_text() == Some(name));
        found.map(|(_, value)| value)
    }
}

#[derive(Clone, Debug)]
pub struct Elements<'a> {
    left: u32,
    shared: &'a [u8],
    rest: &'a [u8],
}

impl<'a> Elements<'a> {
    #[inline]
    pub(crate) fn has_ended(&self) -> bool {
        self.left == 0
    }

    /// Takes the next element if it is a null, a boolean or a `uint` with its own constructor, as most fields are.
    /// Its value stays in registers, while that of [`Self::try_next`] passes through memory.
    #[inline(always)]
    pub(crate) fn next_simple(&mut self) -> Option<Value<'a>> {
        if self.has_ended() || !self.shared.is_empty() {
            return None;
        }
        let mut rest = self.rest;
        let value = match array::<1>(&mut rest).ok()? {
            [0x40] => Value::Null,
            [0x41] => Value::Bool(true),
            [0x42] => Value::Bool(false),
            [0x43] => Value::U32(0),
            [0x52] => Value::U32(u8::from_be_bytes(array(&mut rest).ok()?).into()),
            [0x70] => Value::U32(u32::from_be_bytes(array(&mut rest).ok()?)),
            _ => return None,
        };
        self.left -= 1;
        self.rest = rest;
        Some(value)
    }

    #[inline]
    pub(crate) fn try_next(&mut self) -> Result<Option<Value<'a>>, Invalid> {
        let Some(left) = self.left.checked_sub(1) else {
            return Ok(None);
        };
        self.left = 0;
        let value = match self.shared {
            [] => read(&mut self.rest)?,
            shared => construct(shared, &mut self.rest)?,
        };
        self.left = left;
        Ok(Some(value))
    }
}

impl<'a> Iterator for Elements<'a> {
    type Item = Value<'a>;

    #[inline]
    fn next(&mut self) -> Option<Value<'a>> {
        self.try_next().ok().flatten()
    }
}

// === impl Described ===

impl<'a> Described<'a> {
    pub fn descriptor(self) -> Descriptor<'a> {
        let mut rest = self.constructor.get(1..).unwrap_or_default();
        descriptor(&mut rest).unwrap_or(Descriptor::Name(&[]))
    }

    pub fn value(self) -> Value<'a> {
        self.try_value().unwrap_or_default()
    }

    #[inline]
    pub(crate) fn try_value(self) -> Result<Value<'a>, Invalid> {
        let mut inner = self.constructor.get(1..).unwrap_or_default();
        descriptor(&mut inner)?;
        construct(inner, &mut { self.encoded })
    }
}

impl Descriptor<'_> {
    pub fn is(self, code: u64, name: &str) -> bool {
        self == Descriptor::Code(code) || self == Descriptor::Name(name.as_bytes())
    }

    /// The code of a descriptor, which may be given by its name among `names`.
    #[inline]
    pub(crate) fn code(self, names: &[(u64, &str)]) -> Option<u64> {
        match self {
            Self::Code(code) => Some(code),
            Self::Name(name) => (names.iter())
                .find(|(_, known)| known.as_bytes() == name)
                .map(|(code, _)| *code),
        }
    }
}

/// The descriptors of a value, and its format code.
#[inline]
pub(crate) fn constructor<'a>(input: &mut &'a [u8]) -> Result<&'a [u8], Invalid> {
    let mut rest = *input;
    for _ in 0..=DEPTH_MAX {
        if array::<1>(&mut rest)? != [0] {
            return take(input, input.len() - rest.len());
        }
        descriptor(&mut rest)?;
    }
    Err(Invalid::TooDeep)
}

#[inline]
pub(crate) fn descriptor<'a>(input: &mut &'a [u8]) -> Result<Descriptor<'a>, Invalid> {
    let [code] = array(input)?;
    Ok(match code {
        0x44 => Descriptor::Code(0),
        0x53 => Descriptor::Code(u8::from_be_bytes(array(input)?).into()),
        0x80 => Descriptor::Code(u64::from_be_bytes(array(input)?)),
        0xa3 | 0xb3 => Descriptor::Name(content(code, input)?),
        _ => return Err(Invalid::Descriptor),
    })
}

fn construct<'a>(constructor: &'a [u8], input: &mut &'a [u8]) -> Result<Value<'a>, Invalid> {
    let (&code, descriptors) = constructor.split_last().ok_or(Invalid::Truncated)?;
    if !descriptors.is_empty() {
        let mut rest = *input;
        content(code, &mut rest)?;
        let encoded = take(input, input.len() - rest.len())?;
        return Ok(Value::Described(Described {
            constructor,
            encoded,
        }));
    }
    let text = |bytes| str::from_utf8(bytes).map_err(|_| Invalid::Text);
    Ok(match code {
        0x40 => Value::Null,
        0x41 => Value::Bool(true),
        0x42 => Value::Bool(false),
        0x56 => Value::Bool(array(input)? != [0]),
        0x43 => Value::U32(0),
        0x44 => Value::U64(0),
        0x45 => Value::List(Items::default()),
        0x50 => Value::U8(u8::from_be_bytes(array(input)?)),
        0x51 => Value::I8(i8::from_be_bytes(array(input)?)),
        0x52 => Value::U32(u8::from_be_bytes(array(input)?).into()),
        0x53 => Value::U64(u8::from_be_bytes(array(input)?).into()),
        0x54 => Value::I32(i8::from_be_bytes(array(input)?).into()),
        0x55 => Value::I64(i8::from_be_bytes(array(input)?).into()),
        0x60 => Value::U16(u16::from_be_bytes(array(input)?)),
        0x61 => Value::I16(i16::from_be_bytes(array(input)?)),
        0x70 => Value::U32(u32::from_be_bytes(array(input)?)),
        0x71 => Value::I32(i32::from_be_bytes(array(input)?)),
        0x72 => Value::F32(f32::from_be_bytes(array(input)?)),
        0x80 => Value::U64(u64::from_be_bytes(array(input)?)),
        0x81 => Value::I64(i64::from_be_bytes(array(input)?)),
        0x82 => Value::F64(f64::from_be_bytes(array(input)?)),
        0x83 => Value::Timestamp(i64::from_be_bytes(array(input)?)),
        0x98 => Value::Uuid(array(input)?),
        0x73 | 0x74 | 0x84 | 0x94 => Value::Opaque(code, content(code, input)?),
        0xa0 | 0xb0 => Value::Binary(content(code, input)?),
        0xa1 | 0xb1 => Value::String(text(content(code, input)?)?),
        0xa3 | 0xb3 => Value::Symbol(text(content(code, input)?)?),
        0xc0 | 0xd0 => Value::List(items(code, input)?),
        0xc1 | 0xd1 => match items(code, input)? {
            entries if entries.count % 2 == 0 => Value::Map(entries),
            _ => return Err(Invalid::Count),
        },
        0xe0 | 0xf0 => Value::Array(items(code, input)?),
        _ => return Err(Invalid::Constructor(code)),
    })
}

#[inline]
pub(crate) fn items<'a>(code: u8, input: &mut &'a [u8]) -> Result<Items<'a>, Invalid> {
    let mut bytes = content(code, input)?;
    let count = size(code, &mut bytes)?;
    // Some encoders give an empty array no constructor.
    let shared = match code >= 0xe0 && (count > 0 || !bytes.is_empty()) {
        true => constructor(&mut { bytes })?.len(),
        false => 0,
    };
    if count as usize > bytes.len() + FREE_VALUES_MAX {
        return Err(Invalid::Count);
    }
    let shared = u32::try_from(shared).map_err(|_| Invalid::Count)?;
    Ok(Items {
        count,
        shared,
        bytes,
    })
}

/// The bytes of a value after its size. The high half of a format code says how many there are.
#[inline]
fn content<'a>(code: u8, input: &mut &'a [u8]) -> Result<&'a [u8], Invalid> {
    let bytes = match code >> 4 {
        0x4 => 0,
        width @ 0x5..=0x9 => 1 << (width - 0x5),
        0xa..=0xf => size(code, input)? as usize,
        _ => return Err(Invalid::Constructor(code)),
    };
    take(input, bytes)
}

/// A size or a count, in one byte or in four.
#[inline]
pub(crate) fn size(code: u8, input: &mut &[u8]) -> Result<u32, Invalid> {
    match code & 0x10 {
        0 => Ok(u8::from_be_bytes(array(input)?).into()),
        _ => Ok(u32::from_be_bytes(array(input)?)),
    }
}

#[inline]
pub(crate) fn take<'a>(input: &mut &'a [u8], bytes: usize) -> Result<&'a [u8], Invalid> {
    input.split_off(..bytes).ok_or(Invalid::Truncated)
}

#[inline]
fn array<const N: usize>(input: &mut &[u8]) -> Result<[u8; N], Invalid> {
    let (bytes, rest) = input.split_first_chunk().ok_or(Invalid::Truncated)?;
    *input = rest;
    Ok(*bytes)
}

#[cfg(test)]
mod tests;
