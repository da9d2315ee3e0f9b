//! Reads the headers that several frames have.

use std::str::FromStr;

use amqp_wire::ShortStr;
use bytes::Bytes;
use stomp_wire::{Destination, Frame};

use crate::error::Error;

pub(crate) fn invalid(name: &str, rule: &str) -> Error {
    Error::new("Invalid header", format!("'{name}' must be {rule}.\n"))
}

/// Text that fits a property or a name of AMQP 0-9-1.
pub(crate) fn short(name: &str, value: &[u8]) -> Result<ShortStr, Error> {
    (str::from_utf8(value).ok())
        .filter(|text| text.len() <= ShortStr::LEN_MAX)
        .map(ShortStr::from)
        .ok_or_else(|| invalid(name, "UTF-8 of at most 255 bytes"))
}

pub(crate) fn number<T: FromStr>(name: &str, value: &[u8]) -> Result<T, Error> {
    (str::from_utf8(value).ok())
        .and_then(|text| text.trim().parse().ok())
        .ok_or_else(|| invalid(name, "a whole number within its range"))
}

/// Copies the `receipt` header, since the answer may have to wait.
pub(crate) fn receipt(frame: &Frame) -> Option<Bytes> {
    frame.header("receipt").map(Bytes::copy_from_slice)
}

/// The destination of SEND or SUBSCRIBE. It is never a temporary queue.
pub(crate) fn destination(frame: &Frame) -> Result<Destination, Error> {
    let command = frame.command.name();
    let Some(header) = frame.header("destination") else {
        let detail = format!("\"{command}\" must include a 'destination' header\n");
        return Err(Error::new("Missing destination", detail));
    };
    match Destination::parse(header)? {
        Destination::TempQueue(_) => {
            let header = String::from_utf8_lossy(header);
            let detail = format!("'{header}' is not a valid destination for '{command}'\n");
            Err(Error::new("Invalid destination", detail))
        }
        destination => Ok(destination),
    }
}
