//! The metadata group on this broker: hands out the image, takes commands from anywhere, keeps the
//! registration of brokers in step with the failure detector.
//!
//! Decides nothing itself: that is [`machine::metadata`].
//!
//! ```text
//! any broker: submit => leader: propose => raft => every broker: apply -> watch<Image>
//! ```
#![deny(unsafe_code)]

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use broker_config::Voter;
use broker_peer::{Mesh, Service};
use broker_raft::{Bootstrap, Group, GroupId, Groups, Members, ProposeError, is_damage};
use broker_runtime::background::Background;
use broker_runtime::clock::wall_ms;
use broker_runtime::cut::Barrier;
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::command::{Command, Refusal, Reply};
use machine::metadata::image::{ConfigResource, Image};
use machine::metadata::submission::Submission;
use machine::metadata::topology::awaits_brokers;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use forwarding::{Answer, Forwarded};
use quorum::{Question, Quorum, Told};
use replica::Replica;
use submissions::Submissions;
use unclean::UncleanElections;

mod applied;
mod config;
mod contact;
mod door;
mod elections;
mod followers;
mod forwarding;
mod growth;
mod leadership;
mod lease;
mod liveness;
mod lives;
mod neighbours;
mod outage;
mod producer_ids;
mod quorum;
mod registration;
mod replica;
mod rights;
pub mod seal;
mod shards;
mod stopping;
mod submissions;
mod term;
mod unclean;
mod voters;

pub use config::Config;
pub use contact::Contact;
pub use door::{Door, Visit};
pub use elections::LogEnds;
pub use growth::Growth;
pub use leadership::Leadership;
pub use lease::Freshness;
pub use outage::Outage;
pub use producer_ids::ProducerIds;
pub use quorum::{Member, QuorumStatus};
pub use registration::{Registration, Superseded};
pub use replica::{ImageRebuild, logged_image, stored_image};
pub use rights::{Judge, MandateGuard};
pub use term::TermEnd;
pub use voters::directory_text;
pub use voters::{VoterChange, VoterKey, VoterRefusal};

/// How long a command is offered before the quorum counts as unavailable.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause before the next offer when nobody leads or a leader has just gone.
const OFFER_AGAIN: Duration = Duration::from_millis(20);

/// How long the first quorum queue waits for the brokers of a cluster that is starting.
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(10);

/// No majority took the command in time: it may still be carried out later. Or it is too large for a
/// log of this configuration, or too few brokers have registered for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the metadata quorum is not available")]
pub struct Unavailable;

/// Handle to the metadata of the cluster. Cheap to clone.
#[derive(Clone)]
pub struct Handle(Arc<Inner>);

impl std::fmt::Debug for Handle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Handle").field(&self.0.this).finish()
    }
}

/// Who may carry a command into the log.
enum Through {
    Leader,
    This,
}

struct Inner {
    this: BrokerId,
    image: watch::Sender<Arc<Image>>,
    /// See [`Handle::watch_rights`].
    rights: watch::Sender<()>,
    judge: std::sync::OnceLock<Box<dyn Judge>>,
    keeper: Keeper,
    submissions: Submissions,
    /// See [`Handle::leadership`].
    asked: leadership::Asked,
    unclean: UncleanElections,
    validator: std::sync::OnceLock<Validator>,
    barrier: Barrier,
    background: Background,
    door: Door,
    at_cut: replica::AtCut,
}

/// A check of a command that needs the broker's config, or is too costly for every member's state machine.
pub type Validator = Box<dyn Fn(&Image, &Command) -> Result<(), Refusal> + Send + Sync>;

enum Keeper {
    /// This process alone; the lock makes one command at a time.
    Memory(Mutex<()>),
    Group {
        group: Box<Group>,
        mesh: Mesh,
        quorum: Box<Quorum>,
        /// See [`contact::watch_leader`].
        uninformed: watch::Receiver<bool>,
        /// Index of the last image for which [`Handle::await_others`] has returned.
        awaited: AtomicU64,
        /// Index of the last image that [`Handle::confirm_image`] has confirmed.
        confirmed: AtomicU64,
        applied: Arc<applied::Server>,
        lease: watch::Receiver<lease::Lease>,
        life: lives::Life,
    },
}

