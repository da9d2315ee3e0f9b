use super::*;

fn judge(method: &Method, status: u16, code: &str, asks_for_kms: bool) -> Result<Vec<u8>, Failure> {
    let answer = Answer {
        status: StatusCode::from_u16(status).unwrap(),
        headers: HeaderMap::new(),
        body: format!("<Error><Code>{code}</Code><Token>hunter2</Token></Error>").into(),
    };
    let judged = answer.judged(method, asks_for_kms);
    judged.map(|answer| answer.body)
}

#[test]
fn a_refusal_is_explained_without_its_body() {
    for (status, code, beginning, is_transient) in [
        (
            403,
            "SignatureDoesNotMatch",
            "refuses the keys (403 SignatureDoesNotMatch)",
            false,
        ),
        (403, "with hunter2 inside", "refuses the keys (403)", false),
        (
            403,
            "RequestTimeTooSkewed",
            "refuses this machine's time",
            false,
        ),
        (404, "NoSuchBucket", "has no such bucket", false),
        (301, "PermanentRedirect", "is in another place", false),
        (503, "SlowDown", "is unavailable", true),
    ] {
        let failure = judge(&Method::GET, status, code, false).unwrap_err();
        assert!(failure.predicate.starts_with(beginning), "{failure:?}");
        assert!(!failure.predicate.contains("hunter2"));
        assert_eq!(failure.is_transient, is_transient, "{code}");
    }
}

#[test]
fn the_library_learns_of_a_missing_or_existing_object_without_the_body() {
    assert_eq!(judge(&Method::GET, 404, "NoSuchKey", false), Ok(vec![]));
    assert_eq!(judge(&Method::PUT, 412, "Failed", true), Ok(vec![]));
}

#[test]
fn a_success_without_the_encryption_that_was_asked_for_is_a_failure() {
    assert!(judge(&Method::PUT, 200, "", false).is_ok());
    let failure = judge(&Method::PUT, 200, "", true).unwrap_err();
    assert!(failure.predicate.starts_with("ignores the KMS key"));
}
