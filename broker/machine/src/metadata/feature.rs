//! The level of the metadata log: which commands may be in it.
//!
//! A build that meets a command it does not know stops, so a new command must not be logged before every
//! broker knows it. Each command belongs to a level; each broker registers which levels its build carries
//! out; and only what the finalized level holds is logged. Whoever runs the cluster raises that once the last
//! broker has the new build (Kafka's `UpdateFeatures`, KIP-584), and from then on no broker of an older build
//! is let in. It is never lowered: the log holds commands of the level by then.
//!
//! Level 1 are all commands up to [`Command::FinalizeLevel`] itself. It can only raise the level beyond
//! what builds know that do not know it. Level 2 has [`Command::ReviseConfigs`], level 3 exchanges of
//! the types that begin with `x-`, level 4 policies, users with their permissions, parameters, virtual hosts
//! that can be deleted, stream queues, queues that are fed from a topic, and exchanges of types
//! `x-delayed-message` and `x-recent-history`. Shards take their level from there, see `queue::quorum` in the broker.
//! Level 5 has shards whose members change, and queues that are placed by `x-queue-leader-locator`, are deleted by
//! their id, or retain what was acknowledged. Level 6 adds no command: snapshots of shards hold backlogs packed.
//! From level 7 on policies bound streams, queues filter the topic that they are fed from, and are placed by a
//! policy's `queue-leader-locator` and by `x-quorum-initial-group-size`. Level 8 adds no command: classic queues share
//! bodies on disk. Level 9 has patterns with look-around and values that nest deeper than 32 levels; from it on a
//! quorum queue expires a requeued message with a TTL of 0, counts a delivery to an unreachable broker as acquired, and
//! reports its held dead letters.
//! Level 9 also has cordons, rebalances, zone rules and owners, and the requests of [`super::security`].
//! Level 9 also has the schema registry, checks of records and messages, contracts and ledgers.
//! Level 9 also has the configs of [`super::group`], resets of offsets, and the policies of [`super::failure`].
//! From level 9 on the logs may hold transactions, groups of the consumer protocol, and share groups.
//! Level 10 has the requests of [`super::recovery`], and elects by [`super::longest`] after restarts. New patterns are PCRE.
//! Level 10 also has `NO_REUSE`, the outcomes of retries in ledgers, retention that waits for dead letters, and failure policies without a topic.
//! It converts classic queues into quorum queues, and has the requests of [`super::archive`] and [`super::restore`]. It tiers topics and streams.
//! Level 10 also has the requests of [`super::link`]. From it on messages have an original, so MQTT, AMQP 1.0 and STOMP are served.
//! Level 10 also has link credit, the reasons of refused publishes, and the annotations that consumers add to messages.
//! Level 11 has the requests of [`super::seal`], and shards that close a queue for a seal.
//! Level 11 also has the bounds of tiered producers ([`super::tier::TieredProducers`]), and [`super::topology::declared`] arguments.
//! From it on, shards count the records that a feed skips, jobs store their positions, and share groups store their stopped keys and their deletion.
//! Level 11 also has the mandates of fed queues and of jobs ([`super::security::Mandate`]).
//! Level 11 also restores an object under its old name as the [`super::restore::original`].
//! Level 11 also lets a cluster with the keys of a restore start empty, and a mirror follow again after a forced recovery.
//! From it on, the times of points may go back, and the backup heals as [`super::archive::HEALING_LEVEL`] says.
//! Level 11 also has the names in the users files ([`super::security::FileUsers`]).
//! From level 11 on, compaction also purges tombstones and markers while a replica is outside the ISR.
//! Level 11 also lets an election do without a damaged log ([`super::longest::DAMAGE_LEVEL`]).
//! From level 11 on, a fence or a registration does not withdraw the last ISR member of an offline partition again.
//!
//! A new cluster is at the newest level from its first broker on, as Kafka formats them.

use model::BrokerId;
use serde::{Deserialize, Serialize};

use super::command::{Command, Refusal, Reply};
use super::image::{ExchangeKind, Image};
use super::patterns;
use super::topology::{SOURCE_TOPIC, conversion, retention, stream_bounds};
use crate::placement::zones;
use crate::queue::config::was_classic;
use crate::routing::{checks, filter};

