//! Bounds the memory of the schema work that the connections of one broker do at once.

use broker_runtime::memory::{self, Reservation};
use broker_runtime::trim::trim;
use parking_lot::{Condvar, Mutex};

use crate::pace::Pace;
use crate::run_blocking;

/// A smaller JSON payload is checked without a wait. The number of threads bounds the memory of those.
const SMALL_BYTES: usize = 16 << 10;
/// The allocator keeps freed memory for the thread that used it, so large work on many threads adds up.
const TRIMMED_BYTES: usize = 8 << 20;
/// Of a parsed JSON object with members.
const OBJECT_BYTES: usize = 700;
/// Of the other parsed values, for each byte of their text.
const VALUE_BYTES: usize = 16;
/// The most that the largest payload takes. Empty objects and braces in strings make the estimate higher.
const PARSED_BYTES_MAX: usize = 128 << 20;

static PAYLOADS: Budget = Budget::new(schema::JSON_BYTES_MAX);
static SLOW_PAYLOADS: Budget = Budget::new(schema::JSON_BYTES_MAX);
static PARSING: Mutex<()> = Mutex::new(());

/// Parses one schema at a time.
pub(crate) fn parsing<T>(parse: impl FnOnce() -> T) -> T {
    run_blocking(|| {
        let _turn = PARSING.lock();
        parse()
    })
}

/// Waits until the JSON payloads in memory are together no larger than the largest one may be.
pub(crate) fn checking_json<T>(payload: &[u8], pace: &Pace, check: impl FnOnce() -> T) -> T {
    let is_bounded = (SMALL_BYTES..=schema::JSON_BYTES_MAX).contains(&payload.len());
    let budget = match pace.may_take_seconds(payload.len()) {
        true => &SLOW_PAYLOADS,
        false => &PAYLOADS,
    };
    let _share = is_bounded.then(|| budget.take(payload.len()));
    let objects = || payload.iter().filter(|byte| **byte == b'{').count();
    let objects_bytes = if is_bounded {
        objects() * OBJECT_BYTES
    } else {
        0
    };
    let _reservation = is_bounded
        .then(|| reserve((objects_bytes + payload.len() * VALUE_BYTES).min(PARSED_BYTES_MAX)));
    let checked = pace.run(payload.len(), check);
    return_freed_memory(objects_bytes);
    checked
}

/// Waits until the broker has the memory for large work.
pub(crate) fn reserve(bytes: usize) -> Option<Reservation<'static>> {
    let wait = || run_blocking(|| memory::PROCESS.reserve_blocking(bytes));
    (bytes >= memory::LARGE_BYTES).then(|| memory::PROCESS.try_reserve(bytes).unwrap_or_else(wait))
}

/// Gives the memory that earlier work has freed back to the system, if one piece of work takes `bytes` and that is much.
pub(crate) fn return_freed_memory(bytes: usize) {
    if bytes > TRIMMED_BYTES {
        trim();
    }
}

struct Budget {
    state: Mutex<State>,
    changed: Condvar,
}

/// Callers are served in the order of their tickets, so small payloads cannot starve a large one.
struct State {
    free: usize,
    next_ticket: u64,
    serving: u64,
}

struct Share<'a>(&'a Budget, usize);

impl Budget {
    const fn new(free: usize) -> Self {
        Self {
            state: Mutex::new(State {
                free,
                next_ticket: 0,
                serving: 0,
            }),
            changed: Condvar::new(),
        }
    }

    fn take(&self, bytes: usize) -> Share<'_> {
        let mut state = self.state.lock();
        let ticket = state.next_ticket;
        state.next_ticket += 1;
        let must_wait = |state: &mut State| state.serving != ticket || state.free < bytes;
        if must_wait(&mut state) {
            run_blocking(|| self.changed.wait_while(&mut state, must_wait));
        }
        state.free -= bytes;
        state.serving += 1;
        self.changed.notify_all();
        Share(self, bytes)
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        self.0.state.lock().free += self.1;
        self.0.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[test]
    fn the_shares_of_all_threads_stay_within_the_budget() {
        let (budget, held) = (super::Budget::new(10), AtomicUsize::new(0));
        std::thread::scope(|scope| {
            for bytes in [1, 4, 6, 7, 10] {
                let (budget, held) = (&budget, &held);
                scope.spawn(move || {
                    for _ in 0..200 {
                        let _share = budget.take(bytes);
                        assert!(held.fetch_add(bytes, Ordering::SeqCst) + bytes <= 10);
                        std::thread::yield_now();
                        held.fetch_sub(bytes, Ordering::SeqCst);
                    }
                });
            }
        });
    }
}
