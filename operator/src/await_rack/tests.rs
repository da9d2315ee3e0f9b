use super::*;

#[test]
fn a_pod_without_an_operator_starts_with_the_rack_that_was_saved_last() {
    let dir = tempfile::tempdir().unwrap();
    let (placed, file) = (dir.path().join("placed"), dir.path().join("saved"));
    let start = |is_placed: &str, rack: &str| {
        fs::write(&placed, is_placed).unwrap();
        fs::write(dir.path().join(PROJECTED), rack).unwrap();
        (await_rack(&placed, Some(&file)), saved(&file))
    };
    assert_eq!(start("true", ""), (Source::Operator, None));
    assert_eq!(start("true", "a"), (Source::Operator, Some("a".into())));
    assert_eq!(start("true", "b"), (Source::Operator, Some("b".into())));
    assert_eq!(start("", ""), (Source::Volume, Some("b".into())));
}

#[test]
fn a_rack_that_cannot_be_saved_does_not_stop_the_pod() {
    let dir = tempfile::tempdir().unwrap();
    let placed = dir.path().join("placed");
    fs::write(&placed, "true").unwrap();
    fs::write(dir.path().join(PROJECTED), "a").unwrap();
    let file = dir.path().join("missing/saved");
    assert_eq!(await_rack(&placed, Some(&file)), Source::Operator);
}
