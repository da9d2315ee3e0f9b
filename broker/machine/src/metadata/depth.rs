//! Which commands carry a value that only builds with level 9 can read (see [`Value::is_deep`]).

use super::command::Command;
use super::policy::Policy;
use crate::value::Value;

pub(super) fn has_deep_value(command: &Command) -> bool {
    match command {
        Command::DeclareExchange { arguments, .. }
        | Command::DeclareQueue { arguments, .. }
        | Command::DeclareStream { arguments, .. }
        | Command::Bind { arguments, .. }
        | Command::Unbind { arguments, .. }
        | Command::DescribeVhost {
            about: arguments, ..
        }
        | Command::SetPolicy {
            policy: Policy {
                definition: arguments,
                ..
            },
            ..
        } => arguments.values().any(Value::is_deep),
        Command::SetParameter { value, .. } => value.as_ref().is_some_and(Value::is_deep),
        _ => false,
    }
}
