//! One broker with one partition, a store in memory, and as much of the controller as a log's head needs.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use archive::{Body, Head, Manifest, Point, Store, Summary, Timeline};
use broker_metadata as metadata;
use broker_partition::tier::Stores;
use broker_partition::{Handle, Parts, Role, Roster, Status};
use broker_peer::{Identity, Mesh};
use futures::TryStreamExt;
use machine::metadata::command::{Assignment, Command, Reply};
use machine::metadata::feature::Levels;
use machine::metadata::image::Image;
use model::archive::{LogKey, ManifestRef, PointRef};
use model::{BrokerId, TopicId, TopicPartition};
use tempfile::TempDir;
use uuid::Uuid;

use crate::source::{Error, Source, Task, partitions};

pub(super) const PARTITION: TopicPartition = TopicPartition {
    topic: TopicId(Uuid::from_u128(77)),
    partition: 0,
};
pub(super) const LOG: LogKey = LogKey::Partition(PARTITION);
pub(super) const TOPIC: &str = "orders";
const THIS: BrokerId = BrokerId(1);
pub(super) const LONG: Duration = Duration::from_secs(120);

pub(super) struct Rig {
    pub(super) broker: Broker,
    pub(super) source: Box<dyn Source>,
    pub(super) store: Store,
    pub(super) head: Option<Head>,
    pub(super) manifest: Option<(ManifestRef, Manifest)>,
    pub(super) metadata: metadata::Handle,
    points: u64,
}

pub(super) struct Broker {
    pub(super) replica: Handle,
    partitions: broker_partition::Partitions,
    _directory: TempDir,
}

impl Broker {
    async fn start(metadata: &metadata::Handle, directory: TempDir, stores: Stores) -> Self {
        let identity = Identity {
            broker: THIS,
            cluster_id: "test".into(),
            incarnation: Uuid::nil(),
        };
        let partitions = broker_partition::start(Parts {
            config: broker_partition::Config {
                compact_every_ms: 10,
                sweep_ms: 50,
                ..Default::default()
            },
            settings: BTreeMap::new(),
            directory: directory.path().to_owned(),
            left: commitlog::Shutdown::Unclean,
            metadata: metadata.clone(),
            mesh: Mesh::start(identity, Default::default(), Vec::new()),
            stores,
            telemetry: Default::default(),
        });
        let partitions = partitions.unwrap();
        let roster = partitions.roster();
        let is_leading = |replica: &Handle| replica.status().role == Role::Leader;
        let mut changes = roster.changes();
        let led = changes.wait_for(|_| roster.get(PARTITION).is_some_and(|of| is_leading(&of)));
        drop(tokio::time::timeout(LONG, led).await.unwrap());
        Self {
            replica: roster.get(PARTITION).unwrap(),
            partitions,
            _directory: directory,
        }
    }

    pub(super) fn roster(&self) -> Roster {
        self.partitions.roster()
    }

    /// Waits for a compaction or for new settings.
    pub(super) async fn until(&self, holds: impl Fn(&Status) -> bool) {
        let mut changes = self.partitions.roster().changes();
        let changed = changes.wait_for(|_| holds(&self.replica.status()));
        drop(tokio::time::timeout(LONG, changed).await.unwrap());
        // The driver answers when it has finished that work.
        self.replica.producers().await;
    }
}

impl Rig {
    /// Only broker 1 runs. With two replicas, the high watermark does not move.
    pub(super) async fn start(replicas: i32, configs: &[(&str, &str)]) -> Self {
        let metadata = metadata::Handle::in_memory(THIS, Image::genesis());
        let brokers: Vec<BrokerId> = (1..=replicas).map(BrokerId).collect();
        for &id in &brokers {
            let register = Command::RegisterBroker {
                id,
                incarnation: Uuid::new_v4(),
                rack: None,
                endpoints: Vec::new(),
                previous_epoch: None,
                last_life: None,
                levels: Levels::BUILD,
            };
            let Reply::Registered { epoch } = metadata.submit(register).await.unwrap() else {
                panic!("broker {id} is not registered");
            };
            let unfence = Command::UnfenceBroker { id, epoch };
            metadata.submit(unfence).await.unwrap();
        }
        let configs = configs.iter();
        let create = Command::CreateTopic {
            name: TOPIC.into(),
            id: PARTITION.topic,
            assignment: Assignment::Manual(vec![brokers]),
            configs: configs.map(|(k, v)| ((*k).into(), (*v).into())).collect(),
        };
        metadata.submit(create).await.unwrap();
        let store = Store::in_memory();
        let stores = Stores {
            own: Some(store.clone()),
            parent: None,
        };
        let broker = Broker::start(&metadata, tempfile::tempdir().unwrap(), stores.clone()).await;
        Self {
            source: Box::new(partitions::source(broker.roster(), stores)),
            broker,
            store,
            head: None,
            manifest: None,
            metadata,
            points: 0,
        }
    }

