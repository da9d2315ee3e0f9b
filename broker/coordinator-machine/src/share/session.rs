//! Share sessions: the partitions that a member fetches from one broker, and the epoch of its next request.

use std::collections::{BTreeMap, BTreeSet};

use model::TopicPartition;

use crate::{GroupId, MemberId};

/// The epoch of a request that opens a session.
pub const OPEN_EPOCH: i32 = 0;
/// The epoch of a request that closes a session.
pub const CLOSE_EPOCH: i32 = -1;

/// Partitions in all sessions of a broker together.
const PARTITIONS_MAX: usize = 1_000_000;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionKey {
    pub group: GroupId,
    pub member: MemberId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SessionError {
    #[error("The share session was not found.")]
    NotFound,
    #[error("The share session expects epoch {0}.")]
    WrongEpoch(i32),
    #[error(
        "The broker has group.share.max.share.sessions sessions, or too many partitions in them."
    )]
    LimitReached,
}

#[derive(Debug)]
pub struct Session<T> {
    pub partitions: BTreeSet<TopicPartition>,
    /// The shell's own data.
    pub attached: T,
    next_epoch: i32,
    /// Fetches so far. Acknowledgements advance the epoch too, so the epoch cannot tell the turn.
    turn: usize,
}

#[derive(Debug)]
pub struct Sessions<T> {
    sessions: BTreeMap<SessionKey, Session<T>>,
    sessions_max: usize,
    partitions: usize,
}

impl<T> Sessions<T> {
    pub fn new(sessions_max: usize) -> Self {
        Self {
            sessions: BTreeMap::new(),
            sessions_max,
            partitions: 0,
        }
    }

    pub fn count(&self) -> usize {
        self.sessions.len()
    }

    pub fn get_mut(&mut self, key: &SessionKey) -> Option<&mut Session<T>> {
        self.sessions.get_mut(key)
    }

    /// Opens a session, and returns the member's earlier one.
    ///
    /// # Errors
    /// [`SessionError::LimitReached`]. An earlier session stays then.
    pub fn open(
        &mut self,
        key: SessionKey,
        partitions: &[TopicPartition],
        attached: T,
    ) -> Result<Option<Session<T>>, SessionError> {
        let is_full = self.sessions.len() >= self.sessions_max && !self.sessions.contains_key(&key);
        if is_full || self.partitions + partitions.len() > PARTITIONS_MAX {
            return Err(SessionError::LimitReached);
        }
        let replaced = self.close(&key);
        let partitions: BTreeSet<_> = partitions.iter().copied().collect();
        self.partitions += partitions.len();
        self.sessions.insert(
            key,
            Session {
                partitions,
                attached,
                next_epoch: 1,
                turn: 0,
            },
        );
        Ok(replaced)
    }

    /// Takes the next request of a session.
    ///
    /// # Errors
    /// [`SessionError`]. The session does not change then.
    pub fn advance(
        &mut self,
        key: &SessionKey,
        epoch: i32,
        added: &[TopicPartition],
        forgotten: &[TopicPartition],
    ) -> Result<&mut Session<T>, SessionError> {
        let session = self.sessions.get_mut(key).ok_or(SessionError::NotFound)?;
        if epoch != session.next_epoch {
            return Err(SessionError::WrongEpoch(session.next_epoch));
        }
        let new = added
            .iter()
            .filter(|partition| !session.partitions.contains(partition));
        if self.partitions + new.count() > PARTITIONS_MAX {
            return Err(SessionError::LimitReached);
        }
        self.partitions -= session.partitions.len();
        session.partitions.extend(added);
        for partition in forgotten {
            session.partitions.remove(partition);
        }
        self.partitions += session.partitions.len();
        session.next_epoch = epoch.checked_add(1).unwrap_or(1);
        Ok(session)
    }

    pub fn close(&mut self, key: &SessionKey) -> Option<Session<T>> {
        let session = self.sessions.remove(key)?;
        self.partitions -= session.partitions.len();
        Some(session)
    }
}

impl<T> Session<T> {
    /// The partitions in the order in which this fetch reads them. Each fetch begins one partition further, so
    /// that a busy partition does not starve the others.
    pub fn rotated(&mut self) -> Vec<TopicPartition> {
        let mut partitions: Vec<_> = self.partitions.iter().copied().collect();
        let first = self.turn.checked_rem(partitions.len()).unwrap_or(0);
        self.turn = self.turn.wrapping_add(1);
        partitions.rotate_left(first);
        partitions
    }
}
