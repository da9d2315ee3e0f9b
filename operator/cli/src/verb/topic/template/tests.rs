use super::Part::{Body, Key, Literal};
use super::Template;

#[test]
fn a_template_has_fields_and_escapes_and_refuses_unknown_ones() {
    let parts = vec![Key, Literal('%'), Literal('v'), Body, Literal('\n')];
    assert_eq!(Template::parse(r"%k%%v%s\n"), Ok(Template(parts)));
    for wrong in ["%", "%x", "\\", r"\x"] {
        assert!(Template::parse(wrong).is_err(), "{wrong}");
    }
}
