//! Deliveries that wait for ACK or NACK, by their number on the connection.

use std::collections::{BTreeMap, BTreeSet};

use broker_queue::{Consumer, Receipt};

use crate::error::Error;

/// Joins the consumer tag, the session and the number in a `message-id`.
pub(crate) const SEPARATOR: &str = "@@";

#[derive(Debug, Default)]
pub(crate) struct Unacked {
    receipts: BTreeMap<u64, Receipt>,
    /// The deliveries of subscriptions with `ack:client`.
    cumulative: BTreeSet<(Consumer, u64)>,
}

impl Unacked {
    pub(crate) fn len(&self) -> usize {
        self.receipts.len()
    }

    pub(crate) fn insert(&mut self, number: u64, receipt: Receipt, is_cumulative: bool) {
        self.receipts.insert(number, receipt);
        if is_cumulative {
            self.cumulative.insert((receipt.consumer, number));
        }
    }

    pub(crate) fn check(&self, number: u64) -> Result<(), Error> {
        self.receipts
            .get(&number)
            .map(drop)
            .ok_or_else(|| not_found(number))
    }

    /// Takes a delivery out. With `ack:client`, the earlier ones of its subscription come before it.
    pub(crate) fn take(&mut self, number: u64) -> Vec<Receipt> {
        let Some(last) = self.receipts.remove(&number) else {
            return Vec::new();
        };
        let mut taken = Vec::new();
        if self.cumulative.remove(&(last.consumer, number)) {
            let earlier =
                (self.cumulative).extract_if((last.consumer, 0)..(last.consumer, number), |_| true);
            taken.extend(earlier.filter_map(|(_, number)| self.receipts.remove(&number)));
        }
        taken.push(last);
        taken
    }
}

pub(crate) fn not_found(number: u64) -> Error {
    Error::new(
        "Message not found",
        format!("unknown delivery tag {number}\n"),
    )
}

/// The session and the number in a `message-id`. The consumer tag before them may hold any byte.
pub(crate) fn parse_id(id: &[u8]) -> Option<(&[u8], u64)> {
    fn split(text: &[u8]) -> Option<(&[u8], &[u8])> {
        let at = text
            .windows(SEPARATOR.len())
            .rposition(|part| part == SEPARATOR.as_bytes())?;
        Some((&text[..at], &text[at + SEPARATOR.len()..]))
    }
    let (rest, number) = split(id)?;
    Some((split(rest)?.1, str::from_utf8(number).ok()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_read_from_its_end() {
        assert_eq!(
            parse_id(b"T_a@@b@@@session-1@@7"),
            Some((&b"session-1"[..], 7))
        );
        assert_eq!(parse_id(b"session-1@@7"), None);
        assert_eq!(parse_id(b"T_a@@session-1@@x"), None);
    }
}
