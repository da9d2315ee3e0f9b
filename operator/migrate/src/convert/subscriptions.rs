//! The queues and bindings of MQTT sessions and STOMP subscriptions become definitions.
//!
//! Their clients delete them. The operator would declare them again for a resource.

use api::admin::Destination;

use super::super::assembly::{Part, Unstated};
use super::super::draft::{Object, is_subscription};
use super::collected::Collected;
use super::remainder;

const REASON: &str = "it belongs to the subscription of an MQTT or STOMP client";

/// A queue or a binding that is a resource in the input stays one.
pub(super) fn move_to_definitions(all: &mut Collected<'_>) {
    for draft in std::mem::take(&mut all.drafts) {
        let is_clients = matches!(&draft.object, Object::Queue(at, _) if is_subscription(&at.name));
        if is_clients && draft.envelope.name.is_none() {
            let unstated = Unstated {
                origin: draft.origin,
                cluster: draft.envelope.cluster,
                part: Part::Object(draft.object),
                reason: REASON.to_owned(),
            };
            remainder::add_unstated(all, unstated);
        } else {
            all.drafts.push(draft);
        }
    }
    for (envelope, source, entry) in std::mem::take(&mut all.bindings) {
        let is_clients =
            matches!(&entry.binding.destination, Destination::Queue(name) if is_subscription(name));
        if is_clients && entry.name.is_none() && !source.name.is_empty() {
            remainder::add_binding(all, envelope.cluster, &source, entry, REASON.to_owned());
        } else {
            all.bindings.push((envelope, source, entry));
        }
    }
}
