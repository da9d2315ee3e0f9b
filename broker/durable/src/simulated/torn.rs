//! What a power loss leaves of one file.

use super::Draw;

/// A disk writes a sector whole or not at all.
const SECTOR_BYTES: usize = 512;

/// The file had `synced` at its last sync, and has `present` now.
pub(super) fn content(synced: &[u8], mut present: Vec<u8>, draw: &mut Draw) -> Vec<u8> {
    if synced == present {
        return present;
    }
    match draw(5) {
        0 => return synced.to_vec(),
        1 => {}
        manner @ (2 | 3) if present.starts_with(synced) => {
            let length = present.len();
            let added = (length - synced.len()).div_ceil(SECTOR_BYTES) as u64;
            let kept = usize::try_from(draw(added + 1)).unwrap_or(0);
            let cut = (synced.len() / SECTOR_BYTES + kept) * SECTOR_BYTES;
            present.truncate(cut.max(synced.len()));
            if manner == 3 {
                // The length was written, but the bytes were not.
                present.extend_from_slice(&vec![0; length - present.len()]);
            }
        }
        _ => {
            let mut old = vec![0; present.len()];
            let shared = synced.len().min(old.len());
            old[..shared].copy_from_slice(&synced[..shared]);
            let sectors = present.chunks_mut(SECTOR_BYTES);
            for (sector, old) in sectors.zip(old.chunks(SECTOR_BYTES)) {
                if sector != old && draw(2) == 0 {
                    sector.copy_from_slice(old);
                }
            }
        }
    }
    present
}
