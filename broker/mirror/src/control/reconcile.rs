//! Creates, grows, stops and configures mirrors after the source's topics.

use std::collections::BTreeMap;
use std::time::Duration;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_link::finding::{blocker, listed, warning};
use machine::metadata::command::{Assignment, Command};
use machine::metadata::image::ConfigResource;
use machine::metadata::link::{NewMirror, Phase, Request, Stop};
use model::TopicId;
use tokio::time::Instant;
use uuid::Uuid;

use super::configs::{self, Choice, SourceConfig};
use super::lag::Retention;
use super::member::{Member, members, names};
use super::topics::{self, Catalog, SourceTopic};
use super::{Control, Session, link_command, patterns, survey};
use crate::client::{Error, Source};

/// A topic must be missing for this long. One broker of the source may have old metadata.
const DELETED_AFTER: Duration = Duration::from_secs(3);
/// The lag of the other mirrors is measured between two such rounds.
const CREATED_PER_POLL: usize = 100;
const CREATE_RETRY_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Reconciler {
    missing_since: BTreeMap<TopicId, Instant>,
    /// The topics whose creation has failed, with the time and the cause.
    refused: BTreeMap<String, (Instant, String)>,
}

/// One finding for each error, with its topics.
pub(super) fn configs_failed(failures: Vec<(String, Error)>) -> Vec<LinkFinding> {
    let mut by_cause: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for (topic, error) in failures {
        by_cause
            .entry((survey::is_denied(&error), error.to_string()))
            .or_default()
            .push(topic);
    }
    let finding = |((is_denied, cause), topics): ((bool, String), Vec<String>)| {
        let message = format!(
            "The configs of {} are not copied: {cause}. A new mirror gets unlimited retention.",
            listed(topics)
        );
        match is_denied {
            true => warning(
                Reason::MissingRight,
                "",
                format!("{message} Allow the link's user DescribeConfigs on the topics."),
            ),
            false => warning(Reason::ConfigsNotCopied, "", message),
        }
    };
    by_cause.into_iter().map(finding).collect()
}

fn retention(configs: &[SourceConfig]) -> Retention {
    let value = |key: &str| {
        configs
            .iter()
            .find(|of| of.key == key)
            .map(|of| of.value.as_str())
    };
    let has = |policy: &str| value("cleanup.policy").is_some_and(|of| of.contains(policy));
    let ms = |key: &str| value(key)?.trim().parse().ok().filter(|ms: &i64| *ms >= 0);
    Retention {
        records_ms: ms("retention.ms").filter(|_| has("delete")),
        tombstones_ms: ms("delete.retention.ms").filter(|_| has("compact")),
    }
}

impl Control {
    pub(super) async fn reconcile(
        &self,
        session: &Session,
        source: &Source,
        catalog: &Catalog,
        memory: &mut Reconciler,
    ) -> Vec<LinkFinding> {
        let image = self.metadata.image();
        let Some(link) = image.links.by_name.get(&*session.name) else {
            return Vec::new();
        };
        if let (None, Some(id)) = (&link.source_id, &catalog.cluster_id) {
            let request = Request::PinSource {
                link: session.id,
                source_id: id.as_str().into(),
            };
            if let Err(why) = self.submit(link_command(request)).await {
                return vec![blocker(
                    Reason::NotPinned,
                    "",
                    format!("The source's cluster id is not stored: {why}."),
                )];
            }
        }
        let is_taken = |name: &str| image.topic_names.contains_key(name);
        let mut plan = topics::plan(
            catalog,
            &session.spec.topics,
            &members(&image, &session.name),
            &is_taken,
        );
        if !catalog.is_cluster(link.source_id.as_deref()) {
            plan.create.clear();
            plan.findings = vec![blocker(
                Reason::OtherCluster,
                "",
                catalog.other_cluster(link.source_id.as_deref()),
            )];
        }
        if link.is_finished {
            return not_mirrored(&plan.create).into_iter().collect();
        }
        // Only `check` names the internal topics, because nearly every source has some.
        let mut findings = plan.findings;
        findings.retain(|finding| finding.is_blocking);
        let (deleted, hidden) = memory.judge_missing(source, plan.missing).await;
        findings.extend(hidden);
        findings.extend(patterns::without_topic(&session.spec.topics, catalog));
        for (member, stop) in plan.stop.into_iter().chain(deleted) {
            tracing::warn!(link = %session.name, topic = %member.name, cause = ?stop.cause, "mirror stops: {}", stop.message);
            drop(
                self.move_mirrors(vec![member.moved(Phase::Stopped(stop))])
                    .await,
            );
        }
        for (member, count) in plan.grow {
            let partitions = i32::try_from(count).unwrap_or(i32::MAX);
            if let Err(why) = self
                .submit(link_command(Request::GrowMirror {
                    topic: member.id,
                    partitions,
                }))
                .await
            {
                findings.push(blocker(
                    Reason::NotGrown,
                    &member.name,
                    format!("The mirror cannot get {count} partitions: {why}."),
                ));
            }
        }
        findings.extend(
            self.create_all(session, source, catalog, plan.create, memory)
                .await,
        );
        findings
    }

