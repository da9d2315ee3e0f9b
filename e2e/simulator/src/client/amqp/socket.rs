//! Frames on a socket, and heartbeats in both directions.

use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use amqp_wire::content::Header;
use amqp_wire::frame::{self, Frame, Kind};
use amqp_wire::method::{Method, basic};
use amqp_wire::{Properties, Table};
use bytes::{Bytes, BytesMut};
use simulated_os::net::Stream;
use simulated_os::task::{self, Task};
use simulated_os::{Changes, time};

use super::{Error, FRAME_MAX};
use crate::check;

/// A method, with the headers and the body of its message.
type Command = (Method, Table, Bytes);

pub(super) struct Socket {
    output: Rc<Output>,
    _writer: Task<()>,
    input: BytesMut,
    /// The frames of the command that is not whole yet.
    frames: Vec<Frame>,
    heard_at: Duration,
    heartbeat: Duration,
}

struct Output {
    stream: Stream,
    bytes: RefCell<BytesMut>,
    changes: Changes,
}

impl Socket {
    pub(super) fn new(stream: Stream, heartbeat_s: u16) -> Self {
        let heartbeat = Duration::from_secs(heartbeat_s.into());
        let output = Rc::new(Output {
            stream,
            bytes: RefCell::new(frame::PROTOCOL_HEADER[..].into()),
            changes: Changes::default(),
        });
        Self {
            _writer: task::spawn(Rc::clone(&output).keep_writing(heartbeat / 2)),
            output,
            input: BytesMut::new(),
            frames: Vec::new(),
            heard_at: time::now(),
            heartbeat,
        }
    }

    pub(super) fn write(&self, fill: impl FnOnce(&mut BytesMut)) {
        fill(&mut self.output.bytes.borrow_mut());
        self.output.changes.notify();
    }

    /// Cancelling it loses nothing.
    pub(super) async fn read(&mut self) -> Result<Command, Error> {
        loop {
            match frame::split(&mut self.input, FRAME_MAX as usize).map_err(malformed)? {
                Some(frame) if frame.kind == Kind::Heartbeat => {}
                Some(frame) => {
                    self.frames.push(frame);
                    if let Some(command) = assemble(&self.frames)? {
                        self.frames.clear();
                        return Ok(command);
                    }
                }
                None => self.fill().await?,
            }
        }
    }

    async fn fill(&mut self) -> Result<(), Error> {
        let left = (self.heard_at + 2 * self.heartbeat).saturating_sub(time::now());
        let part = time::timeout(left, self.output.stream.read()).await;
        let part = part.and_then(Result::ok).filter(|part| !part.is_empty());
        self.input.extend_from_slice(&part.ok_or(Error::Lost)?);
        self.heard_at = time::now();
        Ok(())
    }
}

impl Output {
    async fn keep_writing(self: Rc<Self>, silence_max: Duration) {
        loop {
            let has_bytes = self.changes.until(|| !self.bytes.borrow().is_empty());
            if time::timeout(silence_max, has_bytes).await.is_none() {
                frame::write_heartbeat(&mut self.bytes.borrow_mut());
            }
            if self.stream.write_all(&self.bytes.take()).await.is_err() {
                return;
            }
        }
    }
}

/// `None` while frames are missing.
fn assemble(frames: &[Frame]) -> Result<Option<Command>, Error> {
    use basic::Method::{Deliver, GetOk, Return};
    let kinds = [Kind::Method, Kind::Header, Kind::Body];
    let last = frames.len() - 1;
    if frames[last].kind != kinds[last.min(2)] {
        return Err(malformed("the frames are out of order"));
    }
    let method = Method::parse(frames[0].payload.clone()).map_err(malformed)?;
    if !matches!(method, Method::Basic(Deliver(_) | GetOk(_) | Return(_))) {
        return Ok(Some((method, Table::default(), Bytes::new())));
    }
    let [_, header, parts @ ..] = frames else {
        return Ok(None);
    };
    let header = Header::parse(header.payload.clone()).map_err(malformed)?;
    let properties = Properties::parse(header.properties).map_err(malformed)?;
    let body: BytesMut = parts.iter().flat_map(|part| &part.payload[..]).collect();
    let is_whole = body.len() as u64 >= header.body_size;
    Ok(is_whole.then(|| {
        (
            method,
            properties.headers.unwrap_or_default(),
            body.freeze(),
        )
    }))
}

fn malformed(error: impl Display) -> Error {
    check::fail("an answer is well formed", error);
    Error::Lost
}
