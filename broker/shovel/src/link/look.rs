//! One look at the source: its identity, its definitions, its queues and the ends of its streams.

use std::sync::Arc;

use api::admin::LinkFinding;
use broker_link::Reason;
use broker_runtime::clock::wall_ms;
use futures::future::join_all;
use machine::metadata::link::Request;

use super::finding::{Found, Vhosts, blocker, subject, warning};
use super::follow::Watch;
use super::merge::Merge;
use super::objects::{self, GUEST, Objects};
use super::observed::Sighting;
use super::source::Source;
use super::survey::{self, Listed, QUEUES_MAX, Route};
use super::{Linked, Links, selects, stream};
use crate::client::{Error, QueueDeclaration};
use crate::placement;

const STREAMS_AT_ONCE: usize = 64;

impl Links {
    pub(super) async fn source(
        &self,
        of: &Linked,
        watch: &Watch,
    ) -> Result<Arc<Source>, LinkFinding> {
        let known = watch.source.lock().clone();
        if let Some((_, source)) = known.filter(|(known, _)| *known == of.link.definition) {
            return Ok(source);
        }
        let source = self.open_source(of).await?;
        *watch.source.lock() = Some((of.link.definition.clone(), Arc::clone(&source)));
        Ok(source)
    }

    /// Brings `watch.observed` up to date. With `is_thorough` refused definitions are offered again at once.
    pub(super) async fn look(
        &self,
        id: u64,
        watch: &Watch,
        is_thorough: bool,
    ) -> Result<(), LinkFinding> {
        let mut merge = watch.merge.lock().await;
        let of = self.by_id(id).ok_or_else(deleted)?;
        let looked = self.look_at(&of, watch, &mut merge, is_thorough).await;
        let mut observed = watch.observed.lock();
        if let Err(failure) = &looked {
            if observed.failure.as_ref() != Some(failure) {
                tracing::warn!(
                    link = &*of.name,
                    why = failure.message,
                    "the link cannot follow its source"
                );
            }
            if failure.reason == Reason::OtherCluster.name() {
                observed
                    .queues
                    .values_mut()
                    .for_each(|of| of.route = Route::Blocked);
            }
        }
        observed.failure = looked.clone().err();
        looked
    }

    async fn look_at(
        &self,
        of: &Linked,
        watch: &Watch,
        merge: &mut Merge,
        is_thorough: bool,
    ) -> Result<(), LinkFinding> {
        let (at_ms, source) = (wall_ms(), self.source(of, watch).await?);
        let identity = source.identity().await?;
        match &of.link.source_id {
            Some(pinned) => identity.check(pinned)?,
            None => {
                let (link, source_id) = (of.link.id, Arc::clone(&identity.id));
                self.submit(Request::PinSource { link, source_id }).await?;
            }
        }
        // A resync may pin another cluster. The definitions of the first cluster must not pass for the new one's.
        if watch.observed.lock().take_source(identity.id) {
            *merge = Merge::default();
        }
        // A queue that is listed first is in the definitions too, unless it is deleted.
        let listed = listed(&source, |vhost| selects(&of.spec, vhost)).await?;
        let document = source.definitions().await?;
        let product = product(&document);
        let all = objects::of(document);
        let mut vhosts = objects::vhosts(&all);
        let unmatched = super::finding::unmatched(&of.spec.vhosts, &vhosts);
        vhosts.retain(|vhost| selects(&of.spec, vhost));
        // A fail-over may have come meanwhile.
        let of = &self
            .by_id(of.link.id)
            .filter(|now| now.link.definition == of.link.definition);
        let of = of.as_ref().ok_or_else(|| {
            blocker(
                Reason::Changed,
                "link",
                "the link has changed meanwhile; try again",
            )
        })?;
        let followed = vhosts
            .iter()
            .filter(|vhost| of.follows(vhost))
            .cloned()
            .collect();
        let may_import =
            !of.link.is_paused && !placement::runners(&self.parts.metadata.image()).is_empty();
        let retry_ms = may_import.then_some(if is_thorough { i64::MAX } else { at_ms });
        let mut found = self.merge(all, &followed, merge, retry_ms).await?;
        found.extend(unmatched.into_iter().map(|finding| (None, finding)));
        let sightings = self.sight(of, &source, listed, &mut found).await;
        {
            let mut observed = watch.observed.lock();
            observed.take_queues(sightings, of.link.copied_up_to_ms);
            (observed.vhosts, observed.found, observed.product) = (Some(vhosts), found, product);
        }
        self.exchange(of.link.id, watch, false).await;
        watch.observed.lock().end_look(at_ms);
        Ok(())
    }

