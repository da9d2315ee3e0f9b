//! The requests that the front answers itself, and its choice between the two kinds.

use api::admin::{
    KafkaSource, LinkCredentials, LinkReport, LinkRequest, LinkSelection, LinkSpec, LinkStatus,
    RabbitSource,
};
use api::secret::Secret;
use broker_link::{Action, ControllerUnavailable, InvalidSpec, LinkKind};
use broker_outbound::Outbound;
use machine::metadata::link::{self, Link, NewMirror};

use super::*;

const PASSWORD: &str = "a-long-password";

/// Answers with its name, the request and the password that it got.
struct Echo(&'static str);

impl Echo {
    fn report(&self, text: &str) -> LinkReport {
        LinkReport {
            message: format!("{} {text}", self.0),
            ..LinkReport::default()
        }
    }
}

impl LinkKind for Echo {
    fn validate(&self, _: &LinkSpec, given: Option<&LinkCredentials>) -> Result<(), InvalidSpec> {
        match given.is_some_and(|given| given.keys().any(|key| key != "password")) {
            true => Err(InvalidSpec("unknown key".to_owned())),
            false => Ok(()),
        }
    }

    fn check<'a>(
        &'a self,
        _: &'a str,
        _: &'a LinkSpec,
        credentials: &'a LinkCredentials,
    ) -> BoxFuture<'a, LinkReport> {
        let password = credentials.get("password").map_or("none", Secret::expose);
        Box::pin(std::future::ready(self.report(password)))
    }

    fn status<'a>(&'a self, _: &'a str) -> BoxFuture<'a, LinkStatus> {
        Box::pin(std::future::ready(LinkStatus::default()))
    }

    fn act<'a>(
        &'a self,
        action: Action,
        _: &'a str,
        _: &'a LinkSelection,
    ) -> BoxFuture<'a, Result<LinkReport, ControllerUnavailable>> {
        Box::pin(std::future::ready(Ok(self.report(&format!("{action:?}")))))
    }
}

pub(super) fn parts(metadata: &metadata::Handle, directory: &std::path::Path) -> LinkParts {
    let parts = broker_outbound::Parts {
        allow: String::new(),
        directory: directory.to_owned(),
        metadata: metadata.clone(),
        mesh: Mesh::alone(metadata.this_broker()),
    };
    LinkParts {
        outbound: Outbound::start(parts, &Telemetry::default(), CancellationToken::new()).0,
        kafka: Arc::new(Echo("kafka")),
        rabbit: Arc::new(Echo("rabbit")),
    }
}

async fn at_newest_level() -> Served {
    let served = serve_it().await;
    let raise = Command::FinalizeLevel {
        level: link::LEVEL.0,
        registrations: served.metadata.image().registrations(),
    };
    assert_eq!(served.metadata.submit(raise).await, Ok(Reply::Done));
    served
}

fn kafka(address: &str, secret: Option<(&str, &str)>) -> LinkRequest {
    let source = KafkaSource {
        bootstrap: vec![address.to_owned()],
        ..KafkaSource::default()
    };
    LinkRequest {
        spec: LinkSpec {
            kafka: Some(source),
            rabbitmq: None,
        },
        credentials: secret.map(|(key, value)| [(key.to_owned(), Secret::new(value))].into()),
    }
}

fn stored(served: &Served) -> Arc<Link> {
    Arc::clone(&served.metadata.image().links.by_name["old"])
}

#[tokio::test]
async fn credentials_are_sealed_once_and_stay_with_their_addresses() {
    let served = at_newest_level().await;
    let put = async |request: LinkRequest| {
        let put = served.admin.put_link("old", &request).await;
        put.map(|put| put.outcome).map_err(|error| error.code())
    };
    let login = Some(("password", PASSWORD));
    assert_eq!(put(kafka("a:1", login)).await, Ok(Outcome::Created));
    assert_eq!(put(kafka("a:1", login)).await, Ok(Outcome::Unchanged));
    assert_eq!(put(kafka("a:1", None)).await, Ok(Outcome::Unchanged));
    let image = serde_json::to_string(&*served.metadata.image()).unwrap();
    assert!(!image.contains(PASSWORD));

    let checked = served.admin.check_link("old", &kafka("a:1", None)).await;
    assert_eq!(checked.unwrap().message, format!("kafka {PASSWORD}"));
    let elsewhere = served.admin.check_link("old", &kafka("b:1", None)).await;
    assert_eq!(elsewhere.unwrap_err().code(), Some(ErrorCode::Invalid));
    assert_eq!(put(kafka("b:1", None)).await, Err(Some(ErrorCode::Invalid)));

    assert_eq!(put(kafka("b:1", login)).await, Ok(Outcome::Altered));
    let other = Some(("password", "other"));
    assert_eq!(put(kafka("b:1", other)).await, Ok(Outcome::Altered));
    let removal = LinkRequest {
        credentials: Some(LinkCredentials::new()),
        ..kafka("b:1", None)
    };
    assert_eq!(put(removal).await, Ok(Outcome::Altered));
    assert_eq!(stored(&served).definition.credentials, None);
}

