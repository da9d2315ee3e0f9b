use std::sync::Arc;

use super::super::command::StreamTopic;
use super::super::feature::Level;
use super::super::image::Queue;
use super::super::owner::{Kind, Owned, Owner};
use super::super::security::{Author, AuthorAccount, Mandate, Request};
use super::super::topology::{SOURCE_TOPIC, feed};
use super::super::user::{TopicPermission, User};
use super::*;
use crate::value::{Table, Value};

fn cluster(level: Level) -> Cluster {
    let mut cluster = Cluster::with_racks(&["a"]);
    cluster.image.level = level;
    cluster
}

/// The queue `q`, which the topic `t` feeds.
fn fed_for(cluster: &Cluster, user: &str, takes_over: bool) -> Command {
    let declare = Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: true,
        home: BrokerId(0),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: Table::from([(SOURCE_TOPIC.to_owned(), Value::String("t".to_owned()))]),
    };
    let mandate = |_: &str| Arc::new(Mandate::of_broker(user));
    feed::with_mandate(&cluster.image, declare, takes_over, mandate)
}

fn queue(image: &Image) -> &Queue {
    &image.vhosts["/"].queues["q"]
}

fn declarer(image: &Image) -> Option<&str> {
    Some(&feed::mandate(image, queue(image))?.author.name)
}

fn stream(name: &str, id: u128) -> Command {
    Command::DeclareStream {
        vhost: "/".to_owned(),
        name: name.to_owned(),
        arguments: Table::new(),
        topic: StreamTopic {
            name: name.to_owned(),
            shared: false,
            id: TopicId(Uuid::from_u128(id)),
            replication_factor: 1,
            configs: Vec::new(),
        },
    }
}

#[test]
fn only_an_input_of_rights_changes_their_revision() {
    let mut cluster = cluster(feed::LEVEL);
    let vhost = || Command::CreateVhost {
        name: "v".to_owned(),
    };
    let topics = Command::SetTopicPermission {
        vhost: "/".to_owned(),
        user: "u".to_owned(),
        exchange: "amq.topic".to_owned(),
        permission: Some(TopicPermission {
            write: "^$".into(),
            read: "^$".into(),
        }),
    };
    let deletion = || Command::Security(Request::user_deletion("u", false));
    for (command, is_changed) in [
        (Command::PutUser(User::named("u")), true),
        (topics, true),
        (deletion(), true),
        (deletion(), false),
        (vhost(), true),
        (vhost(), false),
        (fed_for(&cluster, "ann", false), false),
        (fed_for(&cluster, "bob", true), true),
        (stream("other", 1), false),
        (stream("t", 2), true),
        (stream("t", 3), false),
    ] {
        let (before, shown) = (cluster.image.rights.clone(), format!("{command:?}"));
        cluster.apply(command);
        assert_eq!(
            !before.is_same(&cluster.image.rights),
            is_changed,
            "{shown}"
        );
    }
}

#[test]
fn a_snapshot_keeps_the_mandates_and_has_a_new_revision() {
    let mut cluster = cluster(feed::LEVEL);
    cluster.apply(fed_for(&cluster, "ann", false));
    let read: Image = serde_json::from_value(serde_json::json!(cluster.image)).unwrap();
    assert_eq!(declarer(&read), Some("ann"));
    assert!(read == cluster.image && !read.rights.is_same(&cluster.image.rights));
}

#[test]
fn a_fed_queue_keeps_its_declarer_until_another_takes_over() {
    let mut cluster = cluster(Level(10));
    cluster.apply(fed_for(&cluster, "old", false));
    assert!(feed::lacks_declarer(&cluster.image, queue(&cluster.image)));
    cluster.image.level = feed::LEVEL;
    for (user, takes_over, expected) in [
        ("ann", false, "ann"),
        ("bob", false, "ann"),
        ("bob", true, "bob"),
    ] {
        let reply = cluster.apply(fed_for(&cluster, user, takes_over));
        assert_eq!(reply, Reply::Declared { created: false });
        assert_eq!(declarer(&cluster.image), Some(expected));
    }
    cluster.done(Command::DeleteQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
    });
    assert!(cluster.image.vhosts["/"].mandates.is_empty());
}

#[test]
fn each_deletion_of_a_user_ends_its_mandates_for_good() {
    let of_account =
        |name: &str, is_in_file| Command::Security(Request::user_deletion(name, is_in_file));
    let of_user = Command::DeleteUser {
        name: "ann".to_owned(),
    };
    for (account, deletion, is_ended) in [
        (AuthorAccount::UsersFile, of_account("ann", true), true),
        (AuthorAccount::UsersFile, of_account("ann", false), true),
        (AuthorAccount::Stored { created_at: None }, of_user, true),
        (AuthorAccount::UsersFile, of_account("bob", true), false),
        (AuthorAccount::Broker, of_account("ann", false), false),
    ] {
        let (mut cluster, shown) = (cluster(feed::LEVEL), format!("{account:?}, {deletion:?}"));
        let mut declare = fed_for(&cluster, "ann", false);
        if let Command::DeclareFedQueue { mandate, .. } = &mut declare {
            Arc::make_mut(mandate).author.account = account;
        }
        let create = || Command::PutUser(User::named("ann"));
        for command in [declare, create(), deletion, create()] {
            cluster.apply(command);
        }
        let image =
            super::super::restore::transplant(&cluster.image, &cluster.image, &[BrokerId(0)]);
        let mandate = feed::mandate(&image, queue(&image)).unwrap();
        assert_eq!(mandate.is_author_deleted, is_ended, "{shown}");
    }
}

