//! A broker's commands with a very large message take turns.
//!
//! A command is copied for the write-ahead log and for each member. One message for the queues of all shards would
//! otherwise have all those copies at once.

use std::pin::pin;
use std::time::Duration;

use broker_runtime::clock::timeout;
use tokio::sync::{Mutex, MutexGuard};

use crate::protocol::{Op, Request};
use crate::quorum::command::Batches;

/// A command with smaller messages needs no turn.
const MESSAGE_BYTES_MIN: usize = 4 << 20;
/// A shard without a majority holds up the others for no longer.
const TURN_MAX: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Turns(Mutex<()>);

pub(super) struct Turn<'a>(Option<MutexGuard<'a, ()>>);

impl Turns {
    pub(super) async fn take(&self, batches: &Batches) -> Turn<'_> {
        let is_large = |request: &Request| matches!(&request.op, Op::Publish { messages, .. } if messages.encoded_len() >= MESSAGE_BYTES_MIN);
        let needs_turn = batches
            .iter()
            .any(|(_, requests)| requests.iter().any(is_large));
        match needs_turn {
            true => Turn(Some(self.0.lock().await)),
            false => Turn(None),
        }
    }
}

impl Turn<'_> {
    /// The turn ends with `proposal`, or after [`TURN_MAX`].
    pub(super) async fn run<T>(self, proposal: impl Future<Output = T>) -> T {
        let mut proposal = pin!(proposal);
        if let Some(_turn) = self.0
            && let Ok(answer) = timeout(TURN_MAX, &mut proposal).await
        {
            return answer;
        }
        proposal.await
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;
    use crate::message::Message;

    fn batches(bytes: usize) -> Batches {
        let message = Message {
            body: vec![0; bytes].into(),
            ..Message::default()
        };
        let op = Op::Publish {
            first: 1,
            messages: (&message).into(),
            copies: None,
        };
        vec![(1, vec![Request { queue: 1, op }])]
    }

    #[tokio::test(start_paused = true)]
    async fn a_shard_that_never_answers_delays_only_large_commands_and_only_for_one_turn() {
        let (turns, large) = (Turns::default(), batches(MESSAGE_BYTES_MIN));
        let stuck = turns.take(&large).await.run(std::future::pending::<()>());
        assert!(turns.take(&batches(1)).now_or_never().is_some());
        assert!(turns.take(&large).now_or_never().is_none());
        tokio::select! {
            () = stuck => unreachable!(),
            turn = timeout(2 * TURN_MAX, turns.take(&large)) => assert!(turn.is_ok()),
        }
    }
}
