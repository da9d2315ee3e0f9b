//! A change that is committed, and that the other voters have not applied.

use std::sync::Arc;

use broker_metadata::Unavailable;
use broker_peer::{Handler, Service};
use bytes::Bytes;
use futures::future::BoxFuture;
use machine::metadata::command::{Command, Reply};
use machine::metadata::image::ConfigResource;
use model::BrokerId;

use crate::cluster::Cluster;

/// Reports that the broker has applied no entry.
struct Behind;

impl Handler for Behind {
    fn call(&self, _: BrokerId, _: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(std::future::ready(Bytes::from_static(&[0; 8])))
    }
}

/// Returns the statuses of the admin API and of the management API.
async fn delete_absent_user(cluster: &Cluster) -> (u16, u16) {
    let http = api::http::builder(&Default::default()).unwrap();
    let http = http.no_proxy().build().unwrap();
    let delete = async |url: String| {
        let request = http.delete(url).basic_auth("guest", Some("guest"));
        request.send().await.unwrap().status().as_u16()
    };
    tokio::join!(
        delete(format!("http://{}/v1/users/ann", cluster.admin(0))),
        delete(format!("http://{}/api/users/ann", cluster.management(0))),
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_confirmed_only_if_a_majority_of_the_voters_applies_it() {
    let cluster = Cluster::start_with(3, &[], &["millrace.amqp.guest.loopback=true"]).await;
    cluster.all_in().await;
    let change = || {
        cluster
            .metadata(0)
            .submit_for_client(Command::AlterConfigs {
                resource: ConfigResource::BrokerDefault,
                changes: Vec::new(),
            })
    };
    let lag = |id| (cluster.node(id).mesh()).serve(Service::Applied, Arc::new(Behind));
    lag(1);
    assert!(matches!(change().await, Ok(Reply::Done)));
    assert_eq!(delete_absent_user(&cluster).await, (404, 404));
    lag(2);
    cluster.metadata(0).catch_up().await.unwrap();
    let (changed, deleted) = tokio::join!(change(), delete_absent_user(&cluster));
    assert!(matches!(changed, Err(Unavailable)));
    assert_eq!(deleted, (503, 503));
}