impl Handle {
    /// Metadata that lives in this process only: commands are applied at once. For tests of what
    /// stands on the metadata.
    pub fn in_memory(this: BrokerId, image: Image) -> Self {
        Self(Arc::new(Inner {
            this,
            image: watch::channel(Arc::new(image)).0,
            rights: watch::Sender::default(),
            judge: std::sync::OnceLock::new(),
            keeper: Keeper::Memory(Mutex::new(())),
            submissions: Submissions::new(this),
            asked: leadership::Asked::default(),
            unclean: UncleanElections::default(),
            validator: std::sync::OnceLock::new(),
            barrier: Barrier::default(),
            background: Background::default(),
            door: Door::default(),
            at_cut: replica::AtCut::default(),
        }))
    }

    /// Joins the metadata group: as a voter if this broker is one, else following its log. Serves
    /// [`Service::Metadata`], and keeps the mesh's peers in step with the image.
    pub async fn start(
        groups: &Groups,
        mesh: Mesh,
        voters: &[Voter],
        config: Config,
    ) -> io::Result<Self> {
        let ids: Vec<_> = voters.iter().map(|voter| voter.id).collect();
        let Some(preferred) = ids.iter().min().copied() else {
            return Err(io::Error::other("the metadata group has no voters"));
        };
        let (image, _) = watch::channel(Arc::new(Image::genesis()));
        let listed = config.brokers.iter().map(|broker| broker.id);
        let bootstrap = Bootstrap {
            brokers: listed.chain(ids.iter().copied()).collect(),
            listen: config.discovery,
        };
        let members = Members {
            voters: ids.clone(),
            preferred,
            // Only the metadata could tell, and they are what would be lost.
            original: false,
            joining: false,
        };
        let unclean = UncleanElections::default();
        let at_cut = replica::AtCut::default();
        let rights = watch::Sender::default();
        let group = loop {
            let replica = Replica::new(image.clone(), unclean.clone())
                .noting_cuts(at_cut.clone())
                .signalling_rights(rights.clone());
            match groups
                .start_metadata_group(members.clone(), bootstrap.clone(), replica)
                .await
            {
                Err(error) if is_damage(&error) => {
                    tracing::error!(%error, "the metadata snapshot is damaged; check the disk");
                    groups
                        .discard_damaged(GroupId::METADATA, &|| ids.clone(), None)
                        .await?;
                    image.send_replace(Arc::new(Image::genesis()));
                }
                started => break started?,
            }
        };
        let quorum = Quorum::new(group.clone(), mesh.clone(), image.subscribe());
        let (drifting, uninformed) = watch::channel(false);
        tokio::spawn(contact::watch_leader(
            mesh.this_broker(),
            group.leader(),
            mesh.alive(),
            drifting,
        ));
        let applied = Arc::new(applied::Server::new(image.subscribe(), group.has_log()));
        let (renewed, lease) = watch::channel(lease::Lease::default());
        let images = image.subscribe();
        let voters_seen = lease::Voters {
            mesh: mesh.clone(),
            ids: group.voters(),
            has_log: group.has_log(),
        };
        tokio::spawn(lease::keep(voters_seen, images, renewed));
        let configured = Arc::new(neighbours::Configured {
            voters: voters.to_vec(),
            listed: config.brokers.clone(),
        });
        let handle = Self(Arc::new(Inner {
            validator: std::sync::OnceLock::new(),
            barrier: groups.barrier().clone(),
            background: Background::default(),
            door: Door::default(),
            at_cut,
            this: mesh.this_broker(),
            image,
            rights,
            judge: std::sync::OnceLock::new(),
            keeper: Keeper::Group {
                group: Box::new(group.clone()),
                mesh: mesh.clone(),
                quorum: Box::new(quorum.clone()),
                uninformed,
                awaited: AtomicU64::new(0),
                confirmed: AtomicU64::new(0),
                applied: applied.clone(),
                lease,
                life: lives::Life::default(),
            },
            submissions: Submissions::new(mesh.this_broker()),
            asked: leadership::Asked::default(),
            unclean,
        }));
        let forwarded = Forwarded::new(group.clone(), mesh.alive());
        mesh.serve(Service::Metadata, Arc::new(forwarded));
        mesh.serve(Service::Quorum, Arc::new(quorum.clone()));
        mesh.serve(Service::Applied, applied);
        let fencer = lives::Fencer {
            metadata: handle.clone(),
            group: group.clone(),
            mesh: mesh.clone(),
            configured: configured.clone(),
        };
        lives::serve(fencer.clone(), &mesh);
        tokio::spawn(quorum.watch());
        tokio::spawn(elections::supervise(handle.clone(), mesh.clone()));
        tokio::spawn(shards::supervise(handle.clone(), groups.clone()));
        tokio::spawn(neighbours::follow(handle.watch(), configured, mesh.clone()));
        tokio::spawn(growth::supervise(
            handle.clone(),
            group.clone(),
            mesh.clone(),
            config.growth,
        ));
        tokio::spawn(liveness::supervise(
            handle.clone(),
            group,
            mesh.clone(),
            fencer,
            config,
        ));
        Ok(handle)
    }

