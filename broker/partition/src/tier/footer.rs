//! The footer of a partition's slab. It has all that a reader or a new replica needs without the local log.
//!
//! ```text
//! format u8 | is_stable u8 | count u32, (epoch i32, first offset i64)... | count u32, (producer i64, first i64, marker i64)... | waits | producers
//! ```

use bytes::{Buf, BufMut, Bytes, BytesMut};
use machine::replica::producers::Producers;
use model::batch::txn::Aborted;
use model::{Epoch, Offset};
pub use replica::Waits;

const FORMAT: u8 = 2;

/// The `extra` of a slab's footer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Extra {
    /// Every transaction that begins in the slab was decided, so `aborted` is complete. Only a base may lack this.
    pub is_stable: bool,
    /// The leader epochs of the slab, each with its first offset in it.
    pub epochs: Vec<(Epoch, Offset)>,
    /// The aborted transactions that overlap the slab. Their markers may lie behind it.
    pub aborted: Vec<Aborted>,
    /// The delayed records that wait at the slab's end, also those of earlier slabs.
    pub waits: Waits,
    /// The producers and their open transactions at the slab's end. A replica has the same bound on their number.
    pub producers: Producers,
}

impl Extra {
    pub fn encode(&self) -> Bytes {
        let count = |length: usize| u32::try_from(length).unwrap_or(u32::MAX);
        let mut out = BytesMut::new();
        out.put_u8(FORMAT);
        out.put_u8(self.is_stable.into());
        out.put_u32(count(self.epochs.len()));
        for (epoch, first) in &self.epochs {
            out.put_i32(epoch.0);
            out.put_i64(first.0);
        }
        out.put_u32(count(self.aborted.len()));
        for aborted in &self.aborted {
            out.put_i64(aborted.producer_id);
            out.put_i64(aborted.first_offset.0);
            out.put_i64(aborted.marker_offset.0);
        }
        self.waits.put(&mut out);
        out.put(self.producers.encode());
        out.freeze()
    }

    /// `None` for another format.
    pub fn decode(mut bytes: Bytes) -> Option<Self> {
        bytes.try_get_u8().ok().filter(|format| *format == FORMAT)?;
        let mut extra = Self {
            is_stable: bytes.try_get_u8().ok()? != 0,
            ..Self::default()
        };
        for _ in 0..bytes.try_get_u32().ok()? {
            let epoch = Epoch(bytes.try_get_i32().ok()?);
            let first = Offset(bytes.try_get_i64().ok()?);
            extra.epochs.push((epoch, first));
        }
        for _ in 0..bytes.try_get_u32().ok()? {
            extra.aborted.push(Aborted {
                producer_id: bytes.try_get_i64().ok()?,
                first_offset: Offset(bytes.try_get_i64().ok()?),
                marker_offset: Offset(bytes.try_get_i64().ok()?),
            });
        }
        extra.waits = Waits::take(&mut bytes)?;
        extra.producers = Producers::decode(bytes)?;
        Some(extra)
    }
}
