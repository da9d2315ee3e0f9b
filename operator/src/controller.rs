//! The one loop under every kind: watch, reconcile, try again later, count.

use std::collections::HashMap;
use std::convert::Infallible;
use std::future::Future;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::StreamExt;
use kube::ResourceExt;
use kube::runtime::controller::{self, Action, Config, applier};
use kube::runtime::reflector::Store;
use tokio::task::JoinSet;

use crate::directory::Name;
use crate::error::Error;
use crate::metrics::Metrics;
use crate::parsed::Parsed;
use crate::status::Kind;
use crate::watch::Requests;

#[cfg(test)]
mod tests;

/// Objects of one kind that are reconciled at the same time.
const CONCURRENCY: u16 = 16;
/// First and longest wait after a failure.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);
/// Wait after a success, if nothing changes: repairs what no event told of.
const RESYNC: Duration = Duration::from_secs(300);

/// One kind's reconcile.
pub(crate) trait Reconciler: Send + Sync + 'static {
    type Kind: Kind;

    /// Brings the world one look closer to the object. `Ok(None)` = nothing left to do; `Ok(Some)`
    /// = look again after that time.
    fn reconcile(
        &self,
        object: Arc<Parsed<Self::Kind>>,
    ) -> impl Future<Output = Result<Option<Duration>, Error>> + Send;

    /// Drops what is remembered of a resource.
    fn forget(&self, _name: &Name) {}
}

/// Reconciles the requested resources until `shutdown`, and then ends the reconciles under way.
pub(crate) async fn run<R: Reconciler>(
    reconciler: R,
    store: Store<Parsed<R::Kind>>,
    requests: Requests<R::Kind>,
    metrics: Metrics,
    shutdown: impl Future<Output = ()>,
) {
    let context = Arc::new(Context {
        reconciler,
        metrics,
        failures: Mutex::default(),
    });
    applier(
        |object, context| Box::pin(reconcile::<R>(object, context)),
        retry::<R>,
        context.clone(),
        store,
        requests.map(Ok::<_, Infallible>).take_until(shutdown),
        Config::default().concurrency(CONCURRENCY),
    )
    .for_each(|outcome| {
        if let Err(controller::Error::ObjectNotFound(gone)) = outcome {
            let name = (gone.namespace.unwrap_or_default(), gone.name);
            context.reconciler.forget(&name);
            context.failed(name, false);
        }
        std::future::ready(())
    })
    .await;
}

struct Context<R> {
    reconciler: R,
    metrics: Metrics,
    /// Failures in a row, by resource.
    failures: Mutex<HashMap<Name, u32>>,
}

impl<R> Context<R> {
    /// Counts a failure, or forgets them all; returns the number in a row.
    fn failed(&self, name: Name, failed: bool) -> u32 {
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        if !failed {
            failures.remove(&name);
            return 0;
        }
        let count = failures.entry(name).or_default();
        *count = count.saturating_add(1);
        *count
    }
}

async fn reconcile<R: Reconciler>(
    object: Arc<Parsed<R::Kind>>,
    context: Arc<Context<R>>,
) -> Result<Action, Arc<Error>> {
    let kind = <R::Kind as kube::Resource>::kind(&());
    let uid = object.uid().unwrap_or_default();
    let begun = Instant::now();
    let _running = context.metrics.reconciling(&kind);
    // In a task of its own, which ends with this future: a panic costs only this resource.
    let mut task = JoinSet::new();
    let (shared, target) = (context.clone(), object.clone());
    task.spawn(async move { shared.reconciler.reconcile(target).await });
    let outcome = match task.join_next().await {
        Some(joined) => joined.unwrap_or_else(|panic| Err(panic.into())),
        None => Ok(None),
    };
    context.metrics.reconciled(
        &kind,
        outcome.as_ref().err().map(Error::label),
        begun.elapsed(),
    );
    match outcome {
        Ok(again) => {
            context.failed(name(&*object), false);
            Ok(Action::requeue(
                again.unwrap_or_else(|| spread(RESYNC, &uid)),
            ))
        }
        Err(e) => {
            tracing::warn!(
                kind = %kind,
                namespace = object.namespace().unwrap_or_default(),
                name = object.name_any(),
                error = e.chain(),
                "reconcile failed"
            );
            Err(Arc::new(e))
        }
    }
}

fn retry<R: Reconciler>(
    object: Arc<Parsed<R::Kind>>,
    _: &Arc<Error>,
    context: Arc<Context<R>>,
) -> Action {
    let uid = object.uid().unwrap_or_default();
    let failures = context.failed(name(&*object), true);
    Action::requeue(backoff(failures, &uid))
}

fn name(object: &impl ResourceExt) -> Name {
    (object.namespace().unwrap_or_default(), object.name_any())
}

/// Doubles from [`RETRY_MIN`] to [`RETRY_MAX`] with the number of failures in a row, spread by
/// object, so that objects that failed together do not come back together.
fn backoff(failures: u32, uid: &str) -> Duration {
    let doublings = failures.saturating_sub(1).min(16);
    spread((RETRY_MIN * 2_u32.pow(doublings)).min(RETRY_MAX), uid)
}

/// Between 80 % and 120 % of `wait`, always the same for one object.
fn spread(wait: Duration, uid: &str) -> Duration {
    let mut hasher = DefaultHasher::new();
    uid.hash(&mut hasher);
    let percent = u32::try_from(hasher.finish() % 41).unwrap_or_default() + 80;
    wait * percent / 100
}
