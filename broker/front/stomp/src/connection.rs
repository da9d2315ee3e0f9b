//! One client connection: one task that carries out the frames in order, and writes all answers at once.
//!
//! A frame that waits for the metadata group or a queue's host holds up the frames and deliveries behind it, as in
//! RabbitMQ. A confirm holds up only later replies. Nothing is read while too many publishes, replies or output bytes wait,
//! or while the client publishes and a broker is short of memory or disk.

mod delivering;
mod leaving;
mod sending;
mod subscribing;
mod tracked;

use std::collections::{HashMap, HashSet, VecDeque};
use std::io;
use std::sync::Arc;

use broker_queue::{ChannelId, Consumer, Event, Events, Session};
use broker_runtime::idle::BoxedMap;
use broker_vhost::listening::Accepted;
use broker_vhost::memory_charge::MemoryCharge;
use broker_vhost::publisher::Publisher;
use broker_vhost::revocation::{self, Revocation};
use broker_vhost::topology::Client;
use broker_vhost::tracking::{Control, Tracked};
use broker_vhost::{Front, consumer};
use bytes::Bytes;
use futures::FutureExt as _;
use stomp_wire::{Command, Decoder, Frame};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::error::Error;
use crate::framed::{Framed, until};
use crate::handshake::{self, Connected};
use crate::replies::{Replies, Reply};
use crate::subscription::Tag;
use crate::transaction::{self, Transactions};
use crate::unacked::Unacked;
use crate::{Config, header};
use delivering::Pending;
use subscribing::Subscription;

/// Input up to which a connection whose output is full is still read for heart-beats.
const PROBED_INPUT_BYTES_MAX: usize = 1 << 20;

/// Runs one connection to its end. What happens once is boxed, because an idle task is as large as its largest future.
pub(crate) async fn run(accepted: Accepted, front: Arc<Front>, config: Arc<Config>) {
    let changes = revocation::watch_changes(&front);
    let opening = async {
        Some(Connection::new(
            handshake::open(accepted, &front, &config).await?,
            changes,
        ))
    };
    let Some(mut connection) = Box::pin(opening).await else {
        return;
    };
    front.metrics.stomp_connections.inc();
    let end = loop {
        if let Err(end) = connection.step().await {
            break end;
        }
    };
    Box::pin(connection.leave(end)).await;
}

struct Connection {
    framed: Framed,
    decoder: Decoder,
    client: Client,
    revocation: Revocation,
    tracked: Tracked,
    session_id: String,
    session: Session,
    events: Events,
    /// The channel of the publishes, and of the subscriptions that acknowledge.
    channel: ChannelId,
    /// The channel of the subscriptions with `ack:auto`. They leave before the last confirms are awaited.
    auto_channel: ChannelId,
    publisher: Publisher,
    /// The broker's lease has not been checked since the last read.
    needs_lease: bool,
    /// The queues of `/queue/` destinations that this connection has declared.
    declared: HashSet<String>,
    /// Includes those that have ended but whose last deliveries may still come.
    subscriptions: BoxedMap<Consumer, Subscription>,
    active: HashMap<Tag, Consumer>,
    /// Events of queues that are not in the output yet.
    pending: VecDeque<Pending>,
    last_delivery: u64,
    unacked: Unacked,
    replies: Replies,
    transactions: Transactions,
}

/// Why a connection ends.
enum End {
    /// With the receipt that the client asks for.
    Disconnect(Option<Bytes>),
    Error(Box<Error>),
    Lost(io::Error),
}

/// Why the input was left before its end.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pause {
    /// Too much output or too many replies wait.
    Backlog,
    /// Too many publishes are under way.
    SessionFull,
    /// A publish is next, and some broker is short of memory or disk.
    Alarm,
}

enum Woken {
    Readable(io::Result<()>),
    Writable(io::Result<()>),
    Queues(Vec<Event>),
    Control(Control),
    Access,
    Capacity,
    Deadline,
    Stop,
}

impl From<Error> for End {
    fn from(error: Error) -> Self {
        Self::Error(Box::new(error))
    }
}

impl From<io::Error> for End {
    fn from(error: io::Error) -> Self {
        match broker_vhost::slow::refusal(&error) {
            Some(cause) => Error::coded(amqp_wire::ReplyCode::ResourceError, cause).into(),
            None => Self::Lost(error),
        }
    }
}

