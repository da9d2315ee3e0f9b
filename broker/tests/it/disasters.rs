//! Outages of all brokers, restored disks, damaged files and lost majorities. Every broker is a process of its own.

mod damaged;
mod forced;
mod groups;
mod outages;
mod readers;
mod restored;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use api::admin::{Listener, RecoveryReport, RecoveryRequest};
use api::client::Admin;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{from_value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use crate::amqp_client::Client;
use crate::cluster::{Cluster, LONG};
use crate::shards;

/// A cluster with the topic `t` and the quorum queue `work`.
struct Scene {
    cluster: Cluster,
    /// The number of records, and of messages, that were acknowledged.
    written: u32,
}

/// Brokers in other processes announce nothing, so their state is polled.
pub(crate) async fn until<T>(what: &str, mut found: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + LONG;
    loop {
        if let Some(found) = found().await {
            return found;
        }
        assert!(Instant::now() < deadline, "waited in vain for {what}");
        sleep(Duration::from_millis(50)).await;
    }
}

impl Scene {
    async fn start(count: usize) -> Self {
        Self::start_with(count, &[]).await
    }

    async fn start_with(count: usize, more: &[&str]) -> Self {
        let all: Vec<_> = (0..count).collect();
        let settings = [shards::SETTINGS, &["millrace.peer.suspect.ms=3000"], more].concat();
        let mut scene = Self {
            cluster: Cluster::start_with(count, &all, &settings).await,
            written: 0,
        };
        scene.cluster.list_brokers();
        scene.await_ready(&all).await;
        scene.create("t", count.min(3)).await;
        scene.write(10).await;
        scene
    }

    async fn create(&self, topic: &str, factor: usize) {
        let configs = json!({"min.insync.replicas": (factor / 2 + 1).to_string()});
        let spec = json!({"partitions": 1, "replication_factor": factor, "configs": configs});
        self.any()
            .put_topic(topic, &from_value(spec).unwrap())
            .await
            .unwrap();
    }

    fn admin(&self, id: usize) -> Admin {
        Admin::new([self.cluster.admin(id)]).unwrap()
    }

    fn any(&self) -> Admin {
        self.admin(self.cluster.running()[0])
    }

    async fn readiness(&self, id: usize) -> Option<String> {
        let mut stream = TcpStream::connect(self.cluster.admin(id)).await.ok()?;
        let mut answer = String::new();
        stream
            .write_all(b"GET /readyz HTTP/1.0\r\n\r\n")
            .await
            .ok()?;
        stream.read_to_string(&mut answer).await.ok()?;
        Some(answer.split_once("\r\n\r\n")?.1.to_owned())
    }

    async fn await_readiness(&self, id: usize, begins: &str) {
        let says = async || {
            self.readiness(id)
                .await
                .filter(|text| text.starts_with(begins))
        };
        until(&format!("broker {id} to say '{begins}'"), says).await;
    }

    async fn await_ready(&self, ids: &[usize]) {
        for id in ids {
            self.await_readiness(*id, "ready").await;
        }
    }

    async fn await_health(&self) {
        self.await_ready(&self.cluster.running()).await;
        let is_healthy = async || {
            self.any()
                .health()
                .await
                .ok()
                .filter(|health| *health == Default::default())
        };
        until("a healthy cluster", is_healthy).await;
    }

    async fn amqp(&self) -> Client {
        let cluster = self.any().cluster().await.unwrap();
        let broker = cluster
            .brokers
            .iter()
            .find(|broker| broker.id == cluster.answered_by);
        let endpoint = broker.unwrap().endpoint(Listener::Amqp).unwrap();
        shards::connect_to(&format!("{}:{}", endpoint.host, endpoint.port)).await
    }

    async fn write(&mut self, count: u32) {
        let numbers: Range<u32> = self.written..self.written + count;
        self.await_records(self.written).await;
        let records = vec![json!({"headers": []}); count as usize];
        let produce = from_value(json!({"records": records})).unwrap();
        let produced = self.any().produce("t", &produce).await.unwrap();
        assert_eq!(produced.failure, None);
        shards::publish(&mut self.amqp().await, numbers).await;
        self.written += count;
    }

    /// Waits until the topic takes writes with that many records. Fails if it has more.
    async fn await_records(&self, count: u32) {
        until(&format!("{count} records"), async || {
            let health = self.any().health().await.ok()?;
            let end = self.any().topic_offsets("t").await.ok()?[0].end?;
            assert!(end <= i64::from(count), "{end} records");
            (end == i64::from(count) && health.under_min_isr.count == 0).then_some(())
        })
        .await;
    }

    /// The cluster has every acknowledged record and message, and takes more.
    async fn assert_whole(&mut self) {
        self.write(5).await;
        self.await_records(self.written).await;
        shards::expect(&mut self.amqp().await, 0..self.written).await;
    }

    fn signal(&self, ids: &[usize], signal: Signal) {
        for id in ids {
            let pid = Pid::from_raw(self.cluster.pid(*id).try_into().unwrap()).unwrap();
            kill_process(pid, signal).unwrap();
        }
    }

    /// No broker sees another one die.
    fn kill(&mut self, ids: &[usize]) {
        self.signal(ids, Signal::STOP);
        ids.iter().for_each(|id| self.cluster.kill_broker(*id));
    }

    fn start_brokers(&mut self, ids: &[usize]) {
        ids.iter().for_each(|id| self.cluster.start_process(*id));
    }

    fn copy_of(&self, id: usize) -> PathBuf {
        self.cluster.data_dir(id).with_extension("copy")
    }

    /// Copies the directories of running brokers at one moment.
    fn copy(&self, ids: &[usize]) {
        self.signal(ids, Signal::STOP);
        for id in ids {
            let copied = Command::new("cp")
                .arg("-a")
                .args([self.cluster.data_dir(*id), self.copy_of(*id)])
                .status();
            assert!(copied.unwrap().success());
        }
        self.signal(ids, Signal::CONT);
    }

    fn empty(&self, ids: &[usize]) {
        ids.iter()
            .for_each(|id| std::fs::remove_dir_all(self.cluster.data_dir(*id)).unwrap());
    }

    fn restore(&self, ids: &[usize]) {
        self.empty(ids);
        ids.iter()
            .for_each(|id| std::fs::rename(self.copy_of(*id), self.cluster.data_dir(*id)).unwrap());
    }

    /// Waits until broker `witness` has stored a later state of these brokers than their copies have.
    async fn await_witness(&self, witness: usize, ids: &[usize]) {
        // Release 0.2.0 has no such file. With its binary, the test must go on to its own assertions.
        if std::env::var_os(crate::cluster::BINARY).is_some()
            && !self.cluster.data_dir(witness).join("history").exists()
        {
            return;
        }
        let record = |dir: &Path| -> serde_json::Value {
            let text = std::fs::read_to_string(dir.join("history")).unwrap();
            serde_json::from_str(text.lines().next().unwrap()).unwrap()
        };
        let end_of = |id: &usize| {
            let end =
                &record(&self.cluster.data_dir(witness))["seen"][id.to_string()]["history"]["end"];
            (
                end["file"].as_u64().unwrap_or(0),
                end["offset"].as_u64().unwrap_or(0),
            )
        };
        for id in ids {
            let copied =
                broker_raft::Storage::open(&self.copy_of(*id).join("raft"), &wal_config(), ())
                    .unwrap();
            let copied = copied.synced().get();
            until("the witness", async || {
                (end_of(id) > (copied.file, copied.offset)).then_some(())
            })
            .await;
        }
    }

    async fn recover(&self, through: usize, dry_run: bool) -> RecoveryReport {
        let request = RecoveryRequest {
            name: "test".to_owned(),
            cluster_id: "it".to_owned(),
            dry_run,
            keep: Vec::new(),
        };
        until("a recovery", async || {
            self.admin(through).recover(&request).await.ok()
        })
        .await
    }
}

fn wal_config() -> broker_raft::Config {
    broker_raft::Config {
        wal_file_bytes: 4 << 20,
        ..broker_raft::Config::default()
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        for id in (0..5).filter(|_| std::thread::panicking()) {
            if let Ok(errors) = std::fs::read_to_string(self.cluster.errors(id)) {
                eprintln!("--- broker {id}\n{errors}");
            }
        }
    }
}
