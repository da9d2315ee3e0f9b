//! Clusters for tests: brokers of this process, each on a runtime of its own, and brokers that are
//! processes of their own and can be killed. Data is in a temporary directory and survives a restart.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use broker::Config;
use broker::node::{Node, Sockets};
use broker_metadata::Handle;
use futures::future::select_all;
use machine::metadata::feature::Levels;
use machine::metadata::image::{Image, Listener};
use model::BrokerId;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::time::timeout;

/// Bound for everything that is waited for: only a hanging test reaches it.
pub(crate) const LONG: Duration = Duration::from_secs(60);

/// Tells the process that [`broker_process`] runs in which configuration to use.
const CONFIG: &str = "MILLRACE_IT_CONFIG";

/// Names a `millrace` for the brokers that are processes of their own, such as that of a release.
pub(crate) const BINARY: &str = "MILLRACE_IT_BINARY";
/// Peer port of broker 0; the next ones follow. Below the range that systems hand out by themselves.
const PEER_PORT: u16 = 17_644;

/// That of the admin API, which a broker serves before it has registered.
const ADMIN_PORT: u16 = 17_772;
/// That of the management API, which brokers do not tell each other.
const MANAGEMENT_PORT: u16 = 17_872;
/// That of the schema registry, likewise.
const REGISTRY_PORT: u16 = 17_972;

/// A loopback address that no other running cluster has: peers must be found at the same port after
/// a restart, and a port that was free once may be anybody's by then.
fn own_address() -> Ipv4Addr {
    static CLUSTERS: AtomicU8 = AtomicU8::new(0);
    let nth = CLUSTERS.fetch_add(1, Ordering::Relaxed);
    assert!(nth < 255, "more clusters than addresses in one process");
    let [.., high, low] = std::process::id().to_be_bytes();
    // 127.0.x.y has its users already.
    Ipv4Addr::new(127, high | 0x80, low, nth)
}

/// Brokers 0.. with a voter each, racks `a`, `b`, `c`, …
pub(crate) struct Cluster {
    data: TempDir,
    address: Ipv4Addr,
    voters: String,
    settings: Vec<String>,
    /// Brokers take these many zones in turn.
    zones: usize,
    brokers: Vec<Option<Broker>>,
}

enum Broker {
    /// With the threads it runs on.
    Here(Box<Node>, Runtime),
    /// A process of its own.
    Apart(Child),
}

fn peer_port(id: usize) -> u16 {
    PEER_PORT + u16::try_from(id).unwrap()
}

fn management_port(id: usize) -> u16 {
    MANAGEMENT_PORT + u16::try_from(id).unwrap()
}

fn voters_at(address: Ipv4Addr, ids: impl Iterator<Item = usize>) -> String {
    let voters = ids.map(|id| format!("{id}@{address}:{}", peer_port(id)));
    voters.collect::<Vec<_>>().join(",")
}

impl Cluster {
    /// Starts `count` brokers in this process and waits until all are in.
    pub(crate) async fn start(count: usize) -> Self {
        Self::start_with(count, &[], &[]).await
    }

    /// As [`Cluster::start`], but broker `apart` is a process of its own, which can be killed.
    pub(crate) async fn start_with_process(count: usize, apart: usize) -> Self {
        Self::start_with(count, &[apart], &[]).await
    }

    /// Starts `count` brokers, those in `apart` as processes, with further `key=value` settings.
    pub(crate) async fn start_with(count: usize, apart: &[usize], settings: &[&str]) -> Self {
        Self::start_in(tempfile::tempdir().unwrap(), count, apart, settings).await
    }

    /// As [`Cluster::start_with`], with the data directories `0`, `1` and so on in `data`.
    pub(crate) async fn start_in(
        data: TempDir,
        count: usize,
        apart: &[usize],
        settings: &[&str],
    ) -> Self {
        let mut cluster = Self::stopped(data, count, settings);
        for id in 0..count {
            if apart.contains(&id) {
                cluster.start_process(id);
            } else {
                cluster.start_broker(id).await;
            }
        }
        cluster.all_in().await;
        for id in cluster.here() {
            let level = cluster.metadata(id).image().level.0;
            assert_eq!(level, Levels::BUILD.max, "broker {id} serves too early");
        }
        cluster
    }

    /// As [`Cluster::start_in`], but no broker runs yet.
    pub(crate) fn stopped(data: TempDir, count: usize, settings: &[&str]) -> Self {
        let address = own_address();
        Self {
            data,
            address,
            voters: voters_at(address, 0..count),
            settings: settings.iter().map(|s| (*s).to_owned()).collect(),
            zones: usize::MAX,
            brokers: (0..count).map(|_| None).collect(),
        }
    }

    /// Whoever starts from now on is configured with these voters.
    pub(crate) fn configure_voters(&mut self, voters: &[usize]) {
        self.voters = voters_at(self.address, voters.iter().copied());
    }

    /// Brokers that start from now on share the zones of the first `count`.
    pub(crate) fn limit_zones(&mut self, count: usize) {
        self.zones = count;
    }

