//! The past of one data directory, and its comparison with the past that another broker has seen.

#[cfg(test)]
mod tests;

use broker_raft::Position;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

const LIVES_MAX: usize = 16;
const REPLACED_MAX: usize = 8;

/// One registered run of a broker on a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Life {
    /// Random, because two histories give out the same epochs.
    pub(crate) token: u64,
    pub(crate) epoch: i64,
    /// The end of the write-ahead log when the process started.
    pub(crate) from: Position,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    pub(crate) incarnation: Uuid,
    /// The newest lives, oldest first.
    pub(crate) lives: Vec<Life>,
    /// Older lives were dropped, or their record was damaged.
    pub(crate) is_cut: bool,
    /// The synced end of the write-ahead log in the last life.
    pub(crate) end: Position,
}

/// One broker's knowledge of another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seen {
    history: History,
    /// Earlier directories of that broker.
    replaced: Vec<Uuid>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Course {
    Continues,
    /// The directory is an earlier state, and has not served since.
    WentBack,
    /// The directory went back, and its broker has registered again without knowing that.
    Forked,
}

impl History {
    pub(crate) fn begin(&mut self, life: Life) {
        self.lives.push(life);
        if self.lives.len() > LIVES_MAX {
            self.lives.remove(0);
            self.is_cut = true;
        }
    }
}

impl Seen {
    /// `now` must be the history of a registered life that [`Course::Continues`].
    pub(crate) fn update(&mut self, now: &History) {
        let before = std::mem::replace(&mut self.history, now.clone());
        if before.incarnation != now.incarnation && !before.lives.is_empty() {
            self.replaced.truncate(REPLACED_MAX - 1);
            self.replaced.insert(0, before.incarnation);
        }
    }

    pub(crate) fn course(&self, now: &History) -> Course {
        let seen = &self.history;
        if self.replaced.contains(&now.incarnation) {
            return Course::WentBack;
        }
        let Some(last) = seen
            .lives
            .last()
            .filter(|_| seen.incarnation == now.incarnation)
        else {
            return Course::Continues;
        };
        if let Some(at) = now.lives.iter().position(|life| life == last) {
            let next = now.lives.get(at + 1);
            return match next {
                _ if next.map_or(now.end, |next| next.from) >= seen.end => Course::Continues,
                Some(_) => Course::Forked,
                None => Course::WentBack,
            };
        }
        if now.is_cut && now.lives.iter().all(|life| life.epoch > last.epoch) && now.end >= seen.end
        {
            return Course::Continues;
        }
        let is_past = |life: &Life| {
            seen.lives.contains(life)
                || (seen.is_cut && seen.lives.iter().all(|known| known.epoch > life.epoch))
        };
        match now.lives.last() {
            Some(life) if !is_past(life) => Course::Forked,
            _ => Course::WentBack,
        }
    }
}
