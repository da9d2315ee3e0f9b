//! Answers a request for a forced recovery, on a broker that may have no quorum and no image.
//!
//! The broker with the longest metadata log decides, because the plan needs its image.

use std::sync::Arc;
use std::time::Duration;

use api::admin::{RECOVERY_NAME_CHARS_MAX, RecoveryReport, RecoveryRequest, RecoveryState};
use archive::Store;
use broker_peer::{Address, Encode, Json, Mesh, Question, Service};
use broker_raft::{GroupId, Groups, LEADER_LEASE};
use futures::future::BoxFuture;
use machine::metadata::image::{Image, Listener};
use machine::metadata::restarted::Kept;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use crate::backup;
use crate::judge::Statement;
use crate::plan::{self, Order, Survivor, Survivors};
use crate::witness::Witness;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// A leader that has just lost its majority appends until its lease ends. An order holds only for a log that
/// ends where the survey found it.
const LEADER_LEASE_WAIT: Duration = LEADER_LEASE.saturating_mul(3);
/// Each broker may know of brokers that the one before did not.
const FORWARDS_MAX: u8 = 2;

#[derive(Serialize, Deserialize)]
pub(crate) enum Ask {
    /// For that broker. The answer is a [`Statement`].
    Statement(BrokerId),
    /// With the number of forwards so far.
    Recover(RecoveryRequest, u8),
}

impl Question for Ask {
    const SERVICE: Service = Service::Recovery;
    type Codec = Json;
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    #[error(
        "the name must have 1 to {RECOVERY_NAME_CHARS_MAX} letters, digits, dots, dashes or underscores"
    )]
    Name,
    #[error("the cluster id is not that of this cluster; a dry run shows it")]
    ClusterId,
    #[error(
        "a majority of the metadata voters and of each shard still answers, so nothing needs force; for offline partitions see `millrace partition elect --unclean`"
    )]
    MajorityAnswers,
    #[error(
        "no running broker has an intact copy of the metadata; start a broker that has one, or read a data directory with `millrace dump`"
    )]
    NoMetadata,
    /// Trying again may help.
    #[error("{0}")]
    Undecided(String),
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Recoverer {
    cluster_id: Arc<str>,
    mesh: Mesh,
    groups: Groups,
    witness: Arc<Witness>,
    /// The cluster's own.
    store: Option<Store>,
    deciding: Arc<Mutex<()>>,
}

impl Recoverer {
    /// Serves [`Service::Recovery`].
    pub fn start(
        cluster_id: &str,
        mesh: Mesh,
        groups: Groups,
        witness: Arc<Witness>,
        store: Option<Store>,
    ) -> Self {
        witness.attach_groups(groups.clone());
        let this = Self {
            cluster_id: cluster_id.into(),
            mesh,
            groups,
            witness,
            store,
            deciding: Arc::default(),
        };
        let serving = this.clone();
        this.mesh.serve_questions(move |question| {
            let this = serving.clone();
            async move {
                Some(match question {
                    Ask::Statement(peer) => Json::encode(&this.witness.statement_for(peer)),
                    Ask::Recover(request, forwards) => {
                        Json::encode(&this.decide(request, forwards).await)
                    }
                })
            }
        });
        this
    }

    /// Whether this broker's metadata log is damaged or distrusted, so that it waits for the other voters.
    pub fn is_without_vote(&self) -> bool {
        let report = self.groups.report(GroupId::METADATA);
        !self.witness.is_new() && report.is_some_and(|report| !report.remembers)
    }

    /// The name of the latest forced recovery, and those of `brokers` that it has fenced and that have not joined again.
    pub fn awaited(&self, brokers: &[BrokerId]) -> Option<(String, Vec<BrokerId>)> {
        let order = self.witness.order()?;
        let is_among = |list: &[(BrokerId, Uuid)], broker| list.iter().any(|(id, _)| *id == broker);
        let is_awaited = |id: &BrokerId| {
            is_among(&order.lost, *id)
                && !is_among(&order.kept, *id)
                && !is_among(&order.joined, *id)
        };
        let awaited: Vec<_> = brokers.iter().copied().filter(is_awaited).collect();
        (!awaited.is_empty()).then_some((order.name, awaited))
    }