    /// Brokers that start from now on have this `key=value` too.
    pub(crate) fn add_setting(&mut self, setting: &str) {
        self.settings.push(setting.to_owned());
    }

    /// Brokers that start from now on are given the list of all brokers.
    pub(crate) fn list_brokers(&mut self) {
        let all = voters_at(self.address, 0..self.brokers.len());
        self.add_setting(&format!("millrace.cluster.brokers={all}"));
    }

    /// Waits for the error that ends a broker of this process.
    pub(crate) async fn failure(&mut self, id: usize) -> String {
        let Some(Broker::Here(node, _)) = &mut self.brokers[id] else {
            panic!("broker {id} does not run in this process");
        };
        timeout(LONG, node.failed()).await.unwrap().to_string()
    }

    /// A place for one more broker, which [`Self::start_broker`] starts.
    pub(crate) fn enlarge(&mut self) -> usize {
        self.brokers.push(None);
        self.brokers.len() - 1
    }

    /// The properties file of broker `id`.
    fn properties(&self, id: usize) -> String {
        let dir = self.data_dir(id);
        let rack = char::from(b'a' + u8::try_from(id % self.zones).unwrap());
        let (address, port) = (self.address, peer_port(id));
        let settings = self.settings.join("\n");
        format!(
            "node.id={id}\ncluster.id=it\nbroker.rack={rack}\nlog.dirs={}\n\
             listeners=KAFKA://{address}:0,AMQP://{address}:0,ADMIN://{},PEER://{address}:{port},\
             MANAGEMENT://{address}:{},REGISTRY://{}\n\
             controller.quorum.voters={}\nmillrace.wal.file.bytes=4194304\n{settings}\n",
            dir.display(),
            self.admin(id),
            management_port(id),
            self.registry(id),
            self.voters
        )
    }

    pub(crate) fn data_dir(&self, id: usize) -> std::path::PathBuf {
        Path::new(self.data.path()).join(id.to_string())
    }

    /// Starts a broker that does not run.
    pub(crate) async fn start_broker(&mut self, id: usize) {
        let config = Config::parse(&self.properties(id), &[]).unwrap();
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let node = runtime
            .spawn(async move {
                let sockets = Sockets::bind(&config).await?;
                Node::start(config, sockets).await
            })
            .await
            .unwrap()
            .unwrap();
        self.brokers[id] = Some(Broker::Here(Box::new(node), runtime));
    }

    /// Starts a broker that does not run, as a process of its own.
    pub(crate) fn start_process(&mut self, id: usize) {
        let config = self.data.path().join(format!("{id}.properties"));
        std::fs::write(&config, self.properties(id)).unwrap();
        let mut command;
        if let Some(binary) = std::env::var_os(BINARY) {
            command = Command::new(binary);
            command.args(["broker", "--config"]).arg(config);
        } else {
            command = Command::new(std::env::current_exe().unwrap());
            command.args([
                "--exact",
                "cluster::broker_process",
                "--ignored",
                "--nocapture",
            ]);
            command.env(CONFIG, config);
        }
        let process = command
            .stdout(Stdio::null())
            .stderr(std::fs::File::create(self.errors(id)).unwrap())
            .spawn()
            .unwrap();
        self.brokers[id] = Some(Broker::Apart(process));
    }

    /// Stops a broker of this process as an operator does: it hands over, then ends.
    pub(crate) async fn stop_broker(&mut self, id: usize) {
        let Some(Broker::Here(node, runtime)) = self.brokers[id].take() else {
            panic!("broker {id} does not run in this process");
        };
        runtime
            .spawn(async move {
                node.drain().await;
                node.stop().await
            })
            .await
            .unwrap()
            .unwrap();
        // Its sockets are closed when its tasks are gone: it may be started again on the same ports.
        tokio::task::spawn_blocking(move || runtime.shutdown_timeout(LONG))
            .await
            .unwrap();
    }

    /// The standard error of a broker that is a process of its own.
    pub(crate) fn errors(&self, id: usize) -> std::path::PathBuf {
        self.data.path().join(format!("{id}.errors"))
    }

