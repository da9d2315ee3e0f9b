//! Clusters with TLS on every listener, SASL and ACLs. Kafka's rows of the access table are in `e2e/suites/access`.

mod amqp_methods;
mod flood;
mod groups;
mod http_routes;
mod identity;
mod open_listeners;
mod peer_tls;
mod registry;
mod revocation;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use amqp_wire::method::{Method, channel, connection, queue};
use api::admin::UserSpec;
use api::client::{Access, Admin};
use api::http::{Tls, Trust};
use api::identity::Role;
use api::secret::Secret;
use broker_auth::testing::Issuer;
use broker_net::Stream;
use broker_net::testing::Authority;
use kafka_wire::messages::{sasl_authenticate, sasl_handshake};
use machine::metadata::image::Listener;
use model::BrokerId;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpSocket;
use tokio::time::timeout;

use crate::amqp_client::Client as Amqp;
use crate::cluster::{Cluster, LONG};
use crate::kafka::client::Client as Kafka;

const PASSWORD: &str = "correct-horse";
const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

struct Secured {
    cluster: Cluster,
    ca: Authority,
    issuer: Issuer,
    dir: TempDir,
    /// The broker of this process whose image tells the addresses.
    guide: usize,
}

impl Secured {
    /// `root` is a super user.
    async fn start(count: usize, apart: &[usize]) -> Self {
        Self::start_with(count, apart, "").await
    }

    async fn start_with(count: usize, apart: &[usize], more: &str) -> Self {
        let (ca, issuer, dir) = (
            Authority::new("ca"),
            Issuer::new("k1"),
            tempfile::tempdir().unwrap(),
        );
        for (file, text) in [
            (
                "keystore.pem",
                ca.issue("broker", Some(&Role::Broker.uri("it"))),
            ),
            ("truststore.pem", ca.pem()),
            ("jwks.json", issuer.jwks()),
        ] {
            std::fs::write(dir.path().join(file), text).unwrap();
        }
        let path = dir.path().display();
        let settings = format!(
            "listener.security.protocol.map=KAFKA:SASL_SSL,AMQP:SSL,ADMIN:SSL,MANAGEMENT:SSL,REGISTRY:SSL,PEER:SSL
             ssl.keystore.location={path}/keystore.pem
             ssl.truststore.location={path}/truststore.pem
             ssl.client.auth=requested
             ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/
             sasl.enabled.mechanisms=PLAIN
             sasl.oauthbearer.jwks.endpoint.url=file://{path}/jwks.json
             sasl.oauthbearer.expected.audience=it
             sasl.oauthbearer.expected.issuer=idp
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
             super.users=User:root
             millrace.audit.log={path}/audit.log"
        );
        let cluster = Cluster::start_with(count, apart, &[&settings, more]).await;
        let secured = Self {
            guide: cluster.here()[0],
            cluster,
            ca,
            issuer,
            dir,
        };
        secured
            .user("root", json!({"permissions": everything()}))
            .await;
        secured
    }

    fn address(&self, broker: usize, kind: Listener) -> SocketAddr {
        if kind == Listener::Management {
            return self.cluster.management(broker).parse().unwrap();
        }
        if kind == Listener::Registry {
            return self.cluster.registry(broker).parse().unwrap();
        }
        let image = self.cluster.metadata(self.guide).image();
        let mut endpoints = image.brokers[&BrokerId(broker.try_into().unwrap())]
            .endpoints
            .iter();
        let endpoint = endpoints
            .find(|endpoint| endpoint.listener == kind)
            .unwrap();
        SocketAddr::new(endpoint.host.parse().unwrap(), endpoint.port)
    }

    fn tls(&self, identity: Option<String>) -> Tls {
        Tls {
            trust: Trust::Named {
                pem: self.ca.pem(),
                name: "localhost".into(),
            },
            identity: identity.map(Secret::new),
        }
    }

    fn admin_with(&self, identity: String) -> Admin {
        let access = Access {
            tls: self.tls(Some(identity)),
            login: None,
        };
        Admin::with_access(
            [self.address(self.guide, Listener::Admin).to_string()],
            access,
        )
        .unwrap()
    }

    fn operator(&self) -> Admin {
        self.admin_with(self.ca.issue("operator", Some(&Role::Operator.uri("it"))))
    }

