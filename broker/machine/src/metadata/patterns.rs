//! Which commands carry a pattern that older builds cannot match.

use super::command::Command;
use super::security::Request;
use super::user::{Permission, TopicPermission};
use crate::access::expand;
use crate::policy::{Source, looks_around, needs_pcre};

/// Whether the command has a pattern that is valid in PCRE only.
pub(super) fn need_pcre(command: &Command) -> bool {
    let any = |patterns: &[&Source], user: &str, vhost: &str| {
        let mut expanded = patterns.iter().map(|pattern| expand(pattern, user, vhost));
        expanded.any(|pattern| needs_pcre(&pattern))
    };
    let of_names = |given: &Permission, user: &str, vhost: &str| {
        any(&[&given.configure, &given.write, &given.read], user, vhost)
    };
    let of_topics = |given: &TopicPermission, user: &str, vhost: &str| {
        any(&[&given.write, &given.read], user, vhost)
    };
    match command {
        Command::SetPolicy { policy, .. } => needs_pcre(&policy.pattern),
        Command::SetPermission {
            vhost,
            user,
            permission: Some(permission),
        } => of_names(permission, user, vhost),
        Command::SetTopicPermission {
            vhost,
            user,
            permission: Some(permission),
            ..
        } => of_topics(permission, user, vhost),
        Command::Security(Request::PutAccount(account)) => {
            let user = &*account.user.name;
            account.granted.iter().any(|(vhost, granted)| {
                let mut names = granted.permission.iter();
                // Only the management API takes a user's name in these patterns.
                names.any(|one| {
                    [&one.configure, &one.write, &one.read]
                        .into_iter()
                        .any(|pattern| needs_pcre(pattern))
                }) || granted
                    .topics
                    .values()
                    .any(|one| of_topics(one, user, vhost))
            })
        }
        _ => false,
    }
}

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
    use super::super::security::Request;
    use super::super::user::{Permission, TopicPermission, User};
    use crate::access::{Action, Rights};
    use crate::policy::{Matcher, Subject};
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
    fn a_pattern_that_only_pcre_takes_waits_for_level_10() {
        let at = |level| Image {
            level: Level(level),
            ..Image::genesis()
        };
        for command in commands(r"^(a)\1") {
            let too_low = Refusal::LevelTooLow {
                needed: 10,
                finalized: 9,
            };
            assert_eq!(at(9).admits(&command), Err(too_low));
            assert_eq!(at(10).admits(&command), Ok(()));
        }
    }

    #[test]
    fn a_stored_pattern_keeps_its_meaning_until_its_text_changes() {
        // PCRE's `\w` has ASCII only.
        let set = |image: &mut Image, level, pattern: &str| {
            image.level = Level(level);
            for command in commands(pattern) {
                image.apply(command, 0, 1);
            }
            let account = image.account("ann").unwrap();
            let put = Request::PutAccount(Box::new(account));
            image.apply(Command::Security(put), 0, 2);
            *image = serde_json::from_str(&serde_json::to_string(image).unwrap()).unwrap();
            let vhost = &image.vhosts["/"];
            let mut rights = Rights::new("ann", "/", &vhost.granted("ann"), false);
            let held = Matcher::new(vhost).held_by("ü", Subject::ClassicQueue);
            [
                held.operator.is_some(),
                rights.allow(Action::Read, "ü"),
                rights.allow_topic(Action::Read, "x", "ü"),
            ]
        };
        let mut image = Image::genesis();
        image.apply(Command::PutUser(User::named("ann")), 0, 1);
        assert_eq!(set(&mut image, 9, r"^\w$"), [true; 3]);
        assert_eq!(set(&mut image, 10, r"^\w$"), [true; 3]);
        assert_eq!(set(&mut image, 10, r"^\w+$"), [false; 3]);
        assert_eq!(set(&mut image, 10, r"(*UTF8)(*UCP)^\w$"), [true; 3]);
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
