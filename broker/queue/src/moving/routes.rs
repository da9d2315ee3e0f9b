//! Where this broker's requests go for classic queues that move or have moved.
//!
//! Sessions and fronts keep a queue as they first found it, with its home of that time. So this table has the last
//! word. During a hand-over a *gate* holds the queue's requests, in order, until the metadata show the attempt's end.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use broker_runtime::clock::timeout;
use machine::metadata::image::Queue;
use model::BrokerId;
use parking_lot::{Mutex, RwLock};

use super::serving::IMAGE_TIMEOUT;
use super::wire::{self, Call};
use super::{current, is_under_way};
use crate::links::{Batch, Host, Links};
use crate::protocol::{Op, QueueId, Request};

#[derive(Default)]
pub(crate) struct Routes {
    table: RwLock<Table>,
    /// Raised under the table's lock whenever a home is set; 0 while no queue has moved.
    version: AtomicU64,
}

#[derive(Default)]
struct Table {
    homes: HashMap<QueueId, Host>,
    gates: HashMap<QueueId, Gate>,
}

struct Gate {
    /// With the attempt that closed the gate.
    queue: Arc<Queue>,
    /// Bounded by their permits.
    held: Mutex<Vec<Batch>>,
    /// A connection between brokers was lost meanwhile, and with it perhaps something that the queue said.
    is_doubtful: AtomicBool,
    /// The brokers that stopped answering meanwhile.
    lost: Mutex<BTreeSet<BrokerId>>,
    /// The attempt has ended without a switch, and the gate waits until the home knows that too.
    awaits_home: AtomicBool,
}

/// The work that follows a change of the table. It takes locks of sessions, which ask the table.
#[derive(Default)]
struct Afterwards {
    refused: Vec<Batch>,
    /// The queue's consumers tell this host what they hold.
    resumes_at: Option<Host>,
    /// That host was lost during the hand-over.
    was_lost: bool,
}

impl Routes {
    /// The host of a classic queue that was `known` to be there, and the version of that answer. Requests that are
    /// gathered under different versions must be sent in the order of the versions.
    #[inline]
    pub(crate) fn host(&self, queue: QueueId, known: Host) -> (Host, u64) {
        if self.version.load(Ordering::Acquire) == 0 {
            return (known, 0);
        }
        let table = self.table.read();
        let host = table.homes.get(&queue).copied().unwrap_or(known);
        (host, self.version.load(Ordering::Acquire))
    }

