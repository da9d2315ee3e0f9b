//! The sending side of Raft's talk: openraft's requests as calls of the mesh.
//!
//! ```text
//! request: type u8, group u32, body
//! ```

use std::time::Duration;

use broker_peer::{self as peer, Mesh, Service};
use broker_runtime::clock::{self, sleep, timeout};
use bytes::{BufMut, Bytes, BytesMut};
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use openraft::{EmptyNode, OptionalSend};

use super::GroupId;
use super::campaign::{Campaign, Stage};
use super::codec::{self, Malformed};
use super::config::{ELECTION_TIMEOUT, VOTE_TIMEOUT};
use super::damage::{Damage, Found, is_damage};
use super::outgoing::{self, Outgoing};
use super::rejoin::Standing;
use super::snapshot::Stored;
use super::types::{TypeConfig, Vote, broker_id};
use model::BrokerId;

mod commit_notice;
#[cfg(test)]
mod tests;

/// Appends under way to one follower. More would only grow what is lost when it fails.
const APPENDS_IN_FLIGHT: usize = 16;
/// The sender frees no bodies during a transfer, so it gives up on a receiver whose disk hangs.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(60);

/// First byte of a request.
pub(super) const APPEND: u8 = 1;
pub(super) const VOTE: u8 = 2;
pub(super) const SNAPSHOT: u8 = 3;
pub(super) const TRANSFER: u8 = 4;
/// Asks for a voter's standing; see [`super::rejoin`].
pub(super) const PROBE: u8 = 5;
pub(super) const PRE_VOTE: u8 = 6;
/// The sender leads nothing, whatever is held of it: it has forgotten that it did.
pub(super) const LEADERLESS: u8 = 7;
/// Asks for the members of the group; see [`super::membership`].
pub(super) const MEMBERS: u8 = 8;

/// As the body of a [`PROBE`], asks for the voter's [`Stage`] instead. An older build ignores it and answers with its
/// standing, which is longer.
pub(super) const STAGE: u8 = 1;

/// After a transfer has failed, the next try waits so many times as long as the transfer took.
const REST_FACTOR: u32 = 4;
const REST_MAX: Duration = Duration::from_secs(60);

/// Makes a client of one group on one peer.
#[derive(Clone)]
pub(super) struct Factory {
    pub(super) group: GroupId,
    pub(super) mesh: Mesh,
    pub(super) campaign: Campaign,
    pub(super) damage: Found,
}

#[derive(Clone)]
pub(super) struct Client {
    group: GroupId,
    to: BrokerId,
    mesh: Mesh,
    campaign: Campaign,
    damage: Found,
}

/// What went wrong with one request.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Peer(#[from] peer::Error),
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// The group does not run there, or has stopped.
    #[error("the peer does not carry the group")]
    Absent,
    #[error("the snapshot cannot be made whole: {0}")]
    Incomplete(String),
}

impl From<Failure> for RPCError<TypeConfig> {
    fn from(failure: Failure) -> Self {
        Self::Unreachable(Unreachable::new(&failure))
    }
}

impl RaftNetworkFactory<TypeConfig> for Factory {
    type Network = Client;

    async fn new_client(&mut self, target: u64, _node: &EmptyNode) -> Client {
        Client {
            group: self.group,
            to: broker_id(target),
            mesh: self.mesh.clone(),
            campaign: self.campaign.clone(),
            damage: self.damage.clone(),
        }
    }
}

/// The start of a request.
pub(super) fn request(kind: u8, group: GroupId) -> BytesMut {
    let mut out = BytesMut::new();
    out.put_u8(kind);
    out.put_u32(group.0);
    out
}

/// Asks a voter for its standing; `None` when there is no answer.
pub(super) async fn probe(mesh: &Mesh, group: GroupId, voter: BrokerId) -> Option<Standing> {
    let request = request(PROBE, group).freeze();
    let mut reply = mesh.call(voter, Service::Raft, request).await.ok()?;
    codec::standing(&mut reply).ok()
}

/// Tells these voters that this broker leads nothing.
pub(super) async fn disclaim(mesh: &Mesh, group: GroupId, voters: &[BrokerId]) {
    let others = voters.iter().filter(|id| **id != mesh.this_broker());
    let told = request(LEADERLESS, group).freeze();
    let telling = others.map(|voter| mesh.call(*voter, Service::Raft, told.clone()));
    drop(futures::future::join_all(telling).await);
}

/// Asks a voter how far its election has come; idle when there is no answer.
pub(super) async fn stage(mesh: &Mesh, group: GroupId, voter: BrokerId) -> Stage {
    let mut request = request(PROBE, group);
    request.put_u8(STAGE);
    let reply = mesh.call(voter, Service::Raft, request.freeze()).await;
    match reply.as_deref() {
        Ok([stage]) => Stage::from_byte(*stage),
        _ => Stage::Idle,
    }
}

impl Client {
    /// An empty reply stands for a group that is not there: every other one has a body.
    async fn call(&self, request: BytesMut) -> Result<Bytes, Failure> {
        let reply = self
            .mesh
            .call(self.to, Service::Raft, request.freeze())
            .await?;
        if reply.is_empty() {
            return Err(Failure::Absent);
        }
        Ok(reply)
    }

