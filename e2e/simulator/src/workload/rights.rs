//! Users who lose a right while they are logged in to every broker.

mod devices;

use std::cell::Cell;
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join_all, join3, select};
use kafka_wire::messages::{metadata, sasl_authenticate, sasl_handshake};
use serde_json::{Value, json};
use simulated_os::{random, time};

use super::{Workload, interruption};
use crate::check::{self, Excuse};
use crate::client::kafka::{Client, Error, topic};
use crate::client::mqtt::{self, PASSWORD};
use crate::client::{admin, back_off};
use crate::cluster::SASL_PORT;
use crate::world::{Phase, World};

pub(super) const WORKLOAD: Workload = Workload {
    name: "rights",
    settings: &[
        ("sasl.enabled.mechanisms", "PLAIN"),
        (
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ),
        // The other workloads.
        ("super.users", "User:ANONYMOUS;User:amqp;User:device"),
    ],
    bounds: &[],
    expects: &["rights: allowed", "rights: denied", "rights: delivered"],
    excuses: &[LATE],
    run: |world| Box::pin(run(world)),
};

const LATE: Excuse = Excuse {
    name: "a request passes just after a repeated revocation",
    page: "authorization.md",
    words: "No request passes later than 2 seconds after a revocation",
};
const LATE_MAX: Duration = Duration::from_secs(2);
const TOPIC: &str = "guarded";

