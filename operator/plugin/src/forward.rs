//! `millrace forward`: serves a cluster on Kubernetes at local ports, through the API server's port-forward.
//!
//! Kafka clients connect to the addresses that brokers advertise, and those resolve only inside Kubernetes. The
//! forwarder replaces them in each response ([`rewrite`]). To read the responses it must be the TLS client itself,
//! so the local ports have no TLS. Logins pass through unchanged.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use api::client::Access;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep};

mod kafka;
mod ports;
mod relay;
mod remote;
mod rewrite;
mod route;
mod tunnel;

pub use ports::OFFSET_MAX;
pub use ports::Service;
use remote::{Remote, View};

use crate::Selection;
use operator::cluster::client_access::has_console;

/// The first byte of a TLS handshake. None of the forwarded protocols starts with it.
const TLS_HANDSHAKE: u8 = 0x16;
/// Clients retry many times a second. A port repeats a warning only this often.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Default)]
pub struct Options {
    pub cluster: String,
    pub port_offset: u16,
    pub ca_file: Option<PathBuf>,
    pub cert_file: Option<PathBuf>,
    /// Absent: `cert_file` has the key too.
    pub key_file: Option<PathBuf>,
}

/// Forwards until the process ends. `announce` gets the text with the local addresses once they are served.
///
/// # Errors
/// A local port is taken, or the first connection to a broker fails. Later failures are logged.
pub async fn run(
    selection: &Selection,
    options: Options,
    announce: impl FnOnce(&str) -> Result<()>,
) -> Result<Infallible> {
    let (client, namespace) = selection.connect().await?;
    let forwarder = Arc::new(Forwarder {
        remote: Remote::new(client, namespace, options),
        broker_ports: Mutex::default(),
    });
    let remote = &forwarder.remote;
    let view = remote.view().await?;
    // Shows a missing permission or a wrong CA now, and not in a client's timeout.
    drop(remote.connect(Service::Kafka, None).await?);

    let (cluster, namespace) = (&remote.options.cluster, &remote.namespace);
    let mut text = format!("forwarding {namespace}/{cluster}; stop with Ctrl-C\n");
    for &service in view.listeners.keys() {
        let listener = match ports::open_service(service, remote.options.port_offset) {
            // Most offsets move STOMP's port past 65535.
            Err(error) if matches!(service, Service::Plugin(_)) => {
                text += &format!("{service:<12}not forwarded: {error}\n");
                continue;
            }
            opened => opened?,
        };
        let hint = hint(service, &view, &remote.options);
        let line = format!("{service:<12}{:<17}{hint}", listener.local_addr()?);
        text.extend([line.trim_end(), "\n"]);
        if service == Service::Management && has_console(&view.spec) {
            let url = format!("http://{}/console/", listener.local_addr()?);
            text += &format!("console     {url}  log in as a user of the management API\n");
        }
        forwarder.serve(listener, service, None);
    }
    // Clients of an earlier run connect to these ports without asking for them again.
    for broker in 0..view.spec.replicas {
        forwarder.broker_port(broker)?;
    }
    announce(&text)?;
    std::future::pending().await
}

/// Serves one HTTP API at `port`, and returns its URL with the TLS settings for it.
///
/// The admin API's TLS passes through, so that a client certificate stays with its client. Other processes of the machine
/// can reach the port, and must not gain a login by that.
pub(crate) async fn open(
    client: kube::Client,
    namespace: String,
    options: Options,
    service: Service,
    port: u16,
) -> Result<(String, Access)> {
    let mut remote = Remote::new(client, namespace, options);
    // Shows a missing listener or permission now, and not as a closed connection.
    drop(remote.connect(service, None).await?);
    let view = remote.view().await?;
    let admin = view
        .listeners
        .get(&service)
        .filter(|_| service == Service::Admin);
    let tls = admin.and_then(|listener| listener.tls.clone());
    remote.passes_tls = tls.is_some();
    let listener =
        ports::open(port).with_context(|| format!("cannot listen on {}:{port}", ports::HOST))?;
    let scheme = if remote.passes_tls { "https" } else { "http" };
    let url = format!("{scheme}://{}", listener.local_addr()?);
    let broker_ports = Mutex::default();
    Arc::new(Forwarder {
        remote,
        broker_ports,
    })
    .serve(listener, service, None);
    let tls = tls.unwrap_or_default();
    Ok((url, Access { tls, login: None }))
}

