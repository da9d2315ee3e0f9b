use super::*;

#[test]
fn the_ledger_admits_the_limit_in_each_window_and_counts_a_retry_once() {
    let limit = Limit {
        deletions: 2,
        window_minutes: 1,
    };
    let mut ledger = Ledger::from([("edited".to_owned(), "yesterday".to_owned())]);
    for (uid, second, is_admitted) in [
        ("a", 100, true),
        ("a", 110, true),
        ("b", 120, true),
        ("c", 159, false),
        ("b", 159, true),
        ("shop_x", 159, true),
        ("shop_y", 159, true),
        ("shop_z", 159, false),
        ("d", 160, true),
        ("e", 161, false),
    ] {
        let entered = limit.enter(&ledger, uid, second);
        assert_eq!(entered.is_some(), is_admitted, "{uid} at {second}");
        ledger = entered.unwrap_or(ledger);
    }
    assert_eq!(
        ledger.keys().collect::<Vec<_>>(),
        ["b", "d", "shop_x", "shop_y"]
    );
}
