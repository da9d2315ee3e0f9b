//! Opens a connection to one of several addresses, and shares it until it fails.

use std::sync::Arc;
use std::time::Duration;

use broker_auth::Author;
use broker_outbound::{ClientTls, Outbound};
use futures::future::BoxFuture;
use tokio::net::UnixStream;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::connection::Socket;
use super::{Connection, Error, Uri, handshake};

const OPEN_TIMEOUT: Duration = Duration::from_secs(20);

/// A failure is the answer for this long, so that many users of one dialer make one attempt.
const FAILURE_KEPT: Duration = Duration::from_millis(500);

/// Connects to this broker's AMQP front with the rights of an author.
pub type LocalFront =
    Arc<dyn Fn(Author) -> BoxFuture<'static, Result<UnixStream, String>> + Send + Sync>;

/// The ways to other brokers and to this one. Cheap to clone.
#[derive(Clone)]
pub struct Network {
    pub outbound: Outbound,
    pub local: LocalFront,
    /// A larger body is not read into memory.
    pub message_bytes_max: u64,
}

/// One address with its login. A remote URI without a user logs in as `guest`, and one without a virtual host opens `/`.
#[derive(Clone)]
pub struct Target {
    pub uri: Uri,
    /// Needed for `amqps://`.
    pub tls: Option<Arc<ClientTls>>,
    /// Needed for a URI without a host.
    pub author: Option<Author>,
}

/// Cheap to clone. Its connection closes with the last clone and the last channel.
#[derive(Clone)]
pub struct Dialer(Arc<Inner>);

struct Inner {
    network: Network,
    targets: Vec<Target>,
    name: String,
    last: Mutex<Last>,
}

#[derive(Default)]
struct Last {
    connection: Option<Connection>,
    failure: Option<(Instant, Error)>,
}

impl Dialer {
    /// `name` is the `connection_name` that the server shows.
    pub fn new(network: Network, targets: Vec<Target>, name: String) -> Self {
        Self(Arc::new(Inner {
            network,
            targets,
            name,
            last: Mutex::default(),
        }))
    }

    /// Whether every connection is one to this broker's own front.
    pub fn is_local(&self) -> bool {
        self.0
            .targets
            .iter()
            .all(|target| target.uri.host.is_none())
    }

    /// The open connection, or a new one to the first target that answers.
    pub fn connection(&self) -> BoxFuture<'_, Result<Connection, Error>> {
        Box::pin(async move {
            let mut last = self.0.last.lock().await;
            if let Some(open) = last.connection.as_ref().filter(|open| open.is_open()) {
                return Ok(open.clone());
            }
            if let Some((at, error)) = &last.failure
                && at.elapsed() < FAILURE_KEPT
            {
                return Err(error.clone());
            }
            let opened = self.open_any().await;
            *last = Last {
                connection: opened.clone().ok(),
                failure: opened.clone().err().map(|error| (Instant::now(), error)),
            };
            opened
        })
    }

    /// Sends what is waiting, and closes the connection with all its channels.
    pub async fn close(&self) {
        let connection = self.0.last.lock().await.connection.take();
        if let Some(connection) = connection {
            connection.close().await;
        }
    }

    async fn open_any(&self) -> Result<Connection, Error> {
        let mut failure = Error::Unusable("no URI is given".to_owned());
        for target in &self.0.targets {
            let opened = timeout(OPEN_TIMEOUT, self.open(target)).await;
            let why = match opened {
                Ok(Ok(connection)) => return Ok(connection),
                Ok(Err(why)) => why,
                Err(_) => format!("no answer within {OPEN_TIMEOUT:?}"),
            };
            let uri = target.uri.public.clone();
            failure = Error::Connect { uri, why };
        }
        Err(failure)
    }

    async fn open(&self, target: &Target) -> Result<Connection, String> {
        let Inner { network, name, .. } = &*self.0;
        let socket: Socket = match (&target.uri.host, &target.author) {
            (Some(host), _) => {
                let tls = match (target.uri.is_tls, &target.tls) {
                    (true, None) => return Err("TLS is not set up".to_owned()),
                    (true, Some(tls)) => Some(&**tls),
                    (false, _) => None,
                };
                let stream = Box::pin(network.outbound.connect(host, target.uri.port, tls)).await;
                Box::new(stream.map_err(|error| error.to_string())?)
            }
            (None, Some(author)) => Box::new((network.local)(author.clone()).await?),
            (None, None) => return Err("the URI has no host".to_owned()),
        };
        let opened = handshake::shake(socket, &target.uri, name).await;
        let opened = opened.map_err(|error| error.to_string())?;
        Ok(Connection::start(opened, network.message_bytes_max))
    }
}
