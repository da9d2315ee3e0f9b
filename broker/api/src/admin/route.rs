//! The routing tester: where a message would go, and why.

use serde::{Deserialize, Serialize};

use super::{Arguments, Destination, Payload};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RouteTest {
    /// Empty for the default exchange.
    pub exchange: String,
    pub routing_key: String,
    pub headers: Arguments,
    pub content_type: Option<String>,
    /// A consistent-hash exchange may route by this property or by one of the next two.
    pub message_id: Option<String>,
    pub correlation_id: Option<String>,
    /// Seconds since 1970.
    pub timestamp: Option<u64>,
    /// Without a body, schemas and contracts are named but give no verdict.
    pub body: Option<Payload>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RouteTrace {
    /// The queues that the bindings select, by name.
    pub queues: Vec<String>,
    /// Every step that matched, and the first 200 that did not.
    pub steps: Vec<RouteStep>,
    /// Steps that did not match and are not listed.
    pub omitted: usize,
    pub checks: Vec<RouteCheck>,
    /// An exchange on the path chooses at random, so a publish may reach other queues.
    pub is_random: bool,
    /// Why the exchange would refuse the publish before routing it.
    pub refusal: Option<String>,
}

/// A binding, or the link to an alternate exchange.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RouteStep {
    pub exchange: String,
    pub destination: Destination,
    pub binding_key: String,
    pub is_alternate: bool,
    pub matched: bool,
    /// One sentence. It names no other exchange or queue.
    pub reason: String,
}

/// The verdict of a schema check or of a contract.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RouteCheck {
    pub at: Destination,
    /// Such as `contract 'orders'` or `subject 'orders-value'`.
    pub rule: String,
    /// Absent without a body.
    pub passed: Option<bool>,
    /// False if a failure is only counted.
    pub enforced: bool,
    pub message: String,
}
