//! The place at which a search continues, as text for a URL. It grants no access, so it is not signed.

use api::admin::ErrorBody;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use crate::error;

#[cfg(test)]
mod tests;

const VERSION: u8 = 1;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cursor {
    pub(super) is_backward: bool,
    /// One for each partition of the search. `None` for a partition that has not answered since the search began.
    pub(super) offsets: Vec<Option<i64>>,
    /// A partition without an offset continues at this time.
    pub(super) time_ms: i64,
}

/// Version, scope, direction, time, and the offsets with -1 for none.
type Stored = (u8, u32, bool, i64, Vec<i64>);

impl Cursor {
    /// `scope` is a hash of the topic or queue and of the choice of partitions.
    pub(super) fn encode(&self, scope: u32) -> String {
        let time_ms = if self.offsets.contains(&None) {
            self.time_ms
        } else {
            0
        };
        let offsets = self
            .offsets
            .iter()
            .map(|offset| offset.unwrap_or(-1))
            .collect();
        let stored: Stored = (VERSION, scope, self.is_backward, time_ms, offsets);
        URL_SAFE_NO_PAD.encode(postcard::to_vec(&stored).unwrap_or_default())
    }

    pub(super) fn decode(text: &str, scope: u32) -> Result<Self, ErrorBody> {
        let bytes = URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        let Ok(((VERSION, own, is_backward, time_ms, offsets), [])) =
            postcard::take_from_bytes::<Stored>(&bytes)
        else {
            return Err(error::invalid(
                "from",
                "the cursor is damaged; start the search again",
            ));
        };
        if own != scope {
            return Err(error::invalid(
                "from",
                "the cursor belongs to another topic, queue or partition, or to a deleted one; start the search again",
            ));
        }
        let offsets = offsets
            .into_iter()
            .map(|offset| (offset >= 0).then_some(offset))
            .collect();
        Ok(Self {
            is_backward,
            offsets,
            time_ms,
        })
    }
}
