//! A standby: a restore of the cluster that moves from point to point until it is told to start.
//!
//! ```text
//! blank -> Follow -> (Aim -> Commit)... -> Order -> Seal -> Begin, Stage... -> Open
//! handed over -> FailBack -> (Aim -> Commit)...
//! ```
//!
//! A step is committed when each of its members has it on its disk. So the applied step can be started without the store.

use std::sync::Arc;

use model::BrokerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::super::archive::Archive;
use super::super::command::{Command, Refusal};
use super::super::image::Image;
use super::super::rebalance::Rebalance;
use super::super::security;
use super::cluster::{self, Attempt, outdated};
use super::{Restore, Source, handover};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standby {
    pub primary: Primary,
    /// The `millrace.restore` settings that ask for the standby, as text.
    pub keys: String,
    /// The brokers that get the data. Neighbours are in different racks.
    pub ring: Vec<BrokerId>,
    /// The cluster has served before, so the disks may have its old logs.
    pub was_primary: bool,
    pub applied: Option<Step>,
    /// The step that the brokers fetch.
    pub next: Option<Step>,
    pub order: Option<Order>,
    /// The brokers with which the cluster starts at the applied step. The first one stages the image.
    pub starting: Option<Vec<BrokerId>>,
}

/// The cluster that a standby follows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Primary {
    /// Drawn when the following begins. Logs of another lineage are never continued.
    pub lineage: Uuid,
    /// The store's URL and endpoint.
    pub store: String,
    /// The timeline that the settings name.
    pub named: Option<Uuid>,
    /// The timeline of the first step.
    pub timeline: Uuid,
    /// The incarnation in the primary's [`Image::origin`]. Its later timelines have the same.
    pub origin: Option<Uuid>,
}

/// One point, and the brokers that hold its logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    pub id: Uuid,
    pub source: Source,
    pub ring: Vec<BrokerId>,
    /// Nothing waits for these brokers, and others hold the logs that only they would have.
    pub absent: Vec<BrokerId>,
    /// The primary had handed over at the point. It is set by the commit.
    pub is_final: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub start: Start,
    pub at_ms: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Start {
    /// Only at a final point.
    Promote,
    FailOver,
}

/// The record of a cluster that was a standby.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeOver {
    pub order: Order,
    /// The cluster started at a final point, so it lacks nothing.
    pub is_lossless: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// Refused unless the cluster is blank. A standby of the same lineage keeps its steps.
    Follow(Box<Following>),
    /// Removes all objects of a cluster that has served, and makes it a standby. Without `discards` it needs a final point.
    FailBack {
        following: Box<Following>,
        discards: bool,
    },
    /// Replaces the next step, and ends an attempt to start.
    Aim(Box<Step>),
    Commit {
        step: Uuid,
        is_final: bool,
    },
    /// A fail-over replaces the order to promote. Nothing replaces a fail-over.
    Order(Start),
    /// Takes back an order to promote.
    Withdraw,
    /// Drops the next step, and chooses the brokers that start.
    Seal {
        step: Uuid,
        brokers: Vec<BrokerId>,
    },
    /// As [`cluster::Request::Begin`], for the sealed step.
    Begin(Box<Attempt>),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Following {
    pub primary: Primary,
    pub keys: String,
    pub ring: Vec<BrokerId>,
}

impl From<Request> for Command {
    fn from(request: Request) -> Self {
        Self::Restore(super::Request::Standby(request))
    }
}

impl Step {
    pub fn members(&self) -> impl Iterator<Item = BrokerId> {
        let ring = self.ring.iter().copied();
        ring.filter(|id| !self.absent.contains(id))
    }
}

impl Standby {
    pub fn new(following: Following) -> Self {
        Self {
            primary: following.primary,
            keys: following.keys,
            ring: following.ring,
            was_primary: false,
            applied: None,
            next: None,
            order: None,
            starting: None,
        }
    }

    /// The step that a broker should fetch.
    pub fn newest(&self) -> Option<&Step> {
        self.next.as_ref().or(self.applied.as_ref())
    }

    pub fn start(&self) -> Option<Start> {
        self.order.map(|order| order.start)
    }

    pub(super) fn take_over(&self) -> Option<TakeOver> {
        Some(TakeOver {
            order: self.order?,
            is_lossless: self.applied.as_ref()?.is_final && self.start() == Some(Start::Promote),
        })
    }
}

/// Keeps a standby blank. The parts of a former primary still send commands while they stop.
pub(in crate::metadata) fn admit(image: &Image, command: &Command) -> Result<(), Refusal> {
    let is_about_brokers = || {
        matches!(
            command,
            Command::RegisterBroker { .. }
                | Command::FenceBroker { .. }
                | Command::DrainBroker { .. }
                | Command::CancelDrain { .. }
                | Command::UnregisterBroker { .. }
                | Command::AdoptUncleanDefault { .. }
                | Command::AdoptInSyncDefault { .. }
                | Command::FinalizeLevel { .. }
                | Command::ReleaseRestartPermit { .. }
                | Command::Recovery(_)
                | Command::Security(security::Request::Advertise { .. })
                | Command::Restore(super::Request::Cluster(_) | super::Request::Standby(_))
        )
    };
    match image.restore.standby.is_none() || is_about_brokers() {
        true => Ok(()),
        false => Err(Refusal::InUse("the cluster is a standby".to_owned())),
    }
}

