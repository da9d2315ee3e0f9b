//! The JSON text of a decoded payload, with bounds on its size and depth.

use std::io;

use serde::Serialize;
use serde_json::ser::Formatter;

use crate::Mismatch;

/// A payload of a few bytes can repeat a long field name many times.
const TEXT_BYTES_MAX: usize = 4 << 20;
/// Protobuf's `Any` is decoded while it is written, so the check of the payload does not bound its depth.
const OBJECTS_DEPTH_MAX: usize = 64;

#[derive(Default)]
pub(crate) struct Text(Vec<u8>);

/// Counts the open objects.
pub(crate) struct Depth(usize);

impl Text {
    pub(crate) fn serializer(&mut self) -> serde_json::Serializer<&mut Self, Depth> {
        serde_json::Serializer::with_formatter(self, Depth(0))
    }

    pub(crate) fn value(&mut self, value: impl Serialize) -> Result<(), Mismatch> {
        value.serialize(&mut self.serializer()).map_err(failed)
    }

    pub(crate) fn raw(&mut self, json: &str) -> Result<(), Mismatch> {
        io::Write::write_all(self, json.as_bytes()).map_err(failed)
    }

    pub(crate) fn finish(self) -> Result<String, Mismatch> {
        String::from_utf8(self.0).map_err(failed)
    }
}

pub(crate) fn failed(error: impl ToString) -> Mismatch {
    Mismatch::new(error.to_string())
}

impl io::Write for Text {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > TEXT_BYTES_MAX {
            return Err(io::Error::other(format!(
                "the decoded text has more than {TEXT_BYTES_MAX} bytes"
            )));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Formatter for Depth {
    fn begin_object<W: io::Write + ?Sized>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 += 1;
        if self.0 > OBJECTS_DEPTH_MAX {
            return Err(io::Error::other(format!(
                "the payload nests deeper than {OBJECTS_DEPTH_MAX} levels"
            )));
        }
        writer.write_all(b"{")
    }

    fn end_object<W: io::Write + ?Sized>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 -= 1;
        writer.write_all(b"}")
    }
}
