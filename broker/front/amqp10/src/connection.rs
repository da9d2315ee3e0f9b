//! One client connection: one task that reads what the socket has, carries out all of it, and writes all answers at once.
//!
//! Publishers are held back by credit, so the socket is still read for consumers. Reading stops only while too much output
//! waits, too many frames wait behind operations, or the client has overdrawn the capacity of its queues.

mod events;
mod input;
mod leaving;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use amqp10_wire::frame::HEARTBEAT;
use amqp10_wire::{Condition, Error};
use broker_net::socket::Socket;
use broker_queue::{Event, Events, Shortage};
use broker_runtime::idle::BoxedMap;
use broker_vhost::direct_reply::Reply;
use broker_vhost::hand_over::Greeted;
use broker_vhost::revocation::{self, Revocation};
use broker_vhost::slow::Pace;
use broker_vhost::tracking::{Control, Tracked};
use broker_vhost::{Front, listening};
use bytes::BufMut as _;
use futures::StreamExt as _;
use futures::future::OptionFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::context::Context;
use crate::session::{Finished, Session};
use crate::{Config, handshake};

/// The interval of the empty frames that look for a client that has gone.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

struct Connection {
    socket: Socket,
    cx: Context,
    sessions: BoxedMap<u16, Session>,
    /// Sessions that were begun.
    begun: u64,
    pace: Pace,
    revocation: Revocation,
    tracked: Tracked,
    pressure: watch::Receiver<Option<Shortage>>,
    /// Why the input was left before its end.
    pause: Option<Pause>,
    /// The client has sent `close`. The operations of its sessions have until then.
    close_by: Option<Instant>,
    received_at: Instant,
    /// The start of the idle timeout: the client's last activity, or the last time that the broker was not reading.
    alive_at: Instant,
    sent_at: Instant,
    received_bytes: u64,
    sent_bytes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pause {
    Output,
    Operations,
    /// The broker's image may lack a queue or a binding.
    Lease,
    Overdraft,
}

/// Why a connection ends.
enum End {
    ByClient,
    Error(Error),
    Lost(io::Error),
}

enum Woken {
    Readable(io::Result<()>),
    Writable(io::Result<()>),
    Queues(Vec<Event>),
    Operation(Option<Finished>),
    Replies(Vec<Reply>),
    Control(Control),
    /// A user, a permission or an ACL has changed.
    Access,
    Capacity,
    Deadline,
    Stop,
}

/// Runs one connection to its end. What happens once is boxed, so that an idle connection stays small.
pub(crate) async fn run(greeted: Greeted, front: Arc<Front>, config: Arc<Config>) {
    let stop = greeted.stop.clone();
    let opening = stop.run_until_cancelled(open(greeted, &front, config));
    let Some((mut connection, mut events)) = Box::pin(opening).await.flatten() else {
        return;
    };
    front.metrics.connections_opened.inc();
    front.metrics.connections.inc();
    let end = loop {
        if let Err(end) = connection.turn(&mut events, &stop).await {
            break end;
        }
    };
    Box::pin(connection.leave(end, &stop)).await;
    front.metrics.connections.dec();
}

async fn open(
    greeted: Greeted,
    front: &Arc<Front>,
    config: Arc<Config>,
) -> Option<(Box<Connection>, Events)> {
    let (peer, pending) = (greeted.origin.address, greeted.pending.as_ref());
    let access_changes = revocation::watch_changes(front);
    let shaking = handshake::shake(greeted.opened, greeted.origin, pending, front, &config);
    let guarded = listening::guard_handshake(pending, greeted.deadline, Box::pin(shaking));
    let welcomed = match guarded.await {
        Ok(Ok(welcomed)) => welcomed?,
        Ok(Err(error)) => {
            tracing::debug!(%peer, %error, "AMQP 1.0 connection lost in its handshake");
            return None;
        }
        Err(_elapsed) => {
            tracing::info!(%peer, "AMQP 1.0 handshake took too long");
            return None;
        }
    };
    let (mut queues, mut events) = front.open_session();
    events.pace_drains(queues.caller());
    queues.explain_refusals();
    let now = Instant::now();
    let connection = Connection {
        socket: welcomed.socket,
        revocation: Revocation::new(&welcomed.client, access_changes),
        cx: Context::new(welcomed.client, config, welcomed.negotiated, queues),
        sessions: BoxedMap::default(),
        begun: 0,
        pace: Pace::new(front),
        tracked: front.tracking.enter(welcomed.described),
        pressure: front.queues.pressure(),
        pause: None,
        close_by: None,
        received_at: now,
        alive_at: now,
        sent_at: now,
        received_bytes: 0,
        sent_bytes: 0,
    };
    Some((Box::new(connection), events))
}

impl Connection {
    /// Carries out the input, writes, and waits for the next thing to happen.
    async fn turn(&mut self, events: &mut Events, stop: &CancellationToken) -> Result<(), End> {
        self.input()?;
        if self.close_by.is_some() && !self.sessions.values().any(Session::is_busy) {
            return Err(End::ByClient);
        }
        if self.cx.new_token.is_some() {
            Box::pin(self.renew_token()).await?;
        }
        let has_capacity = self.output()?;
        if self.has_backlog() {
            tokio::task::yield_now().await;
            return Ok(());
        }
        let woken = self.wait(events, stop, has_capacity).await;
        if self.revocation.is_watched() {
            self.revocation.check(&self.cx.client).await?;
            if self.revocation.take_change() {
                self.review_access()?;
            }
        }
        match woken {
            Woken::Readable(ready) => {
                ready.and_then(|()| self.read())?;
                // Events that queues have sent meanwhile go out with the answers.
                if !self.cx.has_output() {
                    self.take_events(events.try_recv());
                }
                // `readable` does not yield while the client keeps sending.
                tokio::task::consume_budget().await;
            }
            Woken::Writable(ready) => ready?,
            Woken::Queues(happened) => self.take_events(happened),
            Woken::Operation(finished) => self.finish(finished)?,
            Woken::Replies(replies) => self.take_replies(replies),
            Woken::Control(control) => self.control(control)?,
            Woken::Access => self.review_access()?,
            Woken::Capacity => {}
            Woken::Deadline => self.check_deadlines()?,
            Woken::Stop => {
                return Err(End::forced(
                    "broker forced connection closure with reason 'shutdown'",
                ));
            }
        }
        Ok(())
    }

