//! Writes a server's frame.

use std::fmt::Write as _;

use bytes::{BufMut as _, BytesMut};

use crate::Version;
use crate::decoder::find_nul;

/// A frame whose headers are being written.
#[must_use = "`finish` ends the frame"]
pub struct Encoder<'a> {
    out: &'a mut BytesMut,
    version: Version,
}

impl<'a> Encoder<'a> {
    /// A line end follows the NUL byte, as from RabbitMQ.
    pub const END: &'static [u8] = b"\0\n";

    pub fn begin(out: &'a mut BytesMut, version: Version, command: &str) -> Self {
        out.put_slice(command.as_bytes());
        out.put_u8(b'\n');
        Self { out, version }
    }

    /// Leaves out a header without a name, or with a NUL byte. No version can escape that byte, and a client would take
    /// it for the end of the frame.
    pub fn header(&mut self, name: &str, value: impl AsRef<[u8]>) -> &mut Self {
        let (name, value) = (name.as_bytes(), value.as_ref());
        if !name.is_empty() && find_nul(name).is_none() && find_nul(value).is_none() {
            self.escape(name, true);
            self.out.put_u8(b':');
            self.escape(value, false);
            self.out.put_u8(b'\n');
        }
        self
    }

    pub fn finish(self, body: &[u8]) {
        let out = self.end_headers(body.len());
        out.put_slice(body);
        out.put_slice(Self::END);
    }

    /// The body and [`Self::END`] must follow. Returns the output.
    pub fn end_headers(self, body_len: usize) -> &'a mut BytesMut {
        if body_len > 0 {
            writeln!(self.out, "content-length:{body_len}").expect("a buffer takes every write");
        }
        self.out.put_u8(b'\n');
        self.out
    }

    /// STOMP 1.0 has no escapes. It gets only those without which the frame would break.
    fn escape(&mut self, text: &[u8], is_name: bool) {
        let mut written = 0;
        for (at, byte) in text.iter().enumerate() {
            let code = match byte {
                b'\n' => b'n',
                b':' if is_name || self.version > Version::V10 => b'c',
                b'\\' if self.version > Version::V10 => b'\\',
                b'\r' if self.version == Version::V12 => b'r',
                _ => continue,
            };
            self.out.put_slice(&text[written..at]);
            self.out.put_slice(&[b'\\', code]);
            written = at + 1;
        }
        self.out.put_slice(&text[written..]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encode(version: Version, name: &str, value: &str) -> BytesMut {
        let mut out = BytesMut::new();
        let mut frame = Encoder::begin(&mut out, version, "MESSAGE");
        frame.header(name, value);
        frame.finish(b"\0");
        out
    }

    #[test]
    fn each_version_gets_its_escapes() {
        for (version, line) in [
            (Version::V10, "a\\cb::\\\r\\n"),
            (Version::V11, "a\\cb:\\c\\\\\r\\n"),
            (Version::V12, "a\\cb:\\c\\\\\\r\\n"),
        ] {
            let expected = format!("MESSAGE\n{line}\ncontent-length:1\n\n\0\0\n");
            assert_eq!(encode(version, "a:b", ":\\\r\n"), expected);
        }
    }

    #[test]
    fn a_header_that_would_break_the_frame_is_left_out() {
        for (name, value) in [("", "a"), ("a\0", "b"), ("a", "b\0ERROR")] {
            assert_eq!(
                encode(Version::V12, name, value),
                "MESSAGE\ncontent-length:1\n\n\0\0\n"
            );
        }
    }
}
