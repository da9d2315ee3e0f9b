//! The queues of a shard: they come, go by other arguments and go, as the metadata say, and time passes for them.

use std::sync::Arc;

use machine::metadata::image::{Queue, QueueKind};
use machine::metadata::topology::SOURCE_TOPIC;
use machine::queue::{Config, InvalidArgument, Kind, Machine};
use machine::value::Table;

use super::arriving::Stage;
use super::{Hosted, LEVEL_4, Shard};
use crate::dead_letter::Tally;
use crate::metrics::Labels;
use crate::policies;
use crate::protocol::QueueId;
use crate::traffic::Counts;

/// Deleted queues that a shard remembers: a publish that comes late to one of them is confirmed, to an
/// older one refused.
const REMOVED_MAX: usize = 4_096;
/// From this level on, the length limits of a topic-fed queue drop nothing by default.
const FED_LIMITS_LEVEL: i16 = 11;

impl Shard {
    pub(super) fn declare(
        &mut self,
        id: QueueId,
        vhost: &str,
        name: &str,
        arguments: Table,
        now_ms: i64,
    ) {
        if self.state.queues.contains_key(&id) {
            return;
        }
        let (config, unfit) = self.state.config(&arguments);
        let queue = Arc::new(Queue {
            vhost: vhost.into(),
            name: name.into(),
            id,
            kind: QueueKind::Quorum { shard: self.id },
            durable: true,
            auto_delete: false,
            exclusive: None,
            arguments: arguments.into(),
            overrides: None,
            moving_to: None,
            converting_to: None,
            move_attempt: 0,
        });
        let hosted = Hosted {
            labels: Labels::of(&queue),
            stage: Stage::of(&queue.arguments),
            queue,
            machine: Machine::new(config, now_ms),
            letters: Tally::default(),
            skipped_records: 0,
            counts: Counts::default(),
        };
        if self.leading {
            policies::report(&hosted.queue, &unfit);
        }
        self.outlook.declared(&hosted.queue);
        self.state.queues.insert(id, hosted);
        self.touched.insert(id);
        self.follow_terms(id, now_ms);
    }

    /// All members know that level.
    pub(super) fn adopt(&mut self, level: i16, now_ms: i64) {
        self.state.level = self.state.level.max(level);
        self.outlook.set_level(self.state.level);
        for id in self.state.queues.keys().copied().collect::<Vec<_>>() {
            self.go_by(id, None, now_ms);
        }
    }

    /// What a queue goes by has changed: by policies (`arguments`), or with the level.
    pub(super) fn go_by(&mut self, id: QueueId, arguments: Option<Table>, now_ms: i64) {
        let Some(hosted) = self.state.queues.get_mut(&id) else {
            return;
        };
        if let Some(arguments) = arguments {
            let was_arriving = hosted.stage.is_some();
            hosted.stage = Stage::of(&arguments);
            if was_arriving && hosted.stage.is_none() {
                hosted.machine.open_converted(now_ms);
            }
            hosted.queue = Arc::new(Queue {
                arguments: arguments.into(),
                ..Queue::clone(&hosted.queue)
            });
            self.outlook.declared(&hosted.queue);
        }
        if hosted.stage.is_some() {
            return;
        }
        let mut effects = Vec::new();
        let (mut config, unfit) = config(self.state.level, &hosted.queue.arguments);
        config.is_held = self.state.is_held;
        if self.leading {
            policies::report(&hosted.queue, &unfit);
        }
        hosted.machine.configure(now_ms, config, &mut effects);
        self.follow_terms(id, now_ms);
        self.carry_effects(id, effects, now_ms);
    }

    pub(super) fn remove(&mut self, id: QueueId, now_ms: i64) {
        let Some(hosted) = self.state.queues.remove(&id) else {
            return;
        };
        self.forget_source(id);
        // A late publish to a queue that was deleted as empty is refused.
        if !self.forget_fences(id) {
            self.state.removed.insert(id);
        }
        if self.state.removed.len() > REMOVED_MAX {
            self.state.removed.pop_first();
        }
        self.outlook.removed(id);
        if self.state.ledger_of.contains_key(&id) {
            // Equal members may hold the positions in different orders.
            let mut positions: Vec<u64> = hosted.machine.positions().collect();
            positions.sort_unstable();
            let delivered: std::collections::BTreeSet<u64> =
                hosted.machine.unacked_positions().collect();
            for position in positions {
                if !(delivered.contains(&position) && self.keep_unanswered(id, position, now_ms)) {
                    self.free_key(position, "queue-deleted", now_ms);
                }
            }
        }
        for position in hosted.machine.positions() {
            self.release(position);
        }
        self.forget_ledger(id);
        self.forget_letters(id);
        self.forget_acknowledged(id);
        for consumer in hosted.machine.consumers() {
            self.push_cancelled(consumer, false);
        }
        self.metrics.deleted(&hosted.labels);
        self.touched.remove(&id);
        self.deadlines.set(id, None);
    }

    pub(super) fn tick(&mut self, now_ms: i64) {
        self.advance_ledgers(now_ms);
        // `deadlines` is not replicated, so the machines decide which queues tick. Due entries are recomputed, so that
        // an outdated one cannot make the keeper propose ticks for ever.
        self.touched.extend(self.deadlines.due(now_ms));
        let due: Vec<QueueId> = self
            .state
            .queues
            .iter()
            .filter(|(_, hosted)| {
                let deadline = hosted.next_deadline_ms();
                deadline.is_some_and(|deadline| deadline <= now_ms)
            })
            .map(|(id, _)| *id)
            .collect();
        for id in due {
            let mut effects = Vec::new();
            if let Some(hosted) = self.state.queues.get_mut(&id) {
                hosted.machine.tick(now_ms, &mut effects);
            }
            self.carry_effects(id, effects, now_ms);
        }
    }
}

/// What the arguments of a queue ask for, in a shard of that level, and what of that it cannot go by. Its own were
/// checked when it was declared, so that is what policies have added, which are of level 4.
pub(super) fn config(level: i16, arguments: &Table) -> (Config, Vec<InvalidArgument>) {
    let (config, unfit) = Config::fitting(Kind::Quorum, arguments);
    if level < LEVEL_4 {
        (config.before_level_4(), unfit)
    } else if level < 9 {
        (config.before_level_9(), unfit)
    } else if level >= FED_LIMITS_LEVEL && arguments.contains_key(SOURCE_TOPIC) {
        (config.fed(arguments), unfit)
    } else {
        (config, unfit)
    }
}
