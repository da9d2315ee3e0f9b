use super::*;

const NOW: i64 = 1_800_000_000;
const DAY: i64 = 86_400;

fn days(count: u64) -> Duration {
    Duration::from_secs(count * 86_400)
}

fn authority() -> Authority {
    Authority::generate("test", NOW, days(365)).unwrap()
}

fn broker() -> Leaf {
    Leaf {
        common_name: "broker".into(),
        hosts: ["*.b.svc", "127.0.0.1", "0:0::1"].map(Into::into).into(),
        uris: vec!["urn:millrace:c:broker".into()],
        is_server: true,
        is_client: true,
    }
}

#[test]
fn an_issued_certificate_reads_back_as_requested() {
    let authority = authority();
    let issued = authority.issue(&broker(), NOW, days(90)).unwrap();
    let read = issued.inspect().unwrap();
    assert_eq!(read.leaf.hosts, ["*.b.svc", "127.0.0.1", "::1"]);
    assert!(broker().is_described_by(&read));
    assert_eq!(read.subject, "CN=broker");
    assert_eq!(read.not_before, NOW - 3_600);
    assert_eq!(read.renew_at(), NOW + 60 * DAY);
    assert_eq!(read.not_after, NOW + 90 * DAY);
    assert!(read.is_issued_by(authority.certificate()));
    assert_eq!(Certificate::parse(issued.keystore().expose()), Ok(read));
    let keystore = issued.keystore();
    assert_eq!(certificates_only(keystore.expose()), issued.certificate);
}

#[test]
fn a_certificate_is_replaced_when_it_is_old_or_its_names_or_ca_differ() {
    let (ours, other) = (authority(), authority());
    let held = ours.issue(&broker(), NOW, days(90)).unwrap();
    let mut renamed = broker();
    renamed.hosts.push("new".into());
    let mut client = broker();
    client.is_server = false;
    for (authority, leaf, day, is_current) in [
        (&ours, broker(), 59, true),
        (&ours, broker(), 60, false),
        (&ours, broker(), -1, false),
        (&ours, renamed, 0, false),
        (&ours, client, 0, false),
        (&other, broker(), 0, false),
    ] {
        let answer = authority.is_current(&held, &leaf, NOW + day * DAY);
        assert_eq!(answer, is_current, "{leaf:?} on day {day}");
    }
}

#[test]
fn a_certificate_never_outlives_its_ca() {
    let (authority, end) = (authority(), NOW + 365 * DAY);
    let held = authority.issue(&broker(), NOW, Duration::MAX).unwrap();
    assert_eq!(held.inspect().unwrap().not_after, end);
    assert!(authority.is_current(&held, &broker(), end - 1));
    let late = authority.issue(&broker(), end, days(1));
    assert_eq!(late, Err(Error::AuthorityExpired));
}

#[test]
fn only_a_ca_with_its_own_key_loads() {
    let (ours, other) = (authority(), authority());
    let leaf = ours.issue(&broker(), NOW, days(1)).unwrap();
    let load = |certificate: &str, key: &Secret| {
        let (certificate, key) = (certificate.to_owned(), key.clone());
        Authority::load(Identity { certificate, key })
    };
    let Identity { certificate, key } = ours.identity();
    assert_eq!(load(certificate, key).as_ref(), Ok(&ours));
    assert_eq!(load("", key), Err(Error::Certificate));
    assert_eq!(load(&certificate[..200], key), Err(Error::Certificate));
    assert_eq!(load(certificate, &Secret::new("x")), Err(Error::Key));
    let foreign = load(certificate, &other.identity().key);
    assert_eq!(foreign, Err(Error::KeyMismatch));
    assert_eq!(Authority::load(leaf), Err(Error::NotAuthority));
}

#[test]
fn a_host_name_must_be_ascii() {
    let mut leaf = broker();
    leaf.hosts = vec!["bücher".into()];
    let refused = authority().issue(&leaf, NOW, days(1));
    assert_eq!(refused, Err(Error::Name("bücher".into())));
}
