//! Half-open handshakes and wrong passwords from the address of an honest client.

use std::time::{Duration, Instant};

use futures::future::join_all;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

use super::*;

const HALF_OPEN: usize = 10_000;
/// The bound that the docs give for the pending logins of two protocols.
const GROWTH_BYTES_MAX: u64 = 64 << 20;

fn peak_bytes(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let kibibytes = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    kibibytes
        .trim()
        .trim_end_matches(" kB")
        .parse::<u64>()
        .unwrap()
        << 10
}

/// Half stay silent. The others send most of the largest TLS record, and never the rest.
async fn half_open(targets: [SocketAddr; 2]) -> Vec<TcpStream> {
    let unfinished = [&[0x16, 3, 1, 0x3f, 0xff][..], &[1; 16_000]].concat();
    let mut sockets = Vec::with_capacity(HALF_OPEN);
    for nth in 0..HALF_OPEN {
        let mut socket = TcpStream::connect(targets[nth % 2]).await.unwrap();
        if nth % 4 < 2 {
            // The broker may have evicted it already.
            drop(socket.write_all(&unfinished).await);
        }
        sockets.push(socket);
    }
    sockets
}

/// Tries again after an eviction, as a real client does.
async fn log_in(secured: &Secured) {
    loop {
        let Ok(mut client) = secured.kafka_asking(2, "root", PASSWORD).await else {
            continue;
        };
        if let Ok(answer) = client.try_receive::<sasl_authenticate::Request>(2).await {
            return assert_eq!(answer.error_code, 0);
        }
    }
}

/// Prints how long the slowest login took; run it with `--nocapture`.
#[tokio::test(flavor = "multi_thread")]
async fn an_honest_client_is_served_and_memory_stays_bounded() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(
        Resource::Nofile,
        Rlimit {
            current: maximum,
            maximum,
        },
    )
    .unwrap();
    let secured = &Secured::start(3, &[2]).await;
    log_in(secured).await;
    let before = peak_bytes(secured.cluster.pid(2));

    let flood = tokio::spawn(half_open(
        [Listener::Kafka, Listener::Amqp].map(|kind| secured.address(2, kind)),
    ));
    let guess = async {
        let guessers = (0..4).map(|_| async {
            // A guesser does not wait for the delayed refusal.
            loop {
                drop(secured.kafka_asking(2, "root", "wrong").await);
            }
        });
        join_all(guessers).await
    };
    let honest = async {
        let (mut logins, mut slowest) = (0, Duration::ZERO);
        while !flood.is_finished() || logins < 20 {
            let began = Instant::now();
            timeout(LONG, log_in(secured)).await.unwrap();
            (logins, slowest) = (logins + 1, slowest.max(began.elapsed()));
        }
        let _held = flood.await.unwrap();
        timeout(LONG, secured.amqp(2, "root")).await.unwrap();
        (logins, slowest)
    };
    let (logins, slowest) = tokio::select! {
        served = honest => served,
        _ = guess => unreachable!(),
    };
    let growth = peak_bytes(secured.cluster.pid(2)) - before;
    println!(
        "{logins} logins, the slowest in {slowest:?}; peak memory grew by {} MiB",
        growth >> 20
    );
    assert!(growth < GROWTH_BYTES_MAX, "{growth}");
}
