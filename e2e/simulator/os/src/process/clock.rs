//! The page from which a process reads its clocks. See `preload.rs`.

use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Duration;

use memmap2::MmapRaw;

use crate::host::Host;
use crate::time;

pub(super) const FD: i32 = 998;
/// The monotonic clock of each host shows this at the start of a run.
pub(crate) const UPTIME: Duration = Duration::from_secs(100);

pub(super) struct Clock {
    file: File,
    page: MmapRaw,
}

impl Clock {
    pub(super) fn new() -> io::Result<Self> {
        let file = super::file_with(&[0; 16])?;
        let page = MmapRaw::map_raw(&file)?;
        Ok(Self { file, page })
    }

    pub(super) fn file(&self) -> &File {
        &self.file
    }

    /// Before a thread runs.
    pub(super) fn show(&self, host: &Host) {
        let monotonic_ns = (UPTIME + time::now()).as_nanos() as i64;
        let [monotonic, wall_offset] = self.words();
        monotonic.store(monotonic_ns, Relaxed);
        wall_offset.store(host.wall_time().as_nanos() as i64 - monotonic_ns, Relaxed);
    }

    /// After a thread has run: its readings took time.
    pub(super) fn follow(&self) {
        let monotonic = Duration::from_nanos(self.words()[0].load(Relaxed).unsigned_abs());
        time::advance_to(monotonic - UPTIME);
    }

    fn words(&self) -> &[AtomicI64; 2] {
        // SAFETY: the mapping is aligned, has 16 bytes and lives as long as `self`. Both sides use atomics.
        unsafe { &*self.page.as_ptr().cast() }
    }
}