/// What clients call the level (KIP-584).
pub const NAME: &str = "millrace.version";

/// Levels that a broker's build carries out, both ends included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Levels {
    pub min: i16,
    pub max: i16,
}

impl Levels {
    /// Those of this build.
    pub const BUILD: Self = Self { min: 1, max: 11 };

    pub fn contains(self, level: i16) -> bool {
        (self.min..=self.max).contains(&level)
    }
}

/// That of builds which register without saying so.
impl Default for Levels {
    fn default() -> Self {
        Self { min: 1, max: 1 }
    }
}

/// The level of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Level(pub i16);

impl Level {
    /// Whether it goes without saying: images of builds that know of no levels are at this one.
    pub(super) fn is_first(&self) -> bool {
        *self == Self::default()
    }
}

impl Default for Level {
    fn default() -> Self {
        Self(1)
    }
}

const NO_REUSE_LEVEL: i16 = 10;

/// Level from which on a command may be logged. A new variant, or a new meaning of a field, gets the next
/// one, with which [`Levels::BUILD`] rises.
fn level_of(command: &Command) -> i16 {
    match command {
        Command::Archive(request) => request.level().0,
        Command::Restore(request) => request.level().0,
        Command::Security(super::security::Request::ReportFileUsers { .. }) => {
            super::security::DELETIONS_LEVEL.0
        }
        Command::Link(_) => super::link::LEVEL.0,
        Command::Seal(_) | Command::DeleteUnusedExchange { .. } => super::seal::LEVEL.0,
        Command::DeclareFedQueue { .. } => super::topology::feed::LEVEL.0,
        Command::Recovery(_) => super::recovery::LEVEL.0,
        command if stream_bounds::names_tiering(command) => super::archive::LEVEL.0,
        Command::ConvertQueue { .. } => conversion::LEVEL.0,
        Command::DeclareQueue { arguments, .. } if was_classic(arguments) => conversion::LEVEL.0,
        Command::Registry(super::registry::Request::Configure {
            config: Some(config),
            ..
        }) if config.policy == Some(model::schema::Policy::NoReuse) => NO_REUSE_LEVEL,
        command if patterns::need_pcre(command) => crate::policy::PCRE_LEVEL.0,
        _ if super::depth::has_deep_value(command) => 9,
        command if patterns::look_around(command) => 9,
        Command::MoveQueue { .. }
        | Command::EndQueueMove { .. }
        | Command::OverrideQueue { .. } => 9,
        Command::Rebalance(_)
        | Command::Security(_)
        | Command::Registry(_)
        | Command::SetApplied { .. }
        | Command::SwapOwner { .. } => 9,
        command if sets_zone_rule(command) => 9,
        Command::SetContract { .. } | Command::SetFailurePolicy { .. } => 9,
        command if sets_config(command, |key| key.starts_with(super::group::PREFIX)) => 9,
        command if asks_for_checks(command) => 9,
        Command::DeclareQueue { arguments, .. } if filter::is_asked(arguments) => 7,
        Command::DeleteQueueById { .. } | Command::DeleteStrandedQueue { .. } => 5,
        Command::DeclareQueue { arguments, .. } if retention::is_asked(arguments) => {
            retention::LEVEL.0
        }
        Command::ReviseConfigs { .. } => 2,
        Command::DeclareExchange {
            kind:
                ExchangeKind::ConsistentHash
                | ExchangeKind::ModulusHash
                | ExchangeKind::Random
                | ExchangeKind::LocalRandom,
            ..
        } => 3,
        Command::DeclareExchange {
            kind: ExchangeKind::DelayedMessage | ExchangeKind::RecentHistory,
            ..
        }
        | Command::SetPolicy { .. }
        | Command::ClearPolicy { .. }
        | Command::PutUser(_)
        | Command::DeleteUser { .. }
        | Command::SetPermission { .. }
        | Command::SetTopicPermission { .. }
        | Command::DeleteVhost { .. }
        | Command::DescribeVhost { .. }
        | Command::SetParameter { .. }
        | Command::DeclareStream { .. } => 4,
        Command::DeclareQueue { arguments, .. } if arguments.contains_key(SOURCE_TOPIC) => 4,
        Command::ChangeShard { .. } | Command::EndShardChange { .. } => 5,
        _ => Level::default().0,
    }
}

