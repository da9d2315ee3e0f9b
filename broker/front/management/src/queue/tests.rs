#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use amqp_wire::method::queue;
use broker_amqp::testing::Fixture;
use broker_peer::Mesh;
use model::BrokerId;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::{Api, Config, Parts, Survey, serve};

#[tokio::test(flavor = "multi_thread")]
async fn a_listing_asks_a_queue_for_which_its_home_has_no_figures_yet() {
    let amqp = Fixture::new().await;
    amqp.register(BrokerId(0)).await;
    let survey = Survey::start(Parts {
        mesh: Mesh::alone(BrokerId(0)),
        queues: amqp.front.queues.clone(),
        // No driver writes to these, so every queue looks as if it had just been declared.
        figures: broker_queue::Metrics::default(),
        connections: amqp.front.metrics.clone(),
        dir: "/".into(),
        began: tokio::time::Instant::now(),
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/api/queues", listener.local_addr().unwrap());
    let (api, stop) = (
        Api::new(amqp.front.clone(), survey),
        CancellationToken::new(),
    );
    tokio::spawn(serve(
        vec![(
            listener,
            broker_auth::Listener::plain(machine::metadata::image::Listener::Management),
        )],
        api,
        Config::default(),
        stop.clone(),
    ));
    let _stop = stop.drop_guard();
    let declare = queue::Declare {
        queue: "q".into(),
        durable: true,
        ..queue::Declare::default()
    };
    amqp.client().await.ask(declare).await;

    let http = api::http::builder(&Default::default())
        .unwrap()
        .no_proxy()
        .build()
        .unwrap();
    let listing = http.get(url).basic_auth("guest", Some("guest")).send();
    let listing: Value = listing.await.unwrap().json().await.unwrap();
    assert_eq!(listing[0]["state"], "running", "{listing}");
    assert_eq!(listing[0]["messages"], 0, "{listing}");
}
