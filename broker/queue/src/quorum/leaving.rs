//! Consumers that are gone: with their channel, their connection or their broker.
//!
//! They leave together, from level 4 on. One after another, each would get what those before it gave back, and a
//! message would come back as often as there are consumers: a connection with twenty of them took it over the delivery
//! limit by its end.

use std::collections::BTreeMap;
use std::iter::Peekable;

use model::BrokerId;

use super::{ABANDONED_COUNT_LEVEL, LEVEL_4, Shard};
use crate::host;
use crate::protocol::{Op, QueueId, Request, SessionKey};

impl Shard {
    /// A consumer of a session leaves, and with it those that the next requests are about.
    pub(super) fn leave(
        &mut self,
        session: SessionKey,
        (queue, consumer): (QueueId, u32),
        requests: &mut Peekable<impl Iterator<Item = Request>>,
        now_ms: i64,
    ) {
        let mut leaving = BTreeMap::from([(queue, vec![host::key_of(session, consumer)])]);
        while self.state.level >= LEVEL_4
            && let Some(Request {
                queue,
                op: Op::Leave { consumer },
            }) = requests.next_if(|next| matches!(next.op, Op::Leave { .. }))
        {
            let consumers = leaving.entry(queue).or_default();
            consumers.push(host::key_of(session, consumer));
        }
        for (id, consumers) in leaving {
            if let Some(hosted) = self.state.queues.get_mut(&id) {
                let mut effects = Vec::new();
                let machine = &mut hosted.machine;
                machine.leave(now_ms, &consumers, true, &mut effects);
                self.carry_effects(id, effects, now_ms);
            }
        }
    }

    /// Consumers of that broker leave. `counted`: towards the delivery limit, when it has lost its
    /// connections rather than the way here.
    pub(super) fn gone(&mut self, broker: BrokerId, counted: bool, now_ms: i64) {
        let together = if self.state.level < LEVEL_4 {
            1
        } else {
            usize::MAX
        };
        let ids: Vec<QueueId> = self.state.queues.keys().copied().collect();
        for id in ids {
            let mut effects = Vec::new();
            // An arriving queue must not expire messages: the classic queue may live on.
            let hosted = self.state.queues.get_mut(&id);
            if let Some(hosted) = hosted.filter(|hosted| hosted.stage.is_none()) {
                let machine = &mut hosted.machine;
                for consumers in machine.consumers_of(broker.0).chunks(together) {
                    if counted || self.state.level < ABANDONED_COUNT_LEVEL {
                        machine.leave(now_ms, consumers, counted, &mut effects);
                    } else {
                        machine.abandon(now_ms, consumers, &mut effects);
                    }
                    // Its figures change also where nobody is there to take the messages.
                    self.touched.insert(id);
                }
            }
            if !effects.is_empty() {
                self.carry_effects(id, effects, now_ms);
            }
        }
    }
}