    fn read(&mut self) -> io::Result<()> {
        let is_short = self.cx.queues.is_short();
        if let Some(bytes) = broker_vhost::input::read(&mut self.socket, is_short)? {
            self.received_at = Instant::now();
            self.alive_at = self.received_at;
            self.received_bytes += bytes;
        }
        Ok(())
    }

    /// Grants credit, delivers, and writes what the socket takes. Returns whether the queues have capacity.
    fn output(&mut self) -> io::Result<bool> {
        let cx = &mut self.cx;
        cx.flush();
        let (has_capacity, is_short) = (cx.has_capacity(), cx.queues.is_short());
        if has_capacity && !is_short {
            cx.overdraft_bytes = 0;
        }
        let mut unfinished_bytes = 0;
        for session in self.sessions.values_mut() {
            session.grant_credit(cx, has_capacity, is_short);
            session.deliver(cx);
            unfinished_bytes += session.unfinished_bytes();
        }
        cx.queues.flush();
        let before = cx.output_bytes();
        if self.socket.try_write_parts(&mut cx.parts, &mut cx.out)? {
            let sent = before - cx.output_bytes();
            self.sent_at = Instant::now();
            self.sent_bytes += sent as u64;
            self.pace.wrote(sent);
        }
        self.socket.trim_input();
        // Blocked publishers must not use up the room that consumers need to end a shortage.
        if self.pause != Some(Pause::Overdraft) {
            unfinished_bytes += self.socket.input.len();
        }
        self.pace.count(&cx.client.front, unfinished_bytes)?;
        Ok(has_capacity)
    }

    /// Whether there is work for which nothing would wake the connection.
    fn has_backlog(&self) -> bool {
        let can_go_on = match self.pause {
            Some(Pause::Output) => true,
            Some(Pause::Overdraft) => !self.cx.is_overdrawn(),
            Some(Pause::Operations) => !self.cx.waits_too_much(),
            Some(Pause::Lease) | None => false,
        };
        self.cx.has_room() && (can_go_on || self.sessions.values().any(Session::can_deliver))
    }

