//! What a session asks a host and waits for. Waiting borrows nothing, so the session goes on meanwhile;
//! whoever stops waiting for a consumer has it leave.

use std::sync::Arc;
use std::time::Duration;

use broker_runtime::clock::{sleep, timeout};
use machine::metadata::feature::Level;
use machine::metadata::image::{Queue, QueueKind};
use machine::queue::Credit;
use tokio::sync::oneshot;

use super::attached::Attached;
use super::{ChannelId, Consumer, Delivery, GETTER, Session, Shared, delivery};
use crate::fence::DeletionFence;
use crate::links::{Batch, Links};
use crate::protocol::{Delivered, Op, Reply, Request, Resume, Stats};
use crate::{ConsumeError, ConsumeRequest, Error};

/// How long any call waits for a host: a shard without leader answers nothing. Callers that wait less
/// drop the call.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Between two attempts to consume from a queue that is [closed](crate::fence).
const CLOSED_INTERVAL: Duration = Duration::from_millis(100);

/// A resume takes back the message of a get that it has crossed. A reconnect causes up to two resumes.
const GET_REPEATS: usize = 2;

/// From this level on every member of a shard changes the prefetch of a consumer that is told again.
const CHANGES_PREFETCH: Level = Level(4);

/// Asks hosts in the name of a session, beside it. What it asks goes out at once, so a front flushes
/// its session before where order matters. Cheap to clone.
#[derive(Clone)]
pub struct Caller {
    shared: Arc<Shared>,
    links: Arc<Links>,
}

/// A consumer that is being attached: its number is known before its host has answered.
pub struct Attaching {
    pub consumer: Consumer,
    /// Becomes ready with the host's answer. Deliveries may come before: they say that it is attached.
    pub attached: futures::future::BoxFuture<'static, Result<(), ConsumeError>>,
}

impl Session {
    /// Asks hosts for this session; see [`Caller`].
    pub fn caller(&self) -> Caller {
        Caller {
            shared: self.shared.clone(),
            links: self.links.clone(),
        }
    }

    /// Begins to attach a consumer. Its deliveries may arrive in [`super::Events`] before the answer: a
    /// front sends consume-ok first.
    pub fn attach(&mut self, request: ConsumeRequest) -> Attaching {
        self.attach_with(request, None)
    }

    #[cfg(test)]
    pub(crate) fn assume_attached(&self, consumer: Consumer) {
        let mut consumers = self.shared.consumers.lock();
        consumers.get_mut(&consumer.0).map(Attached::accept);
    }

    pub(super) fn attach_with(
        &mut self,
        request: ConsumeRequest,
        credit: Option<Credit>,
    ) -> Attaching {
        let bound = self.links.config().consumer_unwritten_max;
        let resume = Resume {
            consumer: self.next_consumer + 1,
            holding: false,
            no_ack: request.no_ack,
            exclusive: request.exclusive,
            prefetch: if request.no_ack {
                bound
            } else {
                u32::from(request.prefetch)
            },
            priority: request.priority,
            token: 0,
            timeout_ms: request.timeout_ms.filter(|_| self.links.is_at_level_4()),
            credit,
        };
        let consumer = self.enter(request.channel, &request.queue, resume);
        self.flush();
        let queue = request.queue;
        let caller = self.caller();
        let call = caller.consume(&queue, resume);
        let mut guard = Entered {
            caller,
            consumer,
            queue: queue.clone(),
            stays: false,
        };
        let attached = Box::pin(async move {
            let name = queue.name.clone();
            let answer = timeout(CALL_TIMEOUT, guard.answer_when_open(call)).await;
            match answer.unwrap_or(Err(TimedOut)) {
                Ok(Reply::Consuming) => {
                    guard.stay();
                    Ok(())
                }
                Ok(Reply::ExclusiveInUse) => Err(ConsumeError::ExclusiveUse(name)),
                Ok(other) => Err(failure(&queue, &other).into()),
                Err(TimedOut) => Err(Error::TimedOut(name).into()),
            }
        });
        Attaching { consumer, attached }
    }