    /// Waits until a broker that is a process of its own ends. Returns its standard error.
    pub(crate) async fn exit(&mut self, id: usize) -> String {
        let Some(Broker::Apart(process)) = &mut self.brokers[id] else {
            panic!("broker {id} is no process of its own");
        };
        let ended = async {
            while process.try_wait().unwrap().is_none() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(LONG, ended).await.unwrap();
        self.kill_broker(id);
        std::fs::read_to_string(self.errors(id)).unwrap()
    }

    /// Kills a broker that is a process of its own.
    pub(crate) fn kill_broker(&mut self, id: usize) {
        let Some(Broker::Apart(mut process)) = self.brokers[id].take() else {
            panic!("broker {id} is no process of its own");
        };
        process.kill().unwrap();
        process.wait().unwrap();
    }

    /// Of a broker that is a process of its own.
    pub(crate) fn pid(&self, id: usize) -> u32 {
        match &self.brokers[id] {
            Some(Broker::Apart(process)) => process.id(),
            _ => panic!("broker {id} is no process of its own"),
        }
    }

    pub(crate) fn node(&self, id: usize) -> &Node {
        match &self.brokers[id] {
            Some(Broker::Here(node, _)) => node,
            _ => panic!("broker {id} does not run in this process"),
        }
    }

    pub(crate) fn metadata(&self, id: usize) -> &Handle {
        self.node(id).metadata()
    }

    /// `host:port` of a broker's admin API.
    pub(crate) fn admin(&self, id: usize) -> String {
        format!(
            "{}:{}",
            self.address,
            ADMIN_PORT + u16::try_from(id).unwrap()
        )
    }

    /// `host:port` of a broker's management API.
    pub(crate) fn management(&self, id: usize) -> String {
        format!("{}:{}", self.address, management_port(id))
    }

    /// `host:port` of a broker's schema registry.
    pub(crate) fn registry(&self, id: usize) -> String {
        format!(
            "{}:{}",
            self.address,
            REGISTRY_PORT + u16::try_from(id).unwrap()
        )
    }

    /// Ids of the brokers that run in this process.
    pub(crate) fn here(&self) -> Vec<usize> {
        (0..self.brokers.len())
            .filter(|id| matches!(self.brokers[*id], Some(Broker::Here(..))))
            .collect()
    }

    /// Ids of the brokers that run.
    pub(crate) fn running(&self) -> Vec<usize> {
        (0..self.brokers.len())
            .filter(|id| self.brokers[*id].is_some())
            .collect()
    }

    /// Waits until every running broker sees every running broker in.
    pub(crate) async fn all_in(&self) {
        for id in self.here() {
            timeout(LONG, self.node(id).joined()).await.unwrap();
            self.sees(id, |image| {
                self.running().into_iter().all(|other| {
                    let other = BrokerId(i32::try_from(other).unwrap());
                    image.is_active(other)
                })
            })
            .await;
        }
    }

    /// Waits until broker `id` has an image that satisfies `expected`. A rebalance takes many steps, and each gets [`LONG`].
    pub(crate) async fn sees(&self, id: usize, expected: impl Fn(&Image) -> bool) -> Arc<Image> {
        let mut images = self.metadata(id).watch();
        let seen = async {
            loop {
                let image = Arc::clone(&images.borrow_and_update());
                if expected(&image) {
                    return Some(image);
                }
                timeout(LONG, images.changed()).await.ok()?.unwrap();
            }
        };
        let seen = timeout(LONG * 5, seen).await.ok().flatten();
        seen.unwrap_or_else(|| {
            let image = self.metadata(id).image();
            panic!("broker {id} never saw it; it has {image:?}")
        })
    }

    /// The running broker that leads the metadata group, once all running ones agree.
    pub(crate) async fn controller(&self) -> usize {
        self.agreed(|_| true).await
    }

    /// Waits until broker `id` leads the metadata group.
    pub(crate) async fn controller_is(&self, id: usize) {
        self.agreed(|leader| leader == id).await;
    }

    /// Waits until all brokers of this process hold the same running broker for the controller, and it
    /// is one that is `wanted`.
    async fn agreed(&self, wanted: impl Fn(usize) -> bool) -> usize {
        let metadata = self.here().into_iter().map(|id| self.metadata(id));
        let mut views: Vec<_> = metadata.map(Handle::controllers).collect();
        let agreed = async {
            loop {
                let mut leaders: Vec<_> =
                    views.iter_mut().map(|v| *v.borrow_and_update()).collect();
                leaders.dedup();
                if let [Some(leader)] = leaders[..] {
                    let id = usize::try_from(leader.0).unwrap();
                    if self.running().contains(&id) && wanted(id) {
                        return id;
                    }
                }
                let changes = views.iter_mut().map(|view| Box::pin(view.changed()));
                select_all(changes).await.0.unwrap();
            }
        };
        timeout(LONG, agreed).await.unwrap()
    }

    /// Where a broker's listener can be reached.
    #[allow(dead_code)]
    pub(crate) fn address(&self, id: usize, listener: Listener) -> String {
        let here = self.here();
        let asked = if here.contains(&id) { id } else { here[0] };
        let image = self.metadata(asked).image();
        let broker = &image.brokers[&BrokerId(i32::try_from(id).unwrap())];
        let endpoint = broker
            .endpoints
            .iter()
            .find(|endpoint| endpoint.listener == listener)
            .unwrap();
        format!("{}:{}", endpoint.host, endpoint.port)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for broker in self.brokers.drain(..).flatten() {
            match broker {
                Broker::Here(_, runtime) => runtime.shutdown_background(),
                Broker::Apart(mut process) => {
                    // It may have ended by itself.
                    drop(process.kill());
                    drop(process.wait());
                }
            }
        }
    }
}

/// Not a test: what [`Cluster::start_process`] runs.
#[test]
#[ignore = "runs a broker for another test"]
fn broker_process() {
    let Some(path) = std::env::var_os(CONFIG) else {
        return;
    };
    let config = Config::load(Path::new(&path), &[]).unwrap();
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_env_filter("info,openraft=error")
        .init();
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap()
        .block_on(broker::run(config))
        .unwrap();
}
