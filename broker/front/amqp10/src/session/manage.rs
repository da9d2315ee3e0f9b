//! A pair of links with one name carries management requests and their replies.

use amqp10_wire::performative::reply::{self, Verdict};
use amqp10_wire::{Condition, Error};
use bytes::Bytes;

use super::Session;
use super::operation::Done;
use super::outbox::Item;
use crate::context::Context;
use crate::fault::Fault;
use crate::link::{Link, Outgoing, Publish, Role, Source};
use crate::management::{self, Request};

impl Session {
    pub(super) fn manage(
        &mut self,
        cx: &mut Context,
        handle: u32,
        publish: Publish,
        request: &[u8],
    ) -> Result<(), Fault> {
        let unfit = |text| Fault::session(Condition::PreconditionFailed, text);
        let name = self.links.get(&handle).map(|link| &link.name);
        let other_half = self
            .links
            .iter()
            .find_map(|(handle, link)| match &link.role {
                Role::Outgoing(Outgoing {
                    source: Source::Management,
                    allowance,
                    ..
                }) if Some(&link.name) == name => Some((*handle, allowance.credit())),
                _ => None,
            });
        let reply_to = match other_half {
            None => return Err(unfit("received transfer on half open management link pair")),
            Some((_, 0)) => {
                return Err(unfit(
                    "insufficient credit (0) for management link from the broker to the client",
                ));
            }
            Some((handle, _)) => handle,
        };
        let parsed = Request::parse(request).map_err(Fault::Session)?;
        if !publish.is_settled {
            reply::verdict(
                &mut cx.out,
                self.channel,
                (publish.id, publish.id),
                Verdict::Accepted,
            );
        }
        if let Some(token) = parsed.token() {
            // The connection checks the token before it writes the reply.
            cx.new_token = Some(Bytes::copy_from_slice(token));
            return self
                .enqueue_managed(cx, reply_to, parsed.done())
                .map_err(Fault::Session);
        }
        let (client, hosts, request) = (cx.client.clone(), cx.queues.caller(), request.to_vec());
        self.operate(cx, async move {
            Done::Managed(
                reply_to,
                management::carry_out(&client, &hosts, &request).await,
            )
        });
        Ok(())
    }

    pub(super) fn enqueue_managed(
        &mut self,
        cx: &mut Context,
        handle: u32,
        reply: Bytes,
    ) -> Result<(), Error> {
        let Some(link) = self.links.get_mut(&handle).and_then(Link::outgoing) else {
            return Ok(());
        };
        link.allowance.count += 1;
        self.outbox.push_own(cx, handle, Item::Message(reply))?;
        // The next frame may detach the link.
        self.deliver(cx);
        Ok(())
    }
}
