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
