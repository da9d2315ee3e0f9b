//! Counts and audits the TLS handshakes that fail.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use broker_net::http::OnFailedHandshake;
use broker_net::tls;
use tokio::time::Instant;

use super::Security;
use crate::audit::Event;
use crate::{Listener, Origin};

/// Audit lines in one [`WINDOW`]. A failed handshake is not delayed, so without a bound a client could rotate the log away.
const LINES_MAX: u32 = 10;
const WINDOW: Duration = Duration::from_secs(1);

/// The start of the present window, and its lines.
#[derive(Default)]
pub(super) struct Lines(Option<(Instant, u32)>);

impl Lines {
    fn take(&mut self, now: Instant) -> bool {
        self.0.take_if(|(began, _)| now >= *began + WINDOW);
        let (_, count) = self.0.get_or_insert((now, 0));
        *count = count.saturating_add(1);
        *count <= LINES_MAX
    }
}

impl Security {
    /// Ignores an error that TLS has not caused.
    pub fn handshake_failed(&self, origin: &Origin, error: &io::Error) {
        let Some(reason) = tls::refusal(error) else {
            return;
        };
        let listener = [("listener", origin.listener.name.to_string())];
        self.0.metrics.logins_failed.get_or_create(&listener).inc();
        if self.0.handshake_lines.lock().take(Instant::now()) {
            let event = Event::LoginFailed {
                mechanism: "TLS",
                reason: &reason,
            };
            self.audit(origin, "", event);
        }
    }

    /// [`Self::handshake_failed`], for an HTTP listener.
    pub fn on_failed_handshake(&self, listener: &Arc<Listener>) -> OnFailedHandshake {
        let (security, listener) = (self.clone(), Arc::clone(listener));
        Arc::new(move |address, error| {
            let listener = Arc::clone(&listener);
            security.handshake_failed(&Origin { listener, address }, error);
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_window_has_its_own_lines() {
        let (mut lines, began) = (Lines::default(), Instant::now());
        for now in [began, began + WINDOW] {
            assert_eq!((0..100).filter(|_| lines.take(now)).count(), 10);
        }
    }
}
