//! Deletions that their broker does not finish.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::ConsumeError;
use crate::testing::{Broker, message};

const IF_EMPTY: Conditions = Conditions {
    if_unused: false,
    if_empty: true,
    ignores_unacked: false,
};

async fn queues(broker: &Broker) -> [Arc<Queue>; 2] {
    let classic = broker.declare("classic", true, &[]).await;
    [classic, broker.declare_quorum("quorum", &[]).await]
}

/// The counts are from before the first message.
async fn clear(broker: &Broker, queue: &Arc<Queue>) -> Result<Cleared, DeletionError> {
    let stale = Stats::default();
    broker
        .queues
        .clear_deletion(&broker.metadata, queue, &stale, IF_EMPTY)
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_behind_the_first_check_refuses_the_deletion() {
    let broker = Broker::new();
    for queue in queues(&broker).await {
        let mut client = broker.client();
        assert!(client.put(&queue, message("a")).await);
        let error = clear(&broker, &queue).await;
        assert!(matches!(
            error,
            Err(DeletionError::Unmet(Unmet::Messages(1)))
        ));
        assert!(broker.metadata.image().seals.standing.is_empty());
        assert!(client.put(&queue, message("b")).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_queue_takes_messages_again_when_its_seal_is_lifted() {
    let broker = Broker::new();
    for queue in queues(&broker).await {
        drop(clear(&broker, &queue).await.unwrap());
        let mut client = broker.client();
        while !client.put(&queue, message("a")).await {
            assert!(crate::moving::current(&broker.metadata.image(), &queue).is_some());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_host_completes_the_deletion_of_a_closed_queue() {
    let broker = Broker::new();
    for queue in queues(&broker).await {
        let _cleared = clear(&broker, &queue).await.unwrap();
        let (mut client, mut images) = (broker.client(), broker.metadata.watch());
        assert!(!client.put(&queue, message("early")).await);
        let deleted = images.wait_for(|image| crate::moving::current(image, &queue).is_none());
        drop(deleted.await.unwrap());
        assert!(!client.put(&queue, message("late")).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_of_a_closed_queue_gets_the_outcome_of_the_deletion() {
    let if_unused = Conditions {
        if_unused: true,
        ..Conditions::default()
    };
    for is_abandoned in [true, false] {
        let (broker, stats) = (Broker::new(), Stats::default());
        for queue in queues(&broker).await {
            let mut client = broker.client();
            assert!(client.put(&queue, message("a")).await);
            let clearing =
                (broker.queues).clear_deletion(&broker.metadata, &queue, &stats, if_unused);
            let cleared = clearing.await.unwrap();
            let attaching = client.session.attach(client.request(&queue, false));
            // The host answers in order, so it has refused the consumer by now.
            let consumers = client
                .session
                .stats(&queue)
                .await
                .map(|stats| stats.consumers);
            assert_eq!(consumers.unwrap_or_default(), 0);
            for session in broker.queues.links.sessions() {
                assert_eq!(session.resumes(false, |of| of.id == queue.id), []);
            }
            if !is_abandoned {
                drop(broker.metadata.submit(cleared.command.clone()).await);
            }
            drop(cleared);
            match attaching.attached.await {
                Ok(()) => {
                    assert!(is_abandoned);
                    assert_eq!(client.bodies(1).await, ["a"]);
                }
                Err(error) => {
                    assert!(matches!(error, ConsumeError::Queue(Error::NotFound(_))));
                    assert!(broker.find(&queue.name).is_none());
                }
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_abandoned_seal_is_lifted() {
    let metadata = metadata::Handle::in_memory(
        model::BrokerId(1),
        machine::metadata::image::Image {
            level: seal::LEVEL,
            ..machine::metadata::image::Image::genesis()
        },
    );
    let declare = Command::DeclareQueue {
        vhost: "/".to_owned(),
        name: "q".to_owned(),
        quorum: false,
        home: model::BrokerId(1),
        durable: true,
        auto_delete: false,
        exclusive: None,
        arguments: machine::value::Table::new(),
    };
    metadata.submit(declare).await.unwrap();
    let target = Target::of(metadata.image().indexes().queues.get(0).unwrap());
    let placed = Placed::place(&metadata, target, IF_EMPTY)
        .await
        .unwrap()
        .unwrap();
    tokio::spawn(metadata::seal::sweep(metadata.clone()));
    let mut images = metadata.watch();
    drop(
        images
            .wait_for(|image| image.seals.standing.is_empty())
            .await
            .unwrap(),
    );
    let refused = machine::metadata::command::Reply::Refused(Refusal::SealLifted);
    assert_eq!(metadata.submit(placed.deletion()).await.unwrap(), refused);
}
