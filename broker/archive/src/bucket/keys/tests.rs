//! No test here makes a client, so none can make a request.

use super::*;

fn keys(url: &str, more: &[(&str, &str)], files: &[(&str, &str)]) -> Result<Keys, Error> {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in files {
        fs::write(folder.path().join(name), content).unwrap();
    }
    let given = [
        ("url", url),
        ("credentials.dir", folder.path().to_str().unwrap()),
    ];
    let pairs = given.iter().chain(more);
    let settings = pairs.map(|(key, value)| (key.to_string(), value.to_string()));
    Keys::read(&Location::read(&settings.collect(), "").unwrap().unwrap())
}

#[test]
fn the_usual_names_of_s3_keys_are_taken() {
    for (id, secret) in [
        ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"),
        ("ACCESS_KEY_ID", "ACCESS_SECRET_KEY"),
        ("access-key-id", "secret-access-key"),
        ("accesskey", "secretkey"),
    ] {
        let login = Login::S3 {
            id: Secret::new("a"),
            secret: Secret::new("b"),
            token: None,
        };
        let read = keys("s3://acme", &[], &[(id, "a\n"), (secret, "b\r\n")]);
        assert_eq!(read.unwrap().login, login, "{id}");
    }
}

#[test]
fn without_whole_keys_a_store_is_refused_unless_workload_identity_is_on() {
    let partial = [
        ("AWS_ACCESS_KEY_ID", "hunter2"),
        ("AWS_SECRET_ACCESS_KEY", "hunter2\nhunter3"),
        ("AZURE_STORAGE_ACCOUNT_NAME", "acme"),
        ("AZURE_CLIENT_ID", "hunter2"),
        ("key.json", r#"{"type": "external_account"}"#),
    ];
    for url in ["s3://acme", "gs://acme", "az://acme"] {
        for files in [&partial[..], &[]] {
            let refusal = keys(url, &[], files).unwrap_err().to_string();
            assert!(refusal.starts_with("the Secret has no keys"), "{refusal}");
            assert!(!refusal.contains("hunter2"));
        }
        let allowed = keys(url, &[("workload.identity", "true")], &partial);
        assert_eq!(allowed.unwrap().login, Login::Workload);
    }
}

#[test]
fn azure_takes_a_connection_string_or_the_account_of_its_endpoint() {
    let connection = "DefaultEndpointsProtocol=https;AccountName=acme;AccountKey=a2V5==";
    let read = keys("az://c", &[], &[("connectionString", connection)]).unwrap();
    assert_eq!(read.login, Login::AzureKey(Secret::new("a2V5==")));
    assert_eq!(read.place.as_deref(), Some("acme"));

    let sas = [("AZURE_STORAGE_SAS_TOKEN", "sig=1")];
    assert!(keys("az://c", &[], &sas).is_err());
    let endpoint = [("endpoint", "https://acme.blob.example")];
    let read = keys("az://c", &endpoint, &sas).unwrap();
    assert_eq!(read.place.as_deref(), Some("acme"));
}

#[test]
fn googles_key_may_have_any_name() {
    let key = r#"{"private_key": "k"}"#;
    let read = keys("gs://acme", &[], &[("acme-1f3a.json", key)]).unwrap();
    assert_eq!(read.login, Login::Google(Secret::new(key)));
}

#[test]
fn a_connection_string_names_its_cloud_unless_an_endpoint_is_set() {
    let read = |connection, more| keys("az://c", more, &[("connectionString", connection)]);
    let of_suffix = "AccountName=acme;AccountKey=a2V5;EndpointSuffix=core.example";
    let of_url = "BlobEndpoint=https://acme.blob.own.example/;SharedAccessSignature=sig=1";
    let of_both = "AccountName=acme;AccountKey=a2V5;EndpointSuffix=core.example;BlobEndpoint=http://blobs.example/acme";
    let set = [("endpoint", "https://set.example")];
    for (connection, more, endpoint) in [
        ("AccountName=acme;AccountKey=a2V5", &[][..], None),
        (of_suffix, &[], Some("https://acme.blob.core.example/")),
        (of_url, &[], Some("https://acme.blob.own.example/")),
        (of_both, &[], Some("http://blobs.example/acme")),
        (of_both, &set, Some("https://set.example/")),
    ] {
        let keys = read(connection, more).unwrap();
        assert_eq!(keys.azure_endpoint.as_ref().map(Url::as_str), endpoint);
        assert_eq!(keys.place.as_deref(), Some("acme"));
    }
    let signed = "AccountName=acme;AccountKey=a2V5;BlobEndpoint=https://acme.example/?sig=hunter2";
    let refusal = read(signed, &[]).unwrap_err().to_string();
    assert!(refusal.contains("BlobEndpoint") && !refusal.contains("hunter2"));
}
