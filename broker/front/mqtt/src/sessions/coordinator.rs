//! Runs the [`Table`] of a partition on the coordinators' runtime, and carries out its effects.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use broker_coordinator::runtime::{Machine, Step, Ticket, Unreadable};
use broker_metadata::Freshness;
use broker_peer::Mesh;
use model::batch::Record;
use model::batch::txn::Producer;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::state::{Command, Registration, Reply};
use super::table::{Effect, Limits, Table};
use super::will::{HandOver, Wills};
use crate::remote::Question;
use crate::scope::may_exist;

const EVICTION_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Steps of the table whose records may share an append.
const SWEEP_STEPS_MAX: usize = 4;

#[derive(Clone)]
pub(super) struct Settings {
    pub(super) limits: Limits,
    pub(super) metadata: broker_metadata::Handle,
    pub(super) mesh: Mesh,
    pub(super) wills: Wills,
}

pub(super) struct Coordinator {
    table: Table,
    settings: Settings,
    /// The next step of expiries waits for this time, so that one append does not take them all.
    rests_until_ms: i64,
    /// By session.
    departures: HashMap<Arc<str>, Departure>,
}

/// The wills of one session that are not with their queues yet. Its next CONNECT is answered after them, so that the
/// client's first message does not overtake its will.
#[derive(Default)]
struct Departure {
    wills: usize,
    /// The reply to the last CONNECT. An earlier one has lost the session.
    reply: Option<(Ticket, Reply)>,
    /// Cancelled at the first CONNECT.
    awaited: CancellationToken,
}

/// The pause between two steps of a long run of expiries.
const REST_MS: i64 = 20;

impl Machine for Coordinator {
    const TOPIC: &'static str = machine::metadata::MQTT_SESSIONS_TOPIC;

    type Settings = Settings;
    type Command = Command;
    type Reply = Reply;

    fn new(settings: &Settings) -> Self {
        Self {
            table: Table::new(settings.limits),
            settings: settings.clone(),
            rests_until_ms: 0,
            departures: HashMap::new(),
        }
    }

    fn load(&mut self, record: &Record, _: Option<Producer>) -> Result<(), Unreadable> {
        let key = str::from_utf8(record.key.as_deref().unwrap_or_default())?;
        let loaded = self.table.load(key, record.value.as_deref());
        loaded.ok_or_else(|| "the record is not part of an MQTT session".into())
    }

    fn lead(&mut self, step: &mut Step<Self>) {
        self.table.lead();
        self.sweep(step);
    }

    fn run(&mut self, key: &Arc<str>, ticket: Ticket, command: Command, step: &mut Step<Self>) {
        if matches!(command, Command::WillHandedOver) {
            return self.handed_over(key, step);
        }
        let reply = self.table.run(key, command, step.now_ms());
        self.carry_out(step);
        match self
            .departures
            .get_mut(key)
            .filter(|_| matches!(reply, Reply::Connected(_)))
        {
            Some(departure) => {
                departure.awaited.cancel();
                if let Some((earlier, _)) = departure.reply.replace((ticket, reply)) {
                    step.reply(earlier, Reply::Fenced);
                }
            }
            None => step.reply(ticket, reply),
        }
    }

    fn next_deadline_ms(&self) -> Option<i64> {
        Some(self.table.next_deadline_ms()?.max(self.rests_until_ms))
    }

    fn elapse(&mut self, step: &mut Step<Self>) {
        let now_ms = step.now_ms();
        self.table.elapse(now_ms);
        if self
            .table
            .next_deadline_ms()
            .is_some_and(|at_ms| at_ms <= now_ms)
        {
            self.rests_until_ms = now_ms + REST_MS;
        }
        self.carry_out(step);
    }

    fn sweep(&mut self, step: &mut Step<Self>) {
        // A stale image may lack the return of a broker, and would end the sessions of its new connections.
        let is_current = self.settings.metadata.freshness(Instant::now()) == Freshness::Current;
        let image = step.image();
        self.table.is_held = image.is_restore_held();
        self.table
            .drop_scopes(|scope| may_exist(&self.settings.metadata, scope));
        let serves = |registration: Registration| registration.serves(&image);
        for _ in 0..SWEEP_STEPS_MAX {
            if !is_current || !self.table.drop_owners(serves, step.now_ms()) {
                break;
            }
        }
        self.carry_out(step);
    }
}

impl Coordinator {
    fn handed_over(&mut self, key: &str, step: &mut Step<Self>) {
        let Some(departure) = self.departures.get_mut(key) else {
            return;
        };
        departure.wills -= 1;
        if departure.wills == 0
            && let Some((ticket, reply)) = self.departures.remove(key).and_then(|of| of.reply)
        {
            step.reply(ticket, reply);
        }
    }

    fn carry_out(&mut self, step: &mut Step<Self>) {
        for effect in self.table.take_effects() {
            match effect {
                Effect::Write { key, value } => step.write(key.as_bytes(), value.as_deref()),
                Effect::SendWill {
                    key,
                    connection,
                    will,
                } => {
                    let wills = self.settings.wills.clone();
                    let (unsent, handed_over) = oneshot::channel();
                    let departure = self.departures.entry(key.clone()).or_default();
                    departure.wills += 1;
                    let hand_over = HandOver {
                        unsent,
                        awaited: departure.awaited.clone(),
                    };
                    step.after_commit(key.clone(), async move {
                        let _is_dropped = handed_over.await.is_err();
                        Some(Command::WillHandedOver)
                    });
                    step.after_commit(key.clone(), async move {
                        Box::pin(wills.send(&key, will, hand_over)).await;
                        Some(Command::WillSent { connection })
                    });
                }
                Effect::Evict {
                    registration,
                    connections,
                } => {
                    step.after_commit(
                        Arc::default(),
                        evict(self.settings.clone(), registration, connections),
                    );
                }
            }
        }
    }
}

/// Tells a broker that its connections have lost their sessions. Ends when it has heard so, or has restarted.
async fn evict(
    settings: Settings,
    registration: Registration,
    connections: Vec<u64>,
) -> Option<Command> {
    let question = Question::Evict { connections };
    loop {
        let is_fenced = registration.find(&settings.metadata.image())?.fenced;
        if !is_fenced
            && settings
                .mesh
                .ask::<_, bool>(registration.broker, &question)
                .await
                .is_ok()
        {
            return None;
        }
        sleep(EVICTION_RETRY_INTERVAL).await;
    }
}
