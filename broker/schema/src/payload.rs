//! The result of a payload check, and the bounds on its work.

use std::fmt;

/// A JSON payload is parsed into memory, where it may take a hundred times its size.
pub const JSON_BYTES_MAX: usize = 1 << 20;
/// Records, arrays, maps and messages within each other. Protobuf's decoders have the same limit.
pub(crate) const DEPTH_MAX: usize = 100;
const STEPS: usize = 20_000;
const STEPS_PER_BYTE: usize = 64;

/// The reason why a payload is no value of a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mismatch(Box<Found>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Found {
    /// Innermost first.
    path: Vec<String>,
    detail: String,
}

impl Mismatch {
    #[cold]
    pub(crate) fn new(detail: impl AsRef<str>) -> Self {
        Self(Box::new(Found {
            path: Vec::new(),
            detail: crate::excerpt(detail.as_ref()),
        }))
    }

    #[cold]
    pub(crate) fn at(mut self, segment: &str) -> Self {
        self.0.path.push(crate::excerpt(segment));
        self
    }

    pub(crate) fn too_deep() -> Self {
        Self::new(format!("the payload nests deeper than {DEPTH_MAX} levels"))
    }

    pub(crate) fn cut_off() -> Self {
        Self::new("the payload ends inside this value")
    }
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path: Vec<&str> = self.0.path.iter().rev().map(String::as_str).collect();
        write!(
            f,
            "at /{}: {}",
            crate::excerpt(&path.join("/")),
            self.0.detail
        )
    }
}

/// The steps that one check has left.
pub(crate) struct Steps(usize);

impl Steps {
    pub(crate) fn of(payload: &[u8]) -> Self {
        Self(STEPS + STEPS_PER_BYTE.saturating_mul(payload.len()))
    }

    #[inline]
    pub(crate) fn spend(&mut self, steps: usize) -> Result<(), Mismatch> {
        self.0 = self.0.checked_sub(steps).ok_or_else(|| {
            Mismatch::new(format!(
                "the check takes more than {STEPS} steps and {STEPS_PER_BYTE} for each byte"
            ))
        })?;
        Ok(())
    }
}

/// The unread bytes of a binary payload.
pub(crate) struct Input<'a>(pub(crate) &'a [u8]);

impl<'a> Input<'a> {
    #[inline]
    pub(crate) fn take(&mut self, bytes: u64) -> Result<&'a [u8], Mismatch> {
        let split = usize::try_from(bytes)
            .ok()
            .and_then(|bytes| self.0.split_at_checked(bytes));
        let (taken, rest) = split.ok_or_else(Mismatch::cut_off)?;
        self.0 = rest;
        Ok(taken)
    }

    /// A base-128 number of at most `bytes_max` bytes.
    #[inline]
    pub(crate) fn varint(&mut self, bytes_max: u32) -> Result<u64, Mismatch> {
        let mut number = 0;
        for index in 0..bytes_max {
            let (byte, rest) = self.0.split_first().ok_or_else(Mismatch::cut_off)?;
            self.0 = rest;
            number |= u64::from(byte & 0x7f) << (7 * index);
            if *byte < 0x80 {
                return Ok(number);
            }
        }
        Err(Mismatch::new(format!(
            "a number has more than {bytes_max} bytes"
        )))
    }
}

#[inline]
pub(crate) fn check_text(bytes: &[u8]) -> Result<(), Mismatch> {
    if bytes.is_ascii() || str::from_utf8(bytes).is_ok() {
        return Ok(());
    }
    Err(Mismatch::new("a string is not UTF-8"))
}