    /// Changes how many deliveries a consumer may hold; 0 = no limit. One without acknowledgements holds none.
    pub fn limit(&mut self, consumer: Consumer, prefetch: u16) {
        let told = {
            let mut consumers = self.shared.consumers.lock();
            let Some(attached) = consumers.get_mut(&consumer.0) else {
                return;
            };
            let resume = &mut attached.resume;
            let knows = match attached.queue.kind {
                QueueKind::Classic { .. } => true,
                QueueKind::Quorum { .. } => self.links.image().level >= CHANGES_PREFETCH,
                // The window of one that reads a log stays.
                QueueKind::Stream { .. } => false,
            };
            if resume.no_ack || resume.holding || !knows {
                return;
            }
            resume.prefetch = u32::from(prefetch);
            (attached.queue.clone(), *resume)
        };
        let (queue, resume) = told;
        self.flush();
        // A host takes over what has changed where it knows the consumer; that it has it is no news.
        drop(self.caller().call(&queue, |call| Op::Consume(resume, call)));
    }

    /// As [`Self::attach`], waiting for the answer.
    ///
    /// # Errors
    /// [`ConsumeError`]; the consumer is not attached then.
    pub async fn consume(&mut self, request: ConsumeRequest) -> Result<Consumer, ConsumeError> {
        let attaching = self.attach(request);
        attaching.attached.await?;
        Ok(attaching.consumer)
    }

    /// `basic.get`: one delivery and how many ready messages are left behind it.
    ///
    /// # Errors
    /// [`Error`] when the queue cannot be asked. Who stops waiting closes the channel: what the host may
    /// have given goes back then.
    pub fn get(
        &mut self,
        channel: ChannelId,
        queue: &Arc<Queue>,
        no_ack: bool,
    ) -> impl Future<Output = Result<Option<(Delivery, u64)>, Error>> + Send + use<> {
        let consumer = match self.getters.get(&(channel, queue.id)) {
            Some(consumer) => *consumer,
            None => {
                let resume = Resume {
                    consumer: self.next_consumer + 1,
                    holding: true,
                    no_ack: false,
                    exclusive: false,
                    prefetch: GETTER,
                    priority: 0,
                    token: 0,
                    timeout_ms: None,
                    credit: None,
                };
                let consumer = self.enter(channel, queue, resume);
                self.getters.insert((channel, queue.id), consumer);
                consumer
            }
        };
        self.flush();
        let queue = queue.clone();
        let getter = (!no_ack).then_some(consumer.0);
        let (caller, asked) = (self.caller(), queue.clone());
        let ask = move || {
            caller.call_for(getter, &asked, |call| Op::Get {
                consumer: consumer.0,
                call,
                no_ack,
            })
        };
        let is_classic = matches!(queue.kind, QueueKind::Classic { .. });
        let repeats = if is_classic && !no_ack {
            GET_REPEATS
        } else {
            0
        };
        let ask = Arc::new(ask);
        let first = {
            let ask = ask.clone();
            let size_of = |answer: &Result<Reply, TimedOut>| match answer {
                Ok(Reply::Got(Some((delivered, _)))) => delivered.message.memory_bytes(),
                _ => 0,
            };
            let budget = &broker_runtime::memory::PROCESS;
            budget.bound_read(
                crate::deliveries::READ_BYTES_MAX,
                move || ask().answer(),
                size_of,
            )
        };
        async move {
            let mut answer = first.await;
            for _ in 0..repeats {
                if matches!(answer, Ok(Reply::Unavailable)) {
                    answer = ask().answer().await;
                }
            }
            match answer {
                Ok(Reply::Got(None)) => Ok(None),
                Ok(Reply::Got(Some((delivered, left)))) => {
                    Ok(Some((delivery(consumer, delivered), left)))
                }
                Ok(Reply::SingleActiveConsumer) => {
                    Err(Error::SingleActiveConsumer(queue.name.clone()))
                }
                Ok(other) => Err(failure(&queue, &other)),
                Err(TimedOut) => Err(Error::TimedOut(queue.name.clone())),
            }
        }
    }

