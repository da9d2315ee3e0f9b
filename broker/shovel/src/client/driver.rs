//! The task of a connection: it reads frames, hands events to channels, writes their output and keeps the heartbeat.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use amqp_wire::frame::{self, Frame, Kind};
use amqp_wire::method::{self, Method, channel, connection};
use bytes::BytesMut;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, ReadHalf, WriteHalf};
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::assembly::Assembly;
use super::connection::{Shared, Slot, Socket, State};
use super::handshake::Opened;
use super::{Error, Event};

const READ_BYTES: usize = 64 << 10;

/// RabbitMQ does not split a header frame, so one may exceed the negotiated size.
const PAYLOAD_BYTES_MAX: usize = 1 << 20;

/// The server counts as gone after this many ticks without a byte. A tick is half the heartbeat interval.
const SILENT_TICKS_MAX: u32 = 4;

const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

struct Driver {
    shared: Arc<Shared>,
    reader: ReadHalf<Socket>,
    writer: WriteHalf<Socket>,
    input: BytesMut,
    output: BytesMut,
    needs_flush: bool,
    assembly: Assembly,
    silent_ticks: u32,
    server_has_closed: bool,
}

pub(super) async fn run(opened: Opened, shared: Arc<Shared>, body_bytes_max: u64) {
    let _ended = shared.ended.clone().drop_guard();
    let (reader, writer) = tokio::io::split(opened.socket);
    let mut driver = Driver {
        shared,
        reader,
        writer,
        input: opened.input,
        output: BytesMut::new(),
        needs_flush: false,
        assembly: Assembly::new(body_bytes_max),
        silent_ticks: 0,
        server_has_closed: false,
    };
    let tick = Duration::from_secs(opened.tuning.heartbeat.max(1).into()) / 2;
    let ended = driver.work(tick).await;
    let is_orderly = ended.is_ok() || driver.server_has_closed;
    let closed = || Error::Lost("this broker has closed it".to_owned());
    driver.shared.fail(ended.err().unwrap_or_else(closed));
    if is_orderly && let Ok(Err(error)) = timeout(CLOSE_TIMEOUT, driver.close()).await {
        tracing::debug!(%error, "an AMQP client's connection ended before its close was confirmed");
    }
}

