//! Runs one task for each link while this broker is the controller.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use machine::metadata::image::Image;
use machine::metadata::link::{Links, Phase};
use tokio_util::task::AbortOnDropHandle;

use super::{Control, Session, schemas};

const END_IMPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The session is `None` for a deleted link whose mirrors are not promoted.
type Tasks = BTreeMap<Arc<str>, (Option<Session>, AbortOnDropHandle<()>)>;

fn sessions(image: &Image) -> BTreeMap<Arc<str>, Option<Session>> {
    let mirrors = image.links.mirrors.values();
    let unpromoted = mirrors.filter(|of| !matches!(of.phase, Phase::Promoted { .. }));
    let names: BTreeSet<&Arc<str>> = unpromoted.map(|mirror| &mirror.link).collect();
    let defined = (image.links.by_name.iter())
        .filter_map(|(name, link)| Some((name.clone(), Some(Session::of(name, link)?))));
    names
        .into_iter()
        .map(|name| (name.clone(), None))
        .chain(defined)
        .collect()
}

fn is_same(a: &Links, b: &Links) -> bool {
    a.by_name.ptr_eq(&b.by_name) && a.mirrors.ptr_eq(&b.mirrors)
}

impl Control {
    pub(crate) async fn supervise(self: Arc<Self>) {
        let this = Some(self.metadata.this_broker());
        let mut controllers = self.metadata.controllers();
        while controllers.wait_for(|of| *of == this).await.is_ok() {
            let mut tasks = Tasks::new();
            let deposed = async { controllers.wait_for(|of| *of != this).await.is_ok() };
            let goes_on = tokio::select! {
                () = self.lead(&mut tasks) => false,
                goes_on = deposed => goes_on,
            };
            for name in std::mem::take(&mut tasks).keys() {
                self.metrics.remove(name);
            }
            self.watches.lock().clear();
            if !goes_on {
                return;
            }
        }
    }

    async fn lead(self: &Arc<Self>, tasks: &mut Tasks) {
        let mut images = self.metadata.watch();
        let (mut known, mut is_wanted) = (Links::default(), false);
        loop {
            let image = images.borrow_and_update().clone();
            if !is_same(&known, &image.links) {
                known = image.links.clone();
                self.replace_tasks(tasks, &image);
                is_wanted = schemas::is_wanted(&image);
            }
            if !is_wanted && image.links.import.is_some() {
                self.end_import().await;
                if self.metadata.image().links.import.is_some() {
                    tokio::time::sleep(END_IMPORT_INTERVAL).await;
                    continue;
                }
            }
            if images.changed().await.is_err() {
                return;
            }
        }
    }

    fn replace_tasks(self: &Arc<Self>, tasks: &mut Tasks, image: &Image) {
        let wanted = sessions(image);
        tasks.retain(|name, (session, _)| {
            if !wanted.contains_key(name) {
                self.metrics.remove(name);
            }
            wanted.get(name) == Some(&*session)
        });
        self.watches
            .lock()
            .retain(|name, _| wanted.contains_key(name));
        for (name, session) in wanted {
            tasks.entry(name.clone()).or_insert_with(|| {
                let task = tokio::spawn(self.clone().follow(name, session.clone()));
                (session, AbortOnDropHandle::new(task))
            });
        }
    }
}