    pub(super) async fn submit(&self, command: Command) {
        let reply = self.metadata.submit(command).await.unwrap();
        assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
    }

    pub(super) fn timeline(&self) -> Timeline {
        self.store.timeline(Uuid::nil())
    }

    pub(super) async fn cut(&self) -> (u64, Task) {
        let barrier = self.metadata.barrier();
        let cut = barrier.close(LONG);
        assert!(barrier.open(cut));
        let mut noted = self.source.note(cut, self.metadata.image()).await;
        let task = Task {
            position: noted.pop().unwrap().0,
            head: self.head.clone(),
            manifest: self.manifest.as_ref().map(|(reference, _)| *reference),
            is_tiered: false,
        };
        (cut, task)
    }

    /// Uploads a cut, and writes its point.
    pub(super) async fn upload(&mut self, (cut, task): (u64, Task)) -> Result<Head, Error> {
        let mut parcels = self.timeline().parcels(0);
        let covered = self.source.upload(cut, &task, &mut parcels).await?;
        let parcels = parcels.finish().await?;
        let pieces = parcels.iter().flat_map(|parcel| &parcel.pieces);
        let uploaded = (covered, pieces.map(|of| u64::from(of.extent.len)).sum());
        self.points += 1;
        let point = PointRef {
            number: self.points,
            time_ms: 0,
        };
        let before = task.head.as_ref();
        let head = Head::after(before, &task.position, task.manifest, uploaded, point);
        let summary = Summary {
            timeline: Uuid::nil(),
            cluster_id: String::new(),
            point,
            writer: Uuid::nil(),
            level: 10,
            checkpoint: point.number,
            first_needed: head.since.unwrap_or(point).number,
            incomplete: u64::from(!head.is_complete()),
            behind: 0,
        };
        let body = Body {
            heads: vec![(LOG, Some(head.clone()))],
            parcels,
            ..Body::default()
        };
        self.timeline().write(&Point { summary, body }).await?;
        self.source.release(cut);
        self.source.stored(&[(LOG, head.end)]);
        Ok(self.head.insert(head).clone())
    }

    pub(super) async fn point(&mut self) -> Head {
        let cut = self.cut().await;
        self.upload(cut).await.unwrap()
    }

    /// Publishes the next manifest, if there is one, and returns the ranges of the published slabs.
    pub(super) async fn consolidate(&mut self) -> Vec<(i64, i64)> {
        let (to, end) = (
            self.timeline().slabs(0),
            self.broker.replica.status().log_end,
        );
        let before = self.manifest.as_ref().map(|(_, manifest)| manifest);
        let written = self.source.consolidate(LOG, end.0, before, &to).await;
        if let Some(written) = written.unwrap() {
            let manifest = Manifest {
                log: LOG,
                slabs: written.slabs,
            };
            self.manifest = Some((to.manifest(&manifest).await.unwrap(), manifest));
        }
        let slabs = self.manifest.iter().flat_map(|(_, of)| &of.slabs);
        slabs.map(|slab| (slab.from, slab.to)).collect()
    }

    /// Another broker, on the layout of the newest point.
    pub(super) async fn restored(&self) -> Broker {
        let directory = tempfile::tempdir().unwrap();
        let catalog = Arc::new(self.timeline().catalog(self.points).await.unwrap());
        let (config, image) = (config(directory.path()), self.metadata.image());
        let heads = (catalog.heads.clone(), partitions::Inherited::new());
        let mut layout = partitions::layout(directory.path(), &config, &image, heads).unwrap();
        let mut chunks = self.timeline().replay(catalog, [LOG].into());
        while let Some((log, chunk, is_from_slab)) = chunks.try_next().await.unwrap() {
            layout.take(log, chunk, is_from_slab).unwrap();
        }
        layout.finish().unwrap();
        Broker::start(&self.metadata, directory, Stores::default()).await
    }
}

fn config(directory: &Path) -> broker_config::Config {
    let text = format!(
        "node.id=1\ncluster.id=test\nlog.dirs={}\n\
         listeners=KAFKA://127.0.0.1:0,PEER://127.0.0.1:0\n\
         controller.quorum.voters=1@127.0.0.1:1\n",
        directory.display()
    );
    broker_config::Config::parse(&text, &[]).unwrap()
}
