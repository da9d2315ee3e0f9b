use super::*;

#[test]
fn rows_line_up_and_count() {
    let mut out = Vec::new();
    let mut report = Report::new(&mut out);
    report.table(["flights", "cancelled"].into_iter());
    report.row("Topic", "flights", "created", "12 partitions, 3 replicas");
    report.row("Queue", "cancelled", "unchanged", "");
    assert_eq!(
        String::from_utf8(out).unwrap(),
        "         KIND           NAME       RESULT     DETAIL\n    \
         1/2  Topic          flights    created    12 partitions, 3 replicas\n    \
         2/2  Queue          cancelled  unchanged\n"
    );
}

#[test]
fn a_refusal_that_quotes_a_client_stays_in_its_row() {
    let mut out = Vec::new();
    Report::new(&mut out).row("Queue", "q", "failed", "current is '\x1b[2J\n'");
    let text = String::from_utf8(out).unwrap();
    assert!(text.ends_with("current is '\\u001b[2J\\n'\n"), "{text}");
}

#[test]
fn what_other_machines_reach_without_a_secret_is_a_warning() {
    use crate::{layout::Ports, reach::Reach};
    for (bound, plain, warnings) in [
        ("127.0.0.2", None, 0),
        ("0.0.0.0", None, 2),
        ("0.0.0.0", Some(Plain::Kept), 1),
        ("0.0.0.0", Some(Plain::Amqp), 1),
        ("127.0.0.2", Some(Plain::Amqp), 0),
        ("0.0.0.0", Some(Plain::Closed), 0),
    ] {
        let layout = Layout {
            cluster_id: "c".to_owned(),
            brokers: 1,
            voters: 1,
            data: "/data".into(),
            ports: Ports::DEFAULT,
            plugins: Vec::new(),
            reach: Reach {
                bound: bound.parse().ok(),
                advertised: None,
            },
            queue_memory_bytes: 1,
            security: plain.map(|plain| Settings {
                plain,
                ..Settings::new(None)
            }),
        };
        let mut out = Vec::new();
        Report::new(&mut out).exposure(&layout, None);
        let text = String::from_utf8(out).unwrap();
        assert_eq!(text.matches("warning: ").count(), warnings, "{text}");
    }
}
