use super::*;

fn matches(pattern: &str, name: &str) -> Result<bool, TooManySteps> {
    Pattern::new(pattern).unwrap().matches(name)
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
        assert!(Pattern::new(pattern).is_ok() && !looks_around(pattern));
    }
}

/// If this fails after an update of the engine, brokers of two builds can disagree about a policy.
#[test]
fn the_bound_is_reached_at_the_same_name_in_every_build() {
    let pattern = Pattern::new("^(a|aa)+(?=b)|a$").unwrap();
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
        let refused = Pattern::new(pattern).unwrap_err();
        assert!(refused.contains(reason), "{pattern}: {refused}");
        assert!(!looks_around(pattern));
    }
}
