//! The share sessions of this broker. A session's locks end with it.

use broker_coordinator_machine::share::{CLOSE_EPOCH, OPEN_EPOCH, SessionError, SessionKey};
use model::TopicPartition;
use tokio_util::sync::CancellationToken;

use crate::Shares;

/// One session of one member. A later session of the same member is another.
#[derive(Clone, Debug)]
pub struct Member {
    pub key: SessionKey,
    /// Cancelled when the session is closed or replaced.
    pub ended: CancellationToken,
}

impl Shares {
    /// Opens or continues a session, and returns the partitions to fetch. The closing request fetches none, and its
    /// caller calls [`Self::close_session`] after the acknowledgements.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn enter_session(
        &self,
        key: SessionKey,
        epoch: i32,
        added: &[TopicPartition],
        forgotten: &[TopicPartition],
    ) -> Result<(Member, Vec<TopicPartition>), SessionError> {
        let mut sessions = self.0.sessions.lock();
        if epoch == OPEN_EPOCH
            && let Some(replaced) = sessions.open(key.clone(), added, CancellationToken::new())?
        {
            replaced.attached.cancel();
        }
        let session = match epoch {
            OPEN_EPOCH | CLOSE_EPOCH => sessions.get(&key).ok_or(SessionError::NotFound)?,
            _ => sessions.advance(&key, epoch, added, forgotten)?,
        };
        let partitions = if epoch == CLOSE_EPOCH {
            Vec::new()
        } else {
            session.rotated()
        };
        Ok((
            Member {
                ended: session.attached.clone(),
                key,
            },
            partitions,
        ))
    }

    /// Closes the session unless it has ended, and releases the records that the member holds in its partitions.
    pub fn close_session(&self, member: &Member) {
        let mut sessions = self.0.sessions.lock();
        if member.ended.is_cancelled() {
            return;
        }
        member.ended.cancel();
        let session = sessions.close(&member.key);
        drop(sessions);
        let rules = self.settings(&member.key.group).rules;
        for partition in session.into_iter().flat_map(|session| session.partitions) {
            if let Some(hosted) = self.find(&member.key.group, partition) {
                hosted.change(|partition| partition.release_member(&member.key.member, &rules));
            }
        }
    }
}