/// Tells how a client uses the local port.
fn hint(service: Service, view: &View, options: &Options) -> String {
    let Some(security) = &view.spec.security else {
        return String::new();
    };
    match (service, &options.cert_file, security.mechanisms.first()) {
        (Service::Kafka, None, Some(mechanism)) => format!(
            "security.protocol=SASL_PLAINTEXT sasl.mechanism={}",
            mechanism.name()
        ),
        (Service::Kafka, ..) => "security.protocol=PLAINTEXT".to_owned(),
        (Service::Amqp, ..) => "amqp://, not amqps://".to_owned(),
        (Service::Plugin(plugin), ..) if plugin.is_websocket() => "ws://, not wss://".to_owned(),
        (Service::Plugin(_), ..) => "without TLS".to_owned(),
        (Service::Management | Service::Registry | Service::Admin, ..) => {
            "http://, not https://".to_owned()
        }
    }
}

struct Forwarder {
    remote: Remote,
    /// The local Kafka port of each broker id.
    broker_ports: Mutex<BTreeMap<i32, u16>>,
}

impl Forwarder {
    /// Opens the port at the first call, which is how an added broker gets one.
    fn broker_port(self: &Arc<Self>, broker: i32) -> io::Result<u16> {
        let mut open = (self.broker_ports.lock()).unwrap_or_else(PoisonError::into_inner);
        if let Some(port) = open.get(&broker) {
            return Ok(*port);
        }
        let listener = ports::open_broker(broker, self.remote.options.port_offset)?;
        let port = listener.local_addr()?.port();
        open.insert(broker, port);
        self.serve(listener, Service::Kafka, Some(broker));
        Ok(port)
    }

    fn serve(self: &Arc<Self>, listener: TcpListener, service: Service, broker: Option<i32>) {
        let this = self.clone();
        let warnings = Arc::new(Warnings::default());
        tokio::spawn(async move {
            loop {
                let client = match listener.accept().await {
                    Ok((client, _)) => client,
                    Err(error) => {
                        warnings.log(format!("{service}: cannot accept a client: {error}"));
                        sleep(ACCEPT_RETRY_INTERVAL).await;
                        continue;
                    }
                };
                let (this, warnings) = (this.clone(), warnings.clone());
                tokio::spawn(async move {
                    if let Err(error) = this.forward(client, service, broker).await {
                        warnings.log(format!("{service}: {error:#}"));
                    }
                });
            }
        });
    }

    async fn forward(
        self: Arc<Self>,
        client: TcpStream,
        service: Service,
        broker: Option<i32>,
    ) -> Result<()> {
        // The client speaks first in every protocol, so a port probe needs no tunnel.
        let mut first = [0];
        if !matches!(client.peek(&mut first).await, Ok(1)) {
            return Ok(());
        }
        ensure!(
            first != [TLS_HANDSHAKE] || self.remote.passes_tls,
            "a client began TLS, which the local ports do not have; turn TLS off in the client"
        );
        client.set_nodelay(true)?;
        let (tunnel, stream) = self.remote.connect(service, broker).await?;
        if service == Service::Kafka {
            kafka::relay(client, stream, |broker| self.broker_port(broker)).await?;
        } else {
            relay::unchanged(client, stream).await?;
        }
        tunnel.close().await
    }
}

/// The last warning of one port, and its time.
#[derive(Default)]
struct Warnings(Mutex<Option<(String, Instant)>>);

impl Warnings {
    fn log(&self, text: String) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_repeated =
            |(said, at): &(String, Instant)| *said == text && at.elapsed() < WARNING_INTERVAL;
        if !last.as_ref().is_some_and(is_repeated) {
            tracing::warn!("{text}");
            *last = Some((text, Instant::now()));
        }
    }
}