    fn listens(&self) -> bool {
        self.pause.is_none() && self.close_by.is_none() && self.pace.has_room()
    }

    async fn wait(
        &mut self,
        events: &mut Events,
        stop: &CancellationToken,
        has_capacity: bool,
    ) -> Woken {
        let (reads, has_room) = (self.listens() && self.cx.has_room(), self.pace.has_room());
        // Asking for events states that all earlier deliveries are written.
        let delivers = !self.cx.has_output();
        let writes = !delivers || self.socket.has_unsent();
        let publishes =
            self.cx.overdraft_bytes > 0 || self.sessions.values().any(Session::has_publishers);
        let timer = OptionFuture::from(self.deadline().map(sleep_until));
        let cx = &mut self.cx;
        let operates = cx.has_room() && !cx.operations.is_empty();
        let lease = cx.client.front.metadata.await_freshness(self.received_at);
        let replies = OptionFuture::from(cx.inbox.as_ref().map(|inbox| inbox.take()));
        tokio::select! {
            ready = self.socket.readable(), if reads => Woken::Readable(ready),
            ready = self.socket.writable(), if writes => Woken::Writable(ready),
            happened = events.recv(), if delivers => Woken::Queues(happened),
            Some(finished) = cx.operations.next(), if operates => Woken::Operation(finished),
            Some(arrived) = replies, if delivers => Woken::Replies(arrived),
            Some(control) = self.tracked.controls.recv() => Woken::Control(control),
            () = cx.queues.capacity(), if !has_capacity => Woken::Capacity,
            Ok(()) = self.pressure.changed(), if publishes => Woken::Capacity,
            () = self.pace.admit(), if !has_room => Woken::Capacity,
            _ = lease, if self.pause == Some(Pause::Lease) => Woken::Capacity,
            () = self.revocation.changed() => Woken::Access,
            Some(()) = timer => Woken::Deadline,
            () = stop.cancelled() => Woken::Stop,
        }
    }

    fn deadline(&mut self) -> Option<Instant> {
        // Deliveries behind a shut window hold memory as those behind a full socket do.
        let has_output = self.cx.has_output() || self.sessions.values().any(Session::is_congested);
        let listens = self.listens();
        let slow = self
            .pace
            .deadline(&self.cx.client.front, has_output, listens);
        let deadlines = [
            slow,
            self.close_by,
            self.revocation.deadline(),
            self.silent_at(),
            self.heartbeat_at(),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// When a client that sends nothing is given up.
    fn silent_at(&self) -> Option<Instant> {
        let timeout_s = self.cx.client.front.config.heartbeat_s;
        (timeout_s > 0).then(|| self.alive_at + Duration::from_secs(timeout_s.into()))
    }

    fn heartbeat_at(&self) -> Option<Instant> {
        let mut interval = Duration::from_millis((self.cx.negotiated.idle_timeout_ms / 2).into());
        // Only a write shows the end of a socket that is not read. Other consumers may need its deliveries to end an alarm.
        if interval.is_zero() && self.pause == Some(Pause::Overdraft) && self.cx.consumers > 0 {
            interval = PROBE_INTERVAL;
        }
        (!interval.is_zero() && !self.cx.has_output()).then(|| self.sent_at + interval)
    }

    fn check_deadlines(&mut self) -> Result<(), End> {
        let now = Instant::now();
        let is_due = |deadline: Option<Instant>| deadline.is_some_and(|at| at <= now);
        if let Some(error) = self.pace.too_slow(&self.cx.client.front) {
            return Err(error.into());
        }
        if is_due(self.close_by) {
            return Err(End::ByClient);
        }
        // While the broker does not read because of a full output, a client is alive if it takes that output.
        self.alive_at = match self.pause {
            Some(Pause::Output) => self.alive_at.max(self.sent_at),
            _ if !self.listens() => now,
            _ if !self.cx.has_room() => self.alive_at.max(self.sent_at),
            _ => self.alive_at,
        };
        if is_due(self.silent_at()) {
            let text = "no frame received from client within idle timeout threshold";
            return Err(Condition::ResourceLimitExceeded.because(text).into());
        }
        if is_due(self.heartbeat_at()) {
            self.cx.out.put_slice(&HEARTBEAT);
        }
        Ok(())
    }
}
