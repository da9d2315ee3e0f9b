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

fn answer(status: u16, body: &str) -> Answer {
    Answer {
        status: StatusCode::from_u16(status).unwrap(),
        headers: HeaderMap::new(),
        body: body.into(),
    }
}

#[test]
fn a_multipart_upload_needs_no_confirmation_of_the_key_but_no_other_encryption_either() {
    assert!(judge(&Method::POST, 200, "", true).is_ok());
    assert!(judge(&Method::DELETE, 204, "", true).is_ok());
    let mut other = answer(200, "");
    other.headers.insert(ENCRYPTION, "AES256".parse().unwrap());
    assert!(other.judged(&Method::POST, true).is_err());
}

#[test]
fn only_a_refusal_that_names_the_header_asks_for_checksums() {
    let of_amazon = "<Message>Content-MD5 OR x-amz-checksum- HTTP header is required</Message>";
    let of_minio = "<Message>Missing required header for this request: Content-Md5.</Message>";
    assert!(answer(400, of_amazon).misses_checksum());
    assert!(answer(400, of_minio).misses_checksum());
    assert!(!answer(400, "<Code>InvalidRequest</Code>").misses_checksum());
    assert!(!answer(200, of_amazon).misses_checksum());
}

#[test]
fn a_token_service_is_named_with_its_own_fix() {
    use TokenService::{AwsMetadata, AzureMetadata, Entra, Sts};
    let away = || {
        Err(Failure::transient(
            "cannot be reached (timed out)".to_owned(),
        ))
    };
    let of_entra = r#"{"error_description": "AADSTS700213: no match for hunter2"}"#;
    for (service, answer, part, is_transient) in [
        (
            Entra,
            Ok(answer(401, of_entra)),
            "Entra ID refuses them (401 AADSTS700213)",
            false,
        ),
        (
            AwsMetadata,
            Ok(answer(404, "hunter2")),
            "eks.amazonaws.com/role-arn",
            false,
        ),
        (AzureMetadata, away(), "azure.workload.identity/use", true),
        (Sts, away(), "STS cannot be reached (timed out)", true),
        (
            Sts,
            Ok(answer(400, "<Code>Throttling</Code>")),
            "STS is unavailable",
            true,
        ),
    ] {
        let failure = Answer::judged_for(service, answer).err().unwrap();
        assert!(failure.predicate.contains(part), "{failure:?}");
        assert!(!failure.predicate.contains("hunter2"));
        assert_eq!(failure.is_transient, is_transient, "{part}");
    }
}
