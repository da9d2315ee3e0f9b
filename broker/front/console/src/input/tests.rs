use serde_json::json;

use super::*;

fn input(text: &str) -> Input {
    Input::new([("f".to_owned(), text.to_owned())])
}

#[test]
fn times_are_ages_or_dates() {
    let read = |text| input(text).time_ms("f", 10_000_000).ok().flatten();
    assert_eq!(read("15m"), Some(9_100_000));
    assert_eq!(read("4000000000d"), Some(0));
    assert_eq!(read("1970-01-01 00:01"), Some(60_000));
    assert_eq!(read("1970-01-01 00:01:00 UTC"), Some(60_000));
    assert_eq!(read("1970-01-01T01:01:00+01:00"), Some(60_000));
    assert_eq!(read("yesterday"), None);
}

#[test]
fn arguments_are_written_so_that_they_read_back() {
    for table in [
        json!({"a": 1, "b": "text", "c": ""}),
        json!({"a": "1"}),
        json!({"a=b": " x\n\u{202e}", "n": i64::MAX}),
    ] {
        let table: Arguments = serde_json::from_value(table).unwrap();
        assert_eq!(input(&arguments_text(&table)).arguments("f"), Ok(table));
    }
}

#[test]
fn a_bad_line_is_named() {
    assert_eq!(
        input("a=1\r\n\r\nb").pairs("f"),
        Err(Problem::invalid(
            "f",
            "line 3 is not in the form name=value"
        ))
    );
    assert!(
        input("a=1\na=2")
            .pairs("f")
            .unwrap_err()
            .message
            .starts_with("line 2 repeats 'a'")
    );
}

#[test]
fn a_value_is_unread_until_a_handler_takes_it() {
    let form = Input::parse(b"to=earliest&at=5m&list=+&topic=a&fence=1");
    assert!(form.has("at") && form.peek("topic").is_some());
    assert!(form.is_ticked("fence") && form.text("to") == "earliest");
    assert_eq!(form.unread(), ["at", "topic"]);
}
