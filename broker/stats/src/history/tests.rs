use super::*;

#[test]
fn a_topic_has_a_gap_where_a_leader_is_missing() {
    let part = |shares: [Option<f64>; 3]| {
        let bytes = shares.map(|share| share.map(|share| share * 100.0));
        Lines::from([
            (LED_SHARE.into(), shares.into()),
            ("bytes".into(), bytes.into()),
        ])
    };
    let parts = [
        part([Some(1.0), Some(0.5), Some(0.75)]),
        part([None, None, Some(0.25)]),
        Lines::new(),
    ];
    let history = join(
        &HistoryOf::Topic("t".into()),
        HistorySpan::Hour,
        &parts,
        Vec::new(),
        3_590_000,
    );
    assert_eq!(
        history.series["bytes"][..3],
        [Some(100.0), None, Some(100.0)]
    );
    assert_eq!(Vec::from_iter(history.series.keys()), ["bytes", "rate_in"]);
    assert_eq!(history.start_ms, 0);
}

#[test]
fn the_sum_of_no_answers_is_unknown() {
    let history = join(&HistoryOf::Cluster, HistorySpan::Day, &[], vec![0], 0);
    assert_eq!(history.series["produce_rate"], [None; 288]);
}

#[test]
fn partitions_are_chosen_by_their_peaks() {
    let lines = (0..10).map(|n| (n.to_string(), vec![Some(f64::from(n * 3 % 10)), Some(0.0)]));
    assert_eq!(
        highest(lines).map(|(name, _)| name).collect::<String>(),
        "36925814"
    );
}