impl Connection {
    fn new(connected: Connected, changes: watch::Receiver<()>) -> Box<Self> {
        let client = connected.client;
        let front = &client.front;
        let (mut session, mut events) = front.open_session();
        events.pace_drains(session.caller());
        if front.config.nacks_count {
            session.count_requeues_by_default();
        }
        Box::new(Self {
            framed: connected.framed,
            decoder: connected.decoder,
            revocation: Revocation::new(&client, changes),
            tracked: connected.tracked,
            session_id: connected.session_id,
            channel: session.open_channel(),
            auto_channel: session.open_channel(),
            session,
            events,
            publisher: Publisher::new(&client),
            needs_lease: true,
            declared: HashSet::new(),
            subscriptions: BoxedMap::default(),
            active: HashMap::new(),
            pending: VecDeque::new(),
            last_delivery: 0,
            unacked: Unacked::default(),
            replies: Replies::new(MemoryCharge::of(&front.waiting_bytes)),
            transactions: Transactions::new(front),
            client,
        })
    }

    /// Does all that can be done now, and waits for the next thing to happen.
    async fn step(&mut self) -> Result<(), End> {
        if self.revocation.is_watched() {
            let checking = self.revocation.check(&self.client);
            self.framed
                .beside(&self.client.front, checking)
                .await?
                .map_err(Error::from)?;
            if self.revocation.take_change() {
                self.review_access()?;
            }
        }
        let pause = self.input().await?;
        self.flush()?;
        self.deliver_pending()?;
        // A blocked client that has gone must not keep the messages that other consumers need to end the shortage.
        let consumes = !self.subscriptions.is_empty() || self.unacked.len() > 0;
        self.framed.is_probing = consumes && self.session.is_blocked();
        self.framed.beat_if_due();
        self.framed.write()?;
        self.framed.socket.trim_input();
        // Blocked publishers must not use up the room that consumers need to end the shortage.
        let unfinished = match pause {
            Some(Pause::Alarm) => 0,
            _ => self.decoder.held_bytes() + self.framed.socket.input.len(),
        };
        self.framed.pace.count(&self.client.front, unfinished)?;
        let resumes_input = pause == Some(Pause::Backlog) && !self.has_backlog();
        if resumes_input || (!self.pending.is_empty() && self.framed.has_room()) {
            tokio::task::yield_now().await;
            return Ok(());
        }
        let has_capacity = self.session.capacity().now_or_never().is_some();
        let listens =
            pause.is_none() && has_capacity && !self.has_backlog() && self.framed.pace.has_room();
        let awaits_capacity =
            !has_capacity || matches!(pause, Some(Pause::SessionFull | Pause::Alarm));
        match self.wait(listens, awaits_capacity).await {
            Woken::Readable(ready) => {
                ready?;
                self.read()?;
                // `readable` does not yield while the client keeps sending.
                tokio::task::coop::consume_budget().await;
            }
            Woken::Writable(ready) => ready?,
            Woken::Queues(events) => self.queue_events(events),
            Woken::Control(control) => self.control(control)?,
            Woken::Access => self.review_access()?,
            Woken::Capacity => {}
            Woken::Deadline => self.check_client(listens)?,
            Woken::Stop => return Err(Error::shutdown().into()),
        }
        Ok(())
    }

    async fn wait(&mut self, listens: bool, awaits_capacity: bool) -> Woken {
        let silent = self.silent_at(listens);
        let framed = &mut self.framed;
        let has_output = framed.has_output();
        // Asking for events states that all earlier deliveries are written.
        let delivers = !has_output && self.pending.is_empty();
        let slow = framed
            .pace
            .deadline(&self.client.front, has_output, listens);
        let deadline = [slow, silent, framed.beat_at(), self.revocation.deadline()]
            .into_iter()
            .flatten()
            .min();
        let awaits_room = !framed.pace.has_room();
        tokio::select! {
            ready = framed.socket.readable(), if listens => Woken::Readable(ready),
            ready = framed.socket.writable(), if has_output => Woken::Writable(ready),
            events = self.events.recv(), if delivers => Woken::Queues(events),
            Some(control) = self.tracked.controls.recv() => Woken::Control(control),
            () = self.revocation.changed() => Woken::Access,
            () = self.session.capacity(), if awaits_capacity => Woken::Capacity,
            () = framed.pace.admit(), if awaits_room => Woken::Capacity,
            () = until(deadline) => Woken::Deadline,
            () = framed.stop.cancelled() => Woken::Stop,
        }
    }

    fn read(&mut self) -> io::Result<bool> {
        self.needs_lease = true;
        self.framed.read(self.session.is_short())
    }

    /// A frozen client also takes no output, so a full output must not hide its silence.
    fn silent_at(&self, listens: bool) -> Option<Instant> {
        let framed = &self.framed;
        let probes = !framed.has_room() && framed.socket.input.len() < PROBED_INPUT_BYTES_MAX;
        framed.silent_at().filter(|_| listens || probes)
    }

