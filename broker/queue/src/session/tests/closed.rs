//! A resume that follows a consume to a queue which is closed for its deletion.

use machine::metadata::seal::Conditions;

use super::*;
use crate::protocol::Stats;
use crate::testing::Broker;

#[tokio::test(flavor = "multi_thread")]
async fn a_closed_queue_cancels_a_resumed_consumer() {
    let if_unused = Conditions {
        if_unused: true,
        ..Conditions::default()
    };
    let (broker, stats) = (Broker::new(), Stats::default());
    for is_quorum in [false, true] {
        let queue = match is_quorum {
            true => broker.declare_quorum("quorum", &[]).await,
            false => broker.declare("classic", true, &[]).await,
        };
        let clearing = (broker.queues).clear_deletion(&broker.metadata, &queue, &stats, if_unused);
        let _cleared = clearing.await.unwrap();
        let mut client = broker.client();
        let resume = consumer().1.shared.consumers.lock()[&1].resume;
        let entered = client.session.enter(client.channel, &queue, resume);
        let shared = client.session.shared.clone();
        (shared.consumers.lock().get_mut(&entered.0).unwrap()).arrived(0);
        let links = client.session.links.clone();
        links.send(links.host(&queue), shared.resumes_of(queue.id).unwrap());
        let consumers = client.session.stats(&queue).await.map(|of| of.consumers);
        assert_eq!(consumers.unwrap_or_default(), 0);
        assert!(shared.consumers.lock()[&entered.0].resume.holding);
    }
}

#[test]
fn a_consume_that_is_refused_before_its_resume_fails_without_a_cancel() {
    let (links, session, consumer) = consumer();
    let (call, mut answer) = session.shared.mailbox.call(None);
    assert_eq!(session.shared.resumes(true, |_| true).len(), 1);
    let consumer = consumer.0;
    let reply = Reply::Closed { consumer };
    let cancelled = Response::Cancelled {
        consumer,
        by_client: false,
    };
    let responses = vec![Response::Called { call, reply }, cancelled];
    links.respond(session.shared.key, responses);
    assert!(matches!(answer.try_recv(), Ok(Reply::Unavailable)));
    assert!(!session.shared.consumers.lock()[&consumer].resume.holding);
}
