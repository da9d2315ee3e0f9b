//! The login mechanism ANONYMOUS.

use amqp_wire::method::{Method, connection};
use machine::metadata::image::Listener;
use serde_json::{Value, json};

use super::{GUEST, call};
use crate::amqp_client::Client;
use crate::cluster::Cluster;

/// Chooses ANONYMOUS. Returns the mechanisms on offer, and the client if the broker lets it in.
async fn log_in(cluster: &Cluster) -> (String, Option<Client>) {
    let mut client = Client::dial(cluster.address(0, Listener::Amqp).parse().unwrap()).await;
    let Method::Connection(connection::Method::Start(start)) = client.hear().await else {
        panic!("expected start");
    };
    let start_ok = connection::StartOk {
        mechanism: "ANONYMOUS".into(),
        // Trace information, which names no user.
        response: "\0guest\0guest".into(),
        ..connection::StartOk::default()
    };
    client.say(0, start_ok).await;
    let is_tuned = client.frame().await.is_some();
    let offered = String::from_utf8(start.mechanisms.to_vec()).unwrap();
    (offered, is_tuned.then_some(client))
}

#[tokio::test]
async fn without_a_configured_user_it_is_neither_offered_nor_accepted() {
    let cluster = Cluster::start_with(1, &[], &[GUEST]).await;
    let (offered, client) = log_in(&cluster).await;
    assert_eq!(offered, "PLAIN AMQPLAIN");
    assert!(client.is_none());
}

#[tokio::test]
async fn it_logs_in_as_the_configured_user_while_the_password_is_right() {
    let user = "millrace.amqp.anonymous.login.user=visitor";
    let password = "millrace.amqp.anonymous.login.password=open";
    let cluster = Cluster::start_with(1, &[], &[GUEST, user, password]).await;
    let with = |password| json!({ "password": password, "tags": "" });
    call(&cluster, 0, "PUT /users/visitor", with("open")).await;
    let rights = json!({ "configure": "", "write": "", "read": "" });
    call(&cluster, 0, "PUT /permissions/%2F/visitor", rights).await;

    let (offered, client) = log_in(&cluster).await;
    assert_eq!(offered, "PLAIN AMQPLAIN ANONYMOUS");
    let mut client = client.unwrap();
    let tune_ok = connection::TuneOk {
        channel_max: 1,
        frame_max: 4096,
        heartbeat: 0,
    };
    client.say(0, tune_ok).await;
    let open = connection::Open {
        virtual_host: "/".into(),
        ..connection::Open::default()
    };
    client.say(0, open).await;
    client.hear().await;
    client.open(1).await;
    let listed = call(&cluster, 0, "GET /connections", Value::Null).await;
    assert_eq!(listed[0]["user"], "visitor");
    assert_eq!(listed[0]["auth_mechanism"], "ANONYMOUS");

    call(&cluster, 0, "PUT /users/visitor", with("changed")).await;
    assert!(log_in(&cluster).await.1.is_none());
}
