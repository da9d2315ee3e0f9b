use std::time::Duration;

use prometheus_client::registry::Registry;

use crate::metrics::Metrics;

#[tokio::test(start_paused = true)]
async fn the_oldest_reconcile_of_a_kind_counts_until_it_is_dropped() {
    let mut registry = Registry::default();
    let metrics = Metrics::register(&mut registry);
    let age = || {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
        let series = r#"millrace_operator_reconcile_running_seconds{kind="Topic"} "#;
        let value = text.lines().find_map(|line| line.strip_prefix(series));
        value.unwrap().to_owned()
    };
    let _other_kind = metrics.reconciling("Queue");
    let (first, twin) = (metrics.reconciling("Topic"), metrics.reconciling("Topic"));
    tokio::time::advance(Duration::from_secs(5)).await;
    let second = metrics.reconciling("Topic");
    tokio::time::advance(Duration::from_secs(2)).await;
    drop(twin);
    assert_eq!(age(), "7.0");
    drop(first);
    assert_eq!(age(), "2.0");
    drop(second);
    assert_eq!(age(), "0.0");
}