    /// Gives the user [`PASSWORD`] and exactly these grants.
    async fn user(&self, name: &str, grants: Value) {
        let spec: UserSpec =
            serde_json::from_value(json!({"password": PASSWORD, "grants": grants})).unwrap();
        self.operator().put_user(name, &spec).await.unwrap();
    }

    /// A topic of one partition, on the broker with that id.
    async fn topic(&self, name: &str, broker: i32) {
        let create = machine::metadata::command::Command::CreateTopic {
            name: name.into(),
            id: model::TopicId(uuid::Uuid::new_v4()),
            assignment: machine::metadata::command::Assignment::Manual(vec![vec![BrokerId(
                broker,
            )]]),
            configs: Vec::new(),
        };
        let metadata = self.cluster.metadata(self.guide);
        metadata.submit(create).await.unwrap();
        metadata.await_others().await;
    }

    async fn connect(
        &self,
        from: IpAddr,
        to: SocketAddr,
        identity: Option<&str>,
    ) -> std::io::Result<Stream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((from, 0).into())?;
        self.ca
            .connect(socket.connect(to).await?, "localhost", identity)
            .await
    }

    /// Up to the request with the password.
    async fn kafka_asking(
        &self,
        broker: usize,
        user: &str,
        password: &str,
    ) -> std::io::Result<Kafka> {
        let mut client = Kafka(
            self.connect(HERE, self.address(broker, Listener::Kafka), None)
                .await?,
        );
        client
            .try_call(
                1,
                &sasl_handshake::Request {
                    mechanism: "PLAIN".into(),
                },
            )
            .await?;
        let auth_bytes = format!("\0{user}\0{password}").into();
        client
            .try_send(2, &sasl_authenticate::Request { auth_bytes })
            .await?;
        Ok(client)
    }

    /// `None` if the login is refused.
    async fn kafka_with(&self, broker: usize, user: &str, password: &str) -> Option<Kafka> {
        let mut client = self.kafka_asking(broker, user, password).await.unwrap();
        (client
            .receive::<sasl_authenticate::Request>(2)
            .await
            .error_code
            == 0)
            .then_some(client)
    }

    async fn kafka(&self, broker: usize, user: &str) -> Kafka {
        self.kafka_with(broker, user, PASSWORD).await.unwrap()
    }

    /// Up to the broker's start.
    async fn amqp_from(&self, from: IpAddr, broker: usize, identity: Option<&str>) -> Amqp {
        Amqp::over(
            self.connect(from, self.address(broker, Listener::Amqp), identity)
                .await
                .unwrap(),
        )
        .await
    }

    /// With channel 1 open.
    async fn amqp_with(&self, broker: usize, user: &str, password: &str) -> Amqp {
        let mut client = self.amqp_from(HERE, broker, None).await;
        client
            .start("PLAIN", &format!("\0{user}\0{password}"), true)
            .await;
        client.enter("/").await;
        assert_eq!(client.hear().await.name(), "connection.open-ok");
        client.open(1).await;
        client
    }

    async fn amqp(&self, broker: usize, user: &str) -> Amqp {
        self.amqp_with(broker, user, PASSWORD).await
    }
}

/// RabbitMQ's permissions for all of the virtual host `/`.
fn everything() -> Value {
    json!({"/": {"configure": ".*", "write": ".*", "read": ".*"}})
}

fn acls(topic: &str, operations: &[&str]) -> Value {
    let acl = |operation| json!({"resource": "topic", "name": topic, "operation": operation});
    operations.iter().map(acl).collect()
}

/// A loopback address of its own, so that one case's failed logins slow no other case.
fn source(nth: usize) -> IpAddr {
    let [.., high, low] = (nth + 1).to_be_bytes();
    [127, 64, high, low].into()
}

fn classic(name: &str) -> queue::Declare {
    queue::Declare {
        queue: name.into(),
        durable: true,
        ..queue::Declare::default()
    }
}

/// The reply code of a close of the channel or the connection.
fn close_code(method: &Method) -> Option<u16> {
    match method {
        Method::Channel(channel::Method::Close(close)) => Some(close.reply_code),
        Method::Connection(connection::Method::Close(close)) => Some(close.reply_code),
        _ => None,
    }
}

/// The next frame must be a close.
async fn closed_with(client: &mut Amqp) -> u16 {
    let method = timeout(LONG, client.hear()).await.unwrap();
    close_code(&method).unwrap_or_else(|| panic!("expected a close, got {method:?}"))
}
