//! One client's connection: one task that takes what the socket has, delivers what the queues have, and writes once.
//!
//! A step that needs a coordinator or the metadata is awaited in place, since MQTT has no channels that could go on beside
//! it. Changes to the state of QoS 2 are saved before the output of their turn reaches the socket.
//!
//! A task is as large as the largest thing that it awaits, so everything but the wait of an idle connection is boxed.

mod aliases;
mod delivering;
mod end;
mod leaving;
mod login;
mod output;
mod publishing;
mod queues;
mod resending;
mod resuming;
mod subscribing;
mod tracked;

use std::collections::VecDeque;
use std::future::Pending;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use broker_net::socket::Socket;
use broker_queue::{Event, Receipt};
use broker_vhost::input;
use broker_vhost::listening::Accepted;
use broker_vhost::publisher::Publisher;
use broker_vhost::revocation::Revocation;
use broker_vhost::slow::Pace;
use broker_vhost::topology::Client;
use broker_vhost::tracking::{Control, Tracked};
use futures::FutureExt as _;
use futures::future::Either;
use mqtt_wire::{Encoder, Packet, Reason};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use self::aliases::Aliases;
use self::delivering::Replay;
use self::end::End;
use self::output::Output;
use self::publishing::Deferred;
use self::queues::QueueSession;
use self::resending::Returned;
use crate::fanout::{Inbox, Member, Reader};
use crate::inbound::Inbound;
use crate::outbound::Outbound;
use crate::sessions::{Command, InFlight, Reply, Will};
use crate::statistics::Traffic;
use crate::subscriptions::{Subscription, Subscriptions};
use crate::{Mqtt, retained};

/// How long a connection keeps what it needs only to publish.
const REST_AFTER: Duration = Duration::from_secs(5);

struct Connection {
    mqtt: Arc<Mqtt>,
    client: Client,
    client_id: Box<str>,
    /// The key of its session, and its number as the session's owner.
    key: Arc<str>,
    number: u64,
    expiry_s: u32,
    /// Whether the client may renew its token with AUTH.
    renews_token: bool,
    /// The will, if it relies on a token that the client may renew.
    token_will: Option<Box<Will>>,
    /// A renewed token does not allow the will.
    has_lost_will: bool,
    /// A bridge of MQTT 3 expects the options that MQTT 5 lets it ask for.
    is_bridge: bool,

    socket: Socket,
    output: Output,
    encoder: Encoder,
    aliases: Aliases,
    pace: Pace,
    revocation: Revocation,
    /// Shows without a wait that a user, a permission or an ACL has changed.
    access_changes: watch::Receiver<()>,
    tracked: Tracked,
    /// One and a half times the client's keep alive.
    silence_max: Option<Duration>,
    received_at: Instant,
    received_bytes: u64,
    traffic: Traffic,
    pause: Option<Pause>,

    /// `queues` and `publisher` are made on first use, and dropped at `rests_at` if they are idle.
    queues: Option<Box<QueueSession>>,
    publisher: Option<Box<Publisher>>,
    rests_at: Option<Instant>,
    inbound: Inbound,
    deferred: VecDeque<Deferred>,
    last_retained: retained::LastWrite,

    subscriptions: Subscriptions,
    member: Option<Member>,
    replays: VecDeque<Replay>,
    /// When the subscriptions below `$SYS` get their next figures.
    reports_at: Option<Instant>,
    outbound: Outbound<Receipt>,
}

/// Why packets are left in the input.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pause {
    /// Too much is on its way to the queues, or a broker is short of memory or disk.
    Queues,
    /// Too many answers wait for the client or for their confirms.
    Answers,
}

enum Woken {
    Readable(io::Result<()>),
    Writable(io::Result<()>),
    Queues(Vec<Event>),
    Returned(Vec<Returned>),
    Control(Control),
    Access,
    Deadline,
    /// Work that had to wait can go on.
    Work,
}

/// Runs one connection to its end.
pub(crate) fn run(mqtt: Arc<Mqtt>, accepted: Accepted) -> impl Future<Output = ()> {
    let stop = accepted.stop.clone();
    // An `async fn` would keep the room of `accepted` to its end.
    let opening = Box::pin(login::open(mqtt.clone(), accepted));
    async move {
        let Some((mut connection, local_owner)) = opening.await else {
            return;
        };
        let connections = &mqtt.front.metrics.mqtt_connections;
        connections.inc();
        let number = connection.number;
        let drained = async {
            stop.cancelled().await;
            Box::pin(leaving::await_turn(number, connections.get())).await;
        };
        let end = tokio::select! {
            end = connection.work() => end,
            is_taken_over = local_owner.evicted() => End::evicted(is_taken_over),
            () = drained => End::refused(Reason::SERVER_SHUTTING_DOWN, "the broker stops; connect to another one"),
        };
        Box::pin(connection.leave(end, &stop)).await;
        connections.dec();
    }
}

