use anyhow::{Context as _, anyhow};

use super::*;

#[test]
fn columns_are_as_wide_as_their_widest_cell() {
    let mut table = Table::new(["NAME", "RF"]);
    table.row(["orders".to_owned(), "3".to_owned()]);
    assert_eq!(table.text(), "NAME    RF\norders  3\n");
}

#[test]
fn causes_stand_in_one_sentence_without_repetition() {
    let error = anyhow!("permission denied").context("cannot write x: permission denied");
    assert_eq!(
        sentence(&error),
        "millrace: cannot write x: permission denied"
    );
    let error = Err::<(), _>(anyhow!("b")).context("a").unwrap_err();
    assert_eq!(sentence(&error), "millrace: a: b");
}

#[test]
fn a_cell_stays_in_its_row_and_column() {
    let mut table = Table::new(["KEY", "N"]);
    table.row(["\x1b[2J\n\tä".to_owned(), "1".to_owned()]);
    assert_eq!(table.text(), "KEY             N\n\\u001b[2J\\n\\tä  1\n");
}

#[test]
fn an_error_that_quotes_a_client_stays_one_line() {
    let error = anyhow!("no queue 'a\r\nmillrace: \u{9b}2J'").context("cannot replay");
    assert_eq!(
        sentence(&error),
        r"millrace: cannot replay: no queue 'a\r\nmillrace: \u009b2J'"
    );
    let error = anyhow!(Lines(vec!["a\nb".to_owned(), "c".to_owned()]));
    assert_eq!(sentence(&error), "millrace: a\\nb\nc");
}

#[test]
fn escaped_json_has_the_same_value() {
    let value = serde_json::json!({ "name": "\\\x1b\x7f\u{9b}\u{202e}\u{2028}\n\tä" });
    let printed = escape::lines(&format!("{value:#}"));
    assert_eq!(
        printed,
        "{\n  \"name\": \"\\\\\\u001b\\u007f\\u009b\\u202e\\u2028\\n\\tä\"\n}"
    );
    assert_eq!(serde_json::from_str::<Value>(&printed).unwrap(), value);
}
