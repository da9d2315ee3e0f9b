//! The controller's loop: look at the image, plan if needed, start what has room, follow up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use broker_config::Config;
use broker_config::effective::broker_value;
use broker_metadata::{TermEnd, VoterChange, VoterKey};
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::Image;
use machine::metadata::rebalance::{LEVEL, Request, Run, State};
use machine::placement::plan::{Plan, Scope, Sizes};
use machine::placement::{upkeep, voters};
use model::BrokerId;
use tokio::time::{Instant, sleep, timeout};

use super::{Rebalancer, Usage, report};

/// Least time between two steps.
const PAUSE: Duration = Duration::from_millis(250);
/// Longest time between two steps while there is work.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A move that needs a broker which has been down for this long is cancelled. A restart takes less.
const OVERDUE: Duration = Duration::from_secs(300);
/// The sizes of all partitions are gathered at most this often.
const SIZES_AGE_MAX: Duration = Duration::from_secs(5);

pub(super) async fn run(rebalancer: Rebalancer, config: Arc<Config>) {
    let term = || async { Driver::new(&rebalancer, &config).work().await };
    while rebalancer.metadata.while_controller(Box::pin(term())).await == TermEnd::Deposed {}
}

/// The state of one controller during its term.
struct Driver<'a> {
    rebalancer: &'a Rebalancer,
    config: &'a Config,
    /// The moves that have not started, and the image that they were planned from.
    plan: Plan,
    planned_from: Option<Arc<Image>>,
    sizes: Arc<Sizes>,
    sized_at: Option<Instant>,
    down_since: BTreeMap<BrokerId, Instant>,
    /// The automatic rebalance that waits, and when this controller first saw it.
    waiting: Option<(Run, Instant)>,
}

impl<'a> Driver<'a> {
    fn new(rebalancer: &'a Rebalancer, config: &'a Config) -> Self {
        Self {
            rebalancer,
            config,
            plan: Plan::default(),
            planned_from: None,
            sizes: Arc::default(),
            sized_at: None,
            down_since: BTreeMap::new(),
            waiting: None,
        }
    }

    /// Returns when the metadata has closed.
    async fn work(&mut self) {
        let mut images = self.rebalancer.metadata.watch();
        loop {
            let image = images.borrow_and_update().clone();
            let is_busy = image.level >= LEVEL && self.step(image).await;
            sleep(PAUSE).await;
            let changed = match is_busy {
                true => timeout(RETRY_INTERVAL, images.changed())
                    .await
                    .unwrap_or(Ok(())),
                false => images.changed().await,
            };
            if changed.is_err() {
                return;
            }
        }
    }

    /// True while work is left that time alone can advance.
    async fn step(&mut self, image: Arc<Image>) -> bool {
        self.note_brokers(&image);
        let is_overdue = |id| {
            self.down_since
                .get(&id)
                .is_some_and(|since| since.elapsed() >= OVERDUE)
        };
        let mut commands = upkeep::follow_up(&image, &is_overdue);
        commands.extend(self.end_wait(&image));
        self.submit(commands).await;

        let image = self.rebalancer.metadata.image();
        let is_fresh = self.replan(&image).await;
        let moving = upkeep::moving(&image);
        if let Some(seen) = image
            .rebalance
            .run
            .filter(|run| run.state == State::Running)
            && (is_fresh && moving == 0 && upkeep::is_balanced(&image, &self.plan)
                || upkeep::is_endless(&image, seen))
        {
            tracing::info!(moves = seen.moves_started, "rebalance complete");
            let done = Request::Advance {
                seen,
                to: State::Done,
            };
            self.submit(vec![
                Command::ElectPreferred { partitions: None },
                Command::Rebalance(done),
            ])
            .await;
        }
        let planned = self.plan.len();
        let moves_max = self.setting(&image, "millrace.rebalance.max.moves", 1);
        let commands = upkeep::start(&image, &mut self.plan, moves_max);
        self.submit(commands).await;
        let removes_voter = self.remove_voter(&image).await;
        self.publish(planned - self.plan.len()).await;
        planned + moving > 0 || removes_voter || self.waiting.is_some()
    }

    fn setting<T: std::str::FromStr>(&self, image: &Image, key: &str, fallback: T) -> T {
        broker_value(self.config, image, key).unwrap_or(fallback)
    }