    /// As [`Caller::stats`], behind what this session has asked before.
    ///
    /// # Errors
    /// [`Error`] when the queue cannot be asked.
    pub async fn stats(&mut self, queue: &Arc<Queue>) -> Result<Stats, Error> {
        self.flush();
        self.caller().stats(queue).await
    }
}

impl Caller {
    /// Removes every ready message; the answer is how many.
    ///
    /// # Errors
    /// [`Error`] when the queue cannot be asked.
    pub async fn purge(&self, queue: &Arc<Queue>) -> Result<u64, Error> {
        let call = self.call(queue, |call| Op::Purge { call });
        match call.answer().await {
            Ok(Reply::Purged(count)) => Ok(count),
            Ok(other) => Err(failure(queue, &other)),
            Err(TimedOut) => Err(Error::TimedOut(queue.name.clone())),
        }
    }

    /// See [`Op::Browse`].
    pub async fn browse(
        &self,
        queue: &Arc<Queue>,
        skip: u32,
        count: u32,
    ) -> Result<Vec<Delivered>, Error> {
        let call = self.call(queue, |call| Op::Browse { call, skip, count });
        match call.answer().await {
            Ok(Reply::Browsed(page)) => Ok(page),
            Ok(other) => Err(failure(queue, &other)),
            Err(TimedOut) => Err(Error::TimedOut(queue.name.clone())),
        }
    }

    /// What the queue holds, after all that the session has asked of its host so far.
    ///
    /// # Errors
    /// [`Error`] when the queue cannot be asked.
    pub async fn stats(&self, queue: &Arc<Queue>) -> Result<Stats, Error> {
        self.told(queue, |call| Op::Stats { call }).await
    }

    /// As [`Self::stats`], for a client that has declared the queue: one that goes when nobody uses it has more
    /// time. (RabbitMQ's quorum queues do not count that as use.)
    ///
    /// # Errors
    /// [`Error`] when the queue cannot be asked.
    pub async fn declared(&self, queue: &Arc<Queue>) -> Result<Stats, Error> {
        let is_classic = matches!(queue.kind, QueueKind::Classic { .. });
        if !(is_classic || queue.was_classic()) || !self.links.is_at_level_4() {
            return self.stats(queue).await;
        }
        self.told(queue, |call| Op::Declared { call }).await
    }

    /// See [`Op::Close`].
    pub(crate) async fn close(
        &self,
        queue: &Arc<Queue>,
        fence: DeletionFence,
    ) -> Result<Stats, Error> {
        self.told(queue, |call| Op::Close { call, fence }).await
    }

    /// Whether the home that `queue` names answers. The question passes the gate of a hand-over.
    pub(crate) async fn probe(&self, queue: &Queue) -> bool {
        let (number, reply) = self.shared.mailbox.call(None);
        let batch = self.batch(queue, Op::Stats { call: number });
        self.links
            .send_directly(self.links.named_host(queue), batch);
        let call = Call {
            shared: self.shared.clone(),
            number,
            reply: Some(reply),
        };
        matches!(call.answer().await, Ok(Reply::Stats(_)))
    }

    async fn told(&self, queue: &Arc<Queue>, op: impl FnOnce(u64) -> Op) -> Result<Stats, Error> {
        let call = self.call(queue, op);
        match call.answer().await {
            Ok(Reply::Stats(stats)) => Ok(stats),
            Ok(other) => Err(failure(queue, &other)),
            Err(TimedOut) => Err(Error::TimedOut(queue.name.clone())),
        }
    }

