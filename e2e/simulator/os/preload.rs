//! Replaces the C library's `clock_gettime`, which makes no system call that the simulator could answer.
//!
//! The time is in a page that the process shares with the simulator. See `src/process/clock.rs`.
#![no_std]

use core::ffi::{c_int, c_void};
use core::ptr::null_mut;
use core::sync::atomic::{AtomicI64, AtomicPtr, Ordering::Relaxed};

const CLOCK_FD: c_int = 998;
/// Each reading takes this long, so that a loop that waits for the clock ends.
const READING_NS: i64 = 200;
const SECOND_NS: i64 = 1_000_000_000;
const REALTIME_CLOCKS: [c_int; 2] = [0, 5];
const PROT_READ_WRITE: c_int = 3;
const MAP_SHARED: c_int = 1;

static PAGE: AtomicPtr<[AtomicI64; 2]> = AtomicPtr::new(null_mut());

unsafe extern "C" {
    fn mmap(
        at: *mut c_void,
        len: usize,
        prot: c_int,
        flags: c_int,
        fd: c_int,
        offset: i64,
    ) -> *mut c_void;
    safe fn abort() -> !;
}

#[unsafe(no_mangle)]
extern "C" fn clock_gettime(clock: c_int, time: &mut [i64; 2]) -> c_int {
    if PAGE.load(Relaxed).is_null() {
        // SAFETY: maps a new range. Only one thread of the process runs at a time.
        PAGE.store(
            unsafe { mmap(null_mut(), 16, PROT_READ_WRITE, MAP_SHARED, CLOCK_FD, 0) }.cast(),
            Relaxed,
        );
    }
    // SAFETY: the simulator has opened the page, and it stays mapped.
    let [monotonic_ns, wall_offset_ns] = unsafe { &*PAGE.load(Relaxed) };
    let mut ns = monotonic_ns.fetch_add(READING_NS, Relaxed);
    if REALTIME_CLOCKS.contains(&clock) {
        ns += wall_offset_ns.load(Relaxed);
    }
    *time = [ns / SECOND_NS, ns % SECOND_NS];
    0
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
