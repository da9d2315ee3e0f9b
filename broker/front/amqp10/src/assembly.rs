//! Joins the transfer frames of a client's message.

use amqp10_wire::Condition;
use amqp10_wire::performative::{SettleMode, Transfer};
use bytes::{Bytes, BytesMut};

use crate::fault::Fault;
use crate::link::{Incoming, Partial, Publish};

/// The message, if this is its last frame.
#[inline]
pub(crate) fn assemble(
    link: &mut Incoming,
    transfer: &Transfer,
    payload: Bytes,
    bytes_max: u64,
) -> Result<Option<(Publish, Bytes)>, Fault> {
    let invalid = |text: &str| Err(Fault::link(Condition::InvalidField, text));
    let (mut publish, begun) = match (link.partial.take(), transfer.delivery_id) {
        (Some(partial), id) if id.is_none_or(|id| id == partial.publish.id) => {
            (partial.publish, Some(partial.bytes))
        }
        (Some(_), _) => {
            return invalid(
                "delivery-id of continuation transfer differs from delivery-id on first transfer",
            );
        }
        (None, None) => return invalid("the first transfer of a delivery needs a delivery-id"),
        (None, Some(id)) if link.credit.left > 0 => (
            Publish {
                id,
                is_settled: false,
            },
            None,
        ),
        (None, Some(_)) => {
            return Err(Fault::link(
                Condition::TransferLimitExceeded,
                "the link has no credit; wait for a flow",
            ));
        }
    };
    publish.is_settled |= transfer.settled == Some(true);
    let bytes = begun.as_ref().map_or(0, BytesMut::len) + payload.len();
    if bytes as u64 > bytes_max {
        let text =
            format!("message size ({bytes} bytes) > maximum message size ({bytes_max} bytes)");
        return Err(Fault::session(Condition::MessageSizeExceeded, text));
    }
    if transfer.message_format != 0 {
        return Err(Fault::link(
            Condition::NotImplemented,
            "only message-format 0 is supported",
        ));
    }
    if transfer.more && !transfer.aborted {
        let mut bytes = begun.unwrap_or_default();
        bytes.extend_from_slice(&payload);
        link.partial = Some(Partial { publish, bytes });
        return Ok(None);
    }
    link.credit.spend();
    match (link.settles, publish.is_settled) {
        _ if transfer.aborted => return Ok(None),
        (SettleMode::Settled, false) => {
            return invalid("sender settle mode is 'settled' but the transfer is not");
        }
        (SettleMode::Unsettled, true) => {
            return invalid("sender settle mode is 'unsettled' but the transfer is settled");
        }
        (_, false) if transfer.settles_second => {
            return Err(Fault::link(
                Condition::NotImplemented,
                "rcv-settle-mode second not supported",
            ));
        }
        _ => {}
    }
    let Some(mut bytes) = begun else {
        return Ok(Some((publish, payload)));
    };
    bytes.extend_from_slice(&payload);
    Ok(Some((publish, bytes.freeze())))
}
