//! The performatives that a client sends (section 2.7). [`reply`] writes those of the broker.

mod attach;
pub mod reply;

pub use attach::{Attach, SettleMode, Source, Target, Terminus};

use crate::fields::Fields;
use crate::{Invalid, Items, Value, value};

const NAMES: [(u64, &str); 9] = [
    (0x10, "amqp:open:list"),
    (0x11, "amqp:begin:list"),
    (0x12, "amqp:attach:list"),
    (0x13, "amqp:flow:list"),
    (0x14, "amqp:transfer:list"),
    (0x15, "amqp:disposition:list"),
    (0x16, "amqp:detach:list"),
    (0x17, "amqp:end:list"),
    (0x18, "amqp:close:list"),
];

/// The states of a delivery. The last four are its outcomes.
pub const STATES: [(u64, &str); 5] = [
    (0x23, "amqp:received:list"),
    (0x24, "amqp:accepted:list"),
    (0x25, "amqp:rejected:list"),
    (0x26, "amqp:released:list"),
    (0x27, "amqp:modified:list"),
];

#[derive(Clone, Debug, PartialEq)]
pub enum Performative<'a> {
    Open(Open<'a>),
    Begin(Begin),
    Attach(Box<Attach<'a>>),
    Flow(Flow),
    Transfer(Transfer),
    Disposition(Disposition<'a>),
    Detach { handle: u32, closed: bool },
    End,
    Close,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Open<'a> {
    pub container_id: &'a str,
    pub hostname: Option<&'a str>,
    pub frame_max: u32,
    pub channel_max: u16,
    /// 0 is none.
    pub idle_timeout_ms: u32,
    pub properties: Items<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Begin {
    pub remote_channel: Option<u16>,
    pub next_outgoing_id: u32,
    pub incoming_window: u32,
    pub handle_max: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flow {
    pub next_incoming_id: Option<u32>,
    pub incoming_window: u32,
    pub next_outgoing_id: u32,
    pub handle: Option<u32>,
    pub delivery_count: Option<u32>,
    pub link_credit: Option<u32>,
    pub drain: bool,
    pub echo: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfer {
    pub handle: u32,
    pub delivery_id: Option<u32>,
    pub message_format: u32,
    pub settled: Option<bool>,
    pub more: bool,
    /// The receiver is to settle only after the sender has.
    pub settles_second: bool,
    pub aborted: bool,
    /// Bytes at the end of the frame that are a part of the message.
    pub payload_bytes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Disposition<'a> {
    pub is_receiver: bool,
    pub first: u32,
    pub last: u32,
    pub settled: bool,
    /// `None` without a state, or with one that is not final.
    pub outcome: Option<Outcome<'a>>,
    /// The state as it came.
    pub state: Value<'a>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Outcome<'a> {
    Accepted,
    Rejected,
    Released,
    Modified {
        delivery_failed: bool,
        undeliverable_here: bool,
        annotations: Items<'a>,
    },
}

impl<'a> Performative<'a> {
    /// Reads the body of a frame that is not empty.
    pub fn parse(body: &'a [u8]) -> Result<Self, Invalid> {
        const WHAT: &str = "a performative";
        let mut rest = body;
        let (code, mut fields) = Fields::take(&mut rest, &NAMES, WHAT)?;
        if matches!(code, 0x10 | 0x12) {
            // Parts of these two are kept or sent back.
            value::read_checked(&mut { body })?;
        }
        let fields = &mut fields;
        Ok(match code {
            0x10 => Self::Open(Open::read(fields)?),
            0x11 => Self::Begin(Begin::read(fields)?),
            0x12 => Self::Attach(Box::new(Attach::read(fields)?)),
            0x13 => Self::Flow(Flow::read(fields)?),
            0x14 => Self::Transfer(Transfer::read(fields, rest.len())?),
            0x15 => {
                let disposition = Disposition::read(fields)?;
                if disposition.outcome != Some(Outcome::Accepted) || !disposition.settled {
                    value::read_checked(&mut { body })?;
                }
                Self::Disposition(disposition)
            }
            0x16 => Self::Detach {
                handle: fields.required("handle")?,
                closed: fields.or_default("closed")?,
            },
            0x17 => Self::End,
            0x18 => Self::Close,
            _ => return Err(Invalid::Expected(WHAT)),
        })
    }
}

impl<'a> Open<'a> {
    fn read(fields: &mut Fields<'a>) -> Result<Self, Invalid> {
        Ok(Self {
            container_id: fields.required("container-id")?,
            hostname: fields.optional("hostname")?,
            frame_max: fields.optional("max-frame-size")?.unwrap_or(u32::MAX),
            channel_max: fields.optional("channel-max")?.unwrap_or(u16::MAX),
            idle_timeout_ms: fields.or_default("idle-time-out")?,
            properties: fields
                .skip(4)
                .and_then(|()| fields.or_default("properties"))?,
        })
    }
}

impl Begin {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Invalid> {
        let remote_channel = fields.optional("remote-channel")?;
        let next_outgoing_id = fields.required("next-outgoing-id")?;
        let incoming_window = fields.required("incoming-window")?;
        fields.skip(1)?;
        Ok(Self {
            remote_channel,
            next_outgoing_id,
            incoming_window,
            handle_max: fields.optional("handle-max")?.unwrap_or(u32::MAX),
        })
    }
}

impl Flow {
    fn read(fields: &mut Fields<'_>) -> Result<Self, Invalid> {
        Ok(Self {
            next_incoming_id: fields.optional("next-incoming-id")?,
            incoming_window: fields.required("incoming-window")?,
            next_outgoing_id: fields.required("next-outgoing-id")?,
            handle: fields.skip(1).and_then(|()| fields.optional("handle"))?,
            delivery_count: fields.optional("delivery-count")?,
            link_credit: fields.optional("link-credit")?,
            drain: fields.skip(1).and_then(|()| fields.or_default("drain"))?,
            echo: fields.or_default("echo")?,
        })
    }
}

impl Transfer {
    #[inline]
    fn read(fields: &mut Fields<'_>, payload_bytes: usize) -> Result<Self, Invalid> {
        Ok(Self {
            handle: fields.required("handle")?,
            delivery_id: fields.optional("delivery-id")?,
            message_format: fields
                .skip(1)
                .and_then(|()| fields.or_default("message-format"))?,
            settled: fields.optional("settled")?,
            more: fields.or_default("more")?,
            settles_second: fields.optional("rcv-settle-mode")? == Some(1_u8),
            aborted: fields.skip(2).and_then(|()| fields.or_default("aborted"))?,
            payload_bytes,
        })
    }
}

impl<'a> Disposition<'a> {
    fn read(fields: &mut Fields<'a>) -> Result<Self, Invalid> {
        let is_receiver = fields.required("role")?;
        let first = fields.required("first")?;
        let last = fields.optional("last")?.unwrap_or(first);
        let settled = fields.or_default("settled")?;
        let state = fields.any()?;
        Ok(Self {
            is_receiver,
            first,
            last,
            settled,
            outcome: Outcome::of(state)?,
            state,
        })
    }
}

impl<'a> Outcome<'a> {
    fn of(state: Value<'a>) -> Result<Option<Self>, Invalid> {
        const WHAT: &str = "accepted, rejected, released or modified as the state of a delivery";
        if state == Value::Null {
            return Ok(None);
        }
        let (code, mut fields) = Fields::of(state, &STATES, WHAT)?;
        Ok(Some(match code {
            0x23 => return Ok(None),
            0x24 => Self::Accepted,
            0x25 => Self::Rejected,
            0x26 => Self::Released,
            0x27 => Self::Modified {
                delivery_failed: fields.or_default("delivery-failed")?,
                undeliverable_here: fields.or_default("undeliverable-here")?,
                annotations: fields.or_default("message-annotations")?,
            },
            _ => return Err(Invalid::Expected(WHAT)),
        }))
    }
}

#[cfg(test)]
mod tests;
