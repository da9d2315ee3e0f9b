//! The broker's access to tiered records: its stores, and the memory that all readers share.

use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use archive::{Error, Footer, Manifest, Slab};
use broker_runtime::telemetry::Telemetry;
use model::archive::{ManifestRef, ObjectName};
use parking_lot::Mutex;
use tokio::runtime;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::Stores;
use super::cache::Cache;
use super::damage::Damages;
use super::demands::Demands;
use super::footer::Extra;
use super::memo::Memo;
use super::metrics::Metrics;
use super::piece::Contents;
use super::rate_limiter::RateLimiter;
use super::salvage::Cursor;

/// Requests to the store at a time.
const REQUESTS_MAX: usize = 64;
/// The store's client would retry for minutes. Readers learn of the trouble after this time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Manifests get one part in so many of the memory, and footers another.
const PARTS_OF_MEMORY: usize = 16;
/// Loads of footers at a time for which no reader waits.
const PREPARATIONS_MAX: usize = 1024;
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

/// One for the broker. It has no task and makes no request until tiered records are read.
pub struct Remote {
    stores: Stores,
    pub(super) surroundings: Surroundings,
    pub(super) manifests: Memo<Manifest>,
    pub(super) footers: Memo<Contents>,
    pub(super) cache: Mutex<Cache>,
    pub(super) demands: Mutex<Demands>,
    pub(super) damages: Mutex<Damages>,
    /// The end of the last refill from a slab without a footer.
    pub(super) last_salvage: Mutex<Option<Cursor>>,
    /// Held by the first of the loads that wait for room in the cache.
    pub(super) turn: tokio::sync::Mutex<()>,
    pub(super) room_freed: Notify,
    pub(super) limiter: RateLimiter,
    pub(super) preparations: Arc<Semaphore>,
    pub(super) metrics: Metrics,
    requests: Semaphore,
    is_swept: Mutex<bool>,
    runtime: Option<runtime::Handle>,
}

/// The facts that change while the broker runs.
pub(crate) struct Surroundings {
    /// The timeline that the cluster writes.
    pub(crate) timeline: Box<dyn Fn() -> Option<Uuid> + Send + Sync>,
    /// Bytes a second. `None` is no limit.
    pub(crate) fetch_rate: Box<dyn Fn() -> Option<u64> + Send + Sync>,
}

impl Remote {
    /// Loads run on the runtime in which this is called.
    pub(crate) fn new(stores: Stores, bytes_max: usize, surroundings: Surroundings) -> Arc<Self> {
        let part = bytes_max / PARTS_OF_MEMORY;
        Arc::new(Self {
            stores,
            surroundings,
            manifests: Memo::new(part),
            footers: Memo::new(part),
            cache: Mutex::new(Cache::new(bytes_max - 2 * part)),
            demands: Mutex::default(),
            damages: Mutex::default(),
            last_salvage: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
            room_freed: Notify::new(),
            limiter: RateLimiter::default(),
            preparations: Arc::new(Semaphore::new(PREPARATIONS_MAX)),
            metrics: Metrics::default(),
            requests: Semaphore::new(REQUESTS_MAX),
            is_swept: Mutex::new(false),
            runtime: runtime::Handle::try_current().ok(),
        })
    }

    pub(crate) fn without_store() -> Arc<Self> {
        let surroundings = Surroundings {
            timeline: Box::new(|| None),
            fetch_rate: Box::new(|| None),
        };
        Self::new(Stores::default(), 0, surroundings)
    }

    pub(crate) fn register(self: &Arc<Self>, telemetry: &Telemetry) {
        if self.has_store() || self.stores.parent.is_some() {
            self.metrics.register(telemetry, Arc::downgrade(self));
        }
    }

    /// Whether the cluster has a store of its own, to which it can write.
    pub fn has_store(&self) -> bool {
        self.stores.own.is_some()
    }

    pub fn stores(&self) -> &Stores {
        &self.stores
    }

