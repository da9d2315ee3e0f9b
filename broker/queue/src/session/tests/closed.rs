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
        {
            let mut consumers = shared.consumers.lock();
            let attached = consumers.get_mut(&entered.0).unwrap();
            attached.arrived(0);
            assert!(attached.accept());
        }
        let links = client.session.links.clone();
        links.send(links.host(&queue), shared.resumes_of(queue.id).unwrap());
        let consumers = client.session.stats(&queue).await.map(|of| of.consumers);
        assert_eq!(consumers.unwrap_or_default(), 0);
        assert!(shared.consumers.lock()[&entered.0].resume.holding);
    }
}

#[test]
fn a_consume_that_crosses_a_refused_resume_fails_without_a_cancel() {
    // In the last case the queue has opened again before the consume came.
    for (is_resume_first, is_open) in [(false, false), (true, false), (true, true)] {
        let (links, session, Consumer(consumer)) = consumer();
        let (call, mut answer) = session.shared.mailbox.call(Some(consumer));
        assert_eq!(session.shared.resumes(true, |_| true).len(), 1);
        let reply = match is_open {
            true => Reply::Consuming,
            false => Reply::Closed { consumer },
        };
        let cancelled = Response::Cancelled {
            consumer,
            by_client: false,
        };
        let mut responses = vec![Response::Called { call, reply }, cancelled];
        if is_resume_first {
            responses.reverse();
        }
        links.respond(session.shared.key, responses);
        assert!(matches!(answer.try_recv(), Ok(Reply::Unavailable)));
        assert!(!session.shared.consumers.lock()[&consumer].resume.holding);
    }
}
