use std::fs;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::rc::Rc;
use std::time::Duration;

use crate::host::Host;
use crate::net::{self, Listener, Stream};
use crate::process::Process;
use crate::{task, time};

const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 9);
const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1), 80);
const MINUTE: Duration = Duration::from_secs(60);

/// A thread runs only one simulation.
fn simulate<T: Send + 'static>(
    seed: u64,
    story: impl AsyncFnOnce(Rc<Host>) -> T + Send + 'static,
) -> T {
    let run = move || {
        let folder = tempfile::tempdir_in("/dev/shm").unwrap();
        let host = Host::new("host", *SERVER.ip(), folder.path()).unwrap();
        task::run(seed, story(host))
    };
    std::thread::spawn(run).join().unwrap()
}

async fn output_of(host: &Rc<Host>, line: &str) -> Option<String> {
    let (program, arguments) = line.split_once(' ').unwrap();
    let process = Process::spawn(host, program.as_ref(), arguments.split(' '), &[]).unwrap();
    process.ended().await.success().then(|| process.output())
}

async fn connected() -> (Stream, Stream) {
    let listener = Listener::bind(SERVER).unwrap();
    (
        net::connect(CLIENT, SERVER).await.unwrap(),
        listener.accept().await,
    )
}

#[test]
fn a_program_sleeps_and_reads_the_clock_in_simulated_time() {
    simulate(1, async |host| {
        output_of(&host, "/bin/sleep 86400").await.unwrap();
        host.clock_error_ms.set(-600_000);
        assert_eq!(
            output_of(&host, "/bin/date -u +%FT%R").await.unwrap(),
            "2030-01-01T23:50\n"
        );
    });
}

#[test]
fn the_seed_decides_the_chance_of_a_program() {
    let drawn = |seed| {
        simulate(seed, async |host| {
            output_of(&host, "/usr/bin/shuf -i 1-20").await.unwrap()
        })
    };
    assert_eq!(drawn(1), drawn(1));
    assert_ne!(drawn(1), drawn(2));
}

#[test]
fn a_power_loss_keeps_what_was_synced_and_may_lose_the_rest() {
    let keeps_unsynced = |seed| {
        simulate(seed, async |host| {
            let [synced, unsynced] = ["synced", "unsynced"].map(|name| host.disk.root().join(name));
            fs::write(&synced, "a").unwrap();
            output_of(&host, "/bin/sync data/synced data")
                .await
                .unwrap();
            fs::write(&unsynced, "b").unwrap();
            host.lose_power().unwrap();
            assert_eq!(fs::read(synced).unwrap(), b"a");
            fs::read(unsynced).is_ok_and(|content| content == b"b")
        })
    };
    let outcomes: Vec<_> = (0..20).map(keeps_unsynced).collect();
    assert!(outcomes.contains(&true) && outcomes.contains(&false));
}

#[test]
fn a_full_disk_refuses_new_blocks() {
    simulate(1, async |host| {
        host.disk.free_bytes.set(Some(64 << 10));
        let write = async |size| {
            output_of(&host, &format!("/usr/bin/fallocate -l {size} data/{size}")).await
        };
        assert!(write("32K").await.is_some() && write("40K").await.is_none());
    });
}

#[test]
fn a_cut_holds_one_direction_back_and_loses_nothing() {
    simulate(1, async |_| {
        let (client, server) = connected().await;
        let cut = net::cut((CLIENT, *SERVER.ip()));
        client.write_all(b"a").await.unwrap();
        server.write_all(b"b").await.unwrap();
        assert_eq!(client.read().await.unwrap(), b"b");
        assert!(time::timeout(MINUTE, server.read()).await.is_none());
        drop((cut, client));
        assert_eq!(server.read().await.unwrap(), b"a");
        assert_eq!(server.read().await.unwrap(), b"");
    });
}

#[test]
fn a_host_without_power_is_silent_and_resets_its_old_connections_afterwards() {
    simulate(1, async |host| {
        let (client, server) = connected().await;
        host.lose_power().unwrap();
        drop(server);
        assert!(time::timeout(5 * MINUTE, client.read()).await.is_none());
        host.regain_power();
        assert!(client.read().await.is_err());
    });
}

#[test]
fn a_writer_waits_for_a_peer_that_does_not_read() {
    simulate(1, async |_| {
        let (client, _server) = connected().await;
        assert!(
            time::timeout(MINUTE, client.write_all(&vec![0; 1 << 20]))
                .await
                .is_none()
        );
    });
}
