//! Simulated time, as the duration since the start of the run.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A correct wall clock shows this at the start of each run: 2030-01-01, after any build.
pub const EPOCH: Duration = Duration::from_secs(1_893_456_000);

/// The deadline, and a number that orders equal deadlines.
type Key = (Duration, u64);

thread_local! {
    static NOW: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    static SLEEPS: Cell<u64> = const { Cell::new(0) };
    static TIMERS: RefCell<BTreeMap<Key, Waker>> = const { RefCell::new(BTreeMap::new()) };
}

pub fn now() -> Duration {
    NOW.get()
}

/// Milliseconds since 1970, by a correct clock.
pub fn wall_ms() -> i64 {
    (EPOCH + now()).as_millis() as i64
}

pub fn sleep(duration: Duration) -> Sleep {
    sleep_until(now().saturating_add(duration))
}

pub fn sleep_until(deadline: Duration) -> Sleep {
    Sleep((deadline, SLEEPS.replace(SLEEPS.get() + 1)))
}

/// `None` if the limit passes first.
pub async fn timeout<T>(limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    let (mut future, mut limit) = (pin!(future), sleep(limit));
    poll_fn(|context| match future.as_mut().poll(context) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => Pin::new(&mut limit).poll(context).map(|()| None),
    })
    .await
}

#[must_use]
pub struct Sleep(Key);

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.0.0 <= now() {
            return Poll::Ready(());
        }
        TIMERS.with_borrow_mut(|timers| timers.insert(self.0, context.waker().clone()));
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        drop(TIMERS.try_with(|timers| timers.borrow_mut().remove(&self.0)));
    }
}

pub(crate) fn advance_to(time: Duration) {
    NOW.set(now().max(time));
}

pub(crate) fn wake_due() {
    let take_due = |timers: &mut BTreeMap<Key, Waker>| {
        let first = timers.first_entry().filter(|first| first.key().0 <= now());
        first.map(|first| first.remove())
    };
    while let Some(waker) = TIMERS.with_borrow_mut(take_due) {
        waker.wake();
    }
}

pub(crate) fn take_timers() -> impl Sized {
    TIMERS.take()
}

/// False without a timer.
pub(crate) fn skip_to_next_timer() -> bool {
    let next = TIMERS.with_borrow(|timers| timers.keys().next().copied());
    next.map(|(deadline, _)| advance_to(deadline)).is_some()
}
