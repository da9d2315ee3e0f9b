//! The depths, rates and lag of the whole cluster, and their history.
//!
//! ```text
//! Survey --remote--> each broker: sampler --> reading, groups --> window (rates)
//!    |                               `------> series --> store --> runs (history)
//!    `-- merge, history: join the answers
//! ```
//!
//! Everything is in memory. `docs/internals/cluster.md` lists the bounds.

#![forbid(unsafe_code)]

mod groups;
mod history;
mod key;
pub mod letters;
mod merge;
mod reading;
mod remote;
mod report;
mod runs;
mod sampler;
mod series;
mod store;
mod window;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use api::admin::{ErrorBody, ErrorCode, Figures, Group, History, HistoryOf, HistorySpan};
use broker_coordinator::Coordinators;
use broker_dead_letters::DeadLetters;
use broker_metadata as metadata;
use broker_partition::Roster;
use broker_peer::Mesh;
use broker_queue::{PublishCounts, Queues};
use broker_runtime::clock::wall_ms;
use futures::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::remote::Question;
use self::sampler::Sampler;

/// For this long after a survey has ended, every caller gets its result.
const SHARED_FOR: Duration = Duration::from_secs(2);
/// For all dead-letter topics together. A topic that is not counted by then has no count.
const COUNT_TIMEOUT: Duration = Duration::from_millis(500);
const COUNTED_AT_ONCE: usize = 64;

pub struct Parts {
    /// False with `millrace.console=off`: there are no counts, rates or history.
    pub is_sampling: bool,
    pub metadata: metadata::Handle,
    pub mesh: Mesh,
    pub roster: Roster,
    pub coordinators: Coordinators,
    pub dead_letters: DeadLetters,
    pub queues: Queues,
    pub queue_metrics: broker_queue::Metrics,
    pub publishes: PublishCounts,
    pub connections: Box<dyn Fn() -> Connections + Send + Sync>,
    /// The data directory.
    pub dir: PathBuf,
    pub stop: CancellationToken,
}

/// The open connections of clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct Connections {
    pub kafka: u64,
    pub amqp: u64,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Survey(Arc<Inner>);

struct Inner {
    parts: Parts,
    /// Locked only on blocking threads.
    sampler: Mutex<Sampler>,
    /// The survey that is under way or still shared.
    shared: Mutex<Option<watch::Receiver<Option<Arc<Figures>>>>>,
}

impl Survey {
    /// Samples, and answers other brokers from now on. Must be called inside a runtime, before AMQP clients connect.
    pub fn start(parts: Parts) -> Self {
        let survey = Self(Arc::new(Inner {
            parts,
            sampler: Mutex::new(Sampler::new()),
            shared: Mutex::default(),
        }));
        let parts = &survey.0.parts;
        let (mesh, served) = (&parts.mesh, survey.clone());
        mesh.serve_questions(move |question| served.clone().answer(question));
        if parts.is_sampling {
            parts.publishes.enable();
            let sampling = sampler::run(Arc::clone(&survey.0));
            tokio::spawn(parts.stop.clone().run_until_cancelled_owned(sampling));
        }
        survey
    }

    /// Asks each broker one question. Concurrent callers, and those of the next 2 s, share the result.
    pub async fn figures(&self) -> Arc<Figures> {
        let mut result = self.join_or_begin();
        let figures = result.wait_for(Option::is_some).await;
        let figures = figures.ok().and_then(|figures| figures.clone());
        figures.unwrap_or_else(|| Arc::new(self.without_answers()))
    }

    /// The last point is the present value. A stream has the series of its topic. There are no series with `millrace.console=off`.
    pub async fn history(&self, of: HistoryOf, span: HistorySpan) -> History {
        let parts = &self.0.parts;
        if !parts.is_sampling {
            return history::empty(span, wall_ms());
        }
        let of = series::topic_of_stream(&of, &parts.metadata.image()).unwrap_or(of);
        let answers = remote::ask_all(&parts.mesh, &Question::History(of.clone(), span)).await;
        let (answers, unanswered) = remote::decode(&parts.metadata.image(), answers);
        let answers: Vec<_> = answers.into_values().collect();
        history::join(&of, span, &answers, unanswered, wall_ms())
    }

    /// Asks only the group's coordinator.
    ///
    /// # Errors
    /// The group has no coordinator now, or that broker does not answer.
    pub async fn group(&self, id: &str) -> Result<Option<Group>, ErrorBody> {
        let parts = &self.0.parts;
        let found = match parts.coordinators.coordinator_of(id) {
            Ok(None) => Ok(None),
            Ok(Some(coordinator)) => remote::group(parts, coordinator, id).await,
            Err(_) => Err(remote::no_coordinator(&parts.metadata.image())),
        };
        found.map_err(|message| ErrorBody {
            code: ErrorCode::Unavailable,
            message,
            field: None,
        })
    }

    fn join_or_begin(&self) -> watch::Receiver<Option<Arc<Figures>>> {
        let mut shared = self.0.shared.lock();
        if let Some(result) = shared
            .as_ref()
            .filter(|result| result.has_changed().is_ok())
        {
            return result.clone();
        }
        let (sender, result) = watch::channel(None);
        let survey = self.clone();
        // A task of its own, because the first caller may leave while others wait.
        tokio::spawn(async move {
            sender.send_replace(Some(Arc::new(survey.take().await)));
            sleep(SHARED_FOR).await;
            *survey.0.shared.lock() = None;
            spawn_blocking(move || drop(sender));
        });
        shared.insert(result).clone()
    }

    async fn take(&self) -> Figures {
        let parts = &self.0.parts;
        let answers = remote::ask_all(&parts.mesh, &Question::Report).await;
        let image = parts.metadata.image();
        let merged = spawn_blocking(move || {
            let (reports, unanswered) = remote::decode(&image, answers);
            let mut figures = merge::figures(&image, reports, unanswered, wall_ms());
            let uncounted = merge::dead_letter_topics(&image, &mut figures);
            (figures, uncounted)
        });
        let Ok((mut figures, uncounted)) = merged.await else {
            return self.without_answers();
        };
        let _late = timeout(
            COUNT_TIMEOUT,
            self.count_dead_letters(uncounted, &mut figures),
        )
        .await;
        figures
    }

    async fn count_dead_letters(&self, topics: Vec<String>, figures: &mut Figures) {
        let letters = &self.0.parts.dead_letters;
        let count = |name: String| async move { (letters.count_read_only(&name).await, name) };
        let mut counts = stream::iter(topics)
            .map(count)
            .buffer_unordered(COUNTED_AT_ONCE);
        while let Some((count, name)) = counts.next().await {
            if let Some(topic) = figures.topics.get_mut(&name) {
                topic.dead_letters = count;
            }
        }
    }

    fn without_answers(&self) -> Figures {
        let image = self.0.parts.metadata.image();
        Figures {
            taken_ms: wall_ms(),
            unanswered: image.brokers.keys().map(|id| id.0).collect(),
            ..Figures::default()
        }
    }
}
