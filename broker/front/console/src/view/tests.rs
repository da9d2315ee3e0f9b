use super::unit::{bytes, count, known, rate, seconds};
use super::{Command, Link, Span, indent_json, line};

#[test]
fn figures_have_units() {
    assert_eq!(
        [0, 999, 1_000, -100, -100_000, 1_234_567].map(count),
        ["0", "999", "1,000", "-100", "-100,000", "1,234,567"]
    );
    assert_eq!(
        [0.0, 0.01, 2.54, 1_234.5].map(rate),
        ["0/s", "<0.1/s", "2.5/s", "1,235/s"]
    );
    assert_eq!(
        [0.0, 0.3, 59.6, 3_725.0, 604_800.0].map(seconds),
        ["0 s", "0.3 s", "1 min", "1 h 2 min", "7 d"]
    );
    assert_eq!([1_023, 1_536].map(bytes), ["1023 B", "1.5 KiB"]);
    assert_eq!(known(None, rate), "–");
}

#[test]
fn indenting_keeps_numbers_and_strings() {
    let json = r#"{"z":18446744073709551617,"a":["\",{ ",{}]}"#;
    assert_eq!(
        indent_json(json),
        "{\n  \"z\": 18446744073709551617,\n  \"a\": [\n    \"\\\",{ \",\n    {}\n  ]\n}"
    );
}

#[test]
fn a_name_stays_one_word_of_a_command() {
    let show = |name: &str| {
        Command::new("queue show")
            .word(name)
            .vhost("a b")
            .to_string()
    };
    assert_eq!(
        show("it's $(x)"),
        r"millrace queue show 'it'\''s $(x)' --vhost 'a b'"
    );
    assert_eq!(
        show("a\n'\\"),
        r"millrace queue show $'a\n\x27\x5c' --vhost 'a b'"
    );
    assert_eq!(show("--yes"), "millrace queue show --vhost 'a b' -- --yes");
}

#[test]
fn a_name_stays_text_in_a_link() {
    let name = "<b>\"\u{202e}";
    let html = line![Span::name(name).link(Link::to("queue").with("name", name))].to_string();
    assert_eq!(
        html,
        r#"<a class="name" href="queue?name=%3Cb%3E%22%E2%80%AE">&#60;b&#62;&#34;\u202e</a>"#
    );
}
