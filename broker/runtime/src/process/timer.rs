//! Timers that follow the virtual time inside a simulation, and Tokio's time outside.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::Instant;

use super::{here, is_simulated, now};

/// Replaces a duration that an `Instant` cannot hold.
const LONGEST: Duration = Duration::from_secs(30 * 365 * 86_400);

pub type Sleep = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;

pub struct Timeout<F> {
    future: Pin<Box<F>>,
    late: Sleep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("deadline has elapsed")]
pub struct Elapsed;

pub fn sleep(duration: Duration) -> Sleep {
    sleep_until(now() + duration.min(LONGEST))
}

pub fn sleep_until(until: Instant) -> Sleep {
    if is_simulated() {
        Box::pin(Virtual { until, timer: None })
    } else {
        Box::pin(async move { tokio::time::sleep_until(until).await })
    }
}

pub fn timeout<F: Future>(duration: Duration, future: F) -> Timeout<F> {
    timeout_at(now() + duration.min(LONGEST), future)
}

pub fn timeout_at<F: Future>(deadline: Instant, future: F) -> Timeout<F> {
    Timeout {
        future: Box::pin(future),
        late: sleep_until(deadline),
    }
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.future.as_mut().poll(context) {
            Poll::Ready(done) => Poll::Ready(Ok(done)),
            Poll::Pending => self.late.as_mut().poll(context).map(|()| Err(Elapsed)),
        }
    }
}

struct Virtual {
    until: Instant,
    timer: Option<u64>,
}

impl Future for Virtual {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Self { until, timer } = &mut *self;
        let waits = here(|here| {
            // A timer in the past also yields once, so that a busy loop ends at the limit of polls.
            let waits = here.now < *until || timer.is_none();
            if waits {
                let number = timer.get_or_insert_with(|| {
                    here.timers_made += 1;
                    here.timers_made
                });
                let waker = context.waker().clone();
                here.timers.insert((*until, *number), waker);
            }
            waits
        });
        match waits {
            Some(true) => Poll::Pending,
            _ => Poll::Ready(()),
        }
    }
}

impl Drop for Virtual {
    fn drop(&mut self) {
        if let Some(number) = self.timer {
            here(|here| here.timers.remove(&(self.until, number)));
        }
    }
}
