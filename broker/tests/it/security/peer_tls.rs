//! The dynamic `millrace.peer.tls.required` across restarts.

use std::time::Duration;

use machine::metadata::command::{Command, Reply};
use machine::metadata::image::ConfigResource;
use tokio::time::sleep;

use super::*;

const KEY: &str = "millrace.peer.tls.required";
const MARKER: &str = "peer-tls-required";

async fn alter(secured: &Secured, is_required: bool) -> Reply {
    let alter = Command::AlterConfigs {
        resource: ConfigResource::BrokerDefault,
        changes: vec![(KEY.into(), is_required.then(|| "true".into()))],
    };
    secured.cluster.metadata(0).submit(alter).await.unwrap()
}

/// Sets the key, and waits until broker 0 has stored the change.
async fn require(secured: &Secured, is_required: bool) {
    alter(secured, is_required).await;
    let marker = secured.cluster.data_dir(0).join(MARKER);
    let stored = async {
        while marker.exists() != is_required {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LONG, stored).await.unwrap();
}

/// Restarts broker 0 while the other voters are away, and asks it whether it refuses plain peers.
async fn restart_alone(secured: &mut Secured) -> bool {
    let access = Access {
        tls: secured.tls(Some(
            secured
                .ca
                .issue("operator", Some(&Role::Operator.uri("it"))),
        )),
        login: None,
    };
    let cluster = &mut secured.cluster;
    for id in 0..3 {
        cluster.stop_broker(id).await;
    }
    cluster.start_broker(0).await;
    let admin = Admin::with_access([cluster.admin(0)], access).unwrap();
    let is_required = admin.security().await.unwrap().requires_peer_tls;
    // An image that is not current must not remove the marker.
    assert_eq!(cluster.data_dir(0).join(MARKER).exists(), is_required);
    for id in 1..3 {
        cluster.start_broker(id).await;
    }
    cluster.all_in().await;
    is_required
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broker_requires_tls_from_its_start_until_the_key_is_deleted() {
    let mut secured = Secured::start_with(3, &[], &format!("{KEY}=false")).await;
    assert!(!restart_alone(&mut secured).await);
    require(&secured, true).await;
    assert!(restart_alone(&mut secured).await);
    require(&secured, false).await;
    assert!(!restart_alone(&mut secured).await);
    // As after a crash, the stored snapshot lacks the setting.
    std::fs::write(secured.cluster.data_dir(0).join(MARKER), "").unwrap();
    assert!(restart_alone(&mut secured).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_cannot_be_required_while_a_broker_has_none() {
    let mut secured = Secured::start_with(3, &[], &format!("{KEY}=false")).await;
    let cluster = &mut secured.cluster;
    cluster.stop_broker(1).await;
    cluster.add_setting("listener.security.protocol.map=KAFKA:SASL_SSL,AMQP:SSL,ADMIN:SSL,MANAGEMENT:SSL,REGISTRY:SSL");
    cluster.start_broker(1).await;
    cluster.all_in().await;
    let connected = async {
        while secured.operator().security().await.unwrap().plain_peers != [1] {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(LONG, connected).await.unwrap();
    let refused = alter(&secured, true).await;
    assert!(
        format!("{refused:?}").contains("restart broker 1"),
        "{refused:?}"
    );
}
