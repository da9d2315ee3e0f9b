//! The step by which a primary leaves its clients to its standby.
//!
//! ```text
//! serving -> Begin -> Closing -> Close -> Closed -> Record -> Final
//! Closed, Final -> Cancel -> Reopening -> Reopen -> serving
//! ```
//!
//! A whole point is *final* if its image is closed. So the mark needs no place in the point's format.

use model::archive::PointRef;
use serde::{Deserialize, Serialize};

use super::super::command::{Command, Refusal};
use super::super::image::Image;
use super::cluster::{check_open, outdated};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    pub phase: Phase,
    /// The index of the entry that began the phase.
    pub since: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The brokers end their clients' connections.
    Closing,
    /// No broker has a client, and all acknowledged records are committed.
    Closed,
    /// The first final point.
    Final(PointRef),
    /// Clients wait for a point that is not final, so that no standby takes an outdated one for the last.
    Reopening,
}

/// `since` names the phase that the sender has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    Begin,
    Close { since: u64 },
    Record { since: u64, point: PointRef },
    Cancel,
    Reopen { since: u64 },
}

impl From<Request> for Command {
    fn from(request: Request) -> Self {
        Self::Restore(super::Request::Handover(request))
    }
}

impl Handover {
    /// Whether a whole point of this image is final.
    pub fn is_closed(&self) -> bool {
        matches!(self.phase, Phase::Closed | Phase::Final(_))
    }

    /// Whether the phase ends with a point.
    pub fn awaits_point(&self) -> bool {
        matches!(self.phase, Phase::Closed | Phase::Reopening)
    }
}

impl Image {
    /// Whether the cluster serves no client because of a handover.
    pub fn is_handing_over(&self) -> bool {
        self.restore.handover.is_some()
    }
}

pub(super) fn carry_out(image: &mut Image, request: Request) -> Result<(), Refusal> {
    check_open(image)?;
    let before = image.restore.handover.map(|of| (of.phase, of.since));
    let phase = match (request, before) {
        (Request::Begin, None | Some((Phase::Reopening, _))) => Some(Phase::Closing),
        (Request::Cancel, Some((Phase::Closing, _))) => None,
        (Request::Cancel, Some((Phase::Closed | Phase::Final(_), _))) => Some(Phase::Reopening),
        (Request::Begin | Request::Cancel, _) => return Ok(()),
        (Request::Close { since }, Some((Phase::Closing, at))) if since == at => {
            Some(Phase::Closed)
        }
        (Request::Record { since, point }, Some((Phase::Closed, at))) if since == at => {
            Some(Phase::Final(point))
        }
        (Request::Reopen { since }, Some((Phase::Reopening, at))) if since == at => None,
        _ => return Err(outdated()),
    };
    let since = image.index;
    image.restore.handover = phase.map(|phase| Handover { phase, since });
    Ok(())
}