    fn note_brokers(&mut self, image: &Image) {
        let is_down = |id: &BrokerId| image.brokers.contains_key(id) && !image.is_active(*id);
        self.down_since.retain(|id, _| is_down(id));
        for id in image.brokers.keys().filter(|id| is_down(id)) {
            self.down_since.entry(*id).or_insert_with(Instant::now);
        }
    }

    /// Starts an automatic rebalance after its delay, or drops it if those are switched off.
    fn end_wait(&mut self, image: &Image) -> Option<Command> {
        let run = image
            .rebalance
            .run
            .filter(|run| run.state == State::Waiting);
        let known = self.waiting.filter(|(seen, _)| Some(*seen) == run);
        self.waiting = known.or_else(|| Some((run?, Instant::now())));
        let (seen, since) = self.waiting?;
        let delay = Duration::from_millis(self.setting(image, "millrace.rebalance.delay.ms", 0));
        let auto = self.setting(image, "millrace.rebalance.auto", String::new());
        let to = match auto.eq_ignore_ascii_case("true") {
            false => State::Cancelled,
            true if since.elapsed() < delay => return None,
            true => {
                tracing::info!(cause = ?seen.cause, "rebalance starts");
                State::Running
            }
        };
        Some(Command::Rebalance(Request::Advance { seen, to }))
    }

    /// Keeps a plan while it has moves and its premises hold. True if the plan is that of `image`.
    async fn replan(&mut self, image: &Arc<Image>) -> bool {
        let holds = self
            .planned_from
            .as_ref()
            .is_some_and(|before| upkeep::has_same_premises(before, image));
        if holds && !self.plan.is_empty() {
            return false;
        }
        self.planned_from = Some(Arc::clone(image));
        let scope = match image.rebalance.is_running() {
            true => Scope::Balance,
            false => Scope::Required,
        };
        if scope == Scope::Required {
            self.plan = match upkeep::may_require_moves(image) {
                true => super::plan(image, &Arc::default(), scope).await,
                false => Plan::default(),
            };
            // Sizes choose among brokers. They do not decide whether a move is required.
            if self.plan.partitions.is_empty() {
                return true;
            }
        }
        if self.sized_at.is_none_or(|at| at.elapsed() >= SIZES_AGE_MAX) {
            self.sizes = Arc::new(self.rebalancer.usage().await.sizes());
            self.sized_at = Some(Instant::now());
        }
        self.plan = super::plan(image, &self.sizes, scope).await;
        true
    }

    /// True if a voter had to leave.
    async fn remove_voter(&self, image: &Image) -> bool {
        let metadata = &self.rebalancer.metadata;
        let Some(id) = voters::removable(image, &metadata.voters()) else {
            return false;
        };
        let directory = image.brokers.get(&id).map(|broker| broker.incarnation);
        let key = VoterKey {
            id,
            directory: directory.unwrap_or_default(),
        };
        let removed = metadata.change_voters(VoterChange::Remove(key)).await;
        if removed != Ok(Ok(())) {
            tracing::debug!(broker = %id, ?removed, "voter not removed yet");
        }
        true
    }

    async fn publish(&self, started: usize) {
        let image = self.rebalancer.metadata.image();
        let moving: Vec<_> = upkeep::moving_partitions(&image)
            .map(|(id, _)| id)
            .collect();
        let copied = match moving.is_empty() {
            true => Usage::default(),
            false => self.rebalancer.usage_of(moving).await,
        };
        let bytes_left = report::bytes_left(&image, &self.plan, &self.sizes, &copied);
        let blocked = self.plan.blocked.sentences();
        let mut progress = self.rebalancer.progress.lock();
        if progress.blocked.is_empty() && !blocked.is_empty() {
            tracing::warn!(?blocked, "some moves cannot start");
        }
        progress.moves_waiting = self.plan.len();
        progress.bytes_left = bytes_left;
        progress.blocked = blocked;
        progress.moves_started += started as u64;
    }

    /// A command that is refused or lost is planned again by a later step.
    async fn submit(&self, commands: Vec<Command>) {
        for command in commands {
            match self.rebalancer.metadata.submit_as_leader(command).await {
                Ok(Reply::Refused(refusal)) => tracing::debug!(%refusal, "move refused"),
                Ok(_) => {}
                Err(_) => return,
            }
        }
    }
}
