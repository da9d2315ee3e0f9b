//! Handles events from the broker's side: queue events, direct replies, changed rights and administrators' requests.

use broker_queue::{ChannelId, Event, Notice};
use broker_vhost::direct_reply::Reply;
use broker_vhost::publisher::Publisher;
use broker_vhost::revocation;
use broker_vhost::tracking::{Activity, Control};

use super::{Connection, End};
use crate::context::Context;
use crate::session::Session;

impl Connection {
    pub(super) fn take_events(&mut self, events: Vec<Event>) {
        for event in events {
            let (Event::Confirmed { channel, .. }
            | Event::Delivered { channel, .. }
            | Event::Cancelled { channel, .. }
            | Event::TimedOut { channel, .. }
            | Event::Notice { channel, .. }) = event;
            let Some((session, cx, handle)) = self.link(channel) else {
                continue;
            };
            match event {
                Event::Confirmed { confirms, .. } => session.confirm(cx, handle, &confirms),
                Event::Notice {
                    notice: Notice::Refused { seq, queue, reason },
                    ..
                } => session.refuse(cx, handle, seq, queue, reason),
                of_consumer => session.enqueue(cx, handle, of_consumer),
            }
        }
    }

    pub(super) fn take_replies(&mut self, replies: Vec<Reply>) {
        for reply in replies {
            if let Some((session, cx, handle)) = self.link(reply.channel) {
                session.enqueue_reply(cx, handle, &reply.message);
            }
        }
    }

    fn link(&mut self, channel: ChannelId) -> Option<(&mut Session, &mut Context, u32)> {
        let (number, handle) = *self.cx.links.get(&channel)?;
        Some((self.sessions.get_mut(&number)?, &mut self.cx, handle))
    }

    pub(super) fn control(&mut self, control: Control) -> Result<(), End> {
        let asked = match control {
            Control::Close(reason) => return Err(End::forced(&reason)),
            Control::Describe(asked) => asked,
        };
        let sessions = self.sessions.values();
        let activity = Activity {
            blocked: self.cx.queues.is_short() && sessions.clone().any(Session::has_publishers),
            received_bytes: self.received_bytes,
            sent_bytes: self.sent_bytes,
            channels: sessions.map(|session| session.describe(&self.cx)).collect(),
        };
        // Whoever has asked may have stopped waiting.
        drop(asked.send(activity));
        Ok(())
    }

    pub(super) async fn renew_token(&mut self) -> Result<(), End> {
        let token = self.cx.new_token.take().unwrap_or_default();
        self.revocation.renew(&self.cx.client, &token).await?;
        self.review_access()
    }

    /// Ends each session that has a link without the right to it.
    pub(super) fn review_access(&mut self) -> Result<(), End> {
        let cx = &mut self.cx;
        self.revocation.review(&cx.client)?;
        if revocation::is_vhost_deleted(&cx.client) {
            return Ok(());
        }
        // Publishes along a known route are not checked again.
        cx.flush();
        cx.publisher = Publisher::trusting_known_routes(&cx.client);
        let mut ended = Vec::new();
        for (channel, session) in self.sessions.iter_mut() {
            if let Err(error) = session.check_rights(&cx.client) {
                session.fail(cx, error);
                ended.push(*channel);
            }
        }
        ended.into_iter().for_each(|channel| self.forget(channel));
        Ok(())
    }
}