impl Connection {
    async fn work(&mut self) -> End {
        loop {
            let woken = match noting_waits(self.inbox(), Box::pin(self.turn())).await {
                Ok(has_more) => self.wait(has_more).await,
                Err(end) => return end,
            };
            if let Err(end) = noting_waits(self.inbox(), Box::pin(self.react(woken))).await {
                return end;
            }
        }
    }

    fn inbox(&self) -> Option<Arc<Inbox>> {
        self.member.as_ref().map(|member| member.inbox.clone())
    }

    fn has_output(&self) -> bool {
        !self.output.is_empty() || self.socket.has_unsent()
    }

    /// After the write of a turn.
    fn reader(&self) -> Reader {
        match self.replays.is_empty() {
            _ if self.has_output() => Reader::Stalled,
            true => Reader::Ready,
            false if self.outbound.has_room() => Reader::Busy,
            false => Reader::Stalled,
        }
    }

    /// Returns whether there is more to do without any event.
    async fn turn(&mut self) -> Result<bool, End> {
        self.take_input().await?;
        self.answer_publishes()?;
        let is_cut = self.deliver().await?;
        self.commit().await?;
        self.write()?;
        // In each turn, because a client that reads or pings a little puts its deadline off.
        if let Some(error) = self.output.stalled(&self.mqtt) {
            return Err(error.into());
        }
        if let Some(member) = &self.member {
            member.inbox.set_reader(self.reader());
        }
        self.socket.trim_input();
        // Blocked publishers must not use up the room that subscribers need to end the shortage.
        let unfinished = if self.is_blocked() {
            0
        } else {
            self.socket.input.len()
        };
        self.pace.count(&self.client.front, unfinished)?;
        let can_answer = self.pause == Some(Pause::Answers) && self.can_answer();
        Ok(can_answer || (is_cut && self.output.room() > 0))
    }

    /// Follows [`Self::commit`].
    fn write(&mut self) -> io::Result<()> {
        let written = self.output.write(&mut self.socket)?;
        if written > 0 {
            self.pace.wrote(written);
        }
        self.traffic.sent.bytes += written as u64;
        self.traffic.sent.packets += self.output.take_packet_count();
        (self.mqtt.statistics).add(&mut self.traffic, self.subscriptions.all.len());
        Ok(())
    }

    async fn take_input(&mut self) -> Result<(), End> {
        self.pause = None;
        let mut has_lease = false;
        while !self.socket.input.is_empty() {
            let is_publish = mqtt_wire::is_publish(&self.socket.input);
            self.pause = self.pause_before(is_publish);
            if self.pause.is_some() {
                break;
            }
            let bytes_max = self.mqtt.config.packet_bytes_max;
            if is_publish && !std::mem::replace(&mut has_lease, true) {
                self.await_lease().await;
            }
            let packet =
                mqtt_wire::decode(&mut self.socket.input, self.encoder.version, bytes_max)?;
            self.traffic.received.packets += u64::from(packet.is_some());
            self.traffic.received.publishes += u64::from(packet.is_some() && is_publish);
            match packet {
                None => break,
                Some(Packet::Publish(publish)) => self.publish(publish)?,
                Some(Packet::PubAck(ack)) => self.take_pub_ack(&ack),
                Some(Packet::PubRec(ack)) => self.take_pub_rec(&ack),
                Some(Packet::PubRel(ack)) => self.take_pub_rel(&ack),
                Some(Packet::PubComp(ack)) => self.outbound.completed(ack.packet_id),
                Some(Packet::PingReq) => {
                    self.encoder.ping_resp(self.output.buffer());
                }
                Some(Packet::Disconnect(disconnect)) => {
                    return Err(self.take_disconnect(&disconnect));
                }
                Some(rare) => {
                    Box::pin(self.take_rare(rare)).await?;
                    // Many more may follow. A broken socket fails the turn's own write, after a DISCONNECT was seen.
                    self.commit().await?;
                    let _is_open = self.write().is_ok();
                    has_lease = false;
                }
            }
        }
        if !self.deferred.is_empty() {
            Box::pin(self.release_deferred()).await?;
        }
        Ok(())
    }

    /// Handles a packet that must not overtake the publishes before it.
    async fn take_rare(&mut self, packet: Packet) -> Result<(), End> {
        self.release_deferred().await?;
        self.flush();
        let limit = self.client.front.config.operation_timeout;
        match packet {
            Packet::Subscribe(subscribe) => {
                timeout(limit, Box::pin(self.subscribe(&subscribe))).await??;
                self.deliver().await?;
                if !self.replays.is_empty() && self.keeps_deliveries() {
                    self.outbound.mark_as_changed();
                }
                Ok(())
            }
            Packet::Unsubscribe(unsubscribe) => {
                timeout(limit, Box::pin(self.unsubscribe(&unsubscribe))).await?
            }
            Packet::Auth(auth) => Box::pin(self.renew_token(&auth)).await,
            _ => Ok(()),
        }
    }

