//! Connections between brokers. What is sent on one arrives in order or is lost with it; what was under way when it
//! broke may still arrive, until its sender has connected anew (see the mesh's `listener`).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use broker_partition::leaders::simulated::Leader;
use broker_peer::simulated::Wire;
use broker_peer::{Error, Mesh, Service};
use broker_runtime::clock::{now, sleep, sleep_until, timeout};
use broker_runtime::process::{self, Process, WORLD};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use model::BrokerId;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::run::Run;
use super::topology::{PARTITIONS, TOPIC_LEADER};

/// Silence after which a connection is given up, as the mesh has it.
const SUSPECT_AFTER: Duration = Duration::from_millis(600);
/// How long a caller waits.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// From whom to whom.
type Way = (BrokerId, BrokerId);

/// Cheap to clone.
#[derive(Clone)]
pub(super) struct Network(Arc<Shared>);

struct Shared {
    run: Run,
    /// Who is known to be there, up or not.
    brokers: Vec<BrokerId>,
    /// Microseconds that a frame takes at most.
    delay_max_us: u64,
    /// The share of the requests whose handler stalls.
    slow_per_mille: u64,
    state: Mutex<State>,
    topic: Leader,
}

#[derive(Default)]
struct State {
    up: BTreeMap<BrokerId, (Process, Mesh)>,
    connections: BTreeMap<Way, Connection>,
    /// Nothing gets through.
    cut: BTreeSet<Way>,
    /// When each way last began to work: its connection was opened, or its cut ended.
    restored_at: BTreeMap<Way, Instant>,
}

/// The newest on its way.
#[derive(Default)]
struct Connection {
    number: u64,
    is_open: bool,
    frames: VecDeque<Frame>,
    /// When the last frame arrives.
    last_at: Option<Instant>,
    calls: BTreeMap<u64, oneshot::Sender<Result<Bytes, Error>>>,
    calls_made: u64,
}

struct Frame {
    connection: u64,
    call: u64,
    service: Service,
    request: Bytes,
}

impl Wire for Network {
    fn call(
        &self,
        from: BrokerId,
        to: BrokerId,
        service: Service,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, Error>> {
        if to == TOPIC_LEADER {
            return self.clone().ask_topic(request).boxed();
        }
        let answered = self.request((from, to), service, request);
        let answered = async move {
            let answered = answered.ok_or(Error::Unreachable(to))?;
            match timeout(CALL_TIMEOUT, answered).await {
                Ok(answer) => answer.unwrap_or(Err(Error::Unreachable(to))),
                Err(_elapsed) => Err(Error::Timeout(to)),
            }
        };
        answered.boxed()
    }

    /// Only the readers of a topic send one-way messages.
    fn send(
        &self,
        from: BrokerId,
        to: BrokerId,
        service: Service,
        message: Bytes,
    ) -> Result<(), Error> {
        assert_eq!(to, TOPIC_LEADER);
        let network = self.clone();
        process::adopt(async move {
            let woken = network.topic().wake(message).await.unwrap();
            sleep(network.delay()).await;
            let (_, mesh) = network.0.state.lock().up[&from].clone();
            mesh.take_message(to, service, woken);
        });
        Ok(())
    }
}

impl Network {
    pub(super) fn new(
        run: Run,
        brokers: Vec<BrokerId>,
        delay_max_us: u64,
        slow_per_mille: u64,
    ) -> Self {
        Self(Arc::new(Shared {
            run,
            brokers,
            delay_max_us,
            slow_per_mille,
            state: Mutex::default(),
            topic: Leader::new(PARTITIONS),
        }))
    }

    fn delay(&self) -> Duration {
        let us = self.0.run.between(30, self.0.delay_max_us);
        Duration::from_micros(us)
    }

    pub(super) fn topic(&self) -> &Leader {
        &self.0.topic
    }

    async fn ask_topic(self, request: Bytes) -> Result<Bytes, Error> {
        let answer = self.topic().answer(request);
        sleep(self.delay()).await;
        let is_lost = self.0.run.is_rough() && self.0.run.chance(100);
        (!is_lost)
            .then_some(answer)
            .ok_or(Error::Unreachable(TOPIC_LEADER))
    }

    // === frames ===

    /// Where the answer will be; `None` without a connection.
    fn request(
        &self,
        way: Way,
        service: Service,
        request: Bytes,
    ) -> Option<oneshot::Receiver<Result<Bytes, Error>>> {
        let (answer, answered) = oneshot::channel();
        let arrives = {
            let mut state = self.0.state.lock();
            let connection = state.connections.get_mut(&way).filter(|c| c.is_open)?;
            connection.calls_made += 1;
            let call = connection.calls_made;
            connection.calls.insert(call, answer);
            connection.frames.push_back(Frame {
                connection: connection.number,
                call,
                service,
                request,
            });
            let arrives = connection.last_at.max(Some(now() + self.delay()));
            connection.last_at = arrives;
            arrives?
        };
        let network = self.clone();
        process::spawn(WORLD, async move {
            sleep_until(arrives).await;
            network.arrive(way);
        });
        Some(answered)
    }

