//! Counts and audits the handshakes that fail before a user is known.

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
        if let Some(reason) = tls::refusal(error) {
            self.refused_early(origin, "TLS", &reason);
        }
    }

    /// A SASL message of this size was not read.
    pub fn login_too_large(&self, origin: &Origin, bytes: i32) {
        let reason = format!(
            "a request of {bytes} bytes before the login; raise millrace.login.bytes.max for large tokens"
        );
        self.refused_early(origin, "SASL", &reason);
    }

    fn refused_early(&self, origin: &Origin, mechanism: &'static str, reason: &str) {
        let listener = [("listener", origin.listener.name.to_string())];
        self.0.metrics.logins_failed.get_or_create(&listener).inc();
        if self.0.handshake_lines.lock().take(Instant::now()) {
            self.audit(origin, "", Event::LoginFailed { mechanism, reason });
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
