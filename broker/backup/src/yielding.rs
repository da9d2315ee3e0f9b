//! Makes uploads yield to live traffic.

use std::sync::Arc;

use broker_runtime::background::{Background, Kind, Steps};
use parking_lot::Mutex;

/// The pauses of one upload. It makes none while `is_urgent`.
pub(crate) fn pauses(
    background: &Background,
    is_urgent: impl Fn() -> bool + Send + Sync + 'static,
) -> archive::Pauses {
    let steps = Mutex::new(Steps::new(background.pacer(Kind::Upload)));
    Arc::new(move |bytes: usize| steps.lock().after(bytes, is_urgent()))
}

#[cfg(test)]
mod tests {
    use archive::{Chunk, Store};
    use broker_runtime::background::STEP_BYTES;
    use model::archive::LogKey;
    use uuid::Uuid;

    use super::*;

    /// Uploads a slab and a parcel, and returns whether each has paused.
    async fn paused(background: &Background, is_urgent: bool) -> [bool; 2] {
        let timeline = Store::in_memory().timeline(Uuid::nil());
        let chunk = |bytes: usize| Chunk {
            from: 0,
            to: 1,
            max_time_ms: 0,
            bytes: vec![0_u8; bytes].into(),
        };
        let usage = || background.usage(Kind::Upload);
        let before = usage();
        let slabs = timeline.slabs(0);
        let slabs = slabs.with_pauses(pauses(background, move || is_urgent));
        slabs.begin().put(chunk(STEP_BYTES)).await.unwrap();
        let between = usage();
        let parcels = timeline.parcels(0);
        let mut parcels = parcels.with_pauses(pauses(background, move || is_urgent));
        for bytes in [STEP_BYTES, 7] {
            parcels.put(LogKey::Classic(1), chunk(bytes)).await.unwrap();
        }
        parcels.finish().await.unwrap();
        assert_eq!(usage().bytes - before.bytes, 2 * STEP_BYTES as u64 + 7);
        [
            between.paused > before.paused,
            usage().paused > between.paused,
        ]
    }

    #[tokio::test]
    async fn an_upload_pauses_only_under_live_load_and_unless_it_is_urgent() {
        let background = Background::default();
        assert_eq!(paused(&background, false).await, [false; 2]);
        background.pin_lowest();
        assert_eq!(paused(&background, false).await, [true; 2]);
        assert_eq!(paused(&background, true).await, [false; 2]);
    }
}
