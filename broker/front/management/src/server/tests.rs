use std::sync::Arc;

use axum::routing::get;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use std::net::SocketAddr;
use tokio::net::{TcpListener, TcpStream};

use super::*;

/// Far less than the timeout of the default configuration, far more than anything here takes.
const LONG: Duration = Duration::from_secs(20);
const SHORT: Duration = Duration::from_millis(100);

const ASK: &str = "GET / HTTP/1.1\r\nhost: x\r\n\r\n";

struct Server {
    address: SocketAddr,
    /// `/slow` has been asked for, and may answer.
    slow: Arc<(Notify, Notify)>,
    stop: CancellationToken,
    serving: JoinHandle<()>,
}

impl Server {
    async fn start(config: Config) -> Self {
        let slow = Arc::new((Notify::new(), Notify::new()));
        let asked = slow.clone();
        let answer_slowly = move || {
            let asked = asked.clone();
            async move {
                asked.0.notify_one();
                asked.1.notified().await;
                "at last"
            }
        };
        let router = Router::new()
            .route("/", get(|| async { "answer" }))
            .route("/large", get(|| async { vec![0_u8; 64 << 20] }))
            .route("/slow", get(answer_slowly));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        let metadata = broker_metadata::Handle::in_memory(model::BrokerId(0), Default::default());
        let (security, stopped) = (broker_auth::testing::open(metadata), stop.clone());
        let listeners = vec![(
            listener,
            broker_auth::Listener::plain(machine::metadata::image::Listener::Management),
        )];
        let serving =
            tokio::spawn(async move { serve(listeners, router, config, &security, stopped).await });
        Self {
            address,
            slow,
            stop,
            serving,
        }
    }

    async fn client(&self, says: &str) -> TcpStream {
        let mut client = TcpStream::connect(self.address).await.unwrap();
        client.write_all(says.as_bytes()).await.unwrap();
        client
    }

    async fn stop(self) {
        self.stop.cancel();
        timeout(LONG, self.serving).await.unwrap().unwrap();
    }
}

/// What a client hears until its connection ends.
async fn rest(mut client: TcpStream) -> String {
    let mut heard = Vec::new();
    // One that is cut may end in an error.
    let _end = timeout(LONG, client.read_to_end(&mut heard)).await.unwrap();
    String::from_utf8(heard).unwrap()
}

/// Hears one answer; the connection stays.
async fn answered(client: &mut TcpStream) {
    let mut heard = Vec::new();
    while !heard.ends_with(b"answer") {
        let read = timeout(LONG, client.read_buf(&mut heard)).await.unwrap();
        assert_ne!(read.unwrap(), 0, "cut");
    }
}

#[tokio::test]
async fn who_comes_beyond_a_limit_is_closed_unanswered() {
    for (connections_max, connections_per_address_max) in [(1, 9), (9, 1)] {
        let server = Server::start(Config {
            connections_max,
            connections_per_address_max,
            ..Config::default()
        })
        .await;
        let mut first = server.client(ASK).await;
        answered(&mut first).await;
        assert_eq!(rest(server.client(ASK).await).await, "");
        server.stop().await;
    }
}

#[tokio::test]
async fn clients_that_ask_nothing_in_time_make_room() {
    let server = Server::start(Config {
        connections_max: 3,
        idle_timeout: SHORT,
        ..Config::default()
    })
    .await;
    let mut kept = server.client(ASK).await;
    answered(&mut kept).await;
    let silent = server.client("").await;
    let half = server.client("GET / HTTP/1.1\r\nhost: x\r\n").await;
    for client in [kept, silent, half] {
        assert_eq!(rest(client).await, "");
    }
    answered(&mut server.client(ASK).await).await;
    server.stop().await;
}

#[tokio::test]
async fn a_client_that_does_not_take_its_answer_makes_room() {
    let server = Server::start(Config {
        connections_max: 1,
        idle_timeout: SHORT,
        ..Config::default()
    })
    .await;
    // It hears nothing of its end.
    let _deaf = server.client(&ASK.replace("/ ", "/large ")).await;
    let next = async { while !rest(server.client(ASK).await).await.ends_with("answer") {} };
    timeout(LONG, next).await.unwrap();
    server.stop().await;
}

#[tokio::test]
async fn a_stop_waits_for_requests_under_way_and_for_no_others() {
    let server = Server::start(Config::default()).await;
    let mut kept = server.client(ASK).await;
    answered(&mut kept).await;
    let silent = server.client("").await;
    let slow = server.client(&ASK.replace("/ ", "/slow ")).await;
    server.slow.0.notified().await;
    server.stop.cancel();
    for client in [kept, silent] {
        assert_eq!(rest(client).await, "");
    }
    assert!(!server.serving.is_finished());
    server.slow.1.notify_one();
    assert!(rest(slow).await.ends_with("at last"));
    server.stop().await;
}
