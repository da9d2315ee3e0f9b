//! The JSON in these tests is that of release 0.3.0.

use std::sync::atomic::{AtomicUsize, Ordering};

use broker_peer::{Encode, Json, Service};
use bytes::Bytes;
use machine::metadata::image::Image;
use model::BrokerId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::*;
use crate::Sessions;
use crate::finding::report;

const THIS: BrokerId = BrokerId(0);
/// Longer than a poll, and than the wait for a controller that does not answer.
const PROMOTION_TIME: Duration = Duration::from_secs(25);

#[derive(Serialize, Deserialize)]
enum OwnQuestion {
    Progress { link: u64 },
}

impl broker_peer::Question for OwnQuestion {
    const SERVICE: Service = Service::Mirror;
    type Codec = Json;
}

/// Each report names the action and the link.
#[derive(Default)]
struct SlowSource {
    promotions: AtomicUsize,
}

fn done(action: &str, link: &str) -> LinkReport {
    report(vec![link.to_owned()], Vec::new(), action, "")
}

impl Source for SlowSource {
    type Session = ();
    type Question = OwnQuestion;
    const VERIFIES_ON_CONTROLLER: bool = false;

    fn validate(_: &LinkSpec, _: Option<&LinkCredentials>) -> Result<(), InvalidSpec> {
        Ok(())
    }

    async fn check(&self, link: &str, _: &LinkSpec, _: &LinkCredentials) -> LinkReport {
        done("check", link)
    }

    fn sessions(_: &Image) -> Sessions<Self> {
        Sessions::<Self>::new()
    }

    async fn follow(self: Arc<Self>, _: Arc<str>, (): ()) {}

    fn retain(&self, _: &Sessions<Self>) {}

    fn status(&self, link: &str) -> Option<LinkStatus> {
        let state = match link {
            "paused" => LinkState::Paused,
            _ => LinkState::Copying,
        };
        Some(LinkStatus {
            state,
            ..LinkStatus::default()
        })
    }

    async fn verify(&self, link: &str, _: &LinkSelection) -> LinkReport {
        done("verify", link)
    }

    async fn promote(&self, link: &str, _: &LinkSelection) -> LinkReport {
        self.promotions.fetch_add(1, Ordering::Relaxed);
        sleep(PROMOTION_TIME).await;
        done("promote", link)
    }

    async fn fail_over(&self, link: &str, _: &LinkSelection) -> LinkReport {
        done("fail over", link)
    }

    async fn resync(&self, link: &str, _: &LinkSelection) -> LinkReport {
        done("resync", link)
    }

    fn log(_: &str, _: Action, _: &LinkReport) {}

    async fn answer(self: Arc<Self>, question: OwnQuestion) -> Option<Bytes> {
        let OwnQuestion::Progress { link } = question;
        Some(Json::encode(&link))
    }
}

/// A cluster of one broker, which is its controller.
struct Broker {
    source: Arc<SlowSource>,
    links: Arc<dyn LinkKind>,
    mesh: Mesh,
}

/// Any question, as the bytes between two brokers have it.
#[derive(Serialize, Deserialize)]
struct Raw(Value);

impl broker_peer::Question for Raw {
    const SERVICE: Service = Service::Mirror;
    type Codec = Json;
}

impl Broker {
    fn start() -> Self {
        let (source, mesh) = (Arc::<SlowSource>::default(), Mesh::alone(THIS));
        let metadata = Handle::in_memory(THIS, Image::genesis());
        let (metrics, stop) = (LinkMetrics::default(), CancellationToken::new());
        let (links, _) = start(Arc::clone(&source), metadata, mesh.clone(), metrics, stop);
        Self {
            source,
            links,
            mesh,
        }
    }

    async fn ask(&self, question: &Value) -> Value {
        self.mesh.ask(THIS, &Raw(question.clone())).await.unwrap()
    }

    async fn act(&self, action: Action) -> Result<LinkReport, ControllerUnavailable> {
        self.links
            .act(action, "old", &LinkSelection::default())
            .await
    }

    fn promotions(&self) -> usize {
        self.source.promotions.load(Ordering::Relaxed)
    }
}

#[tokio::test(start_paused = true)]
async fn each_action_reaches_the_source_once_however_long_it_takes() {
    let broker = Broker::start();
    for (action, name) in [
        (Action::Verify, "verify"),
        (Action::Promote, "promote"),
        (Action::FailOver, "fail over"),
        (Action::Resync, "resync"),
    ] {
        assert_eq!(broker.act(action).await, Ok(done(name, "old")));
    }
    assert_eq!(broker.promotions(), 1);
}

#[tokio::test(start_paused = true)]
async fn an_action_with_an_id_is_polled_and_keeps_its_report() {
    let broker = Broker::start();
    let question = json!({"Act": {"id": [1, 1_700_000_000_000_i64, 0], "link": "old", "action": "Promote", "selection": {"names": []}}});
    assert_eq!(broker.ask(&question).await, Value::Null);
    sleep(PROMOTION_TIME).await;
    for _ in 0..2 {
        assert_eq!(broker.ask(&question).await, json!(done("promote", "old")));
    }
    assert_eq!(broker.promotions(), 1);
}

#[tokio::test(start_paused = true)]
async fn an_action_without_an_id_is_answered_only_with_its_report() {
    let question = json!({"Act": {"link": "old", "action": "Promote", "selection": {"names": []}}});
    let answer = Broker::start().ask(&question).await;
    assert_eq!(answer, json!(done("promote", "old")));
}

#[tokio::test(start_paused = true)]
async fn a_controller_that_ignores_the_id_is_asked_once() {
    let (broker, asked) = (
        Broker::start(),
        Arc::new(parking_lot::Mutex::new(Vec::new())),
    );
    let noted = Arc::clone(&asked);
    broker.mesh.serve_questions(move |Raw(question)| {
        noted.lock().push(question);
        async {
            sleep(PROMOTION_TIME).await;
            Some(Json::encode(&done("promote", "old")))
        }
    });
    assert_eq!(
        broker.act(Action::Promote).await,
        Ok(done("promote", "old"))
    );
    let asked = asked.lock();
    let id = json!([THIS, asked[0]["Act"]["id"][1].as_i64().unwrap(), 0]);
    let expected =
        json!({"Act": {"id": id, "link": "old", "action": "Promote", "selection": {"names": []}}});
    assert_eq!(*asked, [expected]);
}

#[tokio::test]
async fn one_service_carries_the_status_and_the_questions_of_the_source() {
    let broker = Broker::start();
    let status = broker.ask(&json!({"Status": {"link": "old"}})).await;
    assert_eq!(status["state"], "copying");
    let progress = broker.ask(&json!({"Progress": {"link": u64::MAX}})).await;
    assert_eq!(progress, u64::MAX);
}

#[tokio::test(start_paused = true)]
async fn a_silent_controller_leaves_only_what_needs_no_controller() {
    let broker = Broker::start();
    broker.mesh.serve_questions(|Raw(_)| async { None });
    assert_eq!(broker.links.status("old").await.state, LinkState::Unknown);
    assert_eq!(broker.links.status("paused").await.state, LinkState::Paused);
    assert_eq!(
        broker.act(Action::Promote).await,
        Err(ControllerUnavailable)
    );
    assert_eq!(broker.act(Action::Verify).await, Ok(done("verify", "old")));
}
