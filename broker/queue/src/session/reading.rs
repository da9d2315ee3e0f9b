//! Consumers of stream queues: they begin somewhere in the log, and this broker itself serves them.

use machine::queue::Credit;

use super::calls::{Attaching, Entered};
use super::{ConsumeRequest, Session};
use crate::Error;
use crate::protocol::Resume;
use crate::stream::{Attach, Selection};

impl Session {
    /// As [`Self::attach`], for a stream queue: the consumer reads its `selection`, and settling a delivery lets
    /// it have another, however it is settled.
    pub fn read(&mut self, request: ConsumeRequest, selection: Selection) -> Attaching {
        self.read_with(request, selection, None)
    }

    pub(super) fn read_with(
        &mut self,
        request: ConsumeRequest,
        selection: Selection,
        credit: Option<Credit>,
    ) -> Attaching {
        let resume = Resume {
            consumer: self.next_consumer + 1,
            holding: false,
            no_ack: request.no_ack,
            exclusive: false,
            prefetch: request.prefetch.into(),
            priority: request.priority,
            token: 0,
            timeout_ms: None,
            credit,
        };
        let consumer = self.enter(request.channel, &request.queue, resume);
        self.flush();
        let attach = Attach {
            session: self.shared.key,
            consumer: resume.consumer,
            prefetch: resume.prefetch,
            no_ack: resume.no_ack,
            has_credit: credit.is_some(),
            selection,
        };
        let queue = request.queue;
        let streams = self.links.streams();
        let answer = streams.map(|streams| streams.attach(&queue, attach));
        let mut guard = Entered {
            caller: self.caller(),
            consumer,
            queue: queue.clone(),
            stays: false,
        };
        let attached = Box::pin(async move {
            let Some(answer) = answer else {
                return Err(Error::Unavailable(queue.name.clone()).into());
            };
            match answer.await {
                Ok(()) => {
                    guard.stay();
                    Ok(())
                }
                Err(_gone) => Err(Error::NotFound(queue.name.clone()).into()),
            }
        });
        Attaching { consumer, attached }
    }
}
