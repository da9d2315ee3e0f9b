//! The client's frames, on their way to their sessions.

use std::time::Duration;

use amqp10_wire::frame::{self, Kind};
use amqp10_wire::performative::{Begin, Performative};
use amqp10_wire::{Condition, Error};
use broker_metadata::Freshness;
use bytes::{Buf as _, Bytes};
use futures::FutureExt as _;
use tokio::time::Instant;

use super::{Connection, Pause};
use crate::session::{Finished, Session, State};

/// How long a client's `close` waits for the operations that came before it.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

impl Connection {
    /// Carries out the whole frames in the input, until one has to wait.
    pub(super) fn input(&mut self) -> Result<(), Error> {
        self.pause = None;
        if self.socket.input.is_empty() {
            return Ok(());
        }
        let is_behind = self.is_behind();
        let size_max = self.cx.client.front.config.frame_max;
        while self.close_by.is_none() {
            if !self.cx.has_room() {
                self.pause = Some(Pause::Output);
                break;
            }
            let Some(frame) = frame::peek(&self.socket.input, Kind::Amqp, size_max)? else {
                break;
            };
            if self.cx.waits_too_much() {
                self.pause = Some(Pause::Operations);
            } else if is_behind || self.cx.is_overdrawn() {
                let body = &self.socket.input[frame.body_at..frame.size];
                self.pause = self.pause_before(frame.channel, body, is_behind);
            }
            if self.pause.is_some() {
                break;
            }
            let mut body = self.socket.input.split_to(frame.size).freeze();
            body.advance(frame.body_at);
            if !body.is_empty() {
                self.dispatch(frame.channel, &body)?;
            }
        }
        Ok(())
    }

    /// Whether the broker's lease is being renewed. If it is not, the publisher learns whether the broker is cut off.
    fn is_behind(&mut self) -> bool {
        let (cx, at) = (&mut self.cx, self.received_at);
        cx.client.front.metadata.freshness(at) == Freshness::Behind
            || cx
                .publisher
                .await_lease(&cx.client, at)
                .now_or_never()
                .is_none()
    }

    /// Settlements and credit never wait here.
    fn pause_before(&self, channel: u16, body: &[u8], is_behind: bool) -> Option<Pause> {
        match Performative::parse(body).ok()? {
            Performative::Attach(_) | Performative::Transfer(_) if is_behind => Some(Pause::Lease),
            Performative::Transfer(transfer) => {
                let session = self.sessions.get(&channel)?;
                session
                    .begins_publish(transfer.handle)
                    .then_some(Pause::Overdraft)
            }
            _ => None,
        }
    }

    fn dispatch(&mut self, channel: u16, body: &Bytes) -> Result<(), Error> {
        let performative = Performative::parse(body)?;
        match (&performative, self.sessions.get_mut(&channel)) {
            (Performative::Open(_), _) => {
                return Err(Condition::IllegalState.because("the connection is open already"));
            }
            (Performative::Close, _) => self.close_by = Some(Instant::now() + CLOSE_TIMEOUT),
            (_, Some(session)) if session.is_busy() => session.put_off(&mut self.cx, body),
            (_, Some(session)) => {
                if session.take(&mut self.cx, &performative, body) == State::Ended {
                    self.forget(channel);
                }
            }
            (Performative::Begin(begin), None) => self.begin(channel, begin)?,
            // The broker has ended the session, and the client did not know yet.
            (_, None) => {}
        }
        Ok(())
    }

    fn begin(&mut self, channel: u16, begin: &Begin) -> Result<(), Error> {
        let channel_max = self.cx.negotiated.channel_max;
        if channel > channel_max {
            return Err(Condition::FramingError.because(format!(
                "channel number ({channel}) exceeds maximum channel number ({channel_max}); see millrace.amqp.sessions.max"
            )));
        }
        if begin.remote_channel.is_some() {
            return Err(Condition::IllegalState
                .because("a begin answers a session that the broker has not begun"));
        }
        self.begun += 1;
        // It counts before the user's limit is checked, so that nobody passes the limit by beginning many at once.
        self.tracked.set_channels(self.sessions.len() + 1);
        let session = Session::begin(&mut self.cx, channel, self.begun, begin);
        self.sessions.insert(channel, session);
        Ok(())
    }

    /// An operation has ended. Its session answers, and the frames that waited behind it are carried out.
    pub(super) fn finish(&mut self, finished: Option<Finished>) -> Result<(), Error> {
        let Some(finished) = finished else {
            return Ok(());
        };
        let channel = finished.channel;
        let session = self.sessions.get_mut(&channel);
        let Some(session) = session.filter(|session| session.awaits(&finished)) else {
            return Ok(());
        };
        let state = session.finish(&mut self.cx, finished);
        if state == State::Running && session.is_busy() {
            // The frames wait on, in their order, behind the next operation.
            return Ok(());
        }
        let mut waiting = session.take_waiting();
        if state == State::Ended {
            self.forget(channel);
        }
        while let Some(body) = waiting.pop(&mut self.cx) {
            self.dispatch(channel, &body)?;
            if let Some(session) = self
                .sessions
                .get_mut(&channel)
                .filter(|session| session.is_busy())
            {
                session.keep_waiting(waiting);
                break;
            }
        }
        Ok(())
    }

    /// Removes a session that has sent its `end`.
    pub(super) fn forget(&mut self, channel: u16) {
        if let Some(session) = self.sessions.remove(&channel) {
            session.release(&mut self.cx);
        }
        self.tracked.set_channels(self.sessions.len());
    }
}
