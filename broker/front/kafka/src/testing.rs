//! A front on a loopback port over metadata in memory, and a client that speaks frames.

use std::net::SocketAddr;
use std::sync::Arc;

use broker_config::Config;
use broker_coordinator as coordinator;
use broker_metadata as metadata;
use broker_net as net;
use broker_partition::Roster;
use broker_partition::leaders::Leaders;
use bytes::{Bytes, BytesMut};
use kafka_wire::frame::{RequestHeader, parse_response_header};
use kafka_wire::{ApiKey, Message, Request, Str, Writer};
use machine::metadata::image::{Broker, Endpoint, Image, Listener};
use model::BrokerId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::Front;

pub(super) struct Server {
    pub(super) address: SocketAddr,
    pub(super) front: Arc<Front>,
}

/// One broker, number 1, alone in its cluster.
pub(super) async fn serve(settings: &str) -> Server {
    let base = "node.id=1\ncluster.id=test\nlisteners=KAFKA://127.0.0.1:0,PEER://127.0.0.1:0\n\
                log.dirs=/nonexistent\ncontroller.quorum.voters=1@127.0.0.1:1\n";
    let config = Config::parse(&format!("{base}{settings}"), &[]).unwrap();
    let listener = net::bind("127.0.0.1", 0).await.unwrap().remove(0);
    let address = listener.local_addr().unwrap();
    let metadata = metadata::Handle::in_memory(BrokerId(1), image(address.port()));
    let config = Arc::new(config);
    let mesh = broker_peer::Mesh::alone(BrokerId(1));
    let groups = coordinator::testing::coordinators(metadata.clone()).await;
    let shares = broker_share::Parts {
        config: config.clone(),
        metadata: metadata.clone(),
        roster: Roster::default(),
        mesh: mesh.clone(),
        leaders: Leaders::start(metadata.clone(), Roster::default(), mesh.clone()),
        groups: groups.clone(),
    };
    let shares = broker_share::Shares::start(shares, &Default::default());
    let front = Front::new(super::Parts {
        checks: broker_contract::Checks::default(),
        config,
        metadata: metadata.clone(),
        roster: Roster::default(),
        groups,
        shares,
        security: broker_auth::testing::open(metadata),
        mesh,
        stop: CancellationToken::new(),
    });
    tokio::spawn(super::serve((listener, self::listener()), front.clone()));
    Server { address, front }
}

pub(super) fn listener() -> Arc<broker_auth::Listener> {
    broker_auth::Listener::plain(Listener::Kafka)
}

fn image(port: u16) -> Image {
    let mut image = Image::default();
    let broker = Broker {
        id: BrokerId(1),
        epoch: 1,
        incarnation: Uuid::nil(),
        rack: Some("a".into()),
        endpoints: vec![Endpoint {
            listener: Listener::Kafka,
            host: "127.0.0.1".to_owned(),
            port,
        }],
        fenced: false,
        in_controlled_shutdown: false,
        levels: machine::metadata::feature::Levels::BUILD,
    };
    image.brokers.insert(broker.id, Arc::new(broker));
    image
}

pub(super) struct Client(TcpStream);

impl Client {
    pub(super) async fn connect(server: &Server) -> Self {
        Self(TcpStream::connect(server.address).await.unwrap())
    }

    pub(super) async fn send<R: Request>(
        &mut self,
        version: i16,
        correlation_id: i32,
        request: &R,
    ) {
        self.send_bytes(&frame(R::KEY, version, correlation_id, |w| {
            request.encode(w, version);
        }))
        .await;
    }

    pub(super) async fn send_bytes(&mut self, bytes: &[u8]) {
        self.0.write_all(bytes).await.unwrap();
    }

    /// Correlation id and body of the next response to a request of `key` and `version`.
    pub(super) async fn receive<M: Message>(&mut self, key: ApiKey, version: i16) -> (i32, M) {
        let mut length = [0; 4];
        self.0.read_exact(&mut length).await.unwrap();
        let mut frame = BytesMut::zeroed(i32::from_be_bytes(length) as usize);
        self.0.read_exact(&mut frame).await.unwrap();
        let (id, mut body) = parse_response_header(frame.freeze(), key, version).unwrap();
        let message = M::decode(&mut body, version).unwrap();
        body.finish().unwrap();
        (id, message)
    }

    pub(super) async fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        self.send(version, 9, request).await;
        let (id, response) = self.receive(R::KEY, version).await;
        assert_eq!(id, 9);
        response
    }

    /// As [`Self::call`]; `None` when the broker closes the connection instead.
    pub(super) async fn try_call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        let bytes = frame(R::KEY, version, 9, |w| request.encode(w, version));
        self.0.write_all(&bytes).await.ok()?;
        self.0.readable().await.ok()?;
        if self.0.peek(&mut [0]).await.unwrap_or_default() == 0 {
            return None;
        }
        Some(self.receive(R::KEY, version).await.1)
    }

    /// Waits until the broker closes the connection, which it must do without a reply.
    pub(super) async fn closed(&mut self) {
        assert_eq!(self.0.read(&mut [0]).await.unwrap_or_default(), 0);
    }
}

pub(super) fn frame(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    body: impl FnOnce(&mut Writer),
) -> Bytes {
    let mut w = Writer::frame();
    let header = RequestHeader {
        key,
        version,
        correlation_id,
        client_id: Some(Str::from_static("test")),
    };
    header.encode(&mut w);
    body(&mut w);
    w.finish_frame().unwrap().concat().into()
}
