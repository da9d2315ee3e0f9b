//! Runs one task for each link while this broker is the controller.

use std::collections::BTreeMap;
use std::sync::Arc;

use broker_metadata::TermEnd;
use machine::metadata::link::Links;
use tokio_util::task::AbortOnDropHandle;

use super::Controller;
use crate::{Sessions, Source};

type Tasks<S> = BTreeMap<Arc<str>, (<S as Source>::Session, AbortOnDropHandle<()>)>;

/// Whether two images share their links and mirrors. It is cheap, and false for equal copies.
pub fn are_same_links(a: &Links, b: &Links) -> bool {
    a.by_name.ptr_eq(&b.by_name) && a.mirrors.ptr_eq(&b.mirrors)
}

impl<S: Source> Controller<S> {
    pub(super) async fn supervise(&self) {
        let mut tasks = Tasks::<S>::new();
        while self.metadata.while_controller(self.lead(&mut tasks)).await == TermEnd::Deposed {
            self.replace_tasks(&mut tasks, BTreeMap::new());
        }
    }

    async fn lead(&self, tasks: &mut Tasks<S>) {
        let (mut images, mut known) = (self.metadata.watch(), Links::default());
        loop {
            let image = images.borrow_and_update().clone();
            if !are_same_links(&known, &image.links) {
                known = image.links.clone();
                self.replace_tasks(tasks, S::sessions(&image));
            }
            if images.changed().await.is_err() {
                return;
            }
        }
    }

    fn replace_tasks(&self, tasks: &mut Tasks<S>, wanted: Sessions<S>) {
        tasks.retain(|name, (session, _)| {
            if !wanted.contains_key(name) {
                self.metrics.remove(name);
            }
            wanted.get(name) == Some(&*session)
        });
        self.source.retain(&wanted);
        for (name, session) in wanted {
            tasks.entry(name.clone()).or_insert_with(|| {
                let task = tokio::spawn(Arc::clone(&self.source).follow(name, session.clone()));
                (session, AbortOnDropHandle::new(task))
            });
        }
    }
}