    pub fn recover(
        &self,
        request: RecoveryRequest,
    ) -> BoxFuture<'_, Result<RecoveryReport, Refusal>> {
        Box::pin(async move {
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
            let (name, is_dry) = (&request.name, request.dry_run);
            if name.len() > RECOVERY_NAME_CHARS_MAX
                || !name.chars().all(is_plain)
                || (name.is_empty() && !is_dry)
            {
                return Err(Refusal::Name);
            }
            if request.cluster_id != *self.cluster_id && !(is_dry && request.cluster_id.is_empty())
            {
                return Err(Refusal::ClusterId);
            }
            self.decide(request, 0).await
        })
    }

    async fn decide(
        &self,
        request: RecoveryRequest,
        forwards: u8,
    ) -> Result<RecoveryReport, Refusal> {
        let deciding = self.deciding.lock().await;
        let this = self.mesh.this_broker();
        let (mut survivors, mut latest) = self.survey().await?;
        let mut image = None;
        if forwards > 0 || plan::metadata_source(&survivors) == Some(this) {
            if !request.dry_run {
                sleep(LEADER_LEASE_WAIT).await;
            }
            image = Some(self.reach_registered().await?);
            (survivors, latest) = self.survey().await?;
        }
        let answer = |state, report| RecoveryReport {
            name: request.name.clone(),
            cluster_id: self.cluster_id.to_string(),
            state,
            ..report
        };
        if let Some(order) = latest.as_ref().filter(|order| order.name == request.name) {
            let report = RecoveryReport {
                kept: order.kept.iter().map(|(id, _)| id.0).collect(),
                ..RecoveryReport::default()
            };
            return Ok(answer(RecoveryState::StartedEarlier, report));
        }
        let source = plan::metadata_source(&survivors).ok_or(Refusal::NoMetadata)?;
        if !plan::knows_voters(&survivors) {
            return Err(Refusal::Undecided(format!(
                "broker {source} is still starting; try again"
            )));
        }
        let Some(image) = image else {
            drop(deciding);
            return self.forward(source, request, forwards).await;
        };
        let (order, report) = plan::plan(&image, &survivors).ok_or(Refusal::MajorityAnswers)?;
        // While the metadata have their majority, any member's image will do.
        if source != this && order.cuts_metadata {
            drop(deciding);
            return self.forward(source, request, forwards).await;
        }
        if let Some(id) = request.keep.iter().find(|id| !report.kept.contains(id)) {
            return Err(Refusal::Undecided(format!(
                "broker {id} must be kept, but it does not answer or has no data; start it, or read the plan again"
            )));
        }
        if request.dry_run {
            // The operator asks every broker at once, and a slow store must not make them wait in turn.
            drop(deciding);
            return Ok(self
                .with_backup(&image, answer(RecoveryState::Planned, report))
                .await);
        }
        let order = Order {
            number: latest
                .map_or(0, |latest| latest.number)
                .max(image.recoveries)
                + 1,
            id: Uuid::new_v4(),
            name: request.name.clone(),
            ..order
        };
        let witness = Arc::clone(&self.witness);
        let issued = spawn_blocking(move || witness.issue(&order)).await;
        issued
            .unwrap_or_else(|error| Err(error.into()))
            .map_err(|error| {
                Refusal::Undecided(format!(
                    "broker {this} cannot store the recovery: {error}; check its disk"
                ))
            })?;
        tracing::warn!(
            name = request.name,
            summary = report.summary(),
            "a forced recovery starts"
        );
        drop(deciding);
        Ok(self
            .with_backup(&image, answer(RecoveryState::Started, report))
            .await)
    }

    async fn with_backup(&self, image: &Image, mut report: RecoveryReport) -> RecoveryReport {
        if let Some(store) = &self.store {
            report.backup = backup::compare(store, image, &report).await;
        }
        report
    }

    async fn forward(
        &self,
        to: BrokerId,
        request: RecoveryRequest,
        forwards: u8,
    ) -> Result<RecoveryReport, Refusal> {
        if forwards >= FORWARDS_MAX {
            return Err(Refusal::Undecided(
                "the brokers disagree on the longest metadata log; try again".to_owned(),
            ));
        }
        let answer = self
            .mesh
            .ask(to, &Ask::Recover(request, forwards + 1))
            .await;
        answer.map_err(|error| Refusal::Undecided(format!("{error}; try again")))?
    }

    /// The image of this broker's whole log. It may name brokers that the mesh does not know yet.
    async fn reach_registered(&self) -> Result<Image, Refusal> {
        let groups = self.groups.clone();
        let replayed = spawn_blocking(move || broker_metadata::logged_image(&groups)).await;
        let image = replayed
            .unwrap_or_else(|error| Err(error.into()))
            .map_err(|error| {
                let this = self.mesh.this_broker();
                Refusal::Undecided(format!(
                    "broker {this} cannot read its metadata: {error}; try again"
                ))
            })?;
        for broker in image.brokers.values() {
            for endpoint in broker
                .endpoints
                .iter()
                .filter(|endpoint| endpoint.listener == Listener::Peer)
            {
                let (host, port) = (endpoint.host.clone(), endpoint.port);
                self.mesh.reach(broker.id, Address { host, port });
            }
        }
        let _unresolved = timeout(ANSWER_TIMEOUT, self.mesh.await_attempts()).await;
        Ok(image)
    }

    /// Every running broker, and the latest order that any of them has.
    async fn survey(&self) -> Result<(Survivors, Option<Order>), Refusal> {
        let question = Ask::Statement(self.mesh.this_broker());
        let (statements, mut reports) = tokio::join!(
            self.mesh.ask_all::<_, Statement>(&question, ANSWER_TIMEOUT),
            self.groups.survey(ANSWER_TIMEOUT)
        );
        let orders = statements
            .iter()
            .filter_map(|(_, statement)| statement.order.clone());
        let latest = orders.max_by_key(|order| order.number);
        let mut survivors = Survivors::new();
        for (id, statement) in statements {
            if let Some(at) = reports.iter().position(|(of, _)| *of == id) {
                let survivor = Survivor {
                    incarnation: statement.history.incarnation,
                    is_empty: statement.is_new && !statement.history.is_cut,
                    kept: statement.kept.unwrap_or(Kept::All),
                    is_restarted: statement.kept.is_some(),
                    groups: reports.swap_remove(at).1,
                };
                survivors.insert(id, survivor);
            }
        }
        // A running broker must not be fenced because it was slow.
        let alive = self.mesh.alive().borrow().clone();
        match alive
            .peers
            .iter()
            .find(|(id, is_alive)| **is_alive && !survivors.contains_key(id))
        {
            Some((id, _)) => Err(Refusal::Undecided(format!(
                "broker {id} runs and has not reported its data; try again, or upgrade it if it runs release 0.2.0 or older"
            ))),
            None => Ok((survivors, latest)),
        }
    }
}
