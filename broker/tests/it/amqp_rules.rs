//! Rules of AMQP that depend on a broker's configuration or on what it has stored.

mod anonymous;
mod nesting;
mod open_files;
mod stored_arguments;

use reqwest::Method;
use serde_json::Value;
use tokio::time::timeout;

use crate::cluster::{Cluster, LONG};

/// Lets `guest` in.
const GUEST: &str = "millrace.amqp.guest.loopback=true";

/// Calls the management API, which must succeed. Returns its answer, or `null` for none.
async fn call(cluster: &Cluster, broker: usize, request: &str, body: Value) -> Value {
    let (method, path) = request.split_once(' ').unwrap();
    let url = format!("http://{}/api{path}", cluster.management(broker));
    let http = api::http::builder(&Default::default())
        .unwrap()
        .no_proxy()
        .build()
        .unwrap();
    let request = http.request(method.parse::<Method>().unwrap(), url);
    let request = request.basic_auth("guest", Some("guest")).json(&body);
    let response = timeout(LONG, request.send()).await.unwrap().unwrap();
    let status = response.status();
    let text = response.text().await.unwrap();
    assert!(status.is_success(), "{path}: {status} {text}");
    if text.is_empty() {
        return Value::Null;
    }
    serde_json::from_str(&text).unwrap()
}
