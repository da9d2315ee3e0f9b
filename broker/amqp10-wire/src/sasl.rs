//! The SASL layer (section 5.3), on the server's side.

use bytes::BytesMut;

use crate::fields::Fields;
use crate::frame::{self, Kind};
use crate::{Invalid, Value, value};

const NAMES: [(u64, &str); 2] = [
    (0x41, "amqp:sasl-init:list"),
    (0x43, "amqp:sasl-response:list"),
];

/// A SASL frame of the client. It has no `Debug`, because it holds a password.
#[derive(Clone, Copy)]
pub enum Request<'a> {
    Init {
        mechanism: &'a str,
        response: Option<&'a [u8]>,
    },
    Response(&'a [u8]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    Ok = 0,
    Auth = 1,
}

impl<'a> Request<'a> {
    pub fn parse(mut body: &'a [u8]) -> Result<Self, Invalid> {
        const WHAT: &str = "sasl-init or sasl-response";
        match Fields::of(value::read(&mut body)?, &NAMES, WHAT)? {
            (0x41, mut fields) => Ok(Self::Init {
                mechanism: fields.required("mechanism")?,
                response: fields.optional("initial-response")?,
            }),
            (0x43, mut fields) => Ok(Self::Response(fields.required("response")?)),
            _ => Err(Invalid::Expected(WHAT)),
        }
    }
}

/// The user and the password of a PLAIN response (RFC 4616).
pub fn plain(response: &[u8]) -> Option<(&str, &[u8])> {
    let mut parts = response.splitn(3, |byte| *byte == 0).skip(1);
    Some((str::from_utf8(parts.next()?).ok()?, parts.next()?))
}

pub fn write_mechanisms(out: &mut BytesMut, mechanisms: &[&str]) {
    frame::write(out, Kind::Sasl, 0, 0x40, |to| {
        to.symbols(mechanisms);
    });
}

/// Asks a client that sent no initial response for one.
pub fn write_empty_challenge(out: &mut BytesMut) {
    frame::write(out, Kind::Sasl, 0, 0x42, |to| {
        to.value(Value::Binary(&[]));
    });
}

pub fn write_outcome(out: &mut BytesMut, code: Code) {
    frame::write(out, Kind::Sasl, 0, 0x44, |to| {
        to.value(Value::U8(code as u8));
    });
}
