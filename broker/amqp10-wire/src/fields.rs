//! Reads the fields of a composite type in their order. A field that is absent is a null.

use crate::value::Elements;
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

    pub(crate) fn new(items: Items<'a>) -> Self {
        Self(items.iter())
    }

    #[inline]
    pub(crate) fn any(&mut self) -> Result<Value<'a>, Invalid> {
        Ok(self.0.try_next()?.unwrap_or_default())
    }

    pub(crate) fn skip(&mut self, fields: usize) -> Result<(), Invalid> {
        (0..fields).try_for_each(|_| self.any().map(drop))
    }

    #[inline]
    pub(crate) fn optional<T: Field<'a>>(
        &mut self,
        name: &'static str,
    ) -> Result<Option<T>, Invalid> {
        match self.any()? {
            Value::Null => Ok(None),
            value => T::of(value).map(Some).ok_or(Invalid::Field(name)),
        }
    }

    #[inline]
    pub(crate) fn required<T: Field<'a>>(&mut self, name: &'static str) -> Result<T, Invalid> {
        self.optional(name)?.ok_or(Invalid::Field(name))
    }

    /// False, 0 or empty for a null.
    #[inline]
    pub(crate) fn or_default<T: Field<'a> + Default>(
        &mut self,
        name: &'static str,
    ) -> Result<T, Invalid> {
        Ok(self.optional(name)?.unwrap_or_default())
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