    /// The next frame of a way arrives, if nothing is in between.
    fn arrive(&self, way: Way) {
        let (from, to) = way;
        let (frame, process, mesh) = {
            let mut state = self.0.state.lock();
            if state.cut.contains(&way) {
                return;
            }
            let State {
                up, connections, ..
            } = &mut *state;
            let Some(connection) = connections.get_mut(&way) else {
                return;
            };
            let frame = connection.frames.pop_front();
            let Some(frame) = frame.filter(|frame| frame.connection == connection.number) else {
                return;
            };
            let Some((process, mesh)) = up.get(&to).cloned() else {
                return;
            };
            (frame, process, mesh)
        };
        let begun = process::within(process, || mesh.take(from, frame.service, frame.request));
        // What it stands on is slow now and then: the sender may be gone, and another in its place, before it is done.
        let held = self
            .0
            .run
            .chance(self.0.slow_per_mille)
            .then(|| self.0.run.ms(50, 2_000));
        let network = self.clone();
        process::spawn(process, async move {
            if let Some(held) = held {
                sleep(held).await;
            }
            let answer = match begun {
                Some(begun) => begun.await.ok_or(Error::Refused(to)),
                None => Err(Error::Refused(to)),
            };
            network
                .answer(way, frame.connection, frame.call, answer)
                .await;
        });
    }

    /// Back on the same connection, if that is still the newest.
    async fn answer(self, way: Way, number: u64, call: u64, answer: Result<Bytes, Error>) {
        loop {
            sleep(self.delay()).await;
            let mut state = self.0.state.lock();
            if state.cut.contains(&(way.1, way.0)) {
                continue;
            }
            let connection = state.connections.get_mut(&way);
            let connection = connection.filter(|connection| connection.number == number);
            let caller = connection.and_then(|connection| connection.calls.remove(&call));
            if let Some(caller) = caller {
                let _gone = caller.send(answer);
            }
            return;
        }
    }

    // === connections ===

    /// Connects who can be, sooner or later, for as long as the run lasts.
    pub(super) async fn connect(self) {
        loop {
            sleep(self.0.run.ms(5, 50)).await;
            let mut state = self.0.state.lock();
            let State {
                up,
                connections,
                cut,
                restored_at,
            } = &mut *state;
            let pairs = up.keys().flat_map(|from| up.keys().map(|to| (*from, *to)));
            for way in pairs.filter(|(from, to)| from != to) {
                let connection = connections.entry(way).or_default();
                let is_cut = cut.contains(&way) || cut.contains(&(way.1, way.0));
                if !connection.is_open && !is_cut && self.0.run.chance(600) {
                    connection.number += 1;
                    connection.is_open = true;
                    restored_at.insert(way, now());
                    up[&way.0].1.hears(way.1, true);
                }
            }
        }
    }

    /// A broker's process has begun. It knows the others by the metadata, and misses also who never comes back.
    pub(super) fn join(&self, broker: BrokerId, process: Process, mesh: Mesh) {
        for other in self.0.brokers.iter().filter(|other| **other != broker) {
            mesh.hears(*other, false);
        }
        self.0.state.lock().up.insert(broker, (process, mesh));
    }

    /// It is gone. What it has sent may still arrive.
    pub(super) fn leave(&self, broker: BrokerId) {
        let mut state = self.0.state.lock();
        let ways: Vec<Way> = state.connections.keys().copied().collect();
        for way in ways.into_iter().filter(|(a, b)| [a, b].contains(&&broker)) {
            state.close(way);
            if way.1 == broker {
                state.connections.entry(way).or_default().frames.clear();
            }
        }
        let gone = state.up.remove(&broker);
        drop(state);
        if let Some((_, mesh)) = gone {
            mesh.close();
        }
    }

    /// The connection on a way breaks off.
    pub(super) fn lose(&self, way: Way) {
        self.0.state.lock().close(way);
    }

    /// Nothing gets through for a while. What was sent comes after that, if its connection lasts.
    pub(super) fn cut(&self, way: Way, during: Duration) {
        self.0.state.lock().cut.insert(way);
        let network = self.clone();
        process::spawn(WORLD, async move {
            sleep(during.min(SUSPECT_AFTER)).await;
            if during > SUSPECT_AFTER {
                network.lose(way);
                network.lose((way.1, way.0));
                sleep(during - SUSPECT_AFTER).await;
            }
            network.mend(way);
        });
    }

    fn mend(&self, way: Way) {
        let waiting = {
            let mut state = self.0.state.lock();
            if state.cut.remove(&way) {
                state.restored_at.insert(way, now());
            }
            state.connections.get(&way).map_or(0, |c| c.frames.len())
        };
        for _ in 0..waiting {
            self.arrive(way);
        }
    }

    pub(super) fn mend_all(&self) {
        let cut = self.0.state.lock().cut.clone();
        for way in cut {
            self.mend(way);
        }
    }

    /// Whether two brokers hear each other.
    pub(super) fn joins(&self, one: BrokerId, other: BrokerId) -> bool {
        let state = self.0.state.lock();
        [(one, other), (other, one)].iter().all(|way| {
            let connection = state.connections.get(way);
            connection.is_some_and(|c| c.is_open) && !state.cut.contains(way)
        })
    }

    /// Whether two brokers have heard each other without a break since that time.
    pub(super) fn has_joined_since(&self, one: BrokerId, other: BrokerId, since: Instant) -> bool {
        self.joins(one, other) && {
            let restored_at = &self.0.state.lock().restored_at;
            restored_at[&(one, other)].max(restored_at[&(other, one)]) < since
        }
    }
}

impl State {
    fn close(&mut self, way: Way) {
        let connection = self.connections.get_mut(&way).filter(|c| c.is_open);
        let Some(connection) = connection else { return };
        connection.is_open = false;
        for caller in std::mem::take(&mut connection.calls).into_values() {
            let _gone = caller.send(Err(Error::Unreachable(way.1)));
        }
        if let Some((_, mesh)) = self.up.get(&way.0) {
            mesh.hears(way.1, false);
        }
    }
}
