//! The progress of long work, on standard error.

use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use api::escape;

/// Shorter work shows no progress.
const DELAY: Duration = Duration::from_secs(1);
const TERMINAL_INTERVAL: Duration = Duration::from_millis(100);
const LOG_INTERVAL: Duration = Duration::from_secs(2);
/// A line that has wrapped cannot be rewritten.
const CHARS_MAX: usize = 79;
const ERASE_LINE: &str = "\r\x1b[K";

/// One line that is rewritten on a terminal, and erased on drop. Elsewhere each update is a new line.
pub(crate) struct Progress {
    due: Instant,
    is_drawn: bool,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self {
            due: Instant::now() + DELAY,
            is_drawn: false,
        }
    }

    /// Shows `text` and the elapsed time, for work that reports no progress of its own.
    pub(crate) async fn during<T>(text: &str, work: impl Future<Output = T>) -> T {
        let (began, mut progress, mut work) = (Instant::now(), Self::new(), std::pin::pin!(work));
        loop {
            match tokio::time::timeout(DELAY, &mut work).await {
                Ok(outcome) => return outcome,
                Err(_) => progress.update(&format!("{text}: {} s", began.elapsed().as_secs())),
            }
        }
    }

    pub(crate) fn update(&mut self, text: &str) {
        let now = Instant::now();
        if now < self.due {
            return;
        }
        if io::stderr().is_terminal() {
            eprint!("{ERASE_LINE}{:.CHARS_MAX$}", escape::line(text));
            (self.due, self.is_drawn) = (now + TERMINAL_INTERVAL, true);
        } else {
            super::note(text);
            self.due = now + LOG_INTERVAL;
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_drawn {
            eprint!("{ERASE_LINE}");
        }
    }
}
