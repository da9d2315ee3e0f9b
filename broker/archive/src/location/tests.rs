use super::*;

fn read(lines: &str) -> Result<Option<Location>, InvalidSetting> {
    let pairs = lines.split(' ').filter_map(|line| line.split_once('='));
    let settings = pairs.map(|(key, value)| (format!("a.{key}"), value.to_owned()));
    Location::read(&settings.collect(), "a.")
}

#[test]
fn a_url_names_a_bucket_and_a_path() {
    for (lines, bucket, root, identity) in [
        ("url=s3://acme/a/b/", "acme", "a/b", "s3://acme/a/b"),
        ("url=gs://acme", "acme", "", "gs://acme"),
        ("url=file:///a/b%20c", "", "a/b c", "file:///a/b%20c"),
        (
            "url=az://c/p endpoint=http://127.0.0.1:1/",
            "c",
            "p",
            "az://c/p at http://127.0.0.1:1",
        ),
    ] {
        let location = read(lines).unwrap().unwrap();
        assert_eq!((&*location.bucket, location.root.as_ref()), (bucket, root));
        assert_eq!(location.identity(), identity);
    }
    assert_eq!(read("url= workload.identity=false"), Ok(None));
}

#[test]
fn what_cannot_be_obeyed_is_refused() {
    for (lines, key) in [
        ("url=acme", "url"),
        ("url=https://acme", "url"),
        ("url=s3://", "url"),
        ("url=s3://host:9000/acme", "url"),
        ("url=s3://acme/a/../b", "url"),
        ("url=file://relative/path", "url"),
        ("url=file:///", "url"),
        ("url=file:///a endpoint=https://b", "endpoint"),
        ("url=s3://a endpoint=minio:9000", "endpoint"),
        ("url=s3://a region=a/b", "region"),
        ("url=s3://a workload.identity=yes", "workload.identity"),
        ("url=s3://a endpoint=http://b ca.file=/ca", "ca.file"),
        ("url=gs://a kms.key=k", "kms.key"),
        ("url=az://a kms.key=k", "kms.key"),
        ("url=file:///a kms.key=k", "kms.key"),
        ("kms.key=k", "kms.key"),
    ] {
        assert_eq!(read(lines).unwrap_err().key, format!("a.{key}"), "{lines}");
    }
}

#[test]
fn a_refusal_does_not_repeat_a_secret() {
    for lines in [
        "url=s3://id:hunter2@acme",
        "url=s3://id:hunter2/x@acme",
        "url=az://c?sig=hunter2",
        "url=s3://a endpoint=https://id:hunter2@b",
    ] {
        let refusal = read(lines).unwrap_err().to_string();
        assert!(!refusal.contains("hunter2"), "{refusal}");
    }
}
