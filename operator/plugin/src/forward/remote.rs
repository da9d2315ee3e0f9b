//! The cluster as the Kubernetes API shows it, and connections to its brokers.
//!
//! A new connection reads the cluster again, unless the last reading is recent. It thereby follows restarted pods, a
//! changed spec and a replaced CA. An idle forwarder sends no requests.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use crds::broker_cluster::{BrokerCluster, BrokerClusterSpec};
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::ListParams;
use kube::{Api, Client};
use tokio::fs::File;
use tokio::io::AsyncReadExt as _;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

use super::Options;
use super::ports::Service;
use super::relay::Stream;
use super::route::{self, Certificates, Listener};
use super::tunnel::{Destination, Tunnel};
use operator::Parsed;
use operator::cluster::client_access::{ADMIN_CA_KEY, CA_BUNDLE_KEY, ca_bundle_secret};

const VIEW_AGE_MAX: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(20);
const FILE_BYTES_MAX: u64 = 1 << 20;

pub(super) struct Remote {
    client: Client,
    pub(super) namespace: String,
    pub(super) options: Options,
    /// The local client does the TLS with the broker itself.
    pub(super) passes_tls: bool,
    last: Mutex<Option<(Instant, Arc<View>)>>,
}

pub(super) struct View {
    pub(super) spec: BrokerClusterSpec,
    pub(super) listeners: BTreeMap<Service, Listener>,
    pods: Vec<Pod>,
}

impl Remote {
    pub(super) fn new(client: Client, namespace: String, options: Options) -> Self {
        Self {
            client,
            namespace,
            options,
            passes_tls: false,
            last: Mutex::default(),
        }
    }

    /// Connects to `broker`, or else to the first broker that can be reached.
    pub(super) async fn connect(
        &self,
        service: Service,
        broker: Option<i32>,
    ) -> Result<(Tunnel, Box<dyn Stream>)> {
        let (cluster, namespace) = (&self.options.cluster, &self.namespace);
        let view = self.view().await?;
        let listener = view.listeners.get(&service);
        let listener = listener.with_context(|| {
            format!("{cluster} has no {service} listener; add spec.listeners.{service}")
        })?;
        let tls = listener.tls.as_ref().filter(|_| !self.passes_tls);
        let tls = tls.map(api::http::client_config);
        let connector = tls.transpose()?.map(Arc::new).map(TlsConnector::from);
        let pods = Api::namespaced(self.client.clone(), namespace);
        let mut first_error = None;
        for pod in route::pods(&view.pods, cluster, broker)? {
            let host = format!("{pod}.{cluster}-brokers.{namespace}.svc");
            let destination = Destination {
                pod,
                port: listener.port.try_into()?,
                tls: connector.clone().map(|connector| (connector, host)),
            };
            match Tunnel::open(&pods, &destination).await {
                Ok(opened) => return Ok(opened),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| anyhow!("no broker of {cluster} is running")))
    }

    pub(super) async fn view(&self) -> Result<Arc<View>> {
        // The timeout includes the wait for the lock, so connections do not pile up behind a silent API server.
        let read = timeout(READ_TIMEOUT, async {
            let mut last = self.last.lock().await;
            if let Some((at, view)) = &*last
                && at.elapsed() < VIEW_AGE_MAX
            {
                return Ok(view.clone());
            }
            let view = Arc::new(Box::pin(self.read()).await?);
            *last = Some((Instant::now(), view.clone()));
            Ok(view)
        });
        (read.await)
            .map_err(|_| anyhow!("the Kubernetes API gave no answer in {READ_TIMEOUT:?}"))?
    }

    async fn read(&self) -> Result<View> {
        let (name, namespace) = (&self.options.cluster, &self.namespace);
        let clusters = Api::<Parsed<BrokerCluster>>::namespaced(self.client.clone(), namespace);
        let found = clusters.get_opt(name).await;
        let spec = match found.with_context(|| format!("cannot read the BrokerCluster {name}"))? {
            Some(Parsed::Valid(cluster)) => cluster.spec,
            Some(Parsed::Invalid(invalid)) => {
                bail!("cannot read the BrokerCluster {name}: {}", invalid.error)
            }
            None => bail!(
                "the namespace {namespace} has no BrokerCluster {name}; name its namespace with -n"
            ),
        };
        let certificates = self.certificates(spec.security.is_some()).await?;
        let selector = ListParams::default().labels(&format!("{}={name}", operator::CLUSTER_LABEL));
        let pods = Api::<Pod>::namespaced(self.client.clone(), namespace);
        let pods = pods.list(&selector).await;
        Ok(View {
            listeners: route::listeners(&spec, &certificates)?,
            pods: pods.context("cannot list the brokers' pods")?.items,
            spec,
        })
    }

    async fn certificates(&self, is_secured: bool) -> Result<Certificates> {
        let options = &self.options;
        let mut certificates = Certificates::default();
        if let Some(file) = &options.cert_file {
            let mut pem = read_file(file).await?;
            if let Some(file) = &options.key_file {
                pem = format!("{pem}\n{}", read_file(file).await?);
            }
            certificates.identity = Some(api::secret::Secret::new(pem));
        }
        if let Some(file) = &options.ca_file {
            certificates.ca = Some(read_file(file).await?);
            certificates.admin_ca.clone_from(&certificates.ca);
        } else if is_secured {
            let name = ca_bundle_secret(&options.cluster);
            let secrets = Api::<Secret>::namespaced(self.client.clone(), &self.namespace);
            let bundle = secrets.get(&name).await.with_context(|| {
                format!("cannot read the CA from the Secret {name}; --ca-file takes it from a file")
            })?;
            let data = bundle.data.unwrap_or_default();
            let text = |key| Some(String::from_utf8_lossy(&data.get(key)?.0).into_owned());
            (certificates.ca, certificates.admin_ca) = (text(CA_BUNDLE_KEY), text(ADMIN_CA_KEY));
        }
        Ok(certificates)
    }
}

async fn read_file(path: &Path) -> Result<String> {
    let mut text = String::new();
    let read = async {
        let mut file = File::open(path).await?.take(FILE_BYTES_MAX + 1);
        file.read_to_string(&mut text).await?;
        ensure!(file.limit() > 0, "it has more than {FILE_BYTES_MAX} bytes");
        Ok(())
    };
    (read.await).with_context(|| format!("cannot read the PEM file {}", path.display()))?;
    Ok(text)
}