impl Driver {
    /// `Ok` when this side closes.
    async fn work(&mut self, tick: Duration) -> Result<(), Error> {
        let lost = |error: io::Error| Error::Lost(error.to_string());
        let mut ticks = interval(tick);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            self.dispatch()?;
            if self.output.is_empty() {
                self.output = std::mem::take(&mut self.shared.state.lock().output);
            }
            if self.input.capacity() - self.input.len() < READ_BYTES / 16 {
                self.input.reserve(READ_BYTES);
            }
            let (has_room, has_output) = (self.shared.has_room(), !self.output.is_empty());
            tokio::select! {
                read = self.reader.read_buf(&mut self.input), if has_room => {
                    if read.map_err(lost)? == 0 {
                        return Err(Error::Lost("the server hangs up".to_owned()));
                    }
                    self.silent_ticks = 0;
                }
                written = write_some(&mut self.writer, &mut self.output), if has_output || self.needs_flush => {
                    written.map_err(lost)?;
                    self.needs_flush = has_output;
                }
                () = self.shared.wake.notified() => {}
                _ = ticks.tick() => self.beat(has_room)?,
                () = self.shared.closing.cancelled() => return Ok(()),
            }
        }
    }

    /// Missed heartbeats count only while the socket is being read.
    fn beat(&mut self, is_listening: bool) -> Result<(), Error> {
        self.silent_ticks += u32::from(is_listening);
        if self.silent_ticks > SILENT_TICKS_MAX {
            return Err(Error::Lost("the server misses its heartbeats".to_owned()));
        }
        if self.output.is_empty() {
            frame::write_heartbeat(&mut self.output);
        }
        Ok(())
    }

    fn dispatch(&mut self) -> Result<(), Error> {
        let shared = Arc::clone(&self.shared);
        let mut state = shared.state.lock();
        let invalid = |error: frame::Invalid| Error::Protocol(error.to_string());
        while let Some(frame) = frame::split(&mut self.input, PAYLOAD_BYTES_MAX).map_err(invalid)? {
            let number = frame.channel;
            if frame.kind == Kind::Heartbeat {
                continue;
            } else if number == 0 {
                self.take_own(frame)?;
            } else if state.channels.contains_key(&number)
                && let Some(event) = self.assembly.take(frame)?
            {
                hand_over(&shared, &mut state, number, event);
            }
        }
        Ok(())
    }

    fn take_own(&mut self, frame: Frame) -> Result<(), Error> {
        use connection::Method as M;
        let is_blocked = match (frame.kind, Method::parse(frame.payload)) {
            (Kind::Method, Ok(Method::Connection(M::Blocked(_)))) => true,
            (Kind::Method, Ok(Method::Connection(M::Unblocked(_)))) => false,
            (Kind::Method, Ok(Method::Connection(M::Close(close)))) => {
                self.server_has_closed = true;
                return Err(Error::closed(close.reply_code, &close.reply_text));
            }
            _ => return Err(Error::Protocol("channel 0 has a stray frame".to_owned())),
        };
        self.shared.is_blocked.store(is_blocked, Ordering::Relaxed);
        Ok(())
    }

    /// Writes the last acknowledgements, and waits until the server has read them.
    async fn close(&mut self) -> io::Result<()> {
        let rest = std::mem::take(&mut self.shared.state.lock().output);
        if self.server_has_closed {
            method::write(&mut self.output, 0, &connection::CloseOk {});
        } else {
            self.output.unsplit(rest);
            let close = connection::Close {
                reply_code: 200,
                ..connection::Close::default()
            };
            method::write(&mut self.output, 0, &close);
        }
        self.writer.write_all(&self.output).await?;
        self.writer.flush().await?;
        while !self.server_has_closed {
            match frame::split(&mut self.input, PAYLOAD_BYTES_MAX).map_err(io::Error::other)? {
                Some(frame) if frame.channel == 0 && frame.kind == Kind::Method => break,
                Some(_) => {}
                None => {
                    self.input.reserve(READ_BYTES);
                    self.server_has_closed = self.reader.read_buf(&mut self.input).await? == 0;
                }
            }
        }
        Ok(())
    }
}

/// Flushes if there is nothing to write. Cancel-safe.
async fn write_some(writer: &mut WriteHalf<Socket>, output: &mut BytesMut) -> io::Result<()> {
    if output.is_empty() {
        return writer.flush().await;
    }
    match writer.write_buf(output).await? {
        0 => Err(io::ErrorKind::WriteZero.into()),
        _ => Ok(()),
    }
}

fn hand_over(shared: &Arc<Shared>, state: &mut State, number: u16, event: Event) {
    use channel::Method as M;
    let Some(slot) = state.channels.get_mut(&number) else {
        return;
    };
    match (event, &mut *slot) {
        (Event::Method(Method::Channel(M::Close(close))), Slot::Open(_)) => {
            *slot = Slot::Failed(Error::closed(close.reply_code, &close.reply_text));
            method::write(&mut state.output, number, &channel::CloseOk {});
        }
        (Event::Method(Method::Channel(M::Close(_))), Slot::Closing { has_crossed: false }) => {
            *slot = Slot::Closing { has_crossed: true };
            method::write(&mut state.output, number, &channel::CloseOk {});
        }
        (Event::Method(Method::Channel(M::CloseOk(_))), Slot::Closing { .. }) => {
            state.channels.remove(&number);
        }
        (event, Slot::Open(events)) => {
            let charge = shared.charge(&event);
            // The handle changes its slot before it drops the receiver.
            drop(events.send((event, charge)));
        }
        _ => {}
    }
}