struct User {
    name: String,
    revocation: Revocation,
    /// When the administrator got the answer.
    revoked_at: Cell<Option<Duration>>,
    /// An earlier try may have made the change, and the answer to a repeat waits for no broker.
    is_repeated: Cell<bool>,
    is_done: Cell<bool>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Revocation {
    DeletedAcl,
    DenyingAcl,
    DeletedPermission,
    DeletedUser,
}

async fn run(world: Rc<World>) {
    topic::create(&world, TOPIC, 1, &[]).await;
    mqtt::create_user(&world.cluster).await;
    select(
        Box::pin(revoke_all(&world)),
        Box::pin(devices::publish(&world)),
    )
    .await;
}

async fn revoke_all(world: &World) {
    use Revocation::{DeletedAcl, DeletedPermission, DeletedUser, DenyingAcl};
    let mut revoked = Vec::new();
    for number in (0..).take_while(|_| world.is_loading()) {
        let user = User {
            name: format!("user-{number}"),
            revocation: *random::pick(&[
                DeletedAcl,
                DenyingAcl,
                DeletedPermission,
                DeletedUser,
                DeletedUser,
            ]),
            revoked_at: Cell::default(),
            is_repeated: Cell::default(),
            is_done: Cell::default(),
        };
        let grants = json!({"acls": [acl(false)], "permissions": mqtt::all_permissions()});
        let grant = json!({"password": PASSWORD, "grants": grants});
        // An unanswered grant could arrive after the revocation, so its user is not used.
        if admin::try_once(&world.cluster, "PUT", &user.path(), &grant)
            .await
            .is_ok()
        {
            let loses_acl = user.revocation != DeletedPermission;
            let loses_permission = matches!(user.revocation, DeletedPermission | DeletedUser);
            let brokers = || world.cluster.brokers.iter();
            let probes = brokers()
                .filter(|_| loses_acl)
                .map(|broker| probe(world, &user, broker.id));
            let devices = brokers()
                .filter(|_| loses_permission)
                .map(|broker| devices::subscribe(&user, broker));
            let revocation = async {
                time::sleep(random::millis(0..=3_000)).await;
                interruption::beside_pause(world, revoke(world, &user)).await;
            };
            join3(revocation, join_all(probes), join_all(devices)).await;
            revoked.extend(loses_acl.then_some(user));
        }
        back_off().await;
    }
    world.await_phase(Phase::Reading).await;
    for user in &revoked {
        for broker in &world.cluster.brokers {
            let mut client = secured_client(world);
            if log_in(&mut client, user, broker.id).await.is_ok() {
                try_right(&mut client, user, broker.id).await.ok();
            }
        }
    }
}

async fn revoke(world: &World, user: &User) {
    let binding =
        |is_deny| json!([{"principal": format!("User:{}", user.name), "acl": acl(is_deny)}]);
    let (method, path, body) = match user.revocation {
        Revocation::DeletedAcl => ("DELETE", "/v1/acls".to_owned(), binding(false)),
        Revocation::DenyingAcl => ("POST", "/v1/acls".to_owned(), binding(true)),
        Revocation::DeletedPermission => {
            ("PATCH", user.path(), json!({"permissions": {"/": null}}))
        }
        Revocation::DeletedUser => ("DELETE", user.path(), Value::Null),
    };
    let mut answer = admin::try_once(&world.cluster, method, &path, &body).await;
    if let Err(admin::Error::Unanswered | admin::Error::Status(500.., _)) = answer {
        user.is_repeated.set(true);
        answer = admin::ask(&world.cluster, method, &path, &body).await;
    }
    match answer {
        // An earlier try has deleted the user.
        Ok(_) | Err(admin::Error::Status(404, _)) => user.revoked_at.set(Some(time::now())),
        Err(error) => check::fail(
            "a valid request is accepted",
            format_args!("{method} {path}: {error}"),
        ),
    }
    time::sleep(LATE_MAX + random::millis(500..=3_000)).await;
    user.is_done.set(true);
}

async fn probe(world: &World, user: &User, broker: i32) {
    while !user.is_done.get() {
        let mut client = secured_client(world);
        if log_in(&mut client, user, broker).await.is_ok() {
            while !user.is_done.get() && try_right(&mut client, user, broker).await.is_ok() {
                back_off().await;
            }
        }
        time::sleep(random::millis(500..=1_500)).await;
    }
}

/// Each broker answers this request from its own metadata. Fails when the connection has closed.
async fn try_right(client: &mut Client, user: &User, broker: i32) -> Result<(), Error> {
    let wanted = metadata::MetadataRequestTopic {
        name: Some(TOPIC.into()),
        ..Default::default()
    };
    let request = metadata::Request {
        topics: Some(vec![wanted]),
        allow_auto_topic_creation: false,
        ..Default::default()
    };
    let sent_at = time::now();
    let answer = client.call(broker, 12, &request).await?;
    if answer.topics.iter().any(|topic| topic.error_code == 0) {
        check::count("rights: allowed");
        user.judge(sent_at, format_args!("a request to broker {broker}"));
    } else {
        check::count("rights: denied");
    }
    Ok(())
}

async fn log_in(client: &mut Client, user: &User, broker: i32) -> Result<(), Error> {
    let handshake = sasl_handshake::Request {
        mechanism: "PLAIN".into(),
    };
    Error::of(client.call(broker, 1, &handshake).await?.error_code)?;
    let login = sasl_authenticate::Request {
        auth_bytes: format!("\0{}\0{PASSWORD}", user.name).into(),
    };
    Error::of(client.call(broker, 2, &login).await?.error_code)
}

fn secured_client(world: &World) -> Client {
    let mut client = Client::new(&world.cluster, "user");
    (client.port, client.timeout) = (SASL_PORT, LATE_MAX);
    client
}

fn acl(is_deny: bool) -> Value {
    json!({"resource": "topic", "name": TOPIC, "operation": "all", "is_deny": is_deny})
}

impl User {
    /// A broker has let the user's request pass, or has delivered a message to the user.
    fn judge(&self, sent_at: Duration, passed: fmt::Arguments<'_>) {
        let Some(since) = self.revoked_at.get().and_then(|at| sent_at.checked_sub(at)) else {
            return;
        };
        match self.is_repeated.get() && since <= LATE_MAX {
            true => check::excuse(&LATE),
            false => check::fail(
                "nothing passes after a revocation",
                format_args!(
                    "{passed} was sent {since:?} after the revocation of {}",
                    self.name
                ),
            ),
        }
    }

    fn path(&self) -> String {
        format!("/v1/users/{}", self.name)
    }
}
