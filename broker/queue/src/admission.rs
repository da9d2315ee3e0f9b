//! The schema checks and contracts for messages that enter a queue without being routed.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use broker_contract::Gate;
use machine::metadata::image::{Exchange, Image, Queue, Vhost};
use machine::policy::Matcher;
use machine::routing::checks::{Checked, SchemaCheck};
use machine::routing::{self, Publish};
use machine::value::Table;
use model::BrokerId;

use crate::Queues;
use crate::ledger::with_parts;
use crate::message::Message;

/// Runs the checks of one queue, of its topic if it is a stream, and of the exchange that a message names.
pub struct Admission {
    queues: Queues,
    queue: Arc<Queue>,
    /// The image that `gates` are of.
    image: Weak<Image>,
    /// By exchange. The empty name also stands for the exchanges that do not exist.
    gates: BTreeMap<Arc<str>, Vec<Gate>>,
}

impl Admission {
    pub fn new(queues: Queues, queue: Arc<Queue>) -> Self {
        Self {
            queues,
            queue,
            image: Weak::new(),
            gates: BTreeMap::new(),
        }
    }

    /// Why a check refuses the message. `message` is called only if there is a check.
    pub fn fault(&mut self, exchange: &str, message: impl FnOnce() -> Message) -> Option<String> {
        let image = self.queues.links.image();
        if self.image.as_ptr() != Arc::as_ptr(&image) {
            self.image = Arc::downgrade(&image);
            self.gates.clear();
        }
        let vhost = image.vhosts.get(&self.queue.vhost)?;
        let exchange: Option<&Exchange> = vhost.exchanges.get(exchange).map(AsRef::as_ref);
        let name = exchange.map_or_else(Arc::<str>::default, |of| Arc::clone(&of.name));
        let find = || find_gates(&image, vhost, &self.queue, exchange);
        let gates = self.gates.entry(name).or_insert_with(find);
        if gates.is_empty() {
            return None;
        }
        let checks = self.queues.checks();
        with_parts(&message(), |parts| {
            gates.iter().find_map(|gate| {
                let fault = gate.inspect(checks, &image, false).check(parts).err()?;
                Some(format!("{fault} ({})", gate.describe()))
            })
        })
    }
}

fn find_gates(
    image: &Image,
    vhost: &Vhost,
    queue: &Queue,
    exchange: Option<&Exchange>,
) -> Vec<Gate> {
    // The default exchange reads only the key.
    let publish = Publish {
        keys: &[&queue.name],
        headers: &Table::new,
        property: &|_| None,
        broker: BrokerId(0),
        random: &|| 0,
    };
    let mut routed = routing::route(vhost, "", &publish).unwrap_or_default();
    routed
        .checked
        .extend(exchange.and_then(|exchange| checked(vhost, exchange)));
    Gate::of_route(image, &routed).collect()
}

fn checked(vhost: &Vhost, exchange: &Exchange) -> Option<Checked> {
    let arguments = Matcher::new(vhost).exchange_arguments(exchange);
    let schema = SchemaCheck::of(&arguments).ok().flatten();
    let contracts = vhost.contracts.by_exchange.get(&*exchange.name);
    (schema.is_some() || contracts.is_some()).then(|| Checked {
        kind: "exchange",
        name: Arc::clone(&exchange.name),
        schema,
        contracts: contracts.cloned().unwrap_or_default(),
    })
}
