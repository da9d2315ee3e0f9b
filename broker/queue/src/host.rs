//! From requests to the machine's commands, the same for the hosts of classic and quorum queues.

use machine::queue::{
    Arrival, Attach, Config, ConsumerKey, Effect, ExclusiveInUse, Got, Kind, Machine,
};

use super::message::limited_size;
use super::outbox::Outbox;
use super::pack::Packed;
use super::protocol::{Op, Outcome, Reply, Response, Resume, SessionKey, Stats};
pub(crate) use broker_runtime::clock::steady_ms as now_ms;

/// Deliveries that a quorum consumer without prefetch limit may hold (RabbitMQ's cap), and that a
/// classic one may have unwritten.
pub(crate) const UNLIMITED_PREFETCH: u32 = 2_000;

/// How much of what a consumer was given may be unwritten; 0 = no limit.
#[derive(Clone, Copy, Default)]
pub(crate) struct Window {
    pub(crate) deliveries: u32,
    pub(crate) bytes: u64,
}

impl Window {
    pub(crate) fn of_classic(config: &super::Config) -> Self {
        Self {
            deliveries: config.consumer_unwritten_max,
            bytes: config.consumer_unwritten_bytes_max,
        }
    }
}

/// What a request is answered with, once its effects are carried out.
pub(crate) enum Answer {
    Nothing,
    Called(u64, Reply),
    /// Before any of the effects.
    Resumed {
        consumer: u32,
        token: u32,
    },
    /// A get: the body has to be added.
    Got(u64, Option<Got>),
}

/// Everything but a publish or a browse: told to the machine.
pub(crate) fn apply(
    machine: &mut Machine,
    session: SessionKey,
    op: &Op,
    window: Window,
    now_ms: i64,
    effects: &mut Vec<Effect>,
) -> Answer {
    let key = |number: u32| key_of(session, number);
    match op {
        Op::Publish { .. } | Op::Browse { .. } => Answer::Nothing,
        Op::Consume(resume, call) => {
            let reply = match attach(machine, session, resume, window, now_ms, effects) {
                Ok(()) => Reply::Consuming,
                Err(_) => Reply::ExclusiveInUse,
            };
            Answer::Called(*call, reply)
        }
        Op::Resume(resume, held) => {
            let consumer = key(resume.consumer);
            let credit = resume.credit.filter(|_| !resume.holding);
            if let Some(credit) = credit {
                machine.recount(consumer, credit, resume.token, effects);
            }
            // A shard keeps two steps, because replicas of different releases must apply a command identically.
            if resume.holding && machine.config().kind == Kind::Classic {
                machine.resume_cancelled(now_ms, consumer, held, effects);
            } else if resume.holding {
                machine.resume(now_ms, consumer, held, effects);
                machine.cancel(now_ms, consumer, effects);
            } else {
                machine.resume(now_ms, consumer, held, effects);
                if attach(machine, session, resume, window, now_ms, effects).is_err() {
                    effects.push(Effect::Cancelled { consumer });
                }
            }
            match resume.token {
                0 => Answer::Nothing,
                // The effect of the recount answers, behind the deliveries that wait for the disk.
                _ if credit.is_some() => Answer::Nothing,
                token => Answer::Resumed {
                    consumer: resume.consumer,
                    token,
                },
            }
        }
        Op::Cancel { consumer } => {
            machine.cancel(now_ms, key(*consumer), effects);
            Answer::Nothing
        }
        Op::Leave { consumer } => {
            machine.leave(now_ms, &[key(*consumer)], true, effects);
            Answer::Nothing
        }
        Op::Settle {
            consumer,
            positions,
            outcome,
        } => {
            machine.settle(
                now_ms,
                key(*consumer),
                positions,
                settled(*outcome),
                effects,
            );
            Answer::Nothing
        }
        Op::Modify {
            consumer,
            position,
            outcome,
            modification,
        } => {
            let key = key(*consumer);
            match (outcome, modification.retry_at_ms) {
                (Outcome::Requeue | Outcome::Fail, Some(due_ms)) => {
                    let failed = *outcome == Outcome::Fail;
                    machine.retry_at(now_ms, key, *position, failed, due_ms, effects);
                }
                _ => machine.settle(now_ms, key, &[*position], settled(*outcome), effects),
            }
            Answer::Nothing
        }
        Op::Grant { consumer, grant } => {
            machine.grant(now_ms, key(*consumer), *grant, effects);
            Answer::Nothing
        }
        Op::Written { consumer, count } => {
            machine.written(now_ms, key(*consumer), *count, effects);
            Answer::Nothing
        }
        Op::Get {
            consumer,
            call,
            no_ack,
        } => Answer::Got(*call, machine.get(now_ms, key(*consumer), *no_ack, effects)),
        Op::Purge { call } => Answer::Called(*call, Reply::Purged(machine.purge(effects))),
        Op::Stats { call } | Op::Close { call, .. } => {
            Answer::Called(*call, Reply::Stats(stats(machine, now_ms)))
        }
        Op::Declared { call } => {
            machine.declared(now_ms);
            Answer::Called(*call, Reply::Stats(stats(machine, now_ms)))
        }
    }
}

