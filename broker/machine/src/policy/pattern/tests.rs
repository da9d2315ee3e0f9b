use super::*;

fn matches(pattern: &str, name: &str) -> Result<bool, TooManySteps> {
    Pattern::before_pcre(pattern).unwrap().matches(name)
}

#[test]
fn look_around_matches_as_in_rabbitmq() {
    let longest = "x".repeat(255);
    for (pattern, taken, left) in [
        (r"^(?!amq\.).*", "orders", "amq.gen-1"),
        (r"^(?!amq\.).*", longest.as_str(), "amq."),
        (r"^(?!(amq|tmp)\.|.*\.dlq$)[\w.-]+$", "a.b", "a.dlq"),
        (r"^((?!retry).)*$", longest.as_str(), "orders.retry.1"),
        (r"^(?=.*eu)(?=.*paid)", "paid.eu", "paid.us"),
        (r".*(?<!\.dlq)$", "orders", "orders.dlq"),
        (r"(?<=^shop\.)orders", "shop.orders", "my.shop.orders"),
        (r"(?i)^(?!AMQ)", "bücher", "amq.x"),
    ] {
        assert!(looks_around(pattern), "{pattern}");
        assert_eq!(matches(pattern, taken), Ok(true), "{pattern} {taken}");
        assert_eq!(matches(pattern, left), Ok(false), "{pattern} {left}");
    }
}

#[test]
fn a_pattern_without_look_around_keeps_its_meaning_and_has_no_bound() {
    // The backtracking engine would read `++` as possessive, and find no match.
    assert_eq!(matches("^a++a$", "aa"), Ok(true));
    assert_eq!(matches("^(a|aa)+$", &("a".repeat(254) + "b")), Ok(false));
    for pattern in [r"^\(?!x", "[(?=]"] {
        assert!(Pattern::before_pcre(pattern).is_ok() && !looks_around(pattern));
    }
}

/// If this fails after an update of the engine, brokers of two builds can disagree about a policy.
#[test]
fn the_bound_is_reached_at_the_same_name_in_every_build() {
    let pattern = Pattern::before_pcre("^(a|aa)+(?=b)|a$").unwrap();
    let first_given_up = (1..=255).find(|length| pattern.matches(&"a".repeat(*length)).is_err());
    assert_eq!(first_given_up, Some(21));
    assert_eq!(pattern.matches("aab"), Ok(true));
}

#[test]
fn work_that_the_bound_would_not_count_is_refused() {
    let long = format!("(?!a){}", "b".repeat(LOOK_AROUND_BYTES_MAX));
    for (pattern, reason) in [
        ("(((?=a)a?){999}){999}", "may have 1000 elements"),
        ("(?=((?=.*).)*)", "repeated look-around"),
        ("(?=a)(?>a?)*", "not supported"),
        (r"(?=a)(a)\1", "not supported"),
        (r"(?=a)(a\g<1>?)", "not supported"),
        (long.as_str(), "may have 4096 bytes"),
        ("(?!a", "parenthesis"),
    ] {
        let refused = Pattern::before_pcre(pattern).unwrap_err();
        assert!(refused.contains(reason), "{pattern}: {refused}");
        assert!(!looks_around(pattern));
    }
}

/// The verdicts are those of Erlang's `re:run`.
#[test]
fn pcre_matches_as_in_rabbitmq() {
    let longest = "x".repeat(255);
    for (pattern, taken, left) in [
        (r"^(?!amq\.).*", longest.as_str(), "amq.gen-1"),
        (r"^((?!retry).)*$", longest.as_str(), "orders.retry.1"),
        (r"^(\w+)\.\1$", "eu.eu", "eu.us"),
        (r"^a++b|^a++a", "aab", "aa"),
        (r"^(?>a|ab)c", "ac", "abc"),
        (r"^\Qa.b", "a.b", "axb"),
        (r"(?x) ^ a b # the rest is free", "abc", "a b"),
        (r"^{username}-", "{username}-1", "ann-1"),
        (r"^[a&&b]$", "&", "c"),
        (r"^[\w-]+\Z", "a-b", "bücher"),
        (r"^\<a\>$", "<a>", "a"),
        (r"^.$", "a\n", "ü"),
        (r"(*UTF8)^.$", "ü", "ab"),
        (r"(?(R)a|b(?R))", "ba", "b"),
        (r"b|^c", "ab", "ac"),
        // Only the earlier dialect has this escape.
        (r"^\u{fc}$", "ü", "u"),
    ] {
        let compiled = Pattern::new(pattern).unwrap();
        assert_eq!(compiled.matches(taken), Ok(true), "{pattern} {taken}");
        assert_eq!(compiled.matches(left), Ok(false), "{pattern} {left}");
    }
}

/// If this fails after an update of PCRE2, brokers of two builds can disagree about a policy.
#[test]
fn pcre_reaches_the_bound_at_the_same_name_in_every_build() {
    let first_given_up = |text: &str| {
        let pattern = Pattern::new(text).unwrap();
        (1..=255).find(|length| pattern.matches(&"a".repeat(*length)).is_err())
    };
    let costly = format!("(a|aa)+{}(?!a|$)", r"\B".repeat(10_000));
    let patterns = ["(a|aa)+(?!a|$)", "(*UTF8)(a|aa)+(?!a|$)", &costly];
    assert_eq!(patterns.map(first_given_up), [Some(23), Some(13), Some(10)]);
    let names = Vec::from_iter((0..1_000).map(|n| format!(r"shop\.{n}\.in")));
    let any = Pattern::new(&names.join("|")).unwrap();
    assert_eq!(any.matches(&"s".repeat(255)), Ok(false));
}

#[test]
fn pcre_refuses_a_pattern_with_the_cause() {
    for (pattern, reason) in [
        ("a)(b", "unmatched closing parenthesis"),
        ("(*LIMIT_MATCH=999999999)a", "its own limits"),
        ("(((a|b){999}){999}){999}", "too large"),
    ] {
        let refused = Pattern::new(pattern).unwrap_err();
        assert!(refused.contains(reason), "{pattern}: {refused}");
    }
}
