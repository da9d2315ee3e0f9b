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

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_confirmed_only_if_a_majority_of_the_voters_applies_it() {
    let cluster = Cluster::start(3).await;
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
    lag(2);
    assert!(matches!(change().await, Err(Unavailable)));
}