/// An older broker would let unchecked messages in.
fn asks_for_checks(command: &Command) -> bool {
    match command {
        Command::DeclareQueue { arguments, .. }
        | Command::DeclareStream { arguments, .. }
        | Command::DeclareExchange { arguments, .. } => arguments.contains_key(checks::CHECK),
        Command::SetPolicy { policy, .. } => policy
            .definition
            .keys()
            .any(|key| key.starts_with(checks::SETTINGS)),
        command => sets_config(command, |key| checks::is_topic_key(key)),
    }
}

fn sets_zone_rule(command: &Command) -> bool {
    sets_config(command, |key| key.starts_with(zones::PREFIX))
}

fn sets_config(command: &Command, is_rule: fn(&String) -> bool) -> bool {
    match command {
        Command::CreateTopic { configs, .. } => configs.iter().any(|(key, _)| is_rule(key)),
        Command::AlterConfigs { changes, .. } | Command::ReviseConfigs { changes, .. } => {
            let mut set = changes.iter().filter(|(_, value)| value.is_some());
            set.any(|(key, _)| is_rule(key))
        }
        _ => false,
    }
}

impl Image {
    /// Refuses a command that brokers of this cluster may not know.
    ///
    /// # Errors
    /// [`Refusal::LevelTooLow`] until the level is raised.
    pub fn admits(&self, command: &Command) -> Result<(), Refusal> {
        let needed = level_of(command);
        if needed > self.level.0 {
            return Err(Refusal::LevelTooLow {
                needed,
                finalized: self.level.0,
            });
        }
        Ok(())
    }

    /// Whether every broker understands transactional batches, markers and `__transaction_state`.
    pub fn has_transactions(&self) -> bool {
        self.level.0 >= 9
    }

    /// Whether every broker understands the records of groups of the consumer protocol (KIP-848).
    pub fn has_consumer_groups(&self) -> bool {
        self.level.0 >= 9
    }

    /// Whether every broker understands the records of share groups (KIP-932).
    pub fn has_share_groups(&self) -> bool {
        self.level.0 >= 9
    }

    /// Whether the level is to be raised to `newest` without anybody asking: the cluster is new, so that nobody
    /// could want to go back to an older build. It is as long as each of its brokers is in its first life.
    pub fn begins_at(&self, newest: i16) -> bool {
        let lives = usize::try_from(self.next_broker_epoch).unwrap_or_default();
        let mut brokers = self.brokers.values();
        self.level.0 < newest
            && lives == self.brokers.len()
            && lives > 0
            && brokers.all(|broker| broker.levels.contains(newest))
    }

    /// The registered brokers, by epoch: whom a raise of the level takes for asked.
    pub fn registrations(&self) -> Vec<(BrokerId, i64)> {
        let brokers = self.brokers.values();
        brokers.map(|broker| (broker.id, broker.epoch)).collect()
    }
}

/// The level of a broker that registers must hold.
pub(super) fn check(image: &Image, id: BrokerId, levels: Levels) -> Result<(), Refusal> {
    if levels.contains(image.level.0) {
        return Ok(());
    }
    Err(Refusal::LevelNotSupported {
        broker: id,
        levels,
        finalized: image.level.0,
    })
}

/// Raises the level. What the brokers carry out was looked up by whoever asks: a member whose image came
/// from an older build may not know it of all. That they are still the same is looked up here, where all
/// members see alike.
pub(super) fn finalize(
    image: &mut Image,
    level: i16,
    registrations: &[(BrokerId, i64)],
) -> Result<Reply, Refusal> {
    if image.registrations() != registrations {
        return Err(Refusal::StaleBrokerEpoch);
    }
    let before = image.level;
    image.level = before.max(Level(level));
    stream_bounds::level_raised(image, before);
    Ok(Reply::Done)
}