    fn call(&self, queue: &Arc<Queue>, op: impl FnOnce(u64) -> Op) -> Call {
        self.call_for(None, queue, op)
    }

    fn consume(&self, queue: &Arc<Queue>, resume: Resume) -> Call {
        self.call_for(Some(resume.consumer), queue, |call| {
            Op::Consume(resume, call)
        })
    }

    fn call_for(
        &self,
        getter: Option<u32>,
        queue: &Arc<Queue>,
        op: impl FnOnce(u64) -> Op,
    ) -> Call {
        let (number, reply) = self.shared.mailbox.call(getter);
        self.send(queue, op(number));
        Call {
            shared: self.shared.clone(),
            number,
            reply: Some(reply),
        }
    }

    fn send(&self, queue: &Arc<Queue>, op: Op) {
        self.links
            .send(self.links.host(queue), self.batch(queue, op));
    }

    fn batch(&self, queue: &Queue, op: Op) -> Batch {
        let request = Request {
            queue: queue.id,
            op,
        };
        Batch {
            session: self.shared.key,
            requests: vec![request],
            permit: self.shared.inflight.take(0),
        }
    }
}

/// A question under way; dropped, its answer is not waited for any more.
struct Call {
    shared: Arc<Shared>,
    number: u64,
    reply: Option<oneshot::Receiver<Reply>>,
}

struct TimedOut;

impl Call {
    async fn answer(mut self) -> Result<Reply, TimedOut> {
        let Some(reply) = self.reply.take() else {
            return Err(TimedOut);
        };
        match timeout(CALL_TIMEOUT, reply).await {
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(_)) => Ok(Reply::Unavailable),
            Err(_elapsed) => Err(TimedOut),
        }
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.shared.mailbox.forget(self.number);
    }
}

/// A consumer whose host has not said yes. Dropped, it leaves: behind its attach, which may come to the
/// host late, and would hold messages for nobody.
pub(super) struct Entered {
    pub(super) caller: Caller,
    pub(super) consumer: Consumer,
    pub(super) queue: Arc<Queue>,
    pub(super) stays: bool,
}

impl Entered {
    /// Repeats the consume while a deletion keeps the queue closed, because that deletion may be abandoned.
    async fn answer_when_open(&self, mut call: Call) -> Result<Reply, TimedOut> {
        loop {
            match call.answer().await? {
                Reply::Closed { .. } => sleep(CLOSED_INTERVAL).await,
                reply => return Ok(reply),
            }
            let Some((queue, resume)) = self.ask_again() else {
                return Ok(Reply::NotFound);
            };
            call = self.caller.consume(&queue, resume);
        }
    }

    /// `None` if the consumer has left with its channel.
    fn ask_again(&self) -> Option<(Arc<Queue>, Resume)> {
        let mut consumers = self.caller.shared.consumers.lock();
        consumers.get_mut(&self.consumer.0).map(Attached::ask_again)
    }

    /// By method, so that the whole of it moves into the future that calls this.
    pub(super) fn stay(&mut self) {
        self.stays = true;
        let mut consumers = self.caller.shared.consumers.lock();
        if let Some(attached) = consumers.get_mut(&self.consumer.0) {
            attached.is_attaching = false;
        }
    }
}

impl Drop for Entered {
    fn drop(&mut self) {
        if self.stays {
            return;
        }
        let consumer = self.consumer.0;
        let entered = self.caller.shared.consumers.lock().remove(&consumer);
        // Otherwise it has left with its channel.
        if entered.is_some() {
            self.caller.send(&self.queue, Op::Leave { consumer });
        }
    }
}

fn failure(queue: &Queue, reply: &Reply) -> Error {
    match reply {
        Reply::NotFound => Error::NotFound(queue.name.clone()),
        Reply::Crashed => Error::Crashed(queue.name.clone()),
        _ => Error::Unavailable(queue.name.clone()),
    }
}
