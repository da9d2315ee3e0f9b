use super::*;

fn patterns(texts: impl IntoIterator<Item = String>) -> (Vec<Pattern>, Arc<Set>) {
    let mut collector = Collector::default();
    let patterns = texts.into_iter().map(|text| collector.pattern(&text));
    (patterns.collect(), collector.finish())
}

fn matches(pattern: &str, text: &str) -> Result<bool, Unchecked> {
    patterns([pattern.to_owned()]).0[0].matches(text)
}

/// Each answer is that of JavaScript's `RegExp`, with the flag `u` where the pattern has `\p`.
#[test]
fn a_pattern_means_what_it_means_in_javascript() {
    let long = "a".repeat(256);
    let mut wrong = Vec::new();
    for (pattern, taken, refused) in [
        ("^.{1,255}$", "a@b", &*long),
        ("^x.{1,255}y$", "xäy", "x\ry"),
        (r"^\S{1,128}$", "a", "a\u{feff}"),
        ("^[^<>]{0,200}$", "", "<"),
        (r"^\p{L}{1,20}$", "Zoë", "a1"),
        (r"^\p{Lu}\p{L}{1,30}$", "Zoë", "zoë"),
        ("^a[^]*$", "a\n", "b"),
        ("^a|[]", "a", "b]"),
        ("^[a-z[]+$", "a[", "]"),
        ("^[a&&b]$", "&", "c"),
        (r"^[\w-.]+@[\w-.]+$", "a-b.c@d", "a,b@c"),
        (r"^[+-\d]$", "-", ","),
        (r"^\d\\\w$", r"1\a", "\u{661}\\a"),
        (r"^{a}]$", "{a}]", "a"),
        ("^a{,2}$", "a{,2}", "a"),
        (r"^\<a\>\/$", "<a>/", "a/"),
        (r"\bcat\b", "äcat", "cats"),
        (r"^(?!x).*\bcat", "äcat", "acat"),
        ("^(?!test-).+$", "prod-1", "test-1"),
        (r"^(?!\s*$).{1,255}$", " a", "  "),
        (r"^(?=.*\d)(?=.*[a-z]).{8,64}$", "secret12", "secretly"),
        ("(?<=a)b", "ab", "cb"),
        (r"^(?<x>[ab])\1$", "aa", "ab"),
        ("^a$", "a", "a\n"),
    ] {
        let found = [taken, refused].map(|text| matches(pattern, text));
        if found != [Ok(true), Ok(false)] || !is_valid(pattern) {
            wrong.push(format!("{pattern}: {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_pattern_that_gives_no_answer_names_the_cause() {
    let cause = |pattern, text: &str| matches(pattern, text).unwrap_err();
    assert_eq!(cause("(a", "a"), Unchecked::Syntax);
    assert_eq!(cause("^a(b{100}){100}c$", "a"), Unchecked::TooLarge);
    assert_eq!(cause(r"^a\p{L}{2000}c$", "a"), Unchecked::TooLarge);
    assert_eq!(
        cause(r"\ba".repeat(65).leak(), "a"),
        Unchecked::TooManyEscapes
    );
    assert_eq!(
        cause(r"^(a|a)*\1b(?=c)", &"a".repeat(40)),
        Unchecked::Backtracks
    );
    assert!(!is_valid("(a") && !is_valid("a\\") && !is_valid("[a"));
}

#[test]
fn the_patterns_of_a_schema_share_one_budget_in_any_order_of_use() {
    let (patterns, set) = patterns((0..6_000).map(|n| format!("^{n}[a-z]{{1,9}}x$")));
    assert_eq!(patterns[5_999].matches("a"), Err(Unchecked::OverBudget));
    assert_eq!(patterns[999].matches("999ax"), Ok(true));
    assert_eq!(set.compiled_bytes(), COMPILED_BYTES_MAX);
}

#[test]
fn equal_patterns_are_compiled_once() {
    let bytes = |count| patterns(vec!["^a+b$".to_owned(); count]).1.compiled_bytes();
    assert_eq!(bytes(6_000), bytes(1));
}
