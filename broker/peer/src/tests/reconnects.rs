//! Broker B has several connections of broker A at once.

use std::sync::Arc;

use broker_net::Stream;
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use model::BrokerId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use uuid::Uuid;

use super::{A, B, Echo, LONG, mesh_with};
use crate::frame::{self, Greeting, Header, Kind};
use crate::{Address, Config, Handler, Mesh, Service, connection};

struct Listening {
    mesh: Mesh,
    address: Address,
    messages: mpsc::UnboundedReceiver<Bytes>,
}

impl Listening {
    /// B runs one call of a connection at a time.
    async fn start() -> Self {
        let config = Config {
            calls_max: 1,
            ..Config::default()
        };
        let (mesh, address) = mesh_with(B, "c", config).await;
        let (heard, messages) = mpsc::unbounded_channel();
        mesh.serve(Service::Queue, Arc::new(Echo(heard)));
        Self {
            mesh,
            address,
            messages,
        }
    }

    /// A connection of A whose greeting B has answered.
    async fn connect(&self) -> Stream {
        let ours = Greeting {
            version: frame::VERSION,
            from: A,
            to: B,
            incarnation: Uuid::nil(),
            cluster_id: "c".to_owned(),
        };
        let stream = TcpStream::connect((self.address.host.as_str(), self.address.port));
        let mut stream = Stream::plain(stream.await.expect("b listens")).expect("open");
        let greeted = connection::greet(&mut stream, &ours).await;
        greeted.expect("greeting");
        stream
    }

    async fn expect_delivery(&mut self, stream: &mut Stream, body: &'static [u8]) {
        stream.writer.write_all(&message(body)).await.expect("room");
        let heard = timeout(LONG, self.messages.recv()).await;
        assert_eq!(heard.expect("b reads it"), Some(Bytes::from_static(body)));
    }

    async fn expect_no_delivery(&mut self, stream: &mut Stream) {
        // The connection may be closed before this write, or after it.
        let _closed = stream.writer.write_all(&message(b"late")).await;
        await_close(stream).await;
        assert!(self.messages.try_recv().is_err());
    }
}

/// Hands the test the sender of each call's answer.
struct Deferring(mpsc::UnboundedSender<oneshot::Sender<Bytes>>);

impl Handler for Deferring {
    fn call(&self, _from: BrokerId, _request: Bytes) -> BoxFuture<'static, Bytes> {
        let (answer, answered) = oneshot::channel();
        self.0.send(answer).expect("test listens");
        answered.map(Result::unwrap_or_default).boxed()
    }
}

fn message(body: &[u8]) -> Vec<u8> {
    encode(Kind::Message, Service::Queue, body)
}

fn encode(kind: Kind, service: Service, body: &[u8]) -> Vec<u8> {
    let header = Header {
        payload_len: u32::try_from(body.len()).expect("short"),
        kind,
        service: service as u8,
        correlation: 0,
    };
    [header.encode().as_slice(), body].concat()
}

async fn await_close(stream: &mut Stream) {
    let end = timeout(LONG, stream.reader.read_to_end(&mut Vec::new())).await;
    end.expect("b closes it").ok();
}

#[tokio::test]
async fn what_a_peer_sent_on_a_former_connection_is_heard_no_more() {
    let mut b = Listening::start().await;
    let mut former = b.connect().await;
    b.expect_delivery(&mut former, b"1").await;
    let mut newest = b.connect().await;
    b.expect_delivery(&mut newest, b"2").await;
    b.expect_no_delivery(&mut former).await;
}

#[tokio::test]
async fn a_late_greeting_of_an_abandoned_connection_does_not_close_the_current_one() {
    let mut b = Listening::start().await;
    let mut current = b.connect().await;
    // One greeting arrives before the first frame of the current connection, and one after it.
    for body in [b"1", b"2"] {
        let mut abandoned = b.connect().await;
        abandoned.writer.shutdown().await.expect("open");
        await_close(&mut abandoned).await;
        b.expect_delivery(&mut current, body).await;
    }
}

#[tokio::test]
async fn a_late_first_frame_of_a_former_connection_does_not_close_the_current_one() {
    let mut b = Listening::start().await;
    let mut former = b.connect().await;
    let mut current = b.connect().await;
    b.expect_delivery(&mut current, b"1").await;
    b.expect_no_delivery(&mut former).await;
    b.expect_delivery(&mut current, b"2").await;
}

#[tokio::test]
async fn a_former_connection_that_never_carried_a_frame_is_closed() {
    let mut b = Listening::start().await;
    let mut former = b.connect().await;
    let mut current = b.connect().await;
    b.expect_delivery(&mut current, b"1").await;
    await_close(&mut former).await;
}

#[tokio::test]
async fn a_call_that_waited_on_a_former_connection_does_not_start() {
    let mut b = Listening::start().await;
    let (started, mut calls) = mpsc::unbounded_channel();
    b.mesh.serve(Service::Replica, Arc::new(Deferring(started)));
    let mut former = b.connect().await;
    let two_calls = encode(Kind::Call, Service::Replica, b"").repeat(2);
    former.writer.write_all(&two_calls).await.expect("room");
    let first = calls.recv().await.expect("b starts it");
    let mut current = b.connect().await;
    b.expect_delivery(&mut current, b"1").await;
    first.send(Bytes::new()).expect("b waits for it");
    tokio::select! {
        biased;
        _ = calls.recv() => panic!("the second call has started"),
        () = await_close(&mut former) => {}
    }
}
