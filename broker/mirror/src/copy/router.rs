//! Hands each partition of one link to the fetcher of its leader at the source, and stops a mirror that a fetcher has given up.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use machine::metadata::command::Command;
use machine::metadata::link::{Move, Phase, Request};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::Shared;
use super::assignment::Assignment;
use super::fetcher;
use super::halt::{Halt, Trouble};
use super::peer::Layout;
use crate::client::{Error, Source};

/// Partitions that wait are routed together, at most once in this time.
const ROUND_INTERVAL: Duration = Duration::from_millis(50);

/// Each assignment is in one place at a time, so their number bounds the channels.
pub(super) type Inbox = UnboundedSender<Arc<Assignment>>;

/// Dropping it ends the link's fetchers.
pub(super) struct Router {
    inbox: Inbox,
    _task: JoinSet<()>,
}

struct Routing {
    shared: Arc<Shared>,
    link: Arc<str>,
    inbox: Inbox,
    /// By the source's broker id.
    fetchers: HashMap<i32, Inbox>,
    tasks: JoinSet<()>,
    waiting: Vec<Arc<Assignment>>,
}

impl Router {
    pub(super) fn start(shared: Arc<Shared>, link: Arc<str>) -> Self {
        let (inbox, arrivals) = mpsc::unbounded_channel();
        let routing = Routing {
            shared,
            link,
            inbox: inbox.clone(),
            fetchers: HashMap::new(),
            tasks: JoinSet::new(),
            waiting: Vec::new(),
        };
        let mut task = JoinSet::new();
        task.spawn(routing.run(arrivals));
        Self { inbox, _task: task }
    }

    pub(super) fn add(&self, assignment: Arc<Assignment>) {
        let _ended = self.inbox.send(assignment);
    }
}

impl Routing {
    async fn run(mut self, mut arrivals: UnboundedReceiver<Arc<Assignment>>) {
        loop {
            if self.waiting.is_empty() {
                self.waiting.extend(arrivals.recv().await);
            }
            sleep(ROUND_INTERVAL).await;
            while let Ok(assignment) = arrivals.try_recv() {
                self.waiting.push(assignment);
            }
            while self.tasks.try_join_next().is_some() {}
            self.stop_halted().await;
            self.waiting.retain(|of| !of.is_cancelled());
            let now = Instant::now();
            let is_due = |of: &mut Arc<Assignment>| of.is_due(now) && of.halt().is_none();
            let due: Vec<_> = self.waiting.extract_if(.., is_due).collect();
            if !due.is_empty() {
                self.route(due).await;
            }
        }
    }

    /// A halted partition waits here until the quorum has answered.
    async fn stop_halted(&self) {
        for assignment in self.waiting.iter().filter(|of| !of.is_cancelled()) {
            if let Some(halt) = assignment.halt()
                && assignment.is_due(Instant::now())
            {
                let is_answered = self.stop(assignment, &halt).await;
                if !is_answered {
                    return assignment.fail(halt.into());
                }
                // The next image cancels the assignment. If the mirror is resumed first, the source is checked again.
                assignment.fail(Trouble::passing("the mirror has stopped"));
            }
        }
    }

    async fn stop(&self, assignment: &Assignment, halt: &Halt) -> bool {
        let (metadata, topic) = (&self.shared.parts.metadata, assignment.partition.topic);
        let mirror = metadata.image().links.mirror(topic).cloned();
        let Some(mirror) = mirror.filter(|mirror| mirror.phase.is_copying()) else {
            return true;
        };
        let stop = halt.stop(&assignment.subject());
        tracing::error!(link = %self.link, cause = ?stop.cause, "a mirror stops. {}", stop.message);
        let request = Request::Move(vec![Move {
            topic,
            phase_epoch: mirror.phase_epoch,
            to: Phase::Stopped(stop),
        }]);
        metadata.submit(Command::Link(request)).await.is_ok()
    }

    async fn route(&mut self, due: Vec<Arc<Assignment>>) {
        let found = self.find_leaders(&due).await;
        let image = self.shared.parts.metadata.image();
        for assignment in due {
            let place = match &found {
                Ok((source, layout)) => {
                    let (partition, topic) = (assignment.partition, &assignment.topic);
                    layout
                        .place(&image, partition, topic)
                        .map(|place| (source, place.leader))
                }
                Err(error) => Err(Trouble::passing(error)),
            };
            match place {
                Ok((source, leader)) => self.hand_over(source, leader, assignment),
                Err(trouble) => {
                    assignment.fail(trouble);
                    self.waiting.push(assignment);
                }
            }
        }
    }

    async fn find_leaders(&self, due: &[Arc<Assignment>]) -> Result<(Source, Layout), Error> {
        let source = self.shared.parts.sources.of(&self.link).await?;
        let names: BTreeSet<&str> = due.iter().map(|of| &*of.topic).collect();
        let names: Vec<String> = names.into_iter().map(str::to_owned).collect();
        let layout = Layout::from(source.metadata(Some(&names)).await?);
        Ok((source, layout))
    }

    fn hand_over(&mut self, source: &Source, node: i32, assignment: Arc<Assignment>) {
        let sent = self
            .fetchers
            .get(&node)
            .map(|fetcher| fetcher.send(assignment.clone()));
        if matches!(sent, Some(Ok(()))) {
            return;
        }
        let (inbox, arrivals) = mpsc::unbounded_channel();
        let _open = inbox.send(assignment);
        self.fetchers.retain(|_, fetcher| !fetcher.is_closed());
        self.fetchers.insert(node, inbox);
        let (shared, router) = (self.shared.clone(), self.inbox.clone());
        self.tasks
            .spawn(fetcher::run(shared, source.clone(), node, arrivals, router));
    }
}