    /// The newest image applied here.
    pub fn image(&self) -> Arc<Image> {
        self.0.image.borrow().clone()
    }

    /// Follows the image. Intermediate ones may be skipped.
    pub fn watch(&self) -> watch::Receiver<Arc<Image>> {
        self.0.image.subscribe()
    }

    /// Has the cluster carry out `command`, from any broker. On return its effect is in
    /// [`Handle::image`] here. A refusal is a [`Reply`].
    ///
    /// A command whose leader is lost on the way is offered again, under its number: it is carried out
    /// once at most.
    pub fn submit(&self, command: Command) -> BoxFuture<'_, Result<Reply, Unavailable>> {
        Box::pin(self.settle(command, Through::Leader))
    }

    /// As [`Self::submit`], but only while this broker leads the group. What a leader decides from what it
    /// sees of the others is void once it is deposed: one that stood still sees all others silent, and its
    /// successor must not carry that out.
    ///
    /// # Errors
    /// [`Unavailable`] when this broker does not lead, or ceases to before the command is applied.
    pub fn submit_as_leader(&self, command: Command) -> BoxFuture<'_, Result<Reply, Unavailable>> {
        Box::pin(self.settle(command, Through::This))
    }

    /// From now on, this broker submits only commands that pass `validator`.
    pub fn validate_commands(&self, validator: Validator) {
        self.0.validator.get_or_init(|| validator);
    }

    /// Waits until [`Handle::image`] has all that the cluster had carried out when this was called.
    pub async fn catch_up(&self) -> Result<(), Unavailable> {
        // Changes nothing, and is carried out behind all that.
        let nothing = Command::AlterConfigs {
            resource: ConfigResource::BrokerDefault,
            changes: Vec::new(),
        };
        self.submit(nothing).await.map(drop)
    }

    async fn settle(&self, command: Command, through: Through) -> Result<Reply, Unavailable> {
        let validated = |validator: &Validator| validator(&self.image(), &command);
        let admitted = self.0.image.borrow().admits(&command);
        if let Err(refusal) =
            admitted.and_then(|()| self.0.validator.get().map_or(Ok(()), validated))
        {
            return Ok(Reply::Refused(refusal));
        }
        let deadline = Instant::now() + SUBMIT_TIMEOUT;
        self.await_brokers(&command).await?;
        let (index, reply) = match &self.0.keeper {
            Keeper::Memory(one) => {
                let _one = one.lock();
                let mut image = Image::clone(&self.0.image.borrow());
                let index = image.index + 1;
                let reply = image.apply(command, wall_ms(), index);
                rights::publish(&self.0.image, &self.0.rights, image);
                return Ok(reply);
            }
            Keeper::Group { group, .. } => {
                let open = timeout_at(deadline, self.0.submissions.begin())
                    .await
                    .map_err(|_| Unavailable)?;
                let id = open.id;
                let submission = replica::encode(&Submission { id, command });
                if let Err(error) = replica::decode(&submission) {
                    // Every broker would stop at it, and again whenever it starts.
                    let why = format!("the metadata cannot keep this: {error}");
                    return Ok(Reply::Refused(Refusal::InvalidArgument(why)));
                }
                if let Err(error) = group.check_size(&submission) {
                    tracing::warn!(%error, "metadata command refused");
                    return Err(Unavailable);
                }
                let offered = async {
                    match through {
                        Through::Leader => Ok(self.offer(submission).await),
                        Through::This => self.offer_here(group, submission).await,
                    }
                };
                timeout_at(deadline, offered)
                    .await
                    .map_err(|_| Unavailable)??
            }
        };
        let mut image = self.watch();
        timeout_at(deadline, image.wait_for(|image| image.index >= index))
            .await
            .map_err(|_| Unavailable)?
            .map_err(|_| Unavailable)?;
        Ok(reply)
    }

    /// Waits until so many brokers have registered that `command` can choose among them.
    async fn await_brokers(&self, command: &Command) -> Result<(), Unavailable> {
        let expected = self.voters().len();
        let mut images = self.watch();
        let enough = images.wait_for(|image| !awaits_brokers(image, command, expected));
        match timeout(REGISTRATION_TIMEOUT, enough).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => {
                tracing::warn!(
                    expected,
                    "too few brokers have registered to carry a quorum queue, or what an exchange remembers"
                );
                Err(Unavailable)
            }
        }
    }

    /// Offers a submission to whoever leads until it is answered; the index at which the answer holds,
    /// and the answer.
    async fn offer(&self, submission: Bytes) -> (u64, Reply) {
        let mut attempt = 0;
        loop {
            if let Some(reply) = self.offer_once(submission.clone(), attempt).await
                && let Some(answer) = replica::decode_reply(&reply)
            {
                return answer;
            }
            attempt += 1;
            sleep(OFFER_AGAIN).await;
        }
    }

    async fn offer_here(
        &self,
        group: &Group,
        submission: Bytes,
    ) -> Result<(u64, Reply), Unavailable> {
        match forwarding::propose(group, submission).await {
            Answer::Applied(reply) => replica::decode_reply(&reply).ok_or(Unavailable),
            Answer::Elsewhere | Answer::Unknown => Err(Unavailable),
        }
    }

    async fn offer_once(&self, submission: Bytes, attempt: usize) -> Option<Bytes> {
        let Keeper::Group { group, mesh, .. } = &self.0.keeper else {
            return None;
        };
        let leader = *group.leader().borrow();
        // A broker that follows nobody yet asks the voters in turn.
        let target = match leader {
            Some(leader) => leader,
            None => {
                let voters = self.voters();
                *voters.get(attempt % voters.len().max(1))?
            }
        };
        let reply = if target == self.0.this {
            forwarding::propose(group, submission).await
        } else {
            forwarding::forward(mesh, group.leader(), target, submission).await?
        };
        match reply {
            Answer::Applied(reply) => Some(reply),
            Answer::Elsewhere | Answer::Unknown => None,
        }
    }

    /// Follows who leads the group.
    pub fn controllers(&self) -> watch::Receiver<Option<BrokerId>> {
        match &self.0.keeper {
            Keeper::Memory(_) => watch::channel(Some(self.0.this)).1,
            Keeper::Group { group, .. } => group.leader(),
        }
    }

    /// Who leads the group: Kafka's controller.
    pub fn controller(&self) -> Option<BrokerId> {
        match &self.0.keeper {
            Keeper::Memory(_) => Some(self.0.this),
            Keeper::Group { group, .. } => *group.leader().borrow(),
        }
    }

    /// When the latest unclean election in this broker's metadata log happened, in milliseconds since 1970.
    pub fn unclean_election_ms(&self) -> Option<i64> {
        self.0.unclean.latest_ms()
    }

    /// The time that a command would carry if this broker proposed it now. It never goes back along the log.
    pub fn now_ms(&self) -> i64 {
        match &self.0.keeper {
            Keeper::Memory(_) => wall_ms(),
            Keeper::Group { group, .. } => group.now_ms(),
        }
    }

    /// The image at that cut, if this broker was the controller. It is certain only if `Groups::note` has an end for the cut.
    pub fn image_at(&self, cut: u64) -> Option<Arc<Image>> {
        let (noted, image) = self.0.at_cut.lock().clone()?;
        (noted == cut).then_some(image)
    }

    /// The barrier that all logs of this broker pass.
    pub fn barrier(&self) -> &Barrier {
        &self.0.barrier
    }

    /// The budget that all background work of this broker shares.
    pub fn background(&self) -> &Background {
        &self.0.background
    }

    /// Admits and counts this broker's clients. A handover closes it.
    pub fn door(&self) -> &Door {
        &self.0.door
    }

    pub fn this_broker(&self) -> BrokerId {
        self.0.this
    }

    /// What this broker hears of those who could tell it news.
    pub fn contact(&self) -> Contact {
        match &self.0.keeper {
            Keeper::Memory(_) => Contact::alone(self.0.this),
            Keeper::Group {
                group,
                mesh,
                uninformed,
                lease,
                ..
            } => Contact::new(
                self.0.this,
                group.voters(),
                mesh.alive(),
                uninformed.clone(),
                lease.clone(),
            ),
        }
    }

    /// Who votes: as configured until the group tells.
    pub fn voters(&self) -> Vec<BrokerId> {
        match &self.0.keeper {
            Keeper::Memory(_) => vec![self.0.this],
            Keeper::Group { group, .. } => group.voters().borrow().clone(),
        }
    }

    /// State of the quorum, as its leader sees it.
    ///
    /// # Errors
    /// [`Unavailable`] when nobody is found in time who leads.
    pub fn quorum(&self) -> BoxFuture<'_, Result<QuorumStatus, Unavailable>> {
        Box::pin(async move {
            match &self.0.keeper {
                Keeper::Memory(_) => {
                    let log_end = self.image().index + 1;
                    let now_ms = wall_ms();
                    Ok(QuorumStatus {
                        leader: Some(self.0.this),
                        term: 1,
                        high_watermark: log_end,
                        voters: vec![Member {
                            id: self.0.this,
                            log_end: Some(log_end),
                            heard_ms: Some(now_ms),
                            caught_up_ms: Some(now_ms),
                        }],
                        observers: Vec::new(),
                    })
                }
                Keeper::Group { quorum, .. } => match quorum.ask(Question::Describe).await? {
                    Told::Status(status) => Ok(status),
                    Told::Elsewhere | Told::Changed(_) => Err(Unavailable),
                },
            }
        })
    }

    /// Has the leader change the voters.
    ///
    /// # Errors
    /// [`Unavailable`] when nobody is found in time who leads; the change may be carried out later.
    pub fn change_voters(
        &self,
        change: VoterChange,
    ) -> BoxFuture<'_, Result<Result<(), VoterRefusal>, Unavailable>> {
        Box::pin(async move {
            match &self.0.keeper {
                Keeper::Memory(_) => Err(Unavailable),
                Keeper::Group { quorum, .. } => match quorum.ask(Question::Change(change)).await? {
                    Told::Changed(done) => Ok(done),
                    Told::Elsewhere | Told::Status(_) => Err(Unavailable),
                },
            }
        })
    }
}

impl From<ProposeError> for Answer {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NotLeader { .. }
            | ProposeError::Overloaded
            | ProposeError::NoRoom
            | ProposeError::TooLarge { .. } => Self::Elsewhere,
            ProposeError::Unknown | ProposeError::Stopped => Self::Unknown,
        }
    }
}