    /// False until a queue has begun a hand-over or has moved.
    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.version.load(Ordering::Acquire) != 0
    }

    pub(super) fn knows(&self, queue: QueueId) -> bool {
        self.table.read().homes.contains_key(&queue)
    }

    /// Whether the queue is in a hand-over. If so, its consumers are resumed when that ends.
    pub(crate) fn defers_resumes(&self, queue: QueueId) -> bool {
        let table = self.table.read();
        let gate = table.gates.get(&queue);
        gate.inspect(|gate| gate.is_doubtful.store(true, Ordering::Release))
            .is_some()
    }

    /// A connection to some broker was lost, or something that was sent over one.
    pub(crate) fn doubt(&self) {
        for gate in self.table.read().gates.values() {
            gate.is_doubtful.store(true, Ordering::Release);
        }
    }

    /// A broker has stopped answering.
    pub(crate) fn lose(&self, broker: BrokerId) {
        for gate in self.table.read().gates.values() {
            gate.is_doubtful.store(true, Ordering::Release);
            gate.lost.lock().insert(broker);
        }
    }

    /// Sends a batch that was gathered for `host`. Returns what no host takes.
    pub(crate) fn send(&self, links: &Links, host: Host, mut batch: Batch) -> Vec<Batch> {
        // Held until the batch is on its way: once a gate is closed, no request is on its way around it.
        let table = self.table.read();
        let way = |request: &Request| {
            let home = table.homes.get(&request.queue).copied().unwrap_or(host);
            let is_held = table.gates.contains_key(&request.queue);
            (home, is_held.then_some(request.queue))
        };
        if table.homes.is_empty() || batch.requests.iter().all(|r| way(r) == (host, None)) {
            return Vec::from_iter(links.dispatch(host, batch));
        }
        let mut parts: Vec<(_, Vec<Request>)> = Vec::new();
        for mut request in batch.requests {
            let way = way(&request);
            if matches!(way, (Host::Shard(_), _)) && request.op.names_deliveries() {
                continue;
            }
            if let Op::Publish { copies, .. } = &mut request.op
                && way != (host, None)
            {
                *copies = None;
            }
            match parts.iter_mut().find(|(known, _)| *known == way) {
                Some((_, requests)) => requests.push(request),
                None => parts.push((way, vec![request])),
            }
        }
        let mut refused = Vec::new();
        for ((home, held), requests) in parts {
            let bytes = requests.iter().map(Request::memory_bytes).sum();
            let part = Batch {
                session: batch.session,
                requests,
                permit: batch.permit.split(bytes),
            };
            match held.and_then(|queue| table.gates.get(&queue)) {
                Some(gate) => gate.held.lock().push(part),
                None => refused.extend(links.dispatch(home, part)),
            }
        }
        refused
    }

    /// Closes the gate for the attempt of `queue`. False if that attempt has ended.
    pub(super) fn close(&self, links: &Links, queue: &Arc<Queue>) -> bool {
        let mut table = self.table.write();
        let afterwards = self.refresh(&mut table, links, queue, None);
        // Under the lock, so that the attempt's end either is seen here or finds the gate.
        let is_current = is_under_way(&links.image(), queue);
        if is_current {
            table.gates.entry(queue.id).or_insert_with(|| Gate {
                queue: queue.clone(),
                held: Mutex::default(),
                is_doubtful: AtomicBool::new(false),
                lost: Mutex::default(),
                awaits_home: AtomicBool::new(false),
            });
        }
        drop(table);
        afterwards.carry_out(links, queue.id);
        is_current
    }

    /// Opens the gates whose attempts have ended.
    pub(super) fn open_ended(&self, links: &Arc<Links>) {
        let (image, table) = (links.image(), self.table.read());
        let gates = table.gates.values();
        let ended = gates.filter(|gate| {
            !is_under_way(&image, &gate.queue) && !gate.awaits_home.swap(true, Ordering::AcqRel)
        });
        let ended = Vec::from_iter(ended.map(|gate| gate.queue.clone()));
        drop(table);
        for queue in ended {
            let stays = current(&image, &queue).is_some_and(|now| now.kind == queue.kind);
            match links.named_host(&queue) {
                Host::Broker(home) if stays => {
                    links.spawn(open_after_home(links.clone(), queue, home));
                }
                _ => self.update(links, &queue),
            }
        }
    }

    /// Follows a queue that was as `before` to where it is now.
    pub(super) fn update(&self, links: &Links, before: &Queue) {
        let resumes = links.converted(before).map(|converted| {
            let sessions = links.sessions().into_iter();
            Vec::from_iter(sessions.filter_map(|session| session.follow_conversion(&converted)))
        });
        let afterwards = self.refresh(&mut self.table.write(), links, before, resumes);
        afterwards.carry_out(links, before.id);
    }

    /// `resumes` attach this broker's consumers of a converted queue. No request goes to the shard before them.
    fn refresh(
        &self,
        table: &mut Table,
        links: &Links,
        before: &Queue,
        resumes: Option<Vec<Batch>>,
    ) -> Afterwards {
        let image = links.image();
        // The update for that change of the image is still to come.
        if resumes.is_none() && current(&image, before).is_some_and(|now| now.was_classic()) {
            return Afterwards::default();
        }
        let gate = table.gates.get(&before.id);
        if gate.is_some_and(|gate| is_under_way(&image, &gate.queue)) {
            return Afterwards::default();
        }
        let former = table.homes.remove(&before.id);
        let former = former.unwrap_or_else(|| links.named_host(before));
        let now = current(&image, before).map(|queue| links.named_host(queue));
        table.homes.extend(now.map(|home| (before.id, home)));
        self.version.fetch_add(1, Ordering::AcqRel);
        let home = now.unwrap_or(former);
        let gate = table.gates.remove(&before.id);
        if let Host::Shard(_) = home {
            let held = gate.into_iter().flat_map(|gate| gate.held.into_inner());
            let held = held.filter_map(|mut batch| {
                let requests = &mut batch.requests;
                requests.retain(|request| !request.op.names_deliveries());
                (!requests.is_empty()).then_some(batch)
            });
            let batches = resumes.into_iter().flatten().chain(held);
            return Afterwards {
                refused: batches
                    .filter_map(|one| links.dispatch(home, one))
                    .collect(),
                ..Afterwards::default()
            };
        }
        let Some(gate) = gate else {
            return Afterwards {
                resumes_at: (home != former).then_some(home),
                ..Afterwards::default()
            };
        };
        let held = gate.held.into_inner().into_iter();
        Afterwards {
            refused: held.filter_map(|held| links.dispatch(home, held)).collect(),
            resumes_at: gate.is_doubtful.into_inner().then_some(home),
            was_lost: matches!(home, Host::Broker(id) if gate.lost.lock().contains(&id)),
        }
    }
}

/// A home that has not seen the end of the attempt is still frozen, and would refuse the held requests.
async fn open_after_home(links: Arc<Links>, queue: Arc<Queue>, home: BrokerId) {
    if links.answering_brokers().contains(&home) {
        let ended = links.ask_about_move(home, wire::encode(&queue, &Call::AwaitEnd));
        drop(timeout(IMAGE_TIMEOUT, ended).await);
    }
    links.routes().update(&links, &queue);
}

impl Afterwards {
    fn carry_out(self, links: &Links, queue: QueueId) {
        for batch in self.refused {
            links.refuse(batch);
        }
        let Some(home) = self.resumes_at else {
            return;
        };
        // As at any loss of a home. One that is starting would refuse a resume, and a late one would attach a cancelled consumer.
        if let Host::Broker(home) = home
            && (self.was_lost || !links.answering_brokers().contains(&home))
        {
            return links.cancel_consumers(|of| of.id == queue);
        }
        for session in links.sessions() {
            if let Some(resumes) = session.resumes_of(queue) {
                links.send(home, resumes);
            }
        }
    }
}
