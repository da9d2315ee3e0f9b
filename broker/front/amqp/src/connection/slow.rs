//! Counts the messages that a client has begun to send. [`broker_vhost::slow`] decides when the client is too slow.

use std::io;

use tokio::time::Instant;

use super::Connection;

impl Connection {
    /// Counts what has come in part. Fails if the connection has begun too many large messages at once.
    pub(super) fn count_contents(&mut self) -> io::Result<()> {
        self.socket.trim_input();
        // One small read, or one that met the beginning of the shortage. Blocked publishers must not use up the room that consumers need to end the shortage.
        let input = if self.publish_held {
            0
        } else {
            self.socket.input.len()
        };
        let bytes = self.wire.unfinished_bytes() + input;
        self.pace.count(&self.client.front, bytes)
    }

    /// When to look whether the client has become too slow.
    pub(super) fn slow_deadline(&mut self) -> Option<Instant> {
        let has_output = self.wire.unsent_bytes() > 0;
        let listens = self.pace.has_unfinished() && self.listens();
        self.pace.deadline(&self.client.front, has_output, listens)
    }
}
