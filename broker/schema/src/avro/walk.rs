//! Walks a payload in Avro's binary encoding. A valid payload costs no allocation.

use super::{Id, Kind, Primitive, Schema};
use crate::payload::{DEPTH_MAX, Input, Mismatch, Steps, check_text};

pub(super) struct Walk<'a> {
    pub(super) schema: &'a Schema,
    pub(super) input: Input<'a>,
    steps: Steps,
}

impl Schema {
    pub(crate) fn check(&self, payload: &[u8]) -> Result<(), Mismatch> {
        let mut walk = Walk::new(self, payload);
        walk.value(self.root, 0)?;
        match walk.input.0.len() {
            0 => Ok(()),
            left => Err(Mismatch::new(format!("{left} bytes follow the value"))),
        }
    }

    pub(crate) fn record_name(&self) -> String {
        self.node(self.root).label().to_owned()
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        let has = |id: &Id| matches!(&self.node(*id).kind, Kind::Record { fields, .. } if fields.iter().any(|field| field.name == name));
        match &self.node(self.root).kind {
            Kind::Union(branches) => branches.iter().any(has),
            _ => has(&self.root),
        }
    }
}

impl<'a> Walk<'a> {
    pub(super) fn new(schema: &'a Schema, payload: &'a [u8]) -> Self {
        Self {
            schema,
            input: Input(payload),
            steps: Steps::of(payload),
        }
    }

    fn value(&mut self, id: Id, depth: usize) -> Result<(), Mismatch> {
        self.steps.spend(1)?;
        match &self.schema.node(id).kind {
            Kind::Primitive(primitive) => self.primitive(*primitive),
            Kind::Fixed(bytes) => self.input.take((*bytes).into()).map(drop),
            Kind::Enum { symbols, .. } => self.choose(symbols, "symbol").map(drop),
            // No union holds a union, so this recursion ends.
            Kind::Union(branches) => {
                let branch = self.choose(branches, "union branch")?;
                self.value(*branch, depth)
            }
            _ if depth >= DEPTH_MAX => Err(Mismatch::too_deep()),
            Kind::Array(items) => self.blocks(*items, false, depth + 1),
            Kind::Map(values) => self.blocks(*values, true, depth + 1),
            Kind::Record { fields, .. } => fields.iter().try_for_each(|field| {
                self.value(field.of, depth + 1)
                    .map_err(|found| found.at(&field.name))
            }),
        }
    }

    #[inline]
    fn primitive(&mut self, primitive: Primitive) -> Result<(), Mismatch> {
        match primitive {
            Primitive::Null => Ok(()),
            Primitive::Boolean => match self.input.take(1)? {
                [0 | 1] => Ok(()),
                _ => Err(Mismatch::new("a boolean is neither 0 nor 1")),
            },
            Primitive::Int => match i32::try_from(self.number(5)?) {
                Ok(_) => Ok(()),
                Err(_) => Err(Mismatch::new("an int has more than 32 bits")),
            },
            Primitive::Long => self.number(10).map(drop),
            Primitive::Float => self.input.take(4).map(drop),
            Primitive::Double => self.input.take(8).map(drop),
            Primitive::Bytes | Primitive::String => {
                let length = self.length()?;
                let bytes = self.input.take(length)?;
                if primitive == Primitive::String {
                    check_text(bytes)
                } else {
                    Ok(())
                }
            }
        }
    }

    fn blocks(&mut self, of: Id, has_keys: bool, depth: usize) -> Result<(), Mismatch> {
        let mut index = 0_u64;
        loop {
            let count = self.number(10)?;
            if count == 0 {
                return Ok(());
            }
            // A negative count is followed by the size of the block, which readers may skip by.
            let size = if count < 0 {
                Some(self.length()?)
            } else {
                None
            };
            let before = self.input.0.len();
            for _ in 0..count.unsigned_abs() {
                let key = if has_keys {
                    self.primitive(Primitive::String)
                } else {
                    Ok(())
                };
                key.and_then(|()| self.value(of, depth))
                    .map_err(|found| found.at(&index.to_string()))?;
                index += 1;
                // Items without bytes are all alike, but a consumer would still build each.
                if self.input.0.len() == before {
                    self.steps
                        .spend(usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX))?;
                    break;
                }
            }
            if size.is_some_and(|size| size != (before - self.input.0.len()) as u64) {
                return Err(Mismatch::new("a block has another size than it states"));
            }
        }
    }

    pub(super) fn choose<'s, T>(
        &mut self,
        choices: &'s [T],
        noun: &str,
    ) -> Result<&'s T, Mismatch> {
        let index = self.number(5)?;
        let chosen = usize::try_from(index)
            .ok()
            .and_then(|index| choices.get(index));
        chosen.ok_or_else(|| Mismatch::new(format!("there is no {noun} {index}")))
    }

    #[inline]
    pub(super) fn length(&mut self) -> Result<u64, Mismatch> {
        u64::try_from(self.number(10)?).map_err(|_| Mismatch::new("a length is negative"))
    }

    #[inline]
    pub(super) fn number(&mut self, bytes_max: u32) -> Result<i64, Mismatch> {
        let zigzag = self.input.varint(bytes_max)?;
        Ok((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed())
    }
}
