//! Opening a replica's log.

use std::{
    collections::HashMap,
    sync::{Arc, atomic::AtomicBool},
};

use arc_swap::ArcSwap;
use commitlog::Error;
use machine::replica::Membership;
use model::{Epoch, TopicPartition};
use parking_lot::RwLock;
use replica::{Opening, Timing};
use tokio::sync::watch;

use super::{
    Context, Mailbox, compacting::Compacting, hosted::Hosted, news::News, scrubbing::Scrubbing,
};
use crate::{
    PARTITIONS,
    backup::Pins,
    clock,
    handle::{Progress, Role, Shared, Snapshot},
    metrics::Removal,
    nearby::Nearby,
    settings::Settings,
};

impl Hosted {
    /// As [`Opening::open`]. `damaged` says that reading has found damage which opening may not see.
    pub(super) fn open(
        context: &Arc<Context>,
        partition: TopicPartition,
        topic: &Arc<str>,
        membership: &Membership,
        settings: Arc<Settings>,
        mailbox: &Mailbox,
        damaged: bool,
    ) -> Result<Self, Error> {
        let name = format!("{}-{}", partition.topic, partition.partition);
        let directory = context.directory.join(PARTITIONS).join(name);
        let config = commitlog::Config {
            opened_after: context.opened_after,
            ..settings.log(&context.resources)
        };
        let mut local = Opening {
            this: context.this,
            partition,
            directory,
            membership,
            rules: settings.rules(&context.config),
            log: config,
            timing: Timing {
                sync_ms: context.config.sync_ms,
                sync_bytes: context.config.sync_bytes,
                sync_timeout_ms: context.config.sync_timeout_ms,
            },
            watermarks: context.watermarks.clone(),
            damaged,
            wall_ms: clock::wall_ms(),
        }
        .resume(&context.summaries)?;
        // While nobody looked some may have become too old.
        local.expire_producers(context.producers_since_ms(clock::wall_ms()));
        local.delay_delivery(settings.delay(), clock::wall_ms());
        if context.remote.has_store() {
            context
                .metrics
                .removed_before_backup(topic, Removal::FullDisk, 0);
        }
        let shared = Arc::new(Shared {
            partition,
            mailbox: mailbox.clone(),
            reader: local.reader().clone(),
            aborted: local.aborted().clone(),
            open: RwLock::default(),
            settings: ArcSwap::new(settings),
            snapshot: RwLock::new(Snapshot {
                role: Role::Follower,
                leader: None,
                leader_epoch: Epoch::UNKNOWN,
                partition_epoch: -1,
                replicas: Vec::new(),
                isr: Vec::new(),
                in_sync: false,
                min_isr: 1,
                high_watermark: local.machine().high_watermark(),
                readable_end: local.readable_end(),
                last_stable_offset: local.last_stable_offset(),
                undecided: None,
                hidden_upto: local.hidden_upto(),
                held: local.held().0,
                watermark_settled: true,
            }),
            progress: watch::channel(Progress::default()).0,
            nearby: Nearby::default(),
            suspected: AtomicBool::new(false),
            retention_due: 0.into(),
            compaction_due: parking_lot::Mutex::default(),
            feeds: parking_lot::Mutex::default(),
            pins: Pins::default(),
            tier: Default::default(),
            upload_due: 0.into(),
            keeper: context.keeper.clone(),
            remote: context.remote.clone(),
            space: context.space.clone(),
            key_versions: parking_lot::Mutex::default(),
            turn: tokio::sync::Mutex::default(),
            inflaters: context.inflaters.clone(),
            room: context.room.clone(),
            room_max: u32::try_from(context.config.queue_bytes_max).unwrap_or(u32::MAX),
            contact: context.proposals.metadata.contact(),
            metadata: context.proposals.metadata.clone(),
        });
        Ok(Self {
            context: context.clone(),
            partition,
            topic: topic.clone(),
            records: context.metrics.records(topic),
            evicted_producers: 0,
            local,
            shared,
            waiting: HashMap::new(),
            next_token: 0,
            news: News::default(),
            following: None,
            ticket: None,
            compacting: Compacting::default(),
            scrubbing: Scrubbing::default(),
            uncleanable: false,
            shown_open: Default::default(),
            deadline_ms: None,
            cut: 0,
            uploads: Default::default(),
            retention_released: model::Offset(0),
        })
    }
}
