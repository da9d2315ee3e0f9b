//! Users who lose a right while they are logged in to every broker.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join, join_all};
use kafka_wire::messages::{metadata, sasl_authenticate, sasl_handshake};
use serde_json::{Value, json};
use simulated_os::{random, time, trace};

use super::Workload;
use crate::check::{self, Excuse, ensure};
use crate::client::kafka::{Client, Error, topic};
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
    expects: &["rights: allowed", "rights: denied"],
    excuses: &[LATE],
    run: |world| Box::pin(run(world)),
};

const LATE: Excuse = Excuse {
    name: "a request passes just after a revocation",
    page: "authorization.md",
    words: "No request passes later than 2 seconds after a revocation",
};
const LATE_MAX: Duration = Duration::from_secs(2);
const TOPIC: &str = "guarded";
const PASSWORD: &str = "a password";

struct User {
    name: String,
    /// When the administrator got the answer.
    revoked_at: Cell<Option<Duration>>,
    is_done: Cell<bool>,
}

async fn run(world: Rc<World>) {
    topic::create(&world, TOPIC, 1, &[]).await;
    let mut revoked = Vec::new();
    for number in (0..).take_while(|_| world.is_loading()) {
        let user = User {
            name: format!("user-{number}"),
            revoked_at: Cell::default(),
            is_done: Cell::default(),
        };
        // An unanswered grant could arrive after the revocation, so its user is not used.
        let grant = json!({"password": PASSWORD, "grants": {"acls": [acl(false)]}});
        if admin::try_once(&world.cluster, "PUT", &user.path(), &grant)
            .await
            .is_ok()
        {
            let probes = world
                .cluster
                .brokers
                .iter()
                .map(|broker| probe(&world, &user, broker.id));
            join(revoke(&world, &user), join_all(probes)).await;
            revoked.push(user);
        }
        back_off().await;
    }
    world.await_phase(Phase::Reading).await;
    for user in &revoked {
        for broker in &world.cluster.brokers {
            let mut client = secured_client(&world);
            if log_in(&mut client, user, broker.id).await.is_ok() {
                try_right(&mut client, user, broker.id).await.ok();
            }
        }
    }
}

async fn revoke(world: &World, user: &User) {
    time::sleep(random::millis(0..=3_000)).await;
    let binding =
        |is_deny| json!([{"principal": format!("User:{}", user.name), "acl": acl(is_deny)}]);
    let (method, path, body) = match random::below(3) {
        0 => ("DELETE", "/v1/acls".to_owned(), binding(false)),
        1 => ("POST", "/v1/acls".to_owned(), binding(true)),
        _ => ("DELETE", user.path(), Value::Null),
    };
    match admin::ask(&world.cluster, method, &path, &body).await {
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
    let since_revocation = user.revoked_at.get().map(|at| time::now() - at);
    let answer = client.call(broker, 12, &request).await?;
    match (
        answer.topics.iter().any(|topic| topic.error_code == 0),
        since_revocation,
    ) {
        (false, _) => check::count("rights: denied"),
        (true, None) => check::count("rights: allowed"),
        (true, Some(since)) => {
            trace::note(
                "rights",
                format_args!(
                    "broker {broker} lets {} pass {since:?} after the revocation",
                    user.name
                ),
            );
            ensure!(
                since <= LATE_MAX,
                "nothing passes 2 s after a revocation",
                "{} at broker {broker}",
                user.name
            );
            check::excuse(&LATE);
        }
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
    fn path(&self) -> String {
        format!("/v1/users/{}", self.name)
    }
}
