use super::*;
use crate::filter::tests::metadata;
use crate::message::Sections;

fn truth(text: &str) -> Option<bool> {
    let (sql, metadata) = (
        Sql::parse(text).unwrap_or_else(|error| panic!("{text}: {error}")),
        metadata(),
    );
    let sections = &Sections::parse_metadata(&metadata).unwrap();
    let subject = Subject {
        sections,
        priority: None,
        now_ms: 5_000,
    };
    sql.0.evaluate(subject, &mut { LIKE_STEPS_MAX }).as_bool()
}

#[test]
fn these_are_true() {
    for text in [
        "rush",
        "region = 'émea' AND price > 9 AND a.count <= 3.0",
        "p.subject LIKE 'orders.%' AND properties.content_type = \"text/plain\"",
        "h.priority = 4 AND p.message_id IN (1, 3 + 4)",
        "p.creation_time > UTC() - 4500",
        "1 + 2 * 3 = 7 AND (1 + 2) * 3 = 9 AND 10 - 2 - 3 = 5 AND -count = 0 - 3",
        "7 / 2 = 3.5 AND 7 % 2 = 1 AND 1.5E+1 = 15",
        "TRUE OR TRUE AND FALSE",
        "NOT count = 4 AND count != 4 AND count <> '3'",
        "missing IS NULL AND nothing IS NULL AND price IS NOT NULL",
        "missing = 1 OR rush",
        "[a b]]] = 0xAB AND [and] = '&x' AND 'it''s' = \"it's\"",
        "region LIKE '_mea' AND region NOT LIKE '__mea' AND region LIKE '%e%' AND '' LIKE '%%'",
        "'5%_' LIKE '5!%!_' ESCAPE '!' AND 'abcabd' LIKE '%ab_' AND 'b' > 'a'",
        "region NOT IN ('apac', 1, missing)",
    ] {
        assert_eq!(truth(text), Some(true), "{text}");
    }
}

#[test]
fn these_are_false() {
    for text in [
        "missing = 1 AND FALSE",
        "region > 1",
        "rush > FALSE",
        "'5x' LIKE '5!%' ESCAPE '!'",
        "'ab' LIKE 'ab%b'",
        "NOT FALSE AND FALSE",
    ] {
        assert_eq!(truth(text), Some(false), "{text}");
    }
}

#[test]
fn these_are_unknown() {
    let overflow = format!("{} + 1 > 0", i128::MAX);
    for text in [
        "missing = 1",
        "NOT missing = 1",
        "missing OR FALSE",
        "missing AND TRUE",
        "1 / 0 = 1",
        "1 % 0 = 1",
        "1.5 % 1 = 1",
        "region + 1 = 1",
        "count LIKE '3'",
        "missing NOT IN (1)",
        &overflow,
    ] {
        assert_eq!(truth(text), None, "{text}");
    }
}

#[test]
fn these_are_refused() {
    for text in [
        "",
        "a and b",
        "a = ",
        "a = b = c",
        "(a",
        "'open",
        "[a[b]",
        "0xA",
        "1.",
        "p.unknown = 1",
        "h.durable",
        "1 IS NULL",
        "a NOT b",
        "a IN ()",
        "a LIKE b",
        "a LIKE 'x!' ESCAPE '!'",
        "a LIKE 'x' ESCAPE 'ab'",
        "a LIKE '\n'",
        "date = 1",
        "é = 1",
    ] {
        assert!(Sql::parse(text).is_err(), "{text}");
    }
}

#[test]
fn size_and_depth_are_bounded() {
    let error = |text: String| Sql::parse(&text).err();
    let nested = |depth| format!("{}a{}", "(".repeat(depth), ")".repeat(depth));
    assert_eq!(error(nested(DEPTH_MAX)), None);
    assert_eq!(error(nested(DEPTH_MAX + 1)), Some(Error::TooDeep));
    assert_eq!(
        error("NOT ".repeat(DEPTH_MAX + 1) + "a"),
        Some(Error::TooDeep)
    );
    assert_eq!(truth(&("1 + ".repeat(98) + "1 = 99")), Some(true));
    assert_eq!(error("1 + ".repeat(100) + "1"), Some(Error::TooManyTokens));
    assert_eq!(
        error(format!("'{}'", "a".repeat(CHARACTERS_MAX))),
        Some(Error::TooLong)
    );
}

#[test]
fn a_costly_like_gives_up() {
    let like = Like::new(&format!("%{}b", "a".repeat(2_000)), None).unwrap();
    assert_eq!(
        like.matches(&[b'a'; 100_000], &mut { LIKE_STEPS_MAX }),
        None
    );
    let plain = Like::new("%b%", None).unwrap();
    assert_eq!(
        plain.matches(&[b'a'; 128 << 10], &mut { LIKE_STEPS_MAX }),
        Some(false)
    );
}
