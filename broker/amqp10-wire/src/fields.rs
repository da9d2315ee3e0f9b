//! Reads the fields of a composite type in their order. A field that is absent is a null.

use crate::value::{self, Elements};
use crate::{Invalid, Items, Value};

pub(crate) struct Fields<'a>(Elements<'a>);

/// The type of a field.
pub(crate) trait Field<'a>: Sized {
    fn of(value: Value<'a>) -> Option<Self>;
}

impl<'a> Fields<'a> {
    /// The code and the fields of a described list. `names` are the symbolic descriptors that it may have.
    #[inline]
    pub(crate) fn of(
        value: Value<'a>,
        names: &[(u64, &str)],
        what: &'static str,
    ) -> Result<(u64, Self), Invalid> {
        if let Value::Described(described) = value
            && let Some(code) = described.descriptor().code(names)
            && let Value::List(items) = described.try_value()?
        {
            return Ok((code, Self::new(items)));
        }
        Err(Invalid::Expected(what))
    }

    /// As [`Self::of`], for the value that it takes from `input`. The usual encoding is read in one pass.
    #[inline]
    pub(crate) fn take(
        input: &mut &'a [u8],
        names: &[(u64, &str)],
        what: &'static str,
    ) -> Result<(u64, Self), Invalid> {
        let bytes: &'a [u8] = input;
        if let [0x00, 0x53, code, list @ (0xc0 | 0xd0), rest @ ..] = bytes {
            *input = rest;
            return Ok((u64::from(*code), Self::new(value::items(*list, input)?)));
        }
        Self::of(value::read(input)?, names, what)
    }

    pub(crate) fn new(items: Items<'a>) -> Self {
        Self(items.iter())
    }

    #[inline]
    pub(crate) fn any(&mut self) -> Result<Value<'a>, Invalid> {
        Ok(self.0.try_next()?.unwrap_or_default())
    }

    pub(crate) fn skip(&mut self, fields: usize) -> Result<(), Invalid> {
        for _ in 0..fields {
            if !self.0.has_ended() && self.0.next_simple().is_none() {
                self.any()?;
            }
        }
        Ok(())
    }

    #[inline(always)]
    pub(crate) fn optional<T: Field<'a>>(
        &mut self,
        name: &'static str,
    ) -> Result<Option<T>, Invalid> {
        if self.0.has_ended() {
            return Ok(None);
        }
        match self.0.next_simple() {
            Some(value) => typed(value, name),
            None => typed(self.any()?, name),
        }
    }

    #[inline(always)]
    pub(crate) fn required<T: Field<'a>>(&mut self, name: &'static str) -> Result<T, Invalid> {
        self.optional(name)?.ok_or(Invalid::Field(name))
    }

    /// False, 0 or empty for a null.
    #[inline(always)]
    pub(crate) fn or_default<T: Field<'a> + Default>(
        &mut self,
        name: &'static str,
    ) -> Result<T, Invalid> {
        Ok(self.optional(name)?.unwrap_or_default())
    }
}

#[inline(always)]
fn typed<'a, T: Field<'a>>(value: Value<'a>, name: &'static str) -> Result<Option<T>, Invalid> {
    match value {
        Value::Null => Ok(None),
        value => T::of(value).map(Some).ok_or(Invalid::Field(name)),
    }
}

macro_rules! field {
    ($type:ty, $($variant:ident)|+) => {
        impl<'a> Field<'a> for $type {
            #[inline]
            fn of(value: Value<'a>) -> Option<Self> {
                match value {
                    $(Value::$variant(inner))|+ => Some(inner),
                    _ => None,
                }
            }
        }
    };
}

field!(bool, Bool);
field!(u8, U8);
field!(u16, U16);
field!(u32, U32);
field!(u64, U64);
field!(i64, Timestamp);
field!(&'a [u8], Binary);
field!(&'a str, String | Symbol);
field!(Items<'a>, Map);