    /// Compares the definitions of `vhosts`. It imports only with a `retry_ms`, the time for [`Merge::plan`].
    pub(super) async fn merge(
        &self,
        all: Objects,
        vhosts: &Vhosts,
        merge: &mut Merge,
        retry_ms: Option<i64>,
    ) -> Result<Vec<Found>, LinkFinding> {
        let definitions = &self.parts.definitions;
        let mut local = objects::of(definitions.export().await);
        let lacks_guest = !objects::has_user(&local, GUEST) && objects::has_user(&all, GUEST);
        let source = objects::select(all, vhosts);
        // The second round has the permissions of the users that the first one has imported.
        for now_ms in [retry_ms.unwrap_or(i64::MIN), i64::MIN] {
            let keys = merge.plan(&source, &local, now_ms);
            if retry_ms.is_none() || keys.is_empty() {
                break;
            }
            let skipped = definitions.import(objects::document(&source, &keys)).await;
            let skipped =
                skipped.map_err(|why| blocker(Reason::NotImported, "definitions", why))?;
            local = objects::of(definitions.export().await);
            merge.note(keys, (&source, &local), &skipped, wall_ms());
        }
        let mut found = merge.findings(&source, &local);
        found.extend(survey::cautions(&source));
        if lacks_guest {
            let message = "a link never imports this user; create it here if applications need it";
            found.push((None, warning(Reason::LeftOut, "user 'guest'", message)));
        }
        Ok(found)
    }

    /// Chooses each queue's route, and finds the ends of the streams that move.
    async fn sight(
        &self,
        of: &Linked,
        source: &Source,
        listed: Vec<Listed>,
        found: &mut Vec<Found>,
    ) -> Vec<Sighting> {
        let image = self.parts.metadata.image();
        let mut sightings = Vec::new();
        for listed in listed {
            let (route, finding) = match of.follows(&listed.vhost) {
                true => listed.route(&image),
                false => (Route::Stays, None),
            };
            found.extend(finding.map(|finding| (Some(Arc::clone(&listed.vhost)), finding)));
            sightings.push(Sighting {
                listed,
                route,
                end: None,
            });
        }
        let mut streams: Vec<_> = sightings
            .iter_mut()
            .filter(|of| of.route == Route::Stream)
            .collect();
        for streams in streams.chunks_mut(STREAMS_AT_ONCE) {
            let asked: Vec<_> = streams
                .iter_mut()
                .map(|stream| find_end(source, stream))
                .collect();
            found.extend(join_all(asked).await.into_iter().flatten());
        }
        sightings
    }
}

pub(super) fn deleted() -> LinkFinding {
    blocker(Reason::Deleted, "link", "the link is deleted")
}

pub(super) fn product(document: &serde_json::Value) -> Option<String> {
    let version = ["product_version", "rabbit_version"].map(|field| objects::text(document, field));
    let version = version.into_iter().find(|version| !version.is_empty())?;
    let name = Some(objects::text(document, "product_name")).filter(|name| !name.is_empty());
    Some(super::finding::printable(&format!(
        "{} {version}",
        name.unwrap_or("RabbitMQ")
    )))
}

pub(super) async fn listed(
    source: &Source,
    selects: impl Fn(&str) -> bool,
) -> Result<Vec<Listed>, LinkFinding> {
    let mut listed = source.queues().await?;
    listed.retain(|queue| selects(&queue.vhost));
    if listed.len() > QUEUES_MAX {
        let message = format!(
            "a link moves at most {QUEUES_MAX} queues; divide the virtual hosts among several links"
        );
        return Err(blocker(Reason::TooManyQueues, "source", message));
    }
    Ok(listed)
}

/// The management API's totals have no streams, so their messages are counted here too.
async fn find_end(source: &Source, stream: &mut Sighting) -> Option<Found> {
    let (vhost, name) = stream.listed.key();
    let asking = async {
        let connection = source.connection(&vhost).await?;
        let queue = QueueDeclaration {
            name: name.to_string(),
            arguments: None,
        };
        let messages = connection.ensure_queue(&queue).await?.message_count;
        let patience = match messages {
            0 => stream::EMPTY_AFTER,
            _ => stream::OVERDUE_AFTER,
        };
        let end = stream::end(&connection, &name, patience).await?;
        Ok::<_, Error>((messages, end))
    };
    match Box::pin(asking).await {
        Ok((messages, end)) => {
            (stream.listed.messages, stream.end) = (Some(messages.into()), end);
            None
        }
        Err(error) => {
            let finding = blocker(
                Reason::EndUnknown,
                &subject(&stream.listed.key()),
                error.to_string(),
            );
            Some((Some(vhost), finding))
        }
    }
}
