//! Counts the chosen letters that a replay cannot take. A queue with `x-group-key` hands out one message of each key at a
//! time, so a message that stays blocks the later ones of its key.

use std::collections::HashSet;
use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::queue::{Config, Kind};

use super::{ReplayError, Replaying, Selection, Supervisor};
use crate::browse::BrowseError;
use crate::browse::page::{MESSAGES_MAX, SKIP_MAX};
use crate::host;
use crate::links::Links;
use crate::message::Message;

/// The keys that a dry run has found blocked.
pub(super) struct Keys {
    config: Config,
    blocked: HashSet<u64>,
}

impl Keys {
    /// `None` for a queue without `x-group-key`.
    pub(super) fn of(links: &Links, queue: &Queue) -> Option<Self> {
        let kind = match queue.kind {
            QueueKind::Classic { .. } => Kind::Classic,
            QueueKind::Quorum { .. } => Kind::Quorum,
            QueueKind::Stream { .. } => return None,
        };
        let arguments = links.policies().arguments_of(&links.image(), queue);
        let (config, _) = Config::fitting(kind, &arguments);
        config.group_key.is_some().then(|| Self {
            config,
            blocked: HashSet::new(),
        })
    }

    pub(super) fn block(&mut self, message: &Message) {
        self.blocked.extend(self.key(message));
    }

    fn is_blocked(&self, message: &Message) -> bool {
        self.key(message)
            .is_some_and(|key| self.blocked.contains(&key))
    }

    fn key(&self, message: &Message) -> Option<u64> {
        Some(host::arrival(0, &message.into(), &self.config).group).filter(|key| *key != 0)
    }
}

impl Replaying {
    /// Examines the ready messages without taking them. Each chosen one counts as blocked, unless the `keys` of a dry run
    /// show that a replay would reach it.
    pub(super) async fn survey(
        &mut self,
        queue: &Arc<Queue>,
        selection: &Selection,
        limit: u64,
        supervisor: Option<&dyn Supervisor>,
        mut keys: Option<&mut Keys>,
    ) -> Result<(), ReplayError> {
        let mut skip = 0;
        while skip <= SKIP_MAX {
            let page = match self.queues.browse(queue, skip, MESSAGES_MAX).await {
                Ok(page) if !page.is_empty() => page,
                Err(BrowseError::Queue(error)) => return Err(error.into()),
                _ => break,
            };
            for shown in page {
                let ends = |it: &dyn Supervisor| {
                    self.report.blocked >= it.reservation().lock().room()
                        || !it.goes_on(&self.report)
                };
                if self.report.examined >= limit || supervisor.is_some_and(ends) {
                    return Ok(());
                }
                skip += 1;
                let letter = &shown.message;
                let (is_chosen, origin) = self.examine(letter, selection, supervisor);
                let image = self.queues.links.image();
                let vhost = image.vhosts.get(&queue.vhost);
                let has_target = origin
                    .zip(vhost)
                    .is_some_and(|(of, vhost)| vhost.queues.contains_key(&of.queue));
                match keys.as_deref_mut() {
                    Some(keys) if is_chosen && has_target && !keys.is_blocked(letter) => {
                        self.report.replayed += 1;
                        continue;
                    }
                    Some(keys) => keys.block(letter),
                    None => {}
                }
                self.report.blocked += u64::from(is_chosen);
            }
        }
        Ok(())
    }
}