pub(super) fn carry_out(image: &mut Image, request: Request, now_ms: i64) -> Result<(), Refusal> {
    match request {
        Request::Follow(following) => follow(image, *following),
        Request::FailBack {
            following,
            discards,
        } => fail_back(image, *following, discards),
        Request::Aim(step) => {
            current(image)?.next = Some(*step);
            unseal(&mut image.restore);
            Ok(())
        }
        Request::Commit { step, is_final } => {
            let standby = current(image)?;
            let next = standby.next.take_if(|next| next.id == step);
            let next = next.ok_or_else(outdated)?;
            standby.applied = Some(Step { is_final, ..next });
            Ok(())
        }
        Request::Order(start) => order(current(image)?, start, now_ms),
        Request::Withdraw => {
            let standby = current(image)?;
            let order = standby.order.take_if(|of| of.start == Start::Promote);
            order.ok_or_else(outdated)?;
            unseal(&mut image.restore);
            Ok(())
        }
        Request::Seal { step, brokers } => seal(image, step, brokers),
        Request::Begin(attempt) => {
            let standby = current(image)?;
            let source = standby.applied.as_ref().map(|step| &step.source);
            let is_sealed = standby.starting.as_ref() == Some(&attempt.brokers);
            if !is_sealed || source != Some(&attempt.source) {
                return Err(outdated());
            }
            cluster::begin(image, attempt)
        }
    }
}

fn follow(image: &mut Image, following: Following) -> Result<(), Refusal> {
    cluster::check_blank(image)?;
    let mut standby = Standby::new(following);
    if let Some(before) = image.restore.standby.as_deref() {
        standby.was_primary = before.was_primary;
        if before.primary == standby.primary {
            (standby.applied, standby.order) = (before.applied.clone(), before.order);
        }
    }
    image.restore.standby = Some(Arc::new(standby));
    unseal(&mut image.restore);
    Ok(())
}

fn fail_back(image: &mut Image, following: Following, discards: bool) -> Result<(), Refusal> {
    cluster::check_open(image)?;
    let phase = image.restore.handover.map(|handover| handover.phase);
    if !discards && !matches!(phase, Some(handover::Phase::Final(_))) {
        let reason = "the cluster has data that no point has; run `millrace restore hand-over`";
        return Err(Refusal::InUse(reason.to_owned()));
    }
    *image = image.with_content_of(Image::genesis());
    (image.archive, image.rebalance) = (Archive::default(), Rebalance::default());
    let standby = Standby {
        was_primary: true,
        ..Standby::new(following)
    };
    image.restore = Restore {
        standby: Some(Arc::new(standby)),
        ..Restore::default()
    };
    for (id, mut broker) in image.brokers.clone() {
        Arc::make_mut(&mut broker).fenced = true;
        image.brokers.insert(id, broker);
    }
    Ok(())
}

fn order(standby: &mut Standby, start: Start, at_ms: i64) -> Result<(), Refusal> {
    if [Some(start), Some(Start::FailOver)].contains(&standby.start()) {
        return Ok(());
    }
    if start == Start::Promote && !standby.applied.as_ref().is_some_and(|of| of.is_final) {
        return Err(not_final());
    }
    standby.order = Some(Order { start, at_ms });
    Ok(())
}

fn seal(image: &mut Image, step: Uuid, brokers: Vec<BrokerId>) -> Result<(), Refusal> {
    let standby = current(image)?;
    let applied = standby.applied.as_ref().filter(|of| of.id == step);
    let (applied, start) = applied.zip(standby.start()).ok_or_else(outdated)?;
    let is_member = |id: &BrokerId| applied.members().any(|member| member == *id);
    if brokers.is_empty() || !brokers.iter().all(is_member) {
        return Err(outdated());
    }
    if start == Start::Promote && !applied.is_final {
        return Err(not_final());
    }
    unseal(&mut image.restore);
    let standby = current(image)?;
    (standby.next, standby.starting) = (None, Some(brokers));
    Ok(())
}

fn unseal(restore: &mut Restore) {
    if let Some(standby) = &mut restore.standby {
        Arc::make_mut(standby).starting = None;
    }
    restore.cluster = None;
    restore.staged.clear();
}

fn current(image: &mut Image) -> Result<&mut Standby, Refusal> {
    let standby = image.restore.standby.as_mut().map(Arc::make_mut);
    standby.ok_or_else(|| Refusal::InUse("the cluster is no standby".to_owned()))
}

fn not_final() -> Refusal {
    Refusal::InUse(
        "the standby has no final point; run `millrace restore hand-over` on the primary, or `millrace restore fail-over` here if the primary is lost".to_owned(),
    )
}
