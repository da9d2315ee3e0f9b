use std::collections::BTreeMap;

use serde::Deserialize;

use super::*;
use crate::Config;
use crate::tests::{A, B, LONG, await_alive, mesh_with};

const FRAME_BYTES: usize = 4096;

#[derive(Serialize, Deserialize)]
enum Ask {
    /// A text of this many letters.
    Text(usize),
    Decline,
    Hang,
}

impl Question for Ask {
    const SERVICE: Service = Service::Admin;
    type Codec = Json;
}

async fn answer(question: Ask) -> Option<Bytes> {
    match question {
        Ask::Text(letters) => Some(Json::encode(&"x".repeat(letters))),
        Ask::Decline => None,
        Ask::Hang => std::future::pending().await,
    }
}

/// `A` reaches `B`, and both serve [`Ask`].
async fn pair() -> (Mesh, Mesh) {
    let config = || Config {
        frame_bytes_max: FRAME_BYTES,
        suspect_after: LONG,
        ..Config::default()
    };
    let (a, _) = mesh_with(A, "c", config()).await;
    let (b, address) = mesh_with(B, "c", config()).await;
    a.serve_questions(answer);
    b.serve_questions(answer);
    a.set_peers(BTreeMap::from([(B, address)]));
    await_alive(&a, B, true).await;
    (a, b)
}

#[tokio::test]
async fn a_question_gets_the_answer_of_one_broker_or_of_all() {
    let (a, _b) = pair().await;
    assert_eq!(a.ask(B, &Ask::Text(2)).await, Ok("xx".to_owned()));
    let all: Vec<(BrokerId, String)> = a.ask_all(&Ask::Text(1), LONG).await;
    assert_eq!(all, [(B, "x".to_owned()), (A, "x".to_owned())]);
}

#[tokio::test]
async fn a_declined_or_mistyped_answer_is_unreadable() {
    let (a, _b) = pair().await;
    let unreadable = Err(Unanswered::Unreadable(B));
    assert_eq!(a.ask::<_, u32>(B, &Ask::Decline).await, unreadable);
    assert_eq!(a.ask::<_, u32>(B, &Ask::Text(1)).await, unreadable);
    assert_eq!(a.ask_all::<_, u32>(&Ask::Text(1), LONG).await, []);
}

#[tokio::test]
async fn a_question_of_a_later_release_gets_an_empty_answer() {
    let (a, _b) = pair().await;
    let answer = a.call(B, Service::Admin, r#""Later""#.into()).await;
    assert_eq!(answer, Ok(Bytes::new()));
}

#[tokio::test(start_paused = true)]
async fn the_time_limit_holds_for_the_own_broker() {
    let mesh = Mesh::alone(A);
    mesh.serve_questions(answer);
    let asked = mesh.ask_within::<_, String>(A, &Ask::Hang, LONG).await;
    assert_eq!(asked, Err(Error::Timeout(A).into()));
}

#[tokio::test]
async fn an_answer_longer_than_a_frame_is_withheld_and_the_connection_stays() {
    let (a, _b) = pair().await;
    // JSON adds two quotes.
    let longest = FRAME_BYTES - 2;
    let ask = async |to, letters| {
        let answer = a.ask::<_, String>(to, &Ask::Text(letters)).await;
        answer.map(|text| text.len())
    };
    assert_eq!(ask(B, longest).await, Ok(longest));
    assert_eq!(ask(B, longest + 1).await, Err(Unanswered::Unreadable(B)));
    assert_eq!(a.last_loss(B), None);
    assert_eq!(ask(A, FRAME_BYTES).await, Ok(FRAME_BYTES));
}