#[tokio::test]
async fn an_invalid_link_is_refused_without_a_trace() {
    let below_level = serve_it().await;
    let request = kafka("a:1", Some(("password", PASSWORD)));
    let refused = below_level.admin.put_link("old", &request).await;
    assert!(refused.unwrap_err().to_string().contains("level 10"));

    let served = at_newest_level().await;
    for (name, request) in [
        ("old", LinkRequest::default()),
        ("old", kafka(&format!("user:{PASSWORD}@a:1"), None)),
        ("old", kafka("a:1", Some(("pasword", PASSWORD)))),
        ("two words", kafka("a:1", None)),
    ] {
        let refused = served.admin.put_link(name, &request).await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::Invalid), "{refused}");
        assert!(!refused.to_string().contains(PASSWORD));
    }
    assert!(served.metadata.image().links.is_unused());
}

#[tokio::test]
async fn an_action_goes_to_the_kind_of_its_link() {
    let served = at_newest_level().await;
    let (admin, all) = (&served.admin, &LinkSelection::default());
    let mut rabbit = LinkRequest::default();
    rabbit.spec.rabbitmq = Some(RabbitSource::default());
    admin.put_link("old", &kafka("a:1", None)).await.unwrap();
    admin.put_link("blue", &rabbit).await.unwrap();
    let other_kind = admin.put_link("old", &rabbit).await.unwrap_err();
    assert_eq!(other_kind.code(), Some(ErrorCode::Conflict));

    for (report, expected) in [
        (admin.verify_link("old", all).await, "kafka Verify"),
        (admin.resync_link("old", all).await, "kafka Resync"),
        (admin.promote_link("blue", all).await, "rabbit Promote"),
        (admin.fail_over_link("blue", all).await, "rabbit FailOver"),
    ] {
        assert_eq!(report.unwrap().message, expected);
    }
    admin.pause_link("old").await.unwrap();
    admin.put_link("old", &kafka("b:1", None)).await.unwrap();
    assert!(stored(&served).is_paused);
    admin.resume_link("old").await.unwrap();
    assert!(!stored(&served).is_paused);
    assert!(admin.pause_link("none").await.unwrap_err().is_not_found());
}

#[tokio::test]
async fn a_deleted_link_is_shown_and_fails_over_while_it_has_mirrors() {
    let served = at_newest_level().await;
    let (admin, all) = (&served.admin, &LinkSelection::default());
    admin.put_link("old", &kafka("a:1", None)).await.unwrap();
    let mirror = NewMirror {
        link: stored(&served).id,
        name: "orders".to_owned(),
        id: model::TopicId(Uuid::new_v4()),
        source_topic: None,
        assignment: machine::metadata::command::Assignment::Manual(vec![vec![BrokerId(0)]]),
        configs: Vec::new(),
    };
    let create = Command::Link(link::Request::CreateMirror(Box::new(mirror)));
    served.metadata.submit(create).await.unwrap();
    admin.delete_link("old").await.unwrap();

    assert_eq!(admin.links().await.unwrap().len(), 1);
    assert_eq!(admin.link("old").await.unwrap().spec, LinkSpec::default());
    assert!(admin.fail_over_link("old", all).await.is_ok());
    let refused = admin.promote_link("old", all).await.unwrap_err();
    assert!(refused.to_string().contains("fail it over"), "{refused}");
    admin.delete_topic("orders").await.unwrap();
    assert!(admin.links().await.unwrap().is_empty());
    assert!(admin.link("old").await.unwrap_err().is_not_found());
}
