//! Signals each new revision of rights, and asks whether a stored flow still has its rights.

use std::sync::Arc;

use futures::future::BoxFuture;
use machine::metadata::image::{Image, Queue};
use machine::metadata::rights::Revision;
use machine::metadata::security::Mandate;
use machine::metadata::topology::feed;
use tokio::sync::watch;

use super::Handle;

/// Decides about mandates, by this broker's settings and metadata.
pub trait Judge: Send + Sync {
    /// As [`Handle::check_mandate`].
    fn check<'a>(&'a self, mandate: &'a Mandate) -> BoxFuture<'a, Result<(), String>>;

    /// As [`Handle::needs_lease`].
    fn needs_lease(&self, mandate: &Mandate) -> bool;
}

/// The checks of one running flow. It asks again only after a change of rights.
#[derive(Default)]
pub struct MandateGuard {
    allowed_at: Option<Revision>,
}

impl MandateGuard {
    /// As [`Handle::check_mandate`].
    pub async fn check(&mut self, metadata: &Handle, mandate: &Arc<Mandate>) -> Result<(), String> {
        let revision = metadata.image().rights.clone();
        if !(self.allowed_at.as_ref()).is_some_and(|allowed| allowed.is_same(&revision)) {
            metadata.check_mandate(mandate).await?;
            self.allowed_at = Some(revision);
        }
        Ok(())
    }
}

impl Handle {
    /// Marked as changed with each later [`Revision`]. Other changes of the metadata do not wake it.
    pub fn watch_rights(&self) -> watch::Receiver<()> {
        self.0.rights.subscribe()
    }

    /// Until this is called, every mandate holds.
    pub fn judge_mandates(&self, judge: Box<dyn Judge>) {
        self.0.judge.get_or_init(|| judge);
    }

    /// # Errors
    /// The right that the mandate's author lacks, as a clause that begins with "its author".
    pub async fn check_mandate(&self, mandate: &Arc<Mandate>) -> Result<(), String> {
        match self.0.judge.get() {
            Some(judge) => judge.check(mandate).await,
            None => Ok(()),
        }
    }

    /// Whether the mandate's flow, as its author's connection, must stop on a broker that would miss a revocation.
    pub fn needs_lease(&self, mandate: &Mandate) -> bool {
        let judge = self.0.judge.get();
        judge.is_some_and(|judge| judge.needs_lease(mandate))
    }

    /// Why the queue may not read its source topic now.
    pub async fn feed_denial(&self, queue: &Queue) -> Option<String> {
        let mandate = Arc::clone(feed::mandate(&self.image(), queue)?);
        self.check_mandate(&mandate).await.err()
    }
}

/// `rights` is signalled under the image's lock. So no change can be answered before each connection sees the signal.
pub(super) fn publish(
    images: &watch::Sender<Arc<Image>>,
    rights: &watch::Sender<()>,
    image: Image,
) {
    // The old image is dropped outside the lock.
    let mut other = Arc::new(image);
    images.send_modify(|published| {
        std::mem::swap(published, &mut other);
        if !published.rights.is_same(&other.rights) {
            rights.send_replace(());
        }
    });
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::FutureExt as _;
    use machine::metadata::command::Command;
    use machine::metadata::feature::Level;
    use machine::metadata::user::User;
    use model::BrokerId;

    use super::*;

    struct Counting(Arc<AtomicUsize>);

    impl Judge for Counting {
        fn check<'a>(&'a self, _: &'a Mandate) -> BoxFuture<'a, Result<(), String>> {
            self.0.fetch_add(1, Ordering::Relaxed);
            std::future::ready(Ok(())).boxed()
        }

        fn needs_lease(&self, _: &Mandate) -> bool {
            false
        }
    }

    #[tokio::test]
    async fn only_a_change_of_rights_wakes_connections_and_asks_the_judge_again() {
        let image = Image {
            level: Level(11),
            ..Image::genesis()
        };
        let (metadata, asked) = (
            Handle::in_memory(BrokerId(0), image),
            Arc::new(AtomicUsize::new(0)),
        );
        metadata.judge_mandates(Box::new(Counting(Arc::clone(&asked))));
        let (rights, mandate) = (metadata.watch_rights(), Arc::new(Mandate::of_broker("b")));
        let mut guard = MandateGuard::default();
        guard.check(&metadata, &mandate).await.unwrap();
        let unrelated = Command::AllocateProducerIds {
            broker: BrokerId(0),
        };
        for (command, expected) in [
            (unrelated, (false, 1)),
            (Command::PutUser(User::named("u")), (true, 2)),
        ] {
            metadata.submit(command).await.unwrap();
            let is_woken = rights.has_changed().unwrap();
            guard.check(&metadata, &mandate).await.unwrap();
            assert_eq!((is_woken, asked.load(Ordering::Relaxed)), expected);
        }
    }
}
