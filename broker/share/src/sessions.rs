//! The share sessions of this broker. A session's locks end with it.

use broker_coordinator_machine::share::{CLOSE_EPOCH, OPEN_EPOCH, SessionError, SessionKey};
use model::TopicPartition;
use tokio_util::sync::CancellationToken;

use crate::Shares;

/// Partitions in one session that do not exist. Some are allowed, because the client may know a new topic before this broker.
const UNKNOWN_MAX: usize = 1_000;

/// One session of one member. A reopened session gets a new `Member`.
#[derive(Clone, Debug)]
pub struct Member {
    pub key: SessionKey,
    /// Cancelled when the session is closed or replaced.
    pub ended: CancellationToken,
}

impl Shares {
    /// Opens or continues a session, and returns the partitions to fetch if the request `fetches`. The caller of
    /// the closing request calls [`Self::close_session`] after the acknowledgements.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn enter_session(
        &self,
        key: SessionKey,
        epoch: i32,
        (added, forgotten): (&[TopicPartition], &[TopicPartition]),
        fetches: bool,
    ) -> Result<(Member, Vec<TopicPartition>), SessionError> {
        let mut sessions = self.0.sessions.lock();
        if epoch == OPEN_EPOCH
            && let Some(replaced) = sessions.open(key.clone(), added, CancellationToken::new())?
        {
            replaced.attached.cancel();
        }
        let session = match epoch {
            OPEN_EPOCH | CLOSE_EPOCH => sessions.get_mut(&key).ok_or(SessionError::NotFound)?,
            _ => sessions.advance(&key, epoch, added, forgotten)?,
        };
        let partitions = match fetches && epoch != CLOSE_EPOCH {
            true => session.rotated(),
            false => Vec::new(),
        };
        let member = Member {
            ended: session.attached.clone(),
            key,
        };
        drop(sessions);
        if self.has_too_many_unknown(&partitions) {
            self.close_session(&member);
            return Err(SessionError::LimitReached);
        }
        Ok((member, partitions))
    }

    fn has_too_many_unknown(&self, partitions: &[TopicPartition]) -> bool {
        if partitions.len() <= UNKNOWN_MAX {
            return false;
        }
        let image = self.0.metadata.image();
        let exists = |asked: &&TopicPartition| {
            let topic = image.topics.get(&asked.topic);
            topic
                .zip(usize::try_from(asked.partition).ok())
                .is_some_and(|(topic, index)| index < topic.partitions.len())
        };
        partitions.iter().filter(|asked| !exists(asked)).count() > UNKNOWN_MAX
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
