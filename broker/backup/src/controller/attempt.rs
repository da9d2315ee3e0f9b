//! The controller's calls to the brokers for one cut.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use model::BrokerId;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::Controller;
use super::draft::Cut;
use crate::clock;
use crate::protocol::{Noted, Outcome, Progress, Question, Uploaded};
use crate::source::{Task, groups};

const CALL_TIMEOUT: Duration = Duration::from_secs(10);
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(60);
const END_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Attempt<'a> {
    controller: &'a Controller,
    id: Uuid,
    /// The brokers that were asked to close.
    brokers: Vec<BrokerId>,
    was_late: bool,
    problem: Option<String>,
    outcomes: BTreeMap<BrokerId, Outcome>,
}

impl<'a> Attempt<'a> {
    pub(super) fn new(controller: &'a Controller) -> Self {
        let backups = &controller.backups;
        let (this, alive) = (backups.metadata.this_broker(), backups.mesh.alive());
        let is_alive = |id: &BrokerId| *id == this || alive.borrow().is_alive(*id);
        let image = backups.metadata.image();
        let unfenced = image
            .brokers
            .values()
            .filter(|of| !of.fenced || of.id == this);
        Self {
            controller,
            id: Uuid::new_v4(),
            brokers: unfenced.map(|broker| broker.id).filter(is_alive).collect(),
            was_late: false,
            problem: None,
            outcomes: BTreeMap::new(),
        }
    }

    /// Whether a live broker has missed the cut.
    pub(super) fn was_late(&self) -> bool {
        self.was_late
    }

    /// The positions of the brokers whose barriers were all closed at one instant. `None` without the metadata's.
    pub(super) async fn cut(&mut self, hold: Duration) -> Option<Cut> {
        let (attempt, metadata) = (self.id, &self.controller.backups.metadata);
        let close = Question::Close {
            attempt,
            store: self.controller.store.identity().to_owned(),
            hold,
        };
        // The other half is for the opening.
        let closed: BTreeMap<_, Result<(), String>> =
            self.ask(&self.brokers, &close, hold / 2).await;
        let (metadata_ms, number) = (metadata.now_ms(), metadata.barrier().cut());
        let time_ms = clock::real_ms(metadata_ms);
        let open = Question::Open { attempt };
        let opened: BTreeMap<_, bool> = self.ask(&self.brokers, &open, END_TIMEOUT).await;
        let mut held = Vec::new();
        for id in &self.brokers {
            match (closed.get(id), opened.get(id)) {
                (Some(Ok(())), Some(true)) => held.push(*id),
                (Some(Err(refusal)), _) => self.problem = Some(refusal.clone()),
                (None, None) => {
                    self.problem = Some(format!(
                        "broker {id} takes no part in the backup; check that it runs with the same settings"
                    ));
                }
                _ => {
                    self.was_late = true;
                    self.problem = Some(format!(
                        "broker {id} does not answer within the hold of {} ms; give the brokers more CPU, or raise millrace.backup.hold.ms",
                        hold.as_millis()
                    ));
                }
            }
        }
        if !held.contains(&metadata.this_broker()) {
            return None;
        }
        let note = Question::Note { attempt };
        let noted: BTreeMap<_, Noted> = self.ask(&held, &note, CALL_TIMEOUT).await;
        // A later cut on this broker would have ended the attempt, and the note would have no answer.
        noted.get(&metadata.this_broker())?;
        Some(Cut {
            time_ms,
            metadata_ms,
            image: groups::image_at(metadata, number)?,
            noted,
        })
    }

    /// The results of the brokers that have succeeded.
    pub(super) async fn upload(
        &mut self,
        timeline: Uuid,
        now_ms: i64,
        tasks: BTreeMap<BrokerId, Vec<Task>>,
    ) -> Vec<Uploaded> {
        let attempt = self.id;
        let uploading = tasks.into_iter().map(|(broker, tasks)| {
            let upload = Question::Upload {
                attempt,
                timeline,
                now_ms,
                tasks,
            };
            self.upload_on(broker, upload)
        });
        let mut results = Vec::new();
        let ended = tokio::select! {
            ended = join_all(uploading) => ended,
            never = self.keep_alive() => match never {},
        };
        for result in ended {
            match result {
                Ok(mut uploaded) => {
                    self.problem = uploaded.problem.take().or_else(|| self.problem.take());
                    results.push(uploaded);
                }
                Err(problem) => self.problem = Some(problem),
            }
        }
        results
    }

    /// A broker that has finished would otherwise end the attempt while another one uploads.
    async fn keep_alive(&self) -> std::convert::Infallible {
        let poll = Question::Poll { attempt: self.id };
        loop {
            tokio::time::sleep(KEEP_ALIVE_INTERVAL).await;
            self.ask::<Progress>(&self.brokers, &poll, CALL_TIMEOUT)
                .await;
        }
    }

    async fn upload_on(
        &self,
        broker: BrokerId,
        mut question: Question,
    ) -> Result<Uploaded, String> {
        let backups = &self.controller.backups;
        loop {
            match backups
                .mesh
                .ask_within(broker, &question, CALL_TIMEOUT)
                .await
            {
                Ok(Progress::Done(uploaded)) => return Ok(uploaded),
                Ok(Progress::Failed(why)) => return Err(why),
                Ok(Progress::Running(None)) => {}
                Ok(Progress::Running(retried)) => backups.observed.set_problem(retried),
                Err(unanswered) => return Err(format!("an upload has ended early: {unanswered}")),
            }
            question = Question::Poll { attempt: self.id };
        }
    }

    pub(super) fn set_outcomes(&mut self, outcomes: BTreeMap<BrokerId, Outcome>) {
        self.outcomes = outcomes;
    }

    /// Tells the brokers the result, and returns the attempt's problem.
    pub(super) async fn end(mut self) -> Option<String> {
        let (attempt, mesh) = (self.id, &self.controller.backups.mesh);
        let ending = self.brokers.iter().map(|&broker| {
            let outcome = self.outcomes.remove(&broker);
            async move {
                let end = Question::End { attempt, outcome };
                // The next attempt tells a silent broker again.
                let _silent = mesh.ask_within::<_, bool>(broker, &end, END_TIMEOUT).await;
            }
        });
        join_all(ending).await;
        self.problem
    }

    async fn ask<A: DeserializeOwned>(
        &self,
        brokers: &[BrokerId],
        question: &Question,
        within: Duration,
    ) -> BTreeMap<BrokerId, A> {
        let mesh = &self.controller.backups.mesh;
        let asking = brokers.iter().map(|&id| async move {
            let answer = mesh.ask_within(id, question, within).await;
            Some((id, answer.ok()?))
        });
        join_all(asking).await.into_iter().flatten().collect()
    }
}
