//! Refuses a move between queues that would lose messages or bypass a check.

use broker_contract::{Gate, Stamper};
use broker_queue::Message;
use machine::ledger::Terms;
use machine::metadata::image::{Queue, QueueKind};
use machine::policy::Matcher;
use machine::routing;
use machine::value::{Table, Value};
use model::BrokerId;

use crate::{DeadLetters, Error};

impl DeadLetters {
    pub(super) fn check_move(&self, from: &Queue, to: &Queue) -> Result<(), Error> {
        let image = self.image();
        let refuse = |queue: &Queue, why: &str| {
            Err(Error::Invalid(format!("the queue '{}' {why}", queue.name)))
        };
        if from.id == to.id {
            return refuse(to, "cannot be moved to itself");
        }
        for queue in [from, to] {
            if matches!(queue.kind, QueueKind::Stream { .. }) {
                return refuse(
                    queue,
                    "is a stream; messages move only between classic and quorum queues",
                );
            }
            if queue.exclusive.is_some() {
                return refuse(queue, "is exclusive to a connection");
            }
            if Terms::of(queue).is_some()
                || Stamper::of_queue(self.0.parts.queues.checks(), &image, queue).is_some()
            {
                return refuse(
                    queue,
                    "has a ledger, which a move would falsify; see millrace ledger replay",
                );
            }
        }
        let vhost = image.vhosts.get(&to.vhost);
        let arguments = vhost
            .map(|vhost| Matcher::new(vhost).queue_arguments(to))
            .unwrap_or_default();
        if arguments.get("x-message-ttl") == Some(&Value::Int(0))
            && !arguments.contains_key("x-dead-letter-exchange")
        {
            return refuse(
                to,
                "drops each message that no consumer takes at once, because its TTL is 0; choose another queue",
            );
        }
        if drops_head(&arguments) {
            return refuse(
                to,
                "drops its oldest messages when it is full; set its overflow to reject-publish, or remove its length limit",
            );
        }
        Ok(())
    }

    /// Why the schema checks and contracts of the queue would refuse the message from a publisher.
    pub(super) fn fault(&self, to: &Queue, message: &Message) -> Option<String> {
        let image = self.image();
        // The default exchange reads only the key.
        let publish = routing::Publish {
            keys: &[&to.name],
            headers: &Table::new,
            property: &|_| None,
            broker: BrokerId(0),
            random: &|| 0,
        };
        let routed = routing::route(image.vhosts.get(&to.vhost)?, "", &publish).ok()?;
        Gate::of_route(&image, &routed).find_map(|gate| {
            let mut inspection = gate.inspect(self.0.parts.queues.checks(), &image, false);
            let fault =
                broker_queue::ledger::with_parts(message, |parts| inspection.check(parts)).err()?;
            Some(format!("{fault} ({})", gate.describe()))
        })
    }
}

fn drops_head(arguments: &Table) -> bool {
    let is_bounded =
        arguments.contains_key("x-max-length") || arguments.contains_key("x-max-length-bytes");
    is_bounded
        && !matches!(arguments.get("x-overflow"), Some(Value::String(overflow)) if overflow == "reject-publish")
}