    pub(super) fn start_append(
        &self,
        append: &AppendEntriesRequest<TypeConfig>,
    ) -> impl Future<Output = Result<AppendResult<TypeConfig>, Failure>> + Send + use<> {
        let mut out = request(APPEND, self.group);
        codec::put_append(&mut out, append);
        let (client, span) = (self.clone(), codec::Span::of(append));
        async move {
            let mut reply = client.call(out).await?;
            Ok(codec::appended(&mut reply, span)?)
        }
    }

    async fn ask_for_vote(
        &self,
        kind: u8,
        vote: &VoteRequest<TypeConfig>,
        within: Duration,
    ) -> Result<VoteResponse<TypeConfig>, Failure> {
        let mut out = request(kind, self.group);
        codec::put_vote_request(&mut out, vote);
        let answered = timeout(within, self.call(out)).await;
        let mut reply = answered.map_err(|_| peer::Error::Timeout(self.to))??;
        Ok(codec::vote_response(&mut reply)?)
    }

    pub(super) async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, Stored>,
    ) -> Result<SnapshotResponse<TypeConfig>, Failure> {
        let mut meta = BytesMut::new();
        codec::put_snapshot_meta(&mut meta, &snapshot.meta);
        if snapshot.snapshot.completion.is_some() {
            // A completion decodes the state of a shard, and openraft tries ten times a second.
            self.call(request(PROBE, self.group)).await?;
        }
        let (outgoing, mut worked) = (Outgoing::of(snapshot.snapshot), Duration::ZERO);
        let sent = self.send_chunks(vote, &meta, outgoing, &mut worked).await;
        if sent.is_err() {
            sleep((worked * REST_FACTOR).min(REST_MAX)).await;
        }
        sent
    }

    /// Sets `worked` to the time until the newest chunk was read.
    async fn send_chunks(
        &self,
        vote: Vote,
        meta: &[u8],
        mut outgoing: Outgoing,
        worked: &mut Duration,
    ) -> Result<SnapshotResponse<TypeConfig>, Failure> {
        let (began, mut offset) = (clock::now(), 0_u64);
        loop {
            let chunk = outgoing.next().await;
            *worked = clock::now() - began;
            let chunk = chunk.map_err(|error| {
                if is_damage(&error) {
                    self.damage.raise(Damage::Latent);
                }
                Failure::Incomplete(error.to_string())
            })?;
            let last = chunk.len() < outgoing::CHUNK_BYTES;
            let mut out = request(SNAPSHOT, self.group);
            codec::put_vote(&mut out, &vote);
            out.put_u64(offset);
            out.put_u8(u8::from(last));
            out.put_slice(meta);
            out.put_slice(&chunk);
            let mut reply = if last {
                self.call(out).await?
            } else {
                let answered = timeout(CHUNK_TIMEOUT, self.call(out)).await;
                answered.map_err(|_| Failure::Absent)??
            };
            let vote_there = codec::vote(&mut reply)?;
            if last || vote_there != vote {
                return Ok(SnapshotResponse::new(vote_there));
            }
            offset += chunk.len() as u64;
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = Stored;

    async fn append_entries(
        &mut self,
        append: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        Ok(self.start_append(&append).await?)
    }

    /// Sends ahead of the answers. Answers come in order; the stream ends after the first that is
    /// not a success, since what was sent behind it cannot succeed.
    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let client: &Self = self;
        // Whoever has changed the metadata waits until its own broker has applied that, so their commits are
        // told at once.
        let appends = match self.group {
            GroupId::METADATA => input.left_stream(),
            _ => commit_notice::coalesced(input).right_stream(),
        };
        let answers = appends
            .map(move |append| {
                let last = codec::Span::of(&append).last;
                let answer = client.start_append(&append);
                async move {
                    let result = answer.await?;
                    let is_whole = result == Ok(last);
                    Ok((result, is_whole))
                }
            })
            .buffered(APPENDS_IN_FLIGHT)
            .scan(false, |ended, answer: Result<_, RPCError<TypeConfig>>| {
                let item = if *ended {
                    None
                } else {
                    *ended = !matches!(answer, Ok((_, true)));
                    Some(answer.map(|(result, _)| result))
                };
                std::future::ready(item)
            });
        let answers: BoxStream<'s, _> = Box::pin(answers);
        Box::pin(std::future::ready(Ok(answers)))
    }

    async fn vote(
        &mut self,
        vote: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let _asking = self.campaign.ask(vote.vote);
        Ok(self.ask_for_vote(VOTE, &vote, VOTE_TIMEOUT).await?)
    }

    async fn pre_vote(
        &mut self,
        vote: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        // A pre-vote needs no sync, and a late grant would start an election that is no longer needed.
        Ok(self.ask_for_vote(PRE_VOTE, &vote, ELECTION_TIMEOUT).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, Stored>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot) => {
                sent.map_err(|failure| StreamingError::Unreachable(Unreachable::new(&failure)))
            }
        }
    }

    async fn transfer_leader(
        &mut self,
        transfer: TransferLeaderRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let mut out = request(TRANSFER, self.group);
        codec::put_vote(&mut out, transfer.from_leader());
        out.put_u64(*transfer.to_node_id());
        codec::put_log_id(&mut out, transfer.last_log_id());
        self.call(out).await?;
        Ok(Ok(()))
    }
}
