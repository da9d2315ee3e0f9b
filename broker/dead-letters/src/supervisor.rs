//! Runs the tasks of the groups, topics and queues that this broker coordinates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::admin::LetterStore;
use broker_coordinator::Unavailable;
use broker_coordinator::runtime::Runtime;
use machine::ledger::OUTCOMES_LEVEL;
use machine::metadata::failure::Role;
use machine::metadata::image::Image;
use model::TopicPartition;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use crate::state::{State, group_key, store_key};
use crate::{DeadLetters, Error, partitions};

const LOOK_EVERY: Duration = Duration::from_millis(500);
const RETRY_MIN: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Task {
    Relay {
        group: Arc<str>,
        source: TopicPartition,
        is_tier: bool,
    },
    Count(Arc<str>),
    Receipts {
        group: Arc<str>,
        consumer: String,
    },
    Jobs(LetterStore),
}

impl DeadLetters {
    /// Does nothing before the first policy or job.
    pub(crate) async fn supervise(self) {
        let is_used = |image: &Arc<Image>| {
            !image.failure_policies.is_empty() || Runtime::<State>::topic(image).is_some()
        };
        if self
            .0
            .parts
            .metadata
            .watch()
            .wait_for(is_used)
            .await
            .is_err()
        {
            return;
        }
        let mut jobs_changed = self.0.jobs_changed.subscribe();
        let (mut tasks, mut running) = (JoinSet::new(), BTreeMap::<Task, AbortHandle>::new());
        loop {
            let wanted = self.wanted().await;
            running.retain(|task, handle| {
                // A job that is aborted could leave letters sent and still open. That task ends by itself.
                if !wanted.contains(task) && !matches!(task, Task::Jobs(_)) {
                    handle.abort();
                }
                // A task that is still stopping keeps its place, so that no two of one kind run at once.
                !handle.is_finished()
            });
            while tasks.try_join_next().is_some() {}
            for task in wanted {
                running
                    .entry(task.clone())
                    .or_insert_with(|| tasks.spawn(self.clone().repeat(task)));
            }
            let _is_due = timeout(LOOK_EVERY, jobs_changed.changed()).await;
        }
    }

    async fn wanted(&self) -> BTreeSet<Task> {
        let (image, state) = (self.image(), &self.0.state);
        if !image.failure_policies.is_empty() && state.ensure_topic().await.is_err() {
            return BTreeSet::new();
        }
        let is_here = |key: &str| state.coordinator(key) == Ok(self.0.parts.metadata.this_broker());
        let (stores, _) = state.each(State::stores_with_jobs).await;
        let mut wanted: BTreeSet<Task> = stores.into_iter().flatten().map(Task::Jobs).collect();
        for (group, policy) in &image.failure_policies {
            let store = LetterStore {
                name: policy.dead_letter_topic.clone(),
                vhost: None,
            };
            if is_here(&store_key(&store)) {
                wanted.insert(Task::Jobs(store));
            }
            if !is_here(&group_key(group)) {
                continue;
            }
            wanted.insert(Task::Count(group.clone()));
            for role in policy
                .roles()
                .into_iter()
                .filter(|role| matches!(role, Role::Failed | Role::Tier(_)))
            {
                let sources = policy
                    .topic(&image, role)
                    .into_iter()
                    .flat_map(|topic| partitions(topic));
                wanted.extend(sources.map(|source| Task::Relay {
                    group: group.clone(),
                    source,
                    is_tier: role != Role::Failed,
                }));
            }
        }
        let with_ledgers = image
            .contracts
            .groups()
            .filter(|_| image.level >= OUTCOMES_LEVEL);
        for (consumer, group) in with_ledgers {
            let group = Arc::<str>::from(&*group.id);
            if wanted.contains(&Task::Count(group.clone())) {
                let consumer = consumer.id();
                wanted.insert(Task::Receipts { group, consumer });
            }
        }
        wanted
    }

    async fn repeat(self, task: Task) {
        let (mut pause, mut logged) = (RETRY_MIN, None);
        loop {
            let ended = match &task {
                Task::Relay {
                    group,
                    source,
                    is_tier,
                } => self.relay(group, *source, *is_tier).await,
                Task::Count(group) => self.watch(group).await,
                Task::Receipts { group, consumer } => self.follow_retries(group, consumer).await,
                Task::Jobs(store) => self.work(store).await,
            };
            match ended {
                // The supervisor starts the task again if this broker still needs it.
                Ok(()) | Err(Error::Unavailable(Unavailable::NotCoordinator)) => return,
                Err(Error::Unavailable(Unavailable::Loading)) => {
                    (pause, logged) = (RETRY_MIN, None)
                }
                Err(error) => {
                    if logged.replace(error.to_string()) != logged {
                        tracing::warn!(?task, %error, "failed records cannot be moved; retrying");
                    }
                    pause = (pause * 2).min(RETRY_MAX);
                }
            }
            sleep(pause).await;
        }
    }
}