fn ann(account: AuthorAccount) -> Author {
    Author {
        account,
        ..Author::broker("ann")
    }
}

fn create_ann(cluster: &mut Cluster) -> Author {
    cluster.image.index += 1;
    cluster.apply(Command::PutUser(User::named("ann")));
    ann(cluster.image.security.stored_account("ann"))
}

#[test]
fn a_restore_tells_an_author_from_a_later_user_of_its_name() {
    let restored = |image: &Image| super::super::restore::transplant(image, image, &[BrokerId(0)]);
    for (level, is_told) in [(Level(10), false), (Level(11), true)] {
        let mut cluster = cluster(level);
        let first = create_ann(&mut cluster);
        cluster.apply(Command::Security(Request::user_deletion("ann", false)));
        let second = create_ann(&mut cluster);
        assert!(cluster.image.security.has_successor(&first));

        cluster.image = restored(&restored(&cluster.image));
        let security = &cluster.image.security;
        assert_eq!(security.has_successor(&first), is_told);
        assert!(!security.has_successor(&second));
        assert!(!security.has_successor(&ann(security.stored_account("ann"))));

        cluster.apply(Command::Security(Request::user_deletion("ann", false)));
        assert!(cluster.image.security.restored_created_at.is_empty());
    }
}

#[test]
fn a_stored_user_continues_a_user_of_the_file_unless_that_was_deleted() {
    let author = ann(AuthorAccount::UsersFile);
    for (level, is_told) in [(Level(10), false), (Level(11), true)] {
        let mut cluster = cluster(level);
        create_ann(&mut cluster);
        assert!(!cluster.image.security.has_successor(&author));
        cluster.apply(Command::Security(Request::user_deletion("ann", true)));
        let successor = create_ann(&mut cluster);
        assert_eq!(cluster.image.security.has_successor(&author), is_told);
        assert!(!cluster.image.security.has_successor(&successor));
    }
}

fn report(cluster: &mut Cluster, broker: i32, names: &[&str]) {
    let (broker, names) = (BrokerId(broker), names.iter().copied().collect());
    cluster.apply(Command::Security(Request::ReportFileUsers {
        broker,
        names,
    }));
}

#[test]
fn a_name_that_leaves_a_users_file_is_deleted_once() {
    let mut cluster = cluster(Level(11));
    let first = ann(AuthorAccount::UsersFile);
    report(&mut cluster, 0, &["ann"]);
    report(&mut cluster, 1, &["ann"]);
    report(&mut cluster, 2, &["bob"]);
    assert!(!cluster.image.security.has_successor(&first));

    assert!(cluster.image.security.file_users.knows("bob"));

    report(&mut cluster, 0, &[]);
    assert!(cluster.image.security.file_users.is_removed("ann"));
    report(&mut cluster, 1, &[]);
    assert_eq!(cluster.image.security.file_users.deletions("ann"), 1);
    report(&mut cluster, 0, &["ann"]);
    assert!(!cluster.image.security.file_users.is_removed("ann"));
    let second = Author {
        earlier_deletions: cluster.image.security.file_users.deletions("ann"),
        ..first.clone()
    };
    assert!(cluster.image.security.has_successor(&first));
    assert!(!cluster.image.security.has_successor(&second));

    create_ann(&mut cluster);
    report(&mut cluster, 0, &[]);
    assert!(!cluster.image.security.has_successor(&second));
    cluster.apply(Command::Security(Request::user_deletion("ann", false)));
    assert!(cluster.image.security.has_successor(&second));
}

#[test]
fn a_users_file_leaves_a_cluster_blank() {
    let mut image = Image::genesis();
    image.level = Level(11);
    let (broker, names) = (BrokerId(0), ["ann"].into_iter().collect());
    let report = Command::Security(Request::ReportFileUsers { broker, names });
    image.apply(report, 0, 1);
    assert!(image.security.file_users.knows("ann") && image.is_blank());
}

#[test]
fn a_mandate_needs_level_11() {
    let declare = fed_for(&cluster(feed::LEVEL), "ann", false);
    assert!(cluster(Level(10)).image.admits(&declare).is_err());
}

#[test]
fn the_queue_of_a_resource_follows_no_user() {
    for level in [Level(10), feed::LEVEL] {
        let mut cluster = cluster(level);
        cluster.apply(fed_for(&cluster, "ann", false));
        cluster.done(Command::SwapOwner {
            object: Owned {
                kind: Kind::Queue,
                vhost: "/".to_owned(),
                name: "q".to_owned(),
            },
            expected: None,
            owner: Some(Box::new(Owner {
                installation: "i".to_owned(),
                namespace: "n".to_owned(),
                name: "q".to_owned(),
                uid: "1".to_owned(),
                created: true,
            })),
        });
        assert_eq!(declarer(&cluster.image), None);
        assert!(!feed::lacks_declarer(&cluster.image, queue(&cluster.image)));
    }
}
