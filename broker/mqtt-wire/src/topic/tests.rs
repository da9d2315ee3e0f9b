use super::*;

#[test]
fn names_have_no_wildcards() {
    for name in ["a", "/", "a//b", " ", "$SYS/é"] {
        assert_eq!(check_name(name), Ok(()));
    }
    for name in ["", "+", "a/#", "a+b", "a\0"] {
        assert_eq!(
            check_name(name).unwrap_err().reason,
            Reason::TOPIC_NAME_INVALID
        );
    }
}

#[test]
fn filters_are_parsed_or_refused() {
    for (text, group, pattern, has_wildcard) in [
        ("/", None, "/", false),
        ("+/a/#", None, "+/a/#", true),
        ("$share", None, "$share", false),
        ("$share/g/#", Some("g"), "#", true),
        ("$share/g//", Some("g"), "/", false),
    ] {
        let filter = Filter::parse(text).unwrap();
        assert_eq!(
            (filter, filter.has_wildcard()),
            (Filter { group, pattern }, has_wildcard)
        );
    }
    let shared = [
        "$share/",
        "$share/g",
        "$share/g/",
        "$share//a",
        "$share/+/a",
        "$share/g#/a",
        "$share/g/a+",
    ];
    for text in ["", "a#", "#/", "a/#/b", "a+", "++", "a\0"]
        .into_iter()
        .chain(shared)
    {
        assert_eq!(
            Filter::parse(text).unwrap_err().reason,
            Reason::TOPIC_FILTER_INVALID,
            "{text}"
        );
    }
}

#[test]
fn filters_match_by_level() {
    for (pattern, matching, other) in [
        ("a/b/#", &["a/b", "a/b/", "a/b/c/d"][..], &["a", "a/bc"][..]),
        ("a/+", &["a/", "a/b", "a/$b"], &["a", "a/b/c"]),
        ("+", &["a"], &["/a", "$a"]),
        ("+/+", &["/a", "/"], &["a", "$SYS/a"]),
        ("+/#", &["a", "/"], &["$a"]),
        ("#", &["a", "/", "a/$b"], &["$SYS", "$SYS/a"]),
        ("$SYS/#", &["$SYS", "$SYS/a"], &["SYS"]),
        ("a", &["a"], &["A", "a/", "/a"]),
    ] {
        assert!(
            matching.iter().all(|topic| matches(pattern, topic)),
            "{pattern}"
        );
        assert!(
            !other.iter().any(|topic| matches(pattern, topic)),
            "{pattern}"
        );
    }
}
