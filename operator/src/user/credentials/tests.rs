use std::time::Duration;

use serde_json::json;

use super::*;
use crate::user::testing::user;

const NOW: i64 = 1_800_000_000;
const DAY: i64 = 86_400;

#[test]
fn a_password_changes_with_its_source_its_revision_or_its_age() {
    let held = |revision| Password {
        text: Secret::new("held"),
        history: History {
            changed_at: NOW - DAY,
            revision,
        },
    };
    let (generated, copied) = (Some(held(Some(0))), Some(held(None)));
    let with = |password| json!({ "password": password });
    for (spec, held, given, expected) in [
        (json!({}), &None, None, Some("new")),
        (json!({}), &generated, None, Some("held")),
        (json!({}), &copied, None, Some("new")),
        (
            with(json!({ "revision": 0 })),
            &generated,
            None,
            Some("held"),
        ),
        (
            with(json!({ "revision": 1 })),
            &generated,
            None,
            Some("new"),
        ),
        (
            with(json!({ "rotateEvery": "25h" })),
            &generated,
            None,
            Some("held"),
        ),
        (
            with(json!({ "rotateEvery": "24h" })),
            &generated,
            None,
            Some("new"),
        ),
        (json!({}), &copied, Some("held"), Some("held")),
        (json!({}), &copied, Some("other"), Some("other")),
        (json!({}), &generated, Some("other"), Some("other")),
        (
            json!({ "authentication": "External" }),
            &generated,
            None,
            None,
        ),
    ] {
        let (user, given) = (user(spec.clone()), given.map(Secret::new));
        let next = password(&user, held.as_ref(), given.clone(), NOW, || {
            Secret::new("new")
        });
        assert_eq!(next.as_ref().map(|p| p.text.expose()), expected, "{spec}");
        if let Some(next) = &next {
            let is_kept = expected == Some("held");
            assert_eq!(next.history.changed_at < NOW, is_kept, "{spec}");
        }
        let again = password(&user, next.as_ref(), given, NOW + 1, generate);
        assert_eq!(again, next, "{spec} settles");
    }
}

#[test]
fn a_certificate_is_reissued_by_age_by_a_new_ca_and_for_a_shorter_validity() {
    let ca = || Authority::generate("ca", NOW, Duration::from_secs(1 << 30)).unwrap();
    let (old, new) = (ca(), ca());
    let usual = user(json!({ "authentication": "Certificate" }));
    let short =
        user(json!({ "authentication": "Certificate", "certificate": { "validity": "24h" } }));
    let held = identity(&usual, None, &old, NOW).unwrap();
    let leaf = held.inspect().unwrap().leaf;
    assert_eq!(leaf.common_name, "app");
    assert!(leaf.is_client && !leaf.is_server && leaf.uris.is_empty());
    for (user, authority, day, is_kept) in [
        (&usual, &old, 59, true),
        (&usual, &old, 60, false),
        (&usual, &new, 0, false),
        (&short, &old, 0, false),
    ] {
        let next = identity(user, Some(&held), authority, NOW + day * DAY).unwrap();
        assert_eq!(next == held, is_kept, "day {day}");
    }
}

#[test]
fn a_password_is_one_line_of_text() {
    for (bytes, expected) in [
        (&b" a b "[..], Some(" a b ")),
        (b"\xef\xbb\xbfa\r\n", Some("a")),
        (b"\n", None),
        (b"a\nb", None),
        (b"a\0", None),
        (b"\xff\xfea\0", None),
        (&[b'a'; 1025], None),
    ] {
        assert_eq!(parse_password(bytes).ok(), expected.map(Secret::new));
    }
}
