//! Limits the bytes a second that a broker fetches from the object store, or copies to it.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

/// A waiting transfer notices a changed rate within this time.
const RECHECK: Duration = Duration::from_millis(200);

/// Transfers pass in the order of their arrival.
#[derive(Debug, Default)]
pub struct RateLimiter(Mutex<Option<Debt>>);

/// The bytes that have passed and that the rate had not covered at that time.
#[derive(Clone, Copy, Debug)]
struct Debt {
    bytes: f64,
    at: Instant,
}

impl RateLimiter {
    /// Waits until the rate has covered the earlier transfers. A rate of `None` is no limit.
    pub async fn admit(&self, bytes: u64, rate: impl Fn() -> Option<u64>) {
        let mut debt = self.0.lock().await;
        while let (Some(rate), Some(owed)) = (rate(), debt.as_mut()) {
            let (rate, now) = (rate.max(1) as f64, Instant::now());
            owed.bytes -= (now - owed.at).as_secs_f64() * rate;
            owed.at = now;
            if owed.bytes < 1.0 {
                break;
            }
            sleep(RECHECK.min(Duration::from_secs_f64(owed.bytes / rate))).await;
        }
        *debt = rate().map(|_| Debt {
            bytes: bytes as f64,
            at: Instant::now(),
        });
    }
}
