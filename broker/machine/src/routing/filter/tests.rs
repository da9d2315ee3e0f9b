use super::*;

fn texts(entries: &[(&str, &str)]) -> Table {
    let entry =
        |(name, text): &(&str, &str)| ((*name).to_owned(), Value::String((*text).to_owned()));
    entries.iter().map(entry).collect()
}

fn filter(key: Option<&str>, headers: Option<&[(&str, &str)]>) -> Result<Filter, InvalidArgument> {
    let mut arguments = texts(&[(SOURCE_TOPIC, "orders")]);
    arguments.extend(key.map(|key| (KEY.to_owned(), Value::String(key.to_owned()))));
    arguments.extend(headers.map(|headers| (HEADERS.to_owned(), Value::Table(texts(headers)))));
    Filter::of(&arguments)
}

#[test]
fn a_key_is_matched_as_by_a_topic_exchange() {
    for (pattern, key, expected) in [
        ("eu.#", "eu", true),
        ("eu.#", "eu.new.large", true),
        ("eu.*", "eu.new.large", false),
        ("eu.*", "us.new", false),
        ("#", "", true),
        ("*", "", false),
        ("", "", true),
        ("", "eu", false),
    ] {
        let filter = filter(Some(pattern), None).unwrap();
        assert_eq!(filter.admits(key, Table::new), expected, "{pattern} {key}");
    }
}

#[test]
fn key_and_headers_must_both_match() {
    let any = [("x-match", "any"), ("size", "large"), ("paid", "yes")];
    let filter = filter(Some("eu"), Some(&any)).unwrap();
    assert!(filter.admits("eu", || texts(&[("paid", "yes")])));
    assert!(!filter.admits("eu", || texts(&[("paid", "no")])));
    assert!(!filter.admits("us", || texts(&[("paid", "yes")])));
}

#[test]
fn what_is_no_filter_is_refused() {
    let long = "#.".repeat(128);
    for (refused, name) in [
        (filter(Some(&long), None), KEY),
        (filter(None, Some(&[("x-match", "most")])), HEADERS),
        (
            Filter::of(&texts(&[(SOURCE_TOPIC, "t"), (HEADERS, "a")])),
            HEADERS,
        ),
        (Filter::of(&texts(&[(KEY, "eu")])), KEY),
    ] {
        assert_eq!(refused.unwrap_err().name, name);
    }
}
