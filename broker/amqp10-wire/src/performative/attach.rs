//! A client's `attach`, with its source and its target.

use crate::fields::Fields;
use crate::{Invalid, Items, Value};

const NAMES: [(u64, &str); 3] = [
    (0x28, "amqp:source:list"),
    (0x29, "amqp:target:list"),
    (0x30, "amqp:coordinator:list"),
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Attach<'a> {
    pub name: &'a str,
    pub handle: u32,
    /// The client's role.
    pub is_receiver: bool,
    pub sender_settles: SettleMode,
    pub receiver_settles_second: bool,
    pub source: Option<Source<'a>>,
    pub target: Option<Target<'a>>,
    /// The client names unsettled deliveries of an earlier link.
    pub resumes: bool,
    pub initial_delivery_count: u32,
    /// 0 is no limit.
    pub message_bytes_max: u64,
    pub properties: Items<'a>,
}

/// Which deliveries the sender settles before it sends them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettleMode {
    Unsettled = 0,
    Settled = 1,
    Mixed = 2,
}

/// The fields that a source and a target share.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Terminus<'a> {
    pub address: Option<&'a str>,
    pub durable: u32,
    pub expiry_policy: Option<&'a str>,
    pub timeout_s: u32,
    pub dynamic: bool,
    pub capabilities: Value<'a>,
    /// The whole source or target as it came.
    pub encoded: Value<'a>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Source<'a> {
    pub terminus: Terminus<'a>,
    pub distribution_mode: Option<&'a str>,
    pub filter: Option<Items<'a>>,
    pub outcomes: Value<'a>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Target<'a> {
    pub terminus: Terminus<'a>,
    /// The client wants transactions.
    pub is_coordinator: bool,
}

impl<'a> Attach<'a> {
    pub(super) fn read(fields: &mut Fields<'a>) -> Result<Self, Invalid> {
        Ok(Self {
            name: fields.required("name")?,
            handle: fields.required("handle")?,
            is_receiver: fields.required("role")?,
            sender_settles: match fields.optional::<u8>("snd-settle-mode")? {
                Some(0) => SettleMode::Unsettled,
                Some(1) => SettleMode::Settled,
                Some(2) | None => SettleMode::Mixed,
                Some(_) => return Err(Invalid::Field("snd-settle-mode")),
            },
            receiver_settles_second: fields.optional("rcv-settle-mode")? == Some(1_u8),
            source: Source::of(fields.any()?)?,
            target: Target::of(fields.any()?)?,
            resumes: !fields.or_default::<Items<'_>>("unsettled")?.is_empty()
                | fields.or_default::<bool>("incomplete-unsettled")?,
            initial_delivery_count: fields.or_default("initial-delivery-count")?,
            message_bytes_max: fields.or_default("max-message-size")?,
            properties: fields
                .skip(2)
                .and_then(|()| fields.or_default("properties"))?,
        })
    }
}

impl<'a> Terminus<'a> {
    pub fn has_capability(&self, capability: &str) -> bool {
        self.capabilities.symbols().any(|given| given == capability)
    }

    /// The first six fields.
    fn read(encoded: Value<'a>, fields: &mut Fields<'a>) -> Result<Self, Invalid> {
        let terminus = Self {
            address: fields.optional("address")?,
            durable: fields.or_default("durable")?,
            expiry_policy: fields.optional("expiry-policy")?,
            timeout_s: fields.or_default("timeout")?,
            dynamic: fields.or_default("dynamic")?,
            capabilities: Value::Null,
            encoded,
        };
        fields.skip(1)?;
        Ok(terminus)
    }
}

impl<'a> Source<'a> {
    fn of(encoded: Value<'a>) -> Result<Option<Self>, Invalid> {
        if encoded == Value::Null {
            return Ok(None);
        }
        let (0x28, mut fields) = Fields::of(encoded, &NAMES, "a source")? else {
            return Err(Invalid::Expected("a source"));
        };
        let mut source = Self {
            terminus: Terminus::read(encoded, &mut fields)?,
            distribution_mode: fields.optional("distribution-mode")?,
            filter: fields.optional("filter")?,
            outcomes: fields.skip(1).and_then(|()| fields.any())?,
        };
        source.terminus.capabilities = fields.any()?;
        Ok(Some(source))
    }
}

impl<'a> Target<'a> {
    fn of(encoded: Value<'a>) -> Result<Option<Self>, Invalid> {
        if encoded == Value::Null {
            return Ok(None);
        }
        let mut target = Self::default();
        match Fields::of(encoded, &NAMES, "a target")? {
            (0x29, mut fields) => {
                target.terminus = Terminus::read(encoded, &mut fields)?;
                target.terminus.capabilities = fields.any()?;
            }
            (0x30, _) => target.is_coordinator = true,
            _ => return Err(Invalid::Expected("a target")),
        }
        Ok(Some(target))
    }
}
