//! Changes of the topology, for the audit log.

use broker_auth::audit::PendingChange;
use machine::metadata::command::Command;
use machine::metadata::image::Destination;
use machine::metadata::seal::{Request, Target};

use super::Client;

impl Client {
    pub fn begin_change(&self, method: &str, name: &str) -> PendingChange {
        let resource = format!("'{name}' in vhost '{}'", self.vhost);
        self.access.permissions.begin_change(method, &resource)
    }
}

/// The AMQP method behind a command, and the name that it changes.
pub(super) fn described(command: &Command) -> Option<(&'static str, String)> {
    let binding =
        |source: &str, (Destination::Queue(to) | Destination::Exchange(to)): &Destination| {
            format!("{source} -> {to}")
        };
    Some(match command {
        Command::DeclareExchange { name, .. } => ("exchange.declare", name.clone()),
        Command::DeleteExchange { name, .. } => ("exchange.delete", name.clone()),
        Command::DeclareQueue { name, .. }
        | Command::DeclareFedQueue { name, .. }
        | Command::DeclareStream { name, .. } => ("queue.declare", name.clone()),
        Command::DeleteQueue { name, .. }
        | Command::DeleteQueueById { name, .. }
        | Command::DeleteStrandedQueue { name, .. } => ("queue.delete", name.clone()),
        Command::Seal(Request::Delete {
            target: Target::Queue { name, .. },
            ..
        }) => ("queue.delete", name.to_string()),
        Command::Bind {
            source,
            destination,
            ..
        } => ("bind", binding(source, destination)),
        Command::Unbind {
            source,
            destination,
            ..
        } => ("unbind", binding(source, destination)),
        _ => return None,
    })
}
