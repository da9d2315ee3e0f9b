//! `/v1/connections`.

use api::admin::{KafkaConnection, KafkaConnections};
use axum::Json;
use axum::extract::State;

use super::remote::{Question, ask_all};
use crate::Api;

pub(super) async fn list(State(api): State<Api>) -> Json<KafkaConnections> {
    let (lists, unanswered) = ask_all::<Vec<KafkaConnection>>(&api, &Question::Connections).await;
    Json(KafkaConnections {
        connections: lists.into_iter().flatten().collect(),
        unanswered,
    })
}
