//! Answers the calls of a move: every broker holds its requests back, and the target takes the copy.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{now, timeout};
use broker_runtime::slow_sync::QUEUES;
use bytes::Bytes;
use machine::metadata::image::Queue;

use super::wire::{self, Answer, Call, Piece, Subject};
use super::{MoveError, is_under_way, pace};
use crate::classic::moving::OnDriver;
use crate::links::Links;
use crate::{session, store};

/// How long this broker may take to learn of an attempt from the metadata.
pub(super) const IMAGE_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) async fn answer(links: Arc<Links>, request: Bytes) -> Bytes {
    let answer: Answer = match carry_out(&links, request).await {
        Ok(pause) => Ok(u64::try_from(pause.as_millis()).unwrap_or(u64::MAX)),
        Err(error) => Err(error.to_string()),
    };
    serde_json::to_vec(&answer).unwrap_or_default().into()
}

async fn carry_out(links: &Arc<Links>, request: Bytes) -> Result<Duration, MoveError> {
    let (subject, call) = wire::decode(request).map_err(|_| MoveError::Malformed)?;
    let queue = async { find(links, &subject).await.ok_or(MoveError::Ended) };
    let bytes = match call {
        Call::LastFailure => {
            let cause = links.moves().failures.of(subject.id).cause;
            return cause.map_or(Ok(Duration::ZERO), |cause| Err(MoveError::Earlier(cause)));
        }
        Call::NoReplay => return check_no_replay(links, subject.id).map(|()| Duration::ZERO),
        Call::Hold => return hold(links, &queue.await?).await.map(|()| Duration::ZERO),
        Call::AwaitEnd => {
            return await_end(links, &*queue.await?)
                .await
                .map(|()| Duration::ZERO);
        }
        Call::Room { bytes } => {
            let queue = queue.await?;
            let room = OnDriver::new(links, &queue).check_room(bytes).await;
            return room.map(|()| Duration::ZERO);
        }
        Call::Pause => queue.await.map(|_| 0)?,
        Call::Copy(piece) => {
            let bytes = piece.bytes();
            take(links, &queue.await?, piece).await?;
            bytes
        }
    };
    let limit = pace::limit(links);
    Ok(links.moves().received.lock().add(bytes, limit, now()))
}

/// The queue, if that attempt is under way.
async fn find(links: &Links, subject: &Subject) -> Option<Arc<Queue>> {
    let mut images = links.images()?;
    let begun = async {
        let image = images.wait_for(|image| image.index >= subject.attempt);
        image.await.ok().map(|image| Arc::clone(&image))
    };
    let image = timeout(IMAGE_TIMEOUT, begun).await.ok()??;
    let vhost = image.vhosts.get(subject.vhost.as_str())?;
    let queue = vhost.queues.get(subject.name.as_str())?;
    let is_meant = (queue.id, queue.move_attempt) == (subject.id, subject.attempt);
    (is_meant && queue.is_leaving()).then(|| queue.clone())
}

async fn await_end(links: &Links, queue: &Queue) -> Result<(), MoveError> {
    let mut images = links.images().ok_or(MoveError::Stopping)?;
    let ended = async { drop(images.wait_for(|image| !is_under_way(image, queue)).await) };
    let ended = timeout(IMAGE_TIMEOUT, ended).await;
    ended.map_err(|_| MoveError::Silent(links.broker()))
}

/// Requests and responses each keep their order between two brokers. So when the home has answered a probe, it has
/// taken all earlier requests, and this broker has all that the home said before.
async fn hold(links: &Arc<Links>, queue: &Arc<Queue>) -> Result<(), MoveError> {
    if !links.routes().close(links, queue) {
        return Err(MoveError::Ended);
    }
    let (probe, _events) = session::open(links.clone());
    if !probe.caller().probe(queue).await {
        return Err(MoveError::Disturbed);
    }
    for session in links.sessions() {
        session.expect_another_host(queue.id);
    }
    // A replay may have begun during the copy.
    if queue.converting_to.is_some() {
        check_no_replay(links, queue.id)?;
    }
    Ok(())
}

/// A conversion would take back what a replay holds, and the replay would send those messages again.
fn check_no_replay(links: &Links, queue: u64) -> Result<(), MoveError> {
    if links
        .sessions()
        .iter()
        .any(|session| session.replays(queue))
    {
        return Err(MoveError::Replaying);
    }
    Ok(())
}

async fn take(links: &Links, queue: &Arc<Queue>, piece: Piece) -> Result<(), MoveError> {
    let Some(sync) = OnDriver::new(links, queue).receive(piece).await? else {
        return Ok(());
    };
    let synced = tokio::task::spawn_blocking(move || QUEUES.time(|| sync.run())).await;
    let synced = synced.map_err(|_| MoveError::Stopping)?;
    synced.map_err(store::Error::from)?;
    Ok(())
}
