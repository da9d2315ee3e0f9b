#![allow(clippy::unwrap_used)]

use machine::value::Value;

use crate::testing::{Broker, message};

#[tokio::test(flavor = "multi_thread")]
async fn a_setting_that_does_not_fit_a_queue_leaves_it_the_others() {
    let broker = Broker::new();
    let text = |text: &str| Value::String(text.to_owned());
    let odd = [
        ("overflow", text("reject-publish-dlx")),
        ("dead-letter-routing-key", text("letters")),
        ("delayed-retry-min", Value::Int(0)),
    ];
    for setting in odd {
        broker.set_policy("", std::slice::from_ref(&setting)).await;
        for quorum in [false, true] {
            let name = format!("{} {quorum}", setting.0);
            let limit = [("x-max-length", Value::Int(1))];
            let queue = if quorum {
                broker.declare_quorum(&name, &limit).await
            } else {
                broker.declare(&name, true, &limit).await
            };
            let mut client = broker.client();
            for body in ["1", "2"] {
                client.put(&queue, message(body)).await;
            }
            let stats = client.session.stats(&queue).await.unwrap();
            assert_eq!(stats.ready, 1, "{name}");
        }
    }
}
