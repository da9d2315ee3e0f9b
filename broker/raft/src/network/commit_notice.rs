//! An append without entries only tells a follower what is committed, and the next append tells that too. A busy
//! shard would send one behind each entry, and have it answered: twice the talk. So it waits a moment for the next.

use std::time::Duration;

use broker_runtime::clock::timeout;
use futures::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;

use crate::types::TypeConfig;

type Append = AppendEntriesRequest<TypeConfig>;

/// By so much a follower of a shard applies later, at most. Only the leader answers clients.
const LINGER: Duration = Duration::from_millis(10);

/// `appends` without those empty ones that the next makes needless. The first is never held back, nor the last:
/// openraft probes a follower, and asks whether it still leads, by a stream of one.
pub(super) fn coalesced(appends: impl Stream<Item = Append> + Unpin) -> impl Stream<Item = Append> {
    futures::stream::unfold(
        (appends.fuse(), true),
        |(mut appends, is_first)| async move {
            let mut append = appends.next().await?;
            if !is_first
                && append.entries.is_empty()
                && let Ok(Some(next)) = timeout(LINGER, appends.next()).await
            {
                // It begins at the same place, and the commit never goes back within a stream.
                append = next;
            }
            Some((append, (appends, false)))
        },
    )
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use futures::FutureExt;
    use futures::channel::mpsc;

    use super::*;
    use crate::types::{Entry, EntryPayload, Vote, log_id};

    /// With the entry behind `prev`, or none.
    fn append(prev: u64, has_entry: bool, commit: u64) -> Append {
        let entry = Entry {
            log_id: log_id(1, prev + 1),
            payload: EntryPayload::Blank,
        };
        Append {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(log_id(1, prev)),
            entries: has_entry.then_some(entry).into_iter().collect(),
            leader_commit: Some(log_id(1, commit)),
        }
    }

    fn shown(append: Append) -> (usize, u64) {
        (append.entries.len(), append.leader_commit.unwrap().index)
    }

    #[tokio::test(start_paused = true)]
    async fn a_commit_goes_with_the_next_entry_or_alone_when_none_comes() {
        let (to, appends) = mpsc::unbounded();
        let mut sent = Box::pin(coalesced(appends).map(shown));
        let send = |prev, has_entry, commit| to.unbounded_send(append(prev, has_entry, commit));

        send(1, false, 1).unwrap();
        assert_eq!(sent.next().now_or_never(), Some(Some((0, 1))), "a probe");
        send(1, true, 1).unwrap();
        assert_eq!(sent.next().now_or_never(), Some(Some((1, 1))));

        send(2, false, 2).unwrap();
        assert_eq!(sent.next().now_or_never(), None);
        send(2, true, 2).unwrap();
        assert_eq!(sent.next().now_or_never(), Some(Some((1, 2))));

        send(3, false, 3).unwrap();
        assert_eq!(sent.next().await, Some((0, 3)));

        send(3, false, 3).unwrap();
        drop(to);
        assert_eq!(sent.next().now_or_never(), Some(Some((0, 3))), "the last");
        assert_eq!(sent.next().await, None);
    }
}