    fn pause_before(&mut self, is_publish: bool) -> Option<Pause> {
        if !self.can_answer() {
            return Some(Pause::Answers);
        }
        let session = &mut is_publish.then(|| self.queues())?.session;
        session.block_if_short();
        (session.is_blocked() || session.is_full()).then_some(Pause::Queues)
    }

    fn can_answer(&self) -> bool {
        self.output.takes_answers() && !self.inbound.is_full()
    }

    fn is_blocked(&self) -> bool {
        self.queues
            .as_ref()
            .is_some_and(|queues| queues.session.is_blocked())
    }

    fn listens(&self) -> bool {
        self.pause.is_none() && self.pace.has_room()
    }

    fn flush(&mut self) {
        if let Some(queues) = &mut self.queues {
            queues.flush(&self.client.front.metrics);
        }
        if let Some(publisher) = &mut self.publisher {
            publisher.flush(&self.client);
        }
    }

    /// Saves what the output relies on, and sends what has gathered to the queues.
    async fn commit(&mut self) -> Result<(), End> {
        self.flush();
        if self.is_unsaved() {
            let limit = self.client.front.config.operation_timeout;
            timeout(limit, Box::pin(self.save_in_flight())).await??;
        }
        Ok(())
    }

    fn is_unsaved(&self) -> bool {
        self.subscriptions.is_stored && (self.inbound.is_changed() || self.outbound.is_changed())
    }

    async fn save_in_flight(&mut self) -> Result<(), End> {
        self.save(None, Some(self.in_flight(&self.subscriptions.all)))
            .await?;
        self.settle_received().await?;
        self.inbound.mark_as_saved();
        self.outbound.mark_as_saved();
        Ok(())
    }

    /// `subscriptions` are those that the coordinator has once it has this.
    fn in_flight(&self, subscriptions: &[Subscription]) -> InFlight {
        let (replays, later_replays) = self.saved_replays(subscriptions);
        InFlight {
            received: self.inbound.received(),
            sent: self.outbound.saved(),
            replays,
            later_replays,
        }
    }

    /// Also shows that this connection still owns the session.
    async fn save(
        &self,
        subscriptions: Option<Vec<Subscription>>,
        in_flight: Option<InFlight>,
    ) -> Result<(), End> {
        match self.ask_to_save(subscriptions, in_flight).await {
            Reply::Done => Ok(()),
            Reply::Full => Err(End::sessions_full()),
            _ => Err(End::evicted(true)),
        }
    }

    /// Lets the admin API show which subscriptions are suspended. The connection goes on if the coordinator has no room.
    async fn save_suspensions(&self) -> Result<(), End> {
        if !self.mqtt.stores_session_details() {
            return Ok(());
        }
        let subscriptions = self.subscriptions.all.clone();
        match self.ask_to_save(Some(subscriptions), None).await {
            Reply::Done | Reply::Full => Ok(()),
            _ => Err(End::evicted(true)),
        }
    }

    async fn ask_to_save(
        &self,
        mut subscriptions: Option<Vec<Subscription>>,
        in_flight: Option<InFlight>,
    ) -> Reply {
        if !self.mqtt.stores_session_details() {
            for subscription in subscriptions.iter_mut().flatten() {
                subscription.is_suspended = false;
            }
        }
        let command = Command::Save {
            connection: self.number,
            subscriptions,
            in_flight,
            user: self.recorded_user(),
        };
        self.mqtt.sessions.ask(&self.key, command).await
    }

