use super::*;
use crate::access::acl::{Operation, ResourceType};
use crate::metadata::command::Command;
use crate::metadata::feature::Level;
use crate::metadata::quota::Bound;
use crate::metadata::user::{Granted, Permission, User};

fn scram(key: &str) -> Scram {
    Scram {
        salt: "c2FsdA==".into(),
        iterations: 4096,
        stored_key: key.into(),
        server_key: key.into(),
    }
}

fn account(vhost: &str) -> Account {
    let permission = Permission {
        configure: "".into(),
        write: ".*".into(),
        read: ".*".into(),
    };
    let granted = Granted {
        permission: Some(Arc::new(permission)),
        topics: OrdMap::new(),
    };
    Account {
        user: User {
            password_hash: "hash".into(),
            ..User::named("ann")
        },
        credentials: Some(Credentials {
            scram: Mechanism::ALL
                .into_iter()
                .map(|mechanism| (mechanism, scram("old")))
                .collect(),
            is_derived: true,
            previous: None,
        }),
        acls: vec![Acl {
            resource: ResourceType::Topic,
            is_prefix: false,
            name: "orders".into(),
            principal: "User:ann".into(),
            host: "*".into(),
            operation: Operation::Read,
            is_deny: false,
        }],
        granted: [(vhost.into(), granted)].into(),
        quotas: OrdMap::unit("producer_byte_rate".into(), Bound(1e6)),
    }
}

fn ask(image: &mut Image, request: Request) -> Reply {
    image.apply(Command::Security(request), 0, 0)
}

fn with_ann() -> Image {
    let mut image = Image::genesis();
    ask(&mut image, Request::PutAccount(Box::new(account("/"))));
    image
}

#[test]
fn an_account_is_read_back_whole_survives_a_snapshot_and_leaves_nothing_when_deleted() {
    let mut image = with_ann();
    assert_eq!(image.account("ann"), Some(account("/")));
    let stored: Image = serde_json::from_str(&serde_json::to_string(&image).unwrap()).unwrap();
    assert_eq!(stored.security, image.security);
    ask(&mut image, Request::DeleteAccount { user: "ann".into() });
    assert_eq!(image, Image::genesis());
}

#[test]
fn an_account_with_an_unknown_virtual_host_changes_nothing() {
    let mut image = with_ann();
    let reply = ask(&mut image, Request::PutAccount(Box::new(account("none"))));
    assert_eq!(reply, Reply::Refused(Refusal::NotFound("none".into())));
    assert_eq!(image, with_ann());
}

#[test]
fn a_new_password_by_either_protocol_ends_the_old_one_for_both() {
    let mut image = with_ann();
    let changes = vec![(Mechanism::Sha512, Some(scram("new")))];
    ask(
        &mut image,
        Request::AlterScram {
            user: "ann".into(),
            changes,
        },
    );
    let after = image.account("ann").unwrap();
    assert_eq!(&*after.user.password_hash, "");
    assert_eq!(
        after.credentials.unwrap().scram,
        OrdMap::unit(Mechanism::Sha512, scram("new"))
    );

    let mut image = with_ann();
    let tagged = User {
        tags: vec!["monitoring".into()],
        ..account("/").user
    };
    image.apply(Command::PutUser(tagged.clone()), 0, 0);
    assert!(
        image.security.credentials.contains_key("ann"),
        "the password is the same"
    );
    image.apply(
        Command::PutUser(User {
            password_hash: "other".into(),
            ..tagged
        }),
        0,
        0,
    );
    assert!(image.security.credentials.is_empty());
}

#[test]
fn a_cluster_below_level_9_refuses_every_request_and_stores_nothing_new() {
    let image = Image {
        level: Level(8),
        ..Image::genesis()
    };
    assert!(
        image
            .admits(&Command::Security(Request::CreateAcls(Vec::new())))
            .is_err()
    );
    assert!(!serde_json::to_string(&image).unwrap().contains("security"));
}
