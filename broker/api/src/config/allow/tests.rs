use super::{AllowList, KEY};
use crate::config::{Scope, catalogue};

/// Each row is a list, a host, the address that it resolves to, and the verdict for port 9092.
fn assert_verdicts(rows: &[(&str, &str, &str, bool)]) {
    for (list, host, address, expected) in rows {
        let parsed = AllowList::parse(list).unwrap();
        let verdict = parsed.allows(host, address.parse().unwrap(), 9092);
        assert_eq!(verdict, *expected, "{list} on {host} at {address}");
        assert!(!verdict || parsed.may_allow(host, 9092), "{list} on {host}");
    }
}

#[test]
fn a_name_allows_itself_and_a_suffix_the_names_below_it() {
    let ip = "192.0.2.1";
    assert_verdicts(&[
        ("", "a.test", ip, false),
        ("a.test", "A.Test.", ip, true),
        ("a.test", "b.a.test", ip, false),
        ("b.test, a.test:9092", "a.test", ip, true),
        ("a.test:9093", "a.test", ip, false),
        ("*.a.test", "c.b.a.test", ip, true),
        ("*.a.test", "a.test", ip, false),
        ("*.a.test", "ba.test", ip, false),
        ("*.a.test", "b.a.test.other.test", ip, false),
    ]);
}

#[test]
fn a_network_allows_its_addresses_under_any_name_and_in_both_forms() {
    assert_verdicts(&[
        ("192.0.2.0/25", "a.test", "192.0.2.127", true),
        ("192.0.2.0/25", "a.test", "192.0.2.128", false),
        ("192.0.2.0/24:9092", "a.test", "::ffff:192.0.2.1", true),
        ("192.0.2.0/24:9093", "a.test", "192.0.2.1", false),
        ("::ffff:192.0.2.1", "192.0.2.1", "192.0.2.1", true),
        ("[2001:db8::/32]:9092", "a.test", "2001:db8::1", true),
        ("[2001:db8::1]", "a.test", "2001:db8::2", false),
        ("0.0.0.0/0", "a.test", "192.0.2.1", true),
        ("0.0.0.0/0", "a.test", "2001:db8::1", false),
        ("::/0", "a.test", "2001:db8::1", true),
        ("::/0", "a.test", "::ffff:192.0.2.1", false),
    ]);
}

#[test]
fn only_an_entry_of_their_own_allows_loopback_and_link_local_addresses() {
    let wide = "a.test, *.test, 0.0.0.0/0, ::/0";
    for address in [
        "127.0.0.1",
        "::1",
        "::ffff:127.0.0.1",
        "::127.0.0.1",
        "64:ff9b::127.0.0.1",
        "169.254.1.1",
        "fe80::1",
        "0.0.0.0",
        "::ffff:0.0.0.0",
        "::",
        "224.0.0.1",
        "255.255.255.255",
    ] {
        assert_verdicts(&[(wide, "a.test", address, false)]);
    }
    assert_verdicts(&[
        (wide, "localhost", "127.0.0.1", false),
        (wide, "a.test", "64:ff9b::192.0.2.1", true),
        ("127.0.0.0/8", "a.test", "127.0.0.2", true),
        ("127.0.0.1", "a.test", "127.0.0.2", false),
        ("::1", "a.test", "::1", true),
        ("localhost", "localhost", "::1", true),
        ("localhost", "localhost", "169.254.1.1", false),
        ("localhost", "127.0.0.1", "127.0.0.1", false),
        ("0.0.0.0", "0.0.0.0", "0.0.0.0", false),
    ]);
}

#[test]
fn dns_is_asked_only_for_a_name_that_can_be_allowed() {
    let list = AllowList::parse("a.test, 192.0.2.0/24:5672").unwrap();
    assert!(list.may_allow("a.test", 9092));
    assert!(!list.may_allow("b.test", 9092));
    assert!(list.may_allow("b.test", 5672));
    assert!(!list.may_allow("198.51.100.1", 5672));
}

#[test]
fn the_catalogue_refuses_an_invalid_entry_by_name() {
    for entry in [
        "*",
        "a.*.test",
        "https://a.test",
        "a.test:0",
        "a.test:65536",
        "a..test",
        "192.0.2",
        "192.0.2.*",
        "192.0.2.0/33",
        "2001:db8::/129",
        "[2001:db8::1]9092",
    ] {
        let refused = catalogue(Scope::Broker).check(KEY, &format!("ok.test,{entry}"));
        let message = refused.unwrap_err().to_string();
        assert!(message.contains(&format!("'{entry}' is not")), "{message}");
    }
}
