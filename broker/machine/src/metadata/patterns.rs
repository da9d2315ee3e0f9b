//! Which commands carry a pattern that only builds of level 9 can match.

use super::command::Command;
use crate::access::expand;
use crate::policy::looks_around;

/// Whether the command sets a policy or a permission whose pattern has look-around. An older broker would give a
/// stream other bounds, place a queue elsewhere, and deny a client that newer brokers allow.
pub(super) fn look_around(command: &Command) -> bool {
    match command {
        Command::SetPolicy { policy, .. } => looks_around(&policy.pattern),
        Command::SetPermission {
            permission: Some(permission),
            ..
        } => [&permission.configure, &permission.write, &permission.read]
            .into_iter()
            .any(|pattern| looks_around(pattern)),
        Command::SetTopicPermission {
            vhost,
            user,
            permission: Some(permission),
            ..
        } => [&permission.write, &permission.read]
            .into_iter()
            .any(|pattern| looks_around(&expand(pattern, user, vhost))),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::super::command::{Command, Refusal};
    use super::super::feature::Level;
    use super::super::image::Image;
    use super::super::policy::{ApplyTo, Author, Policy};
    use super::super::user::{Permission, TopicPermission};
    use crate::value::Table;

    fn commands(pattern: &str) -> [Command; 3] {
        let (vhost, user) = ("/".to_owned(), "ann".to_owned());
        [
            Command::SetPolicy {
                vhost: vhost.clone(),
                author: Author::Operator,
                policy: Policy {
                    name: "p".into(),
                    pattern: pattern.into(),
                    apply_to: ApplyTo::All,
                    priority: 0,
                    definition: Table::new(),
                },
            },
            Command::SetPermission {
                vhost: vhost.clone(),
                user: user.clone(),
                permission: Some(Permission {
                    configure: ".*".into(),
                    write: ".*".into(),
                    read: pattern.into(),
                }),
            },
            Command::SetTopicPermission {
                vhost,
                user,
                exchange: "x".to_owned(),
                permission: Some(TopicPermission {
                    write: "^{username}".into(),
                    read: pattern.into(),
                }),
            },
        ]
    }

    #[test]
    fn only_look_around_waits_for_level_9() {
        let at = |level| Image {
            level: Level(level),
            ..Image::genesis()
        };
        for command in commands(r"^(?!amq\.).*") {
            let too_low = Refusal::LevelTooLow {
                needed: 9,
                finalized: 8,
            };
            assert_eq!(at(8).admits(&command), Err(too_low));
            assert_eq!(at(9).admits(&command), Ok(()));
        }
        for command in [commands("^orders"), commands("[(?!]")].concat() {
            assert_eq!(at(4).admits(&command), Ok(()));
        }
    }
}
