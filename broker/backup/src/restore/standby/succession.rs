//! Tells whether another cluster has taken over from this one, also if either has recovered from its own store since.

use archive::Store;
use machine::metadata::image::Image;

use super::super::trouble::Trouble;
use super::lookout;

/// A cluster's earlier recoveries are followed back this far.
const LIVES_MAX: usize = 100;

/// A cluster between two losses of its disks. Each such life may have another id.
pub(super) struct Life {
    pub(super) cluster_id: String,
    pub(super) image: Image,
}

/// `present` and the lives that it has recovered from `store`, back to the cluster's last take-over.
pub(super) async fn lives(store: Option<&Store>, present: Life) -> Result<Vec<Life>, Trouble> {
    let mut lives = vec![present];
    while let Some((store, later)) = store.zip(lives.last()).filter(|_| lives.len() < LIVES_MAX) {
        match earlier_life(store, &later.image).await {
            Ok(Some(earlier)) => lives.push(earlier),
            Ok(None) | Err(Trouble::Damage(_)) => break,
            Err(trouble) => return Err(trouble),
        }
    }
    Ok(lives)
}

async fn earlier_life(store: &Store, later: &Image) -> Result<Option<Life>, Trouble> {
    let attempt = later.restore.cluster.as_ref();
    let Some(attempt) = attempt.filter(|_| later.restore.taken_over.is_none()) else {
        return Ok(None);
    };
    let began_ms = later.origin.map(|origin| origin.at_ms);
    let began_ms = began_ms.max(Some(attempt.source.point.time_ms));
    let overview = store.timeline(attempt.source.timeline).overview().await?;
    // A drill runs beside the cluster that it was restored from.
    let Some(ended) = overview.filter(|earlier| Some(earlier.summary.point.time_ms) <= began_ms)
    else {
        return Ok(None);
    };
    let cluster_id = attempt.source.cluster_id.clone();
    let image = lookout::newest_image(store, &ended).await?;
    Ok(image.map(|image| Life { cluster_id, image }))
}

/// Whether one life of `other` was started from one of `own`.
pub(super) fn succeeds(other: &[Life], own: &[Life], is_named: bool) -> bool {
    let has_child = |own: &Life| {
        let own = (&own.image, own.cluster_id.as_str());
        other
            .iter()
            .any(|life| descends(&life.image, own, is_named))
    };
    own.iter().any(has_child)
}

/// Whether the cluster of `other` was started from this one, in its present life as a primary.
pub(super) fn descends(other: &Image, (own, cluster_id): (&Image, &str), is_named: bool) -> bool {
    let began_ms = |of: &Image| {
        of.restore
            .cluster
            .as_ref()
            .map(|of| of.source.point.time_ms)
    };
    let parent = other.restore.cluster.as_ref();
    parent.is_some_and(|attempt| attempt.source.cluster_id == cluster_id)
        && began_ms(other) > began_ms(own)
        && (is_named || other.restore.taken_over.is_some())
}