fn settled(outcome: Outcome) -> machine::queue::Outcome {
    match outcome {
        Outcome::Ack => machine::queue::Outcome::Ack,
        Outcome::Requeue => machine::queue::Outcome::Requeue,
        Outcome::Fail => machine::queue::Outcome::Fail,
        Outcome::Reject => machine::queue::Outcome::Reject,
    }
}

/// Passes on an effect that concerns a consumer with link credit.
pub(crate) fn notify(effect: &Effect, outbox: &mut Outbox) {
    let (key, response) = match *effect {
        Effect::Balance {
            consumer: key,
            balance,
        } => {
            let consumer = key.number;
            (key, Response::Balance { consumer, balance })
        }
        Effect::Activity {
            consumer: key,
            is_active,
        } => {
            let consumer = key.number;
            (
                key,
                Response::Activity {
                    consumer,
                    is_active,
                },
            )
        }
        Effect::Recounted {
            consumer: key,
            epoch: token,
        } => {
            let consumer = key.number;
            (key, Response::Resumed { consumer, token })
        }
        _ => return,
    };
    outbox.push(session_of(key), response);
}

pub(crate) fn timed_out(consumer: ConsumerKey, after_ms: u64) -> Response {
    Response::TimedOut {
        consumer: consumer.number,
        after_ms,
    }
}

/// A queue that is not here. What is published to a deleted one is confirmed and gone, as in RabbitMQ;
/// unless the host is sure of that (`deleted`), it refuses: the queue may live, and this host be late.
pub(crate) fn missing(session: SessionKey, op: &Op, deleted: bool, outbox: &mut Outbox) {
    match op {
        Op::Publish {
            first, messages, ..
        } if deleted => {
            outbox.confirm_all(session, messages.numbers(*first));
        }
        Op::Publish {
            first, messages, ..
        } => outbox.refuse_all(session, messages.numbers(*first)),
        Op::Consume(_, call)
        | Op::Get { call, .. }
        | Op::Purge { call }
        | Op::Browse { call, .. }
        | Op::Close { call, .. }
        | Op::Stats { call }
        | Op::Declared { call } => outbox.call(session, *call, Reply::NotFound),
        Op::Cancel { consumer } => outbox.push(
            session,
            Response::Cancelled {
                consumer: *consumer,
                by_client: true,
            },
        ),
        Op::Resume(resume, _) => outbox.push(
            session,
            Response::Cancelled {
                consumer: resume.consumer,
                by_client: false,
            },
        ),
        Op::Leave { .. }
        | Op::Settle { .. }
        | Op::Modify { .. }
        | Op::Grant { .. }
        | Op::Written { .. } => {}
    }
}

pub(crate) fn stats(machine: &Machine, now_ms: i64) -> Stats {
    let age = machine
        .head_ms()
        .map_or(0, |since| now_ms.saturating_sub(since));
    Stats {
        ready: machine.ready_len(),
        unacked: machine.unacked_len(),
        consumers: u32::try_from(machine.consumer_count()).unwrap_or(u32::MAX),
        ready_bytes: machine.ready_bytes(),
        oldest_ready_age_ms: u64::try_from(age).unwrap_or(0),
        delayed: machine.delayed_len(),
        parked: machine.parked_len(),
        parked_keys: machine.parked_keys(),
        held_letters: 0,
        skipped_records: 0,
    }
}

fn attach(
    machine: &mut Machine,
    session: SessionKey,
    resume: &Resume,
    mut window: Window,
    now_ms: i64,
    effects: &mut Vec<Effect>,
) -> Result<(), ExclusiveInUse> {
    // No prefetch bounds the unwritten deliveries of such a consumer, so a shard gives it a window too.
    if resume.credit.is_some() && window.deliveries == 0 {
        window.deliveries = UNLIMITED_PREFETCH;
    }
    let attach = Attach {
        key: key_of(session, resume.consumer),
        exclusive: resume.exclusive,
        prefetch: resume.prefetch,
        // Settling one that needs no acknowledgement says that it is written.
        window: if resume.no_ack { 0 } else { window.deliveries },
        window_bytes: window.bytes,
        priority: resume.priority,
        timeout_ms: resume.timeout_ms,
    };
    match resume.credit {
        Some(credit) => machine.attach_on_credit(now_ms, attach, credit, resume.token, effects),
        None => machine.attach(now_ms, attach, effects),
    }
}

pub(crate) fn key_of(session: SessionKey, number: u32) -> ConsumerKey {
    ConsumerKey {
        broker: session.broker.0,
        session: session.number,
        number,
    }
}

pub(crate) fn session_of(key: ConsumerKey) -> SessionKey {
    SessionKey {
        broker: model::BrokerId(key.broker),
        number: key.session,
    }
}

/// A message that comes to a queue, as its machine has to know it.
#[inline]
pub(crate) fn arrival(position: u64, message: &Packed, config: &Config) -> Arrival {
    let (head, body) = message.open();
    let mut arrival = Arrival {
        position,
        size: limited_size(config, head.properties, body),
        expiration: head.expiration,
        priority: head.priority,
        delay_ms: None,
        group: 0,
    };
    if head.is_delayed() || config.group_key.is_some() {
        let message = message.unpack();
        arrival.delay_ms = message.delay_ms;
        arrival.group = message.group(config.group_key.as_ref());
    }
    arrival
}
