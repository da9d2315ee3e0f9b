//! Checks the objects of named backups after damage was found, and records the result in the metadata.

use std::collections::BTreeSet;
use std::sync::Arc;

use archive::{Inventory, Needed, Timeline};
use machine::metadata::archive::{HEALING_LEVEL, Request};
use machine::metadata::image::Image;
use model::archive::NamedPoint;

use super::Controller;

pub(super) struct NamedChecks<'a> {
    controller: &'a Controller,
    timeline: Timeline,
    /// The findings against which every named backup has been checked.
    checked: BTreeSet<String>,
    /// The damaged backup that was last checked again.
    rechecked: Option<Arc<str>>,
}

impl<'a> NamedChecks<'a> {
    pub(super) fn new(controller: &'a Controller, timeline: Timeline) -> Self {
        Self {
            controller,
            timeline,
            checked: BTreeSet::new(),
            rechecked: None,
        }
    }

    /// Each of the `findings` has the path of an object. Findings that the last call had cause no request.
    pub(super) async fn check_all(&mut self, findings: BTreeSet<String>) {
        let image = self.controller.backups.metadata.image();
        if image.level >= HEALING_LEVEL && !findings.is_subset(&self.checked) {
            let is_suspect = |path: &str| findings.iter().any(|finding| finding.contains(path));
            for named in named_points(&image) {
                let is_known = image.archive.damaged.contains_key(named.name.as_str());
                if !is_known && !self.check(named, None, &is_suspect).await {
                    return;
                }
            }
        }
        self.checked = findings;
    }

    /// Checks the next damaged backup again, because its object may have been put back.
    pub(super) async fn recheck_one(&mut self) {
        let image = self.controller.backups.metadata.image();
        let damaged = image.archive.damaged.iter();
        let next = damaged.min_by_key(|(name, _)| Some(*name) <= self.rechecked.as_ref());
        let Some((name, object)) = next else {
            return;
        };
        self.rechecked = Some(Arc::clone(name));
        if let Some(named) = named_points(&image).find(|named| named.name == **name) {
            let is_suspect = |path: &str| path == object;
            self.check(named, Some(object), &is_suspect).await;
        }
    }

    /// `known` is the damaged object that the metadata name. False if a request has failed.
    async fn check(
        &self,
        named: &NamedPoint,
        known: Option<&str>,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> bool {
        let object = match self.first_damage(named.point.number, is_suspect).await {
            Ok(()) => None,
            Err(error) if error.is_damage() => error.object().map(str::to_owned),
            Err(_) => return false,
        };
        if object.as_deref() == known {
            return true;
        }
        let (name, asked) = (named.name.clone(), named.asked);
        let mark = Request::MarkDamage {
            name,
            asked,
            object,
        };
        self.controller.submit(mark).await.is_ok()
    }

    async fn first_damage(
        &self,
        number: u64,
        is_suspect: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<(), archive::Error> {
        let catalog = self.timeline.catalog(number).await?;
        let mut inventory = Inventory::new(self.timeline.clone(), self.controller.parent.clone());
        let needed = Needed::by_point(Some(&catalog));
        let losses = inventory.check(&needed, is_suspect).await?;
        losses
            .into_iter()
            .next()
            .map_or(Ok(()), |loss| Err(loss.error))
    }
}

fn named_points(image: &Image) -> impl Iterator<Item = &NamedPoint> {
    let timeline = image.archive.timeline.iter();
    timeline.flat_map(|timeline| &timeline.window.named)
}