    /// The manifest, from memory if it was used lately.
    ///
    /// # Errors
    /// No store gives the object.
    pub async fn manifest(self: &Arc<Self>, of: &ManifestRef) -> Result<Arc<Manifest>, Error> {
        let (remote, of) = (self.clone(), *of);
        let load = async move {
            let stores = remote.stores_of(&of.object);
            let manifest = remote.request(&of.object, stores.manifest(&of)).await?;
            let bytes = size_of_val(manifest.slabs.as_slice());
            Ok((manifest, bytes))
        };
        self.manifests.get(of.object, load).await
    }

    /// The epochs, aborts and producers of a slab. Each call makes a request.
    ///
    /// # Errors
    /// No store gives the object, or its footer has an unknown format.
    pub async fn extra(self: &Arc<Self>, slab: &Slab) -> Result<Extra, Error> {
        decode(slab, &self.footer(slab).await?)
    }

    pub(super) async fn contents(self: &Arc<Self>, slab: &Slab) -> Result<Arc<Contents>, Error> {
        let (remote, slab) = (self.clone(), *slab);
        let load = async move {
            let footer = remote.footer(&slab).await?;
            let extra = decode(&slab, &footer)?;
            let contents = Contents::new(footer.blocks, extra);
            let bytes = contents.size_bytes();
            Ok((contents, bytes))
        };
        self.footers.get(slab.object, load).await
    }

    pub(super) fn cached_bytes(&self) -> usize {
        let blocks = self.cache.lock().used_bytes();
        blocks + self.manifests.used_bytes() + self.footers.used_bytes()
    }

    pub(super) fn stores_of(&self, object: &ObjectName) -> Stores {
        let is_inherited = (self.surroundings.timeline)() != Some(object.timeline);
        self.stores.ordered(is_inherited)
    }

    pub(super) async fn request<T>(
        self: &Arc<Self>,
        object: &ObjectName,
        read: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        self.keep_swept();
        let _permit = self.requests.acquire().await;
        timeout(REQUEST_TIMEOUT, read).await.unwrap_or_else(|_| {
            let seconds = REQUEST_TIMEOUT.as_secs();
            Err(Error::new(format!(
                "the object store has not sent {object} within {seconds} seconds: check that the broker can reach the store"
            )))
        })
    }

    /// Any thread may call this.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(runtime) = &self.runtime {
            runtime.spawn(task);
        }
    }

    /// Call it after something was put into memory.
    pub(super) fn keep_swept(self: &Arc<Self>) {
        if !std::mem::replace(&mut *self.is_swept.lock(), true) {
            self.spawn(sweep(Arc::downgrade(self)));
        }
    }

    /// Frees what is idle. Returns whether anything is left.
    pub(super) fn sweep(&self, now: Instant) -> bool {
        let mut is_swept = self.is_swept.lock();
        self.cache.lock().sweep(now);
        self.demands.lock().sweep(now);
        self.manifests.sweep(now);
        self.footers.sweep(now);
        let is_empty = self.cached_bytes() == 0
            && self.manifests.is_empty()
            && self.footers.is_empty()
            && self.demands.lock().is_empty();
        *is_swept = !is_empty;
        *is_swept
    }

    async fn footer(self: &Arc<Self>, slab: &Slab) -> Result<Footer, Error> {
        let stores = self.stores_of(&slab.object);
        self.request(&slab.object, stores.footer(slab)).await
    }
}

impl fmt::Debug for Remote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Remote").field(&self.stores).finish()
    }
}

fn decode(slab: &Slab, footer: &Footer) -> Result<Extra, Error> {
    Extra::decode(footer.extra.clone())
        .ok_or_else(|| Error::damaged(&slab.object, "its footer has an unknown format"))
}

async fn sweep(remote: Weak<Remote>) {
    loop {
        sleep(SWEEP_INTERVAL).await;
        if !remote.upgrade().is_some_and(|of| of.sweep(Instant::now())) {
            return;
        }
    }
}