    async fn create_all(
        &self,
        session: &Session,
        source: &Source,
        catalog: &Catalog,
        wanted: Vec<String>,
        memory: &mut Reconciler,
    ) -> Vec<LinkFinding> {
        memory
            .refused
            .retain(|name, _| wanted.binary_search(name).is_ok());
        let is_due = |name: &String| {
            (memory.refused.get(name)).is_none_or(|(at, _)| at.elapsed() >= CREATE_RETRY_INTERVAL)
        };
        let mut due: Vec<String> = wanted.into_iter().filter(is_due).collect();
        let later = due.split_off(due.len().min(CREATED_PER_POLL));
        let factor = broker_config::effective::broker_value(
            &self.config,
            &self.metadata.image(),
            "default.replication.factor",
        );
        for (name, configs) in survey::configs(source, &due).await {
            let Some(of) = catalog.topics.get(&name) else {
                continue;
            };
            let choice = match configs {
                Ok(configs) => Ok(Choice::of(&configs)),
                Err(error) if survey::is_lasting(&error) => Ok(Choice::unknown()),
                Err(error) => Err(error.to_string()),
            };
            let created = match choice {
                Ok(choice) => {
                    let configs = choice.copied.into_iter().collect();
                    self.create_mirror(session, &name, of, factor.unwrap_or(1), configs)
                        .await
                }
                Err(why) => Err(why),
            };
            match created {
                Ok(()) => memory.refused.remove(&name),
                Err(why) => memory.refused.insert(name, (Instant::now(), why)),
            };
        }
        let refused = memory.refused.iter().map(|(name, (_, why))| {
            blocker(
                Reason::NotCreated,
                name,
                format!("The mirror of '{name}' is not created: {why}."),
            )
        });
        let waiting = (!later.is_empty()).then(|| {
            warning(
                Reason::NotCreated,
                "",
                format!("These mirrors are created next: {}.", listed(&later)),
            )
        });
        refused.chain(waiting).collect()
    }

    pub(super) async fn create_mirror(
        &self,
        session: &Session,
        name: &str,
        of: &SourceTopic,
        replication_factor: i16,
        configs: Vec<(String, String)>,
    ) -> Result<(), String> {
        let mirror = NewMirror {
            link: session.id,
            name: name.to_owned(),
            id: TopicId(Uuid::new_v4()),
            source_topic: of.id,
            assignment: Assignment::Spread {
                partitions: i32::try_from(of.leaders.len()).unwrap_or(i32::MAX),
                replication_factor,
            },
            configs,
        };
        self.submit(link_command(Request::CreateMirror(Box::new(mirror))))
            .await?;
        tracing::info!(link = %session.name, topic = name, "mirror created");
        Ok(())
    }

    /// Also returns the source's retention of each topic.
    pub(super) async fn copy_configs(
        &self,
        source: &Source,
        members: &[Member],
    ) -> (Vec<LinkFinding>, BTreeMap<TopicId, Retention>) {
        let mut described = survey::configs(source, &names(members)).await;
        let (mut choices, mut failures) = (BTreeMap::new(), Vec::new());
        let (mut findings, mut retentions) = (Vec::new(), BTreeMap::new());
        for member in members {
            match described.remove_entry(&*member.name) {
                Some((name, Ok(configs))) => {
                    let choice = Choice::of(&configs);
                    if let Err(why) = self.configure(member, &choice).await {
                        findings.push(warning(
                            Reason::ConfigsNotCopied,
                            &name,
                            format!("The configs of '{name}' are not copied: {why}."),
                        ));
                    }
                    retentions.insert(member.id, retention(&configs));
                    choices.insert(name, choice);
                }
                Some((name, Err(error))) => failures.push((name, error)),
                None => {}
            }
        }
        findings.extend(configs::left_out(&choices));
        findings.extend(configs_failed(failures));
        (findings, retentions)
    }

    async fn configure(&self, member: &Member, choice: &Choice) -> Result<(), String> {
        let (image, resource) = (
            self.metadata.image(),
            ConfigResource::Topic(member.name.clone()),
        );
        let before = image.configs_of(&resource);
        let changes = choice.changes(&before);
        if changes.is_empty() || image.links.mirror(member.id).is_none() {
            return Ok(());
        }
        self.submit(Command::ReviseConfigs {
            resource,
            before,
            changes,
        })
        .await
    }
}

fn not_mirrored(topics: &[String]) -> Option<LinkFinding> {
    (!topics.is_empty()).then(|| {
        let message = format!(
            "The link has finished, so it does not copy {}. To copy them, change the link's spec, or delete the link and create it again.",
            listed(topics)
        );
        warning(Reason::NotMirrored, "", message)
    })
}

impl Reconciler {
    /// The mirrors whose topics are deleted, and findings about those that the source only hides.
    async fn judge_missing(
        &mut self,
        source: &Source,
        missing: Vec<Member>,
    ) -> (Vec<(Member, Stop)>, Vec<LinkFinding>) {
        let before = std::mem::take(&mut self.missing_since);
        let (mut deleted, mut hidden) = (Vec::new(), Vec::new());
        if missing.is_empty() {
            return (deleted, hidden);
        }
        let Ok(absent) = survey::absent(source, &names(&missing)).await else {
            return (deleted, hidden);
        };
        for member in missing {
            if !absent.contains(&*member.name) {
                let message = format!(
                    "The source does not list the topic '{}'. Allow the link's user Describe and Read on it.",
                    member.name
                );
                hidden.push(blocker(Reason::MissingRight, &member.name, message));
                continue;
            }
            let since = before.get(&member.id).copied().unwrap_or_else(Instant::now);
            self.missing_since.insert(member.id, since);
            if since.elapsed() >= DELETED_AFTER {
                let stop = topics::deleted(&member);
                deleted.push((member, stop));
            }
        }
        (deleted, hidden)
    }
}
