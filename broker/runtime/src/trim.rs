//! Gives memory back to the system after a peak.
//!
//! What thousands of logs keep of their newest batches, and queues of their messages, lies between what lives longer. Let
//! go of, it leaves holes, which the C library keeps for itself until it is asked.

use std::time::Duration;

/// Between two looks.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Less is not worth the walk over all that is allocated.
const WORTH_BYTES: usize = 8 << 20;

/// The most that was held since memory was last given back.
#[derive(Debug, Default)]
struct Peak(usize);

impl Peak {
    /// Takes a look; true when most of what was held is free.
    fn has_passed(&mut self, used_bytes: usize) -> bool {
        self.0 = self.0.max(used_bytes);
        let passed = self.0 >= WORTH_BYTES && used_bytes <= self.0 / 4;
        if passed {
            self.0 = used_bytes;
        }
        passed
    }
}

/// Looks at `used_bytes` until that is `None`.
pub async fn when_quiet(used_bytes: impl Fn() -> Option<usize>) {
    let mut peak = Peak::default();
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let Some(used_bytes) = used_bytes() else {
            return;
        };
        if peak.has_passed(used_bytes) {
            tokio::task::spawn_blocking(trim);
        }
    }
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[allow(unsafe_code)]
pub fn trim() {
    // SAFETY: may be called at any time from any thread; it touches no memory that is in use.
    unsafe { libc::malloc_trim(0) };
}

/// Others keep less to themselves.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub fn trim() {}

/// Makes every block of 2 MiB or more a mapping of its own, which goes back to the system when it is freed.
///
/// By default the C library raises that size up to 32 MiB, and each thread's arena then keeps the large messages that it has freed.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[allow(unsafe_code)]
pub fn map_large_blocks() {
    // SAFETY: both calls only set a threshold of the allocator.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 2 << 20);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 4 << 20);
    }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
pub fn map_large_blocks() {}

/// Lets each thread's arena keep 4 MiB of freed memory at its end, so that the next requests are read into mapped pages.
///
/// The C library keeps twice the size of the largest mapped block that was freed. Requests of 200 KB leave that at 400 KB,
/// which is less than one producer has in flight. `mallopt` would stop the threshold from rising for larger blocks.
pub fn keep_request_buffers() {
    drop(std::hint::black_box(Vec::<u8>::with_capacity(2 << 20)));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The page faults of this thread that needed no disk.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn page_faults() -> Option<usize> {
        let stat = std::fs::read_to_string("/proc/thread-self/stat").ok()?;
        let (_, fields) = stat.rsplit_once(") ")?;
        fields.split(' ').nth(7)?.parse().ok()
    }

    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn buffers_of_requests_in_flight_are_not_faulted_in_again() {
        const REQUEST_BYTES: usize = 200_000;
        const IN_FLIGHT: usize = 5;
        keep_request_buffers();
        let before = page_faults();
        for _ in 0..200 {
            let requests = [(); IN_FLIGHT].map(|()| vec![1_u8; REQUEST_BYTES]);
            drop(std::hint::black_box(requests));
        }
        let faults = page_faults().zip(before).map(|(now, before)| now - before);
        let pages = IN_FLIGHT * REQUEST_BYTES / 4096;
        assert!(faults.is_some_and(|n| n < 20 * pages), "{faults:?}");
    }

    #[test]
    fn memory_is_given_back_once_after_a_peak() {
        let mut peak = Peak::default();
        let looks = [0, 64 << 20, 60 << 20, 17 << 20, 16 << 20, 0, 7 << 20, 0];
        let given = looks.map(|used| peak.has_passed(used));
        assert_eq!(
            given,
            [false, false, false, false, true, true, false, false]
        );
    }
}