    /// Gives up a client that is too slow or silent. Its heart-beats may wait in the socket, if that was not read for a while.
    fn check_client(&mut self, listens: bool) -> io::Result<()> {
        if let Some(error) = self.framed.pace.too_slow(&self.client.front) {
            return Err(error);
        }
        if self
            .silent_at(listens)
            .is_some_and(|at| at <= Instant::now())
            && !self.read()?
        {
            return Err(io::Error::new(
                io::ErrorKind::TimedOut,
                "the client has missed its heart-beats",
            ));
        }
        Ok(())
    }

    fn has_backlog(&self) -> bool {
        let (config, waiting) = (&self.client.front.config, &self.replies.charge);
        // The bound of the broker pauses only a connection with replies of its own, because their end wakes it.
        let total_max = config.contents_bytes_max.max(config.waiting_bytes_max);
        let has_too_many =
            || waiting.own() >= config.waiting_bytes_max || waiting.total() >= total_max;
        !self.framed.has_room() || (!self.replies.is_empty() && has_too_many())
    }

    /// Carries out the frames in the input, until it is used up or too much waits.
    async fn input(&mut self) -> Result<Option<Pause>, End> {
        while !self.framed.socket.input.is_empty() {
            if self.has_backlog() {
                return Ok(Some(Pause::Backlog));
            }
            if self.session.is_full() {
                return Ok(Some(Pause::SessionFull));
            }
            let input = &mut self.framed.socket.input;
            if self.session.is_short() && self.decoder.is_before_send(input) {
                self.session.block_if_short();
                return Ok(Some(Pause::Alarm));
            }
            let Some(frame) = self.decoder.decode(input).map_err(Error::from)? else {
                break;
            };
            if frame.command == Command::Disconnect {
                return Err(End::Disconnect(header::receipt(&frame)));
            }
            if let Err(mut error) = self.carry_out(&frame).await {
                error.receipt = error.receipt.or_else(|| header::receipt(&frame));
                // A client may send its COMMIT before it reads the error. The rest of the transaction must not take effect.
                let transaction = frame.header("transaction");
                if error.is_fatal || transaction.is_some_and(|id| self.transactions.is_open(id)) {
                    return Err(error.into());
                }
                tracing::debug!(peer = %self.peer(), detail = ?error.detail, "STOMP frame refused");
                self.replies.push(Reply::Error(Box::new(error)));
            }
        }
        Ok(None)
    }

    async fn carry_out(&mut self, frame: &Frame) -> Result<(), Error> {
        let front = &self.client.front;
        match &frame.command {
            // These two have a receipt that waits for a queue.
            Command::Send => return self.send(frame).await,
            Command::Unsubscribe => return Box::pin(self.unsubscribe(frame)).await,
            Command::Subscribe => Box::pin(self.subscribe(frame)).await?,
            Command::Ack | Command::Nack => self.settle(frame)?,
            Command::Begin => self.transactions.begin(front, transaction::id(frame)?)?,
            Command::Commit => Box::pin(self.commit(frame)).await?,
            Command::Abort => drop(self.transactions.end(front, transaction::id(frame)?)?),
            Command::Connect | Command::Stomp => {
                return Err(Error::new("Illegal command", "You have logged in already").fatal());
            }
            other => {
                let detail = format!("Could not interpret command \"{}\"\n", other.name());
                return Err(Error::new("Bad command", detail));
            }
        }
        if let Some(receipt) = header::receipt(frame) {
            self.replies.push(Reply::Receipt(Some(receipt)));
        }
        Ok(())
    }

    /// Moves the replies that are due into the output, and sends what has gathered for queues.
    fn flush(&mut self) -> Result<(), Error> {
        while let Some(reply) = self.replies.pop() {
            match reply {
                Reply::Receipt(None) => {}
                Reply::Receipt(Some(receipt)) => self.framed.send_receipt(&receipt),
                Reply::Error(error) if error.is_fatal => {
                    self.replies.clear();
                    return Err(*error);
                }
                Reply::Error(error) => self.framed.send_error(&error, None),
                Reply::Settle(receipts, outcome) => {
                    let metrics = &self.client.front.metrics;
                    consumer::settle(&mut self.session, receipts.into_iter(), outcome, metrics);
                }
            }
        }
        self.session.flush();
        self.publisher.flush(&self.client);
        Ok(())
    }

    fn peer(&self) -> std::net::SocketAddr {
        self.client.access.permissions.origin.address
    }
}
