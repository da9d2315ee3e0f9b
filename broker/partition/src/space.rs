//! Whether the disk of the logs has room to spare. Before it is full producers are refused, with an error
//! after which they try again: what has to be written to go on (offsets, metadata, what a leader has
//! acknowledged) still finds room, and so does whoever deletes.

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, AtomicU8, Ordering},
    },
    time::Duration,
};

use broker_runtime::disk::{CheckSchedule, Disk};
use broker_runtime::telemetry::Telemetry;
use machine::replica::needs::Room;
use prometheus_client::metrics::gauge::Gauge;

/// The longest time between two looks.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A shortage ends after this many looks in a row at or above the limit, although the margin is not reached.
const LOOKS_ABOVE_MAX: u8 = 5;
/// The disk is tight within this part of its size above the limit, but at most within this multiple of the limit.
const TIGHT_PART: u64 = 10;
const TIGHT_FACTOR_MAX: u64 = 32;

/// Cheap to clone. The disk is watched until the last clone is gone.
#[derive(Clone, Debug)]
pub(super) struct Space(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    short: AtomicBool,
    /// The last looks in a row that found at least the limit free.
    looks_above: AtomicU8,
    exhausted: AtomicBool,
    tight: AtomicBool,
    free_bytes_min: u64,
    schedule: Arc<CheckSchedule>,
    refuses: Gauge,
}

impl Space {
    /// Looks at once and then again and again. Must be called inside a runtime.
    pub(super) fn watch(directory: PathBuf, free_bytes_min: u64, telemetry: &Telemetry) -> Self {
        let refuses = Gauge::default();
        telemetry.register("disk", |registry| {
            registry.register(
                "refuses_producers",
                "1 while producers are refused because too little of the disk is free",
                refuses.clone(),
            );
        });
        let space = Self(Arc::new(Inner {
            short: AtomicBool::new(false),
            looks_above: AtomicU8::new(0),
            exhausted: AtomicBool::new(false),
            tight: AtomicBool::new(false),
            free_bytes_min,
            schedule: Arc::default(),
            refuses,
        }));
        if free_bytes_min > 0 {
            space.0.look(&directory);
            let schedule = space.0.schedule.clone();
            tokio::spawn(look_again(Arc::downgrade(&space.0), schedule, directory));
        }
        space
    }

    /// A producer's batch is about to be written.
    pub(super) fn count(&self, bytes: usize) {
        self.0.schedule.count(bytes);
    }

    /// Producers are refused.
    pub(super) fn is_short(&self) -> bool {
        self.0.short.load(Ordering::Relaxed)
    }

    /// Less than an eighth of the limit is free: records that are due wait too.
    pub(super) fn is_exhausted(&self) -> bool {
        self.0.exhausted.load(Ordering::Relaxed)
    }

    /// Producers will soon be refused, so no record is kept only for a backup.
    pub(super) fn is_tight(&self) -> bool {
        self.0.tight.load(Ordering::Relaxed)
    }

    pub(super) fn room(&self) -> Room {
        match (self.is_exhausted(), self.is_tight()) {
            (true, _) => Room::Exhausted,
            (false, true) => Room::Tight,
            (false, false) => Room::Enough,
        }
    }

    /// What producers are told.
    pub(super) fn shortage(&self) -> String {
        format!(
            "the disk of this broker has less than {} bytes free (millrace.disk.free.limit.bytes): \
             free some, and it goes on by itself",
            self.0.free_bytes_min
        )
    }
}

async fn look_again(inner: Weak<Inner>, schedule: Arc<CheckSchedule>, directory: PathBuf) {
    loop {
        schedule.due(LOOK_EVERY).await;
        let Some(inner) = inner.upgrade() else {
            return;
        };
        let directory = directory.clone();
        let looked = tokio::task::spawn_blocking(move || inner.look(&directory));
        if looked.await.is_err() {
            // The runtime goes down.
            return;
        }
    }
}

impl Inner {
    /// A disk that does not answer stays as it was.
    fn look(&self, directory: &Path) {
        self.schedule.restart(self.free_bytes_min);
        let Ok(disk) = Disk::holding(directory) else {
            return;
        };
        let exhausted = disk.free_bytes < self.free_bytes_min / 8;
        self.exhausted.store(exhausted, Ordering::Relaxed);
        let tight = is_tight(disk, self.free_bytes_min);
        self.tight.store(tight, Ordering::Relaxed);
        let was = self.short.load(Ordering::Relaxed);
        let mut looks_above = self.looks_above.load(Ordering::Relaxed);
        let short = is_short(was, &mut looks_above, disk.free_bytes, self.free_bytes_min);
        self.looks_above.store(looks_above, Ordering::Relaxed);
        if short == was {
            return;
        }
        self.short.store(short, Ordering::Relaxed);
        self.refuses.set(i64::from(short));
        if short {
            tracing::error!(
                free_bytes = disk.free_bytes,
                limit_bytes = self.free_bytes_min,
                directory = %directory.display(),
                "producers are refused until there is room: delete records or topics, or enlarge the disk"
            );
        } else {
            tracing::info!(free_bytes = disk.free_bytes, "producers may go on");
        }
    }
}

fn is_tight(disk: Disk, free_bytes_min: u64) -> bool {
    let margin_max = free_bytes_min.saturating_mul(TIGHT_FACTOR_MAX);
    let margin = margin_max.min(disk.total_bytes / TIGHT_PART);
    disk.free_bytes < free_bytes_min.saturating_add(margin)
}

/// A shortage ends an eighth above the limit, so that it does not flutter. Within that margin it ends after a few looks,
/// because no more space may ever become free.
fn is_short(was: bool, looks_above: &mut u8, free_bytes: u64, free_bytes_min: u64) -> bool {
    if free_bytes < free_bytes_min {
        *looks_above = 0;
        return true;
    }
    *looks_above = looks_above.saturating_add(1);
    let has_margin = free_bytes >= free_bytes_min.saturating_add(free_bytes_min / 8);
    was && !has_margin && *looks_above < LOOKS_ABOVE_MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_tight_before_producers_are_refused() {
        let tight = |total_bytes, free_bytes| {
            let disk = Disk {
                total_bytes,
                free_bytes,
            };
            is_tight(disk, 10)
        };
        assert_eq!([tight(1000, 109), tight(1000, 110)], [true, false]);
        assert_eq!([tight(9000, 329), tight(9000, 330)], [true, false]);
    }

    #[test]
    fn shortage_begins_below_the_limit_and_ends_an_eighth_above_it() {
        for (was, free, short) in [
            (false, 800, false),
            (false, 799, true),
            (true, 899, true),
            (true, 900, false),
        ] {
            let found = is_short(was, &mut 0, free, 800);
            assert_eq!(found, short, "{free} free, short: {was}");
        }
    }

    #[test]
    fn shortage_ends_when_the_free_space_stays_just_above_the_limit() {
        let (mut short, mut looks_above) = (true, 0);
        let free = [801, 801, 799, 801, 801, 801, 801, 801, 801];
        let found = free.map(|free| {
            short = is_short(short, &mut looks_above, free, 800);
            short
        });
        assert_eq!(found.iter().position(|short| !short), Some(7));
        assert!(!short);
    }
}