    async fn wait(&mut self, has_more: bool) -> Woken {
        let has_output = self.has_output();
        let listens = self.listens();
        let slow = self.pace.deadline(&self.client.front, has_output, listens);
        let silent = self.silence_max.map(|max| self.received_at + max);
        let deadline = [
            slow,
            silent,
            self.rests_at,
            self.reports_at,
            self.revocation.deadline(),
        ]
        .into_iter()
        .flatten()
        .min();
        let (session, events, inquiries) = match self.queues.as_deref_mut() {
            Some(queues) => (
                Some(&queues.session),
                Some(&mut queues.events),
                queues.inquiries.as_mut(),
            ),
            None => (None, None, None),
        };
        let inbox = self
            .member
            .as_ref()
            .filter(|_| self.output.room() > 0 && self.replays.is_empty());
        let awaits_queues = self.pause == Some(Pause::Queues);
        let capacity = session
            .filter(|_| awaits_queues)
            .map(|session| session.capacity().boxed());
        let room = (!self.pace.has_room()).then(|| self.pace.admit().boxed());
        tokio::select! {
            ready = self.socket.readable(), if listens => Woken::Readable(ready),
            ready = or_never(has_output.then(|| self.socket.writable().boxed())) => Woken::Writable(ready),
            happened = or_never(events.map(|events| events.recv().boxed())) => Woken::Queues(happened),
            Some(answered) = or_never(inquiries.map(|all| all.join_next().boxed())) => Woken::Returned(answered.unwrap_or_default()),
            () = or_never(inbox.map(|member| member.inbox.filled())) => Woken::Work,
            () = or_never(capacity) => Woken::Work,
            () = or_never(room) => Woken::Work,
            () = tokio::task::yield_now(), if has_more => Woken::Work,
            Some(control) = self.tracked.controls.recv() => Woken::Control(control),
            () = self.revocation.changed() => Woken::Access,
            () = or_never(deadline.map(sleep_until)) => Woken::Deadline,
        }
    }

    async fn react(&mut self, woken: Woken) -> Result<(), End> {
        if self.revocation.is_watched() {
            self.revocation.check(&self.client).await?;
        }
        match woken {
            Woken::Readable(ready) => {
                ready?;
                self.read()
            }
            Woken::Writable(ready) => Ok(ready?),
            Woken::Queues(happened) => self.take_events(happened),
            Woken::Returned(answered) => {
                self.take_returned(answered);
                Ok(())
            }
            Woken::Control(control) => self.control(control),
            Woken::Access => self.review_access().await,
            Woken::Deadline => self.check_deadlines(),
            Woken::Work => Ok(()),
        }
    }

    fn read(&mut self) -> Result<(), End> {
        let is_short = self
            .queues
            .as_ref()
            .is_some_and(|queues| queues.session.is_short());
        if let Some(bytes) = input::read(&mut self.socket, is_short)? {
            self.received_at = Instant::now();
            self.received_bytes += bytes;
            self.traffic.received.bytes += bytes;
        }
        Ok(())
    }

    fn check_deadlines(&mut self) -> Result<(), End> {
        let (now, front) = (Instant::now(), &self.client.front);
        if let Some(error) = self.pace.too_slow(front) {
            return Err(error.into());
        }
        if let Some(member) = &self.member {
            let dropped = member.inbox.trim(self.mqtt.config.subscriber_bytes_max);
            self.mqtt.metrics.messages_dropped.inc_by(dropped);
        }
        if self.rests_at.take_if(|at| *at <= now).is_some() {
            self.rest();
        }
        if self
            .silence_max
            .is_none_or(|max| self.received_at + max > now)
        {
            return Ok(());
        }
        if !self.listens() {
            // The keep alive does not run while the broker is not reading the socket.
            self.received_at = now;
            return Ok(());
        }
        // Its packets may have come while the connection awaited a coordinator.
        self.read()?;
        match self.received_at >= now {
            true => Ok(()),
            false => Err(End::refused(
                Reason::KEEP_ALIVE_TIMEOUT,
                "the client has sent nothing within its keep alive",
            )),
        }
    }

    /// Frees what an idle connection does not need. A publisher's routes keep a version of the virtual host in memory.
    fn rest(&mut self) {
        self.publisher = None;
        self.inbound.shrink();
        let is_idle = self.inbound.is_empty() && self.pause.is_none();
        self.queues.take_if(|queues| is_idle && queues.is_idle());
    }
}

/// A step that is not done at once waits for the cluster, and the fan-out must not wait with it.
fn noting_waits<F: Future + Unpin>(
    inbox: Option<Arc<Inbox>>,
    mut step: F,
) -> impl Future<Output = F::Output> {
    std::future::poll_fn(move |context| {
        let polled = step.poll_unpin(context);
        if polled.is_pending()
            && let Some(inbox) = &inbox
        {
            inbox.note_busy();
        }
        polled
    })
}

/// An `async fn` would have room for `future` more than once.
fn or_never<F: Future>(future: Option<F>) -> Either<F, Pending<F::Output>> {
    match future {
        Some(future) => Either::Left(future),
        None => Either::Right(std::future::pending()),
    }
}

#[cfg(test)]
mod tests {
    use super::{Connection, run};

    fn size_of_result<A, B, R>(_function: impl FnOnce(A, B) -> R) -> usize {
        size_of::<R>()
    }

    #[test]
    fn an_idle_connection_and_its_future_are_small() {
        let bytes = [size_of::<Connection>(), size_of_result(run)];
        assert!(bytes.iter().all(|bytes| *bytes <= 1_536), "{bytes:?}");
    }
}
