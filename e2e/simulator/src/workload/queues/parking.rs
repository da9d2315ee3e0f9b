//! An administrator who decides about parked keys.

use serde_json::{Value, json};
use simulated_os::{random, time};

use super::Queue;
use super::shape::KEYS;
use crate::check;
use crate::client::{admin, amqp};

pub(super) async fn run(queue: &Queue) {
    while queue.shape.parked_max.is_some() && queue.world.is_loading() {
        time::sleep(random::millis(0..=3_000)).await;
        let key = random::below(KEYS);
        let resolution = *random::pick(&["release", "release", "skip", "discard"]);
        if resolution == "discard" {
            queue.history.borrow_mut().discarded_keys.insert(key);
        }
        let body = json!({"key": key.to_string(), "resolution": resolution});
        if resolve(queue, &body).await {
            check::count(format!("queues: parked key, {resolution}"));
        }
    }
}

pub(super) async fn release_all(queue: &Queue) {
    if queue.shape.parked_max.is_some() {
        resolve(queue, &json!({"resolution": "release"})).await;
    }
}

/// Whether a key was parked.
async fn resolve(queue: &Queue, body: &Value) -> bool {
    let path = format!("{}/parked", amqp::queue::path(&queue.shape.name));
    let answer = admin::try_once(&queue.world.cluster, "POST", &path, body).await;
    answer.is_ok_and(|resolved| resolved["keys"] != 0)
}
