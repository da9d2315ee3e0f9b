//! Two brokers exchange statements before a new connection carries anything else.
//!
//! The dialing broker sends its statement as the first call, and the answer is the other's statement. Either side may then
//! close the connection. Brokers of release 0.2.0 and older refuse that call and never make it.

use std::fmt::Debug;
use std::io;

use bytes::Bytes;
use model::BrokerId;
use tokio::time::timeout;

use crate::Service;
use crate::connection::{GREETING_TIMEOUT, Inbox, Outbox};
use crate::frame::{Header, Kind};

/// Decides which brokers of the cluster this one talks to. No method may block.
pub trait Vetting: Debug + Send + Sync + 'static {
    fn statement(&self, to: BrokerId) -> Bytes;

    /// `statement` is `None` for an older release. `is_dialed` means that the peer has answered at its known address.
    fn admits(&self, peer: BrokerId, statement: Option<&[u8]>, is_dialed: bool) -> bool;
}

/// The dialing side. Returns whether the peer runs an older release.
pub(super) async fn ask(
    vetting: &dyn Vetting,
    peer: BrokerId,
    outbox: &Outbox,
    inbox: &mut Inbox,
) -> io::Result<bool> {
    let sent = outbox.try_put(
        Kind::Call,
        Service::Vetting as u8,
        0,
        vetting.statement(peer),
    );
    sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
    let (header, statement) = next_frame(inbox).await?;
    let statement = (header.kind == Kind::Reply).then_some(&statement[..]);
    verdict(vetting.admits(peer, statement, true)).map(|()| statement.is_none())
}

/// The accepting side. Returns the first frame of an older release, which is an ordinary one.
pub(super) async fn answer(
    vetting: &dyn Vetting,
    peer: BrokerId,
    outbox: &Outbox,
    inbox: &mut Inbox,
) -> io::Result<Option<(Header, Bytes)>> {
    let (header, payload) = next_frame(inbox).await?;
    if header.kind != Kind::Call || header.service != Service::Vetting as u8 {
        return verdict(vetting.admits(peer, None, false)).map(|()| Some((header, payload)));
    }
    let sent = outbox.try_put(
        Kind::Reply,
        header.service,
        header.correlation,
        vetting.statement(peer),
    );
    sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
    verdict(vetting.admits(peer, Some(&payload), false)).map(|()| None)
}

async fn next_frame(inbox: &mut Inbox) -> io::Result<(Header, Bytes)> {
    let reading = async {
        loop {
            match inbox.buffered()? {
                Some(frame) => return Ok(frame),
                None => inbox.fill().await?,
            }
        }
    };
    timeout(GREETING_TIMEOUT, reading).await?
}

fn verdict(is_admitted: bool) -> io::Result<()> {
    if is_admitted {
        Ok(())
    } else {
        Err(io::Error::other(
            "the data directories of the two brokers do not belong together",
        ))
    }
}
