//! Keeps the manifests or the footers that were used last. Callers that ask for the same object share one request.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use archive::Error;
use model::archive::ObjectName;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

/// Longer than the interval at which lag is measured, which needs these objects.
const IDLE: Duration = Duration::from_secs(120);
/// Added to the size of each value.
const ENTRY_BYTES: usize = 512;

type Arrival<T> = Option<Result<Arc<T>, Error>>;

#[derive(Debug)]
pub(super) struct Memo<T>(Arc<Mutex<State<T>>>);

#[derive(Debug)]
struct State<T> {
    bytes_max: usize,
    used_bytes: usize,
    entries: HashMap<ObjectName, Entry<T>>,
}

#[derive(Debug)]
struct Entry<T> {
    arrival: watch::Receiver<Arrival<T>>,
    /// 0 while it is loaded.
    bytes: usize,
    touched: Instant,
}

impl<T: Send + Sync + 'static> Memo<T> {
    /// The newest value is kept also if it is larger than `bytes_max`.
    pub(super) fn new(bytes_max: usize) -> Self {
        Self(Arc::new(Mutex::new(State {
            bytes_max,
            used_bytes: 0,
            entries: HashMap::new(),
        })))
    }

    pub(super) fn used_bytes(&self) -> usize {
        self.0.lock().used_bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().entries.is_empty()
    }

    /// The value, if it is in memory.
    pub(super) fn peek(&self, name: &ObjectName) -> Option<Arc<T>> {
        let mut state = self.0.lock();
        let entry = state.entries.get_mut(name)?;
        entry.touched = Instant::now();
        let arrival = entry.arrival.borrow().clone();
        arrival?.ok()
    }

    /// `load` gives the value and its size. It goes on when the caller gives up. A failure is not kept.
    pub(super) async fn get(
        &self,
        name: ObjectName,
        load: impl Future<Output = Result<(T, usize), Error>> + Send + 'static,
    ) -> Result<Arc<T>, Error> {
        let mut arrival = self.follow(name, load);
        let arrived = arrival.wait_for(Option::is_some).await.ok();
        let arrived = arrived.and_then(|arrived| arrived.clone());
        arrived.unwrap_or_else(|| Err(Error::new("the broker stops")))
    }

    pub(super) fn sweep(&self, now: Instant) {
        let mut state = self.0.lock();
        state.keep(|entry| now < entry.touched + IDLE);
        state.entries.shrink_to_fit();
    }

    fn follow(
        &self,
        name: ObjectName,
        load: impl Future<Output = Result<(T, usize), Error>> + Send + 'static,
    ) -> watch::Receiver<Arrival<T>> {
        let (mut state, touched) = (self.0.lock(), Instant::now());
        if let Some(entry) = state.entries.get_mut(&name) {
            entry.touched = touched;
            return entry.arrival.clone();
        }
        let (sender, arrival) = watch::channel(None);
        let entry = Entry {
            arrival: arrival.clone(),
            bytes: 0,
            touched,
        };
        state.entries.insert(name, entry);
        drop(state);
        let state = self.0.clone();
        tokio::spawn(async move {
            let loaded = load.await;
            let bytes = loaded.as_ref().ok().map(|(_, bytes)| bytes + ENTRY_BYTES);
            state.lock().arrived(name, bytes);
            sender.send_replace(Some(loaded.map(|(value, _)| Arc::new(value))));
        });
        arrival
    }
}

impl<T> State<T> {
    /// `bytes` is `None` if the load has failed.
    fn arrived(&mut self, name: ObjectName, bytes: Option<usize>) {
        let Some(bytes) = bytes else {
            self.entries.remove(&name);
            return;
        };
        // Each round drops the older half, so a full memo is not sorted for every arrival.
        while self.used_bytes > 0 && self.used_bytes + bytes > self.bytes_max {
            let loaded = self.entries.values().filter(|entry| entry.bytes > 0);
            let mut times: Vec<Instant> = loaded.map(|entry| entry.touched).collect();
            times.sort_unstable();
            let median = times.get(times.len().saturating_sub(1) / 2).copied();
            self.keep(|entry| Some(entry.touched) > median);
        }
        if let Some(entry) = self.entries.get_mut(&name) {
            (entry.bytes, entry.touched) = (bytes, Instant::now());
            self.used_bytes += bytes;
        }
    }

    /// An entry that is being loaded always stays.
    fn keep(&mut self, is_kept: impl Fn(&Entry<T>) -> bool) {
        self.entries
            .retain(|_, entry| entry.bytes == 0 || is_kept(entry));
        self.used_bytes = self.entries.values().map(|entry| entry.bytes).sum();
    }
}
