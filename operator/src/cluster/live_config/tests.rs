use super::*;

/// Space-separated `key=value` pairs.
fn properties(text: &str) -> Properties {
    let pairs = text.split_whitespace().filter_map(|p| p.split_once('='));
    pairs.map(|(k, v)| (k.to_owned(), v.to_owned())).collect()
}

#[test]
fn a_change_is_live_only_where_an_override_has_the_effect_of_the_new_file() {
    #[rustfmt::skip]
    let cases = [
        // The pod's file, the wanted file, the overrides, the key that needs a restart.
        ("log.retention.ms=5", "log.retention.ms=5", "", None),
        ("", "log.retention.ms=5", "log.retention.ms=5", None),
        ("min.insync.replicas=2", "min.insync.replicas=1", "min.insync.replicas=1", None),
        ("log.retention.ms=5", "", "log.retention.ms=604800000", None),
        ("log.retention.ms=5 log.retention.hours=1", "log.retention.hours=1", "log.retention.ms=3600000", None),
        ("", "max.connections=5", "max.connections=5", None),
        ("max.connections=5", "", "", Some("max.connections")),
        ("", "log.retention.hours=1", "", Some("log.retention.hours")),
        ("", "num.network.threads=4", "", Some("num.network.threads")),
        ("", "custom.plugin=x", "", Some("custom.plugin")),
        ("", "leader.replication.throttled.rate=5", "", Some("leader.replication.throttled.rate")),
        ("controller.quorum.voters=0@a,1@b,2@c", "controller.quorum.voters=0@a", "", None),
        ("controller.quorum.voters=0@a", "controller.quorum.voters=0@a,1@b,2@c", "", Some(VOTERS)),
    ];
    for (file, wanted, live, restart) in cases {
        let expected = Difference {
            live: properties(live),
            restart: restart.into_iter().map(str::to_owned).collect(),
        };
        let found = difference(&properties(wanted), &properties(file));
        assert_eq!(found, expected, "from {file} to {wanted}");
    }
}

#[test]
fn only_recorded_keys_are_set_or_removed() {
    let recorded = ["changed", "dropped", "same"].map(str::to_owned);
    let overrides = properties("changed=2 same=1 unrecorded=1");
    let set = properties("changed=1 dropped=1 same=1 foreign=1");
    let expected = [
        ("changed".to_owned(), Some("2".to_owned())),
        ("dropped".to_owned(), None),
    ];
    assert_eq!(
        changes(&overrides, &recorded, &set).configs,
        expected.into()
    );
}
