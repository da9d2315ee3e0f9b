//! Tells the kinds of objects apart, so that a fault destroys only what the brokers can write again.

use bytes::Bytes;
use model::batch::{Batch, Header};
use simulated_os::random;

/// A frame has its kind after its checksum.
const KIND_AT: usize = 4;
const MANIFEST: &[u8] = b"MRMF";
const FOOTER: &[u8] = b"MRFT";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// Records of one partition, and a footer.
    Slab,
    Manifest,
    /// A point, a parcel, or a slab of a log that is no partition.
    Backup,
    /// A claim, a break or a probe.
    Mark,
}

impl Content {
    pub(super) fn draw_mendable(has_backup: bool) -> Self {
        let all = [Self::Slab, Self::Slab, Self::Manifest, Self::Backup];
        *random::pick(&all[..if has_backup { 4 } else { 3 }])
    }

    pub(super) fn of(key: &str, bytes: &Bytes) -> Self {
        let has_footer = || bytes.windows(FOOTER.len()).any(|part| part == FOOTER);
        if key.contains("/points/") {
            Self::Backup
        } else if !key.contains("/objects/") || key.contains("/objects/0000000000000-") {
            Self::Mark
        } else if bytes.get(KIND_AT..KIND_AT + MANIFEST.len()) == Some(MANIFEST) {
            Self::Manifest
        } else if batches(bytes).next().is_some() && has_footer() {
            Self::Slab
        } else {
            Self::Backup
        }
    }
}

/// The batches with which the bytes begin.
pub(super) fn batches(bytes: &Bytes) -> impl Iterator<Item = Batch> {
    let mut rest = bytes.clone();
    std::iter::from_fn(move || {
        let len = Header::parse(&rest).ok()?.size_bytes();
        let whole = (len <= rest.len()).then(|| rest.split_to(len))?;
        Batch::parse(&whole).ok()
    })
}
