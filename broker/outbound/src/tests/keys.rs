use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use api::admin::{KafkaSource, LinkCredentials, LinkSpec};
use api::secret::Secret;
use broker_peer::{Address, Config, Identity};
use machine::metadata::link::{Definition, Kind, Request, Sealed};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use super::*;

const PLAIN: &[u8] = b"a-long-password";

fn file(disk: &TempDir, sealed: &Sealed) -> PathBuf {
    disk.path().join("keys").join(sealed.key.to_string())
}

/// The meshes of the brokers 0 and 1, each of which has heard the other.
async fn pair() -> [Mesh; 2] {
    let start = async |id| {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = Address {
            host: "127.0.0.1".to_owned(),
            port: listener.local_addr().unwrap().port(),
        };
        let identity = Identity {
            broker: BrokerId(id),
            cluster_id: "c".to_owned(),
            incarnation: Uuid::nil(),
        };
        let config = Config {
            suspect_after: LONG,
            ..Config::default()
        };
        (Mesh::start(identity, config, vec![listener]), address)
    };
    let ((first, at_first), (second, at_second)) = (start(0).await, start(1).await);
    first.reach(BrokerId(1), at_second);
    second.reach(BrokerId(0), at_first);
    for (mesh, peer) in [(&first, BrokerId(1)), (&second, BrokerId(0))] {
        let mut alive = mesh.alive();
        let heard = alive.wait_for(|alive| alive.is_alive(peer));
        assert!(timeout(LONG, heard).await.unwrap().is_ok());
    }
    [first, second]
}

#[tokio::test]
async fn a_sealed_text_opens_after_a_restart_and_only_as_it_was_sealed() {
    let disk = TempDir::new().unwrap();
    let outbound = Broker::alone(&disk, "").outbound;
    assert_eq!(fs::read_dir(disk.path()).unwrap().count(), 0);
    let sealed = outbound.seal("a", PLAIN).await.unwrap();
    let again = outbound.seal("a", PLAIN).await.unwrap();
    assert!(again.key == sealed.key && again.text != sealed.text);
    let mode = fs::metadata(file(&disk, &sealed))
        .unwrap()
        .permissions()
        .mode();
    assert_eq!(mode & 0o077, 0);

    let restarted = Broker::alone(&disk, "").outbound;
    assert_eq!(restarted.open("a", &sealed).await.unwrap(), PLAIN);
    assert_eq!(restarted.open("b", &sealed).await, Err(Error::NoKey));
    for text in ["", "AAAA", "not base64", &sealed.text[4..]] {
        let (key, text) = (sealed.key, text.into());
        assert_eq!(
            restarted.open("a", &Sealed { key, text }).await,
            Err(Error::NoKey)
        );
    }
}

#[tokio::test]
async fn a_key_counts_as_lost_only_when_every_broker_lacks_it() {
    let (old, new) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let sealed = Broker::alone(&old, "")
        .outbound
        .seal("a", PLAIN)
        .await
        .unwrap();
    let [first, second] = pair().await;
    let asking = Broker::start(&new, &first, image(2), "");
    let opened = asking.outbound.open("a", &sealed).await;
    assert_eq!(opened, Err(Error::KeyAway(BrokerId(1))));
    let _other = Broker::start(&TempDir::new().unwrap(), &second, image(2), "");
    assert_eq!(asking.outbound.open("a", &sealed).await, Err(Error::NoKey));
}

#[tokio::test]
async fn a_seal_spreads_its_key_and_a_new_or_damaged_disk_fetches_it_unasked() {
    let disks = [(); 3].map(|()| TempDir::new().unwrap());
    let [first, second] = pair().await;
    let sealing = Broker::start(&disks[0], &first, image(2), "");
    let other = Broker::start(&disks[1], &second, image(2), "");
    let sealed = sealing.outbound.seal("a", PLAIN).await.unwrap();
    let key = fs::read(file(&disks[1], &sealed)).unwrap();
    drop(other);

    fs::write(file(&disks[1], &sealed), [0; 32]).unwrap();
    for disk in &disks[1..] {
        let _restarted = Broker::start(disk, &second, image(2), "");
        let fetched = async {
            while fs::read(file(disk, &sealed)).ok().as_ref() != Some(&key) {
                sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(LONG, fetched).await.unwrap();
    }
}

#[tokio::test]
async fn nothing_is_sealed_with_a_key_that_is_not_on_disk() {
    let disk = TempDir::new().unwrap();
    fs::write(disk.path().join("keys"), "not a directory").unwrap();
    let refused = Broker::alone(&disk, "").outbound.seal("a", PLAIN).await;
    assert!(matches!(refused, Err(Error::KeyNotStored(_))));
}

#[tokio::test]
async fn the_credentials_of_a_link_open_only_for_its_name_and_addresses() {
    let disk = TempDir::new().unwrap();
    let broker = Broker::alone(&disk, "");
    let spec = |address: &str, acls| LinkSpec {
        kafka: Some(KafkaSource {
            bootstrap: vec![address.to_owned()],
            acls,
            ..KafkaSource::default()
        }),
        rabbitmq: None,
    };
    let given = LinkCredentials::from([("password".to_owned(), Secret::new("p"))]);
    let sealed = broker
        .outbound
        .seal_link("old", &spec("a:1", false), &given)
        .await;
    for (name, spec, expected) in [
        ("old", spec("a:1", true), Ok(given)),
        ("old", spec("b:1", false), Err(Error::NoKey)),
        ("new", spec("a:1", false), Err(Error::NoKey)),
    ] {
        let definition = Definition {
            kind: Kind::Kafka,
            spec: serde_json::to_string(&spec).unwrap().into(),
            credentials: sealed.clone().unwrap(),
            forwards_writes: false,
        };
        let put = Request::Put {
            name: name.into(),
            definition,
            random: 0,
        };
        broker.metadata.submit(Command::Link(put)).await.unwrap();
        let link = Arc::clone(&broker.metadata.image().links.by_name[name]);
        assert_eq!(
            broker.outbound.link_credentials(name, &link).await,
            expected
        );
    }
}
