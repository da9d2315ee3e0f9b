//! The votes that cordons take from the metadata quorum. Pure.

use model::BrokerId;

use super::holdings::Holdings;
use crate::metadata::growth;
use crate::metadata::image::Image;

/// The voter that has to leave the metadata quorum next. A cordoned broker gives up its vote last, when it is empty.
/// The highest voter follows if that leaves an even number in a cluster too small for the next odd one.
pub fn surplus(image: &Image, voters: &[BrokerId]) -> Option<BrokerId> {
    if image.cordoned.is_empty() || voters.len() == 1 {
        return None;
    }
    let cordoned = || {
        voters
            .iter()
            .copied()
            .filter(|id| image.cordoned.contains(id))
    };
    if cordoned().next().is_some() {
        let empty = cordoned().filter(|id| Holdings::of(image, *id).is_empty());
        return empty.min_by_key(|id| image.is_active(*id));
    }
    let is_too_large = voters.len() > growth::target(image, voters.len() + 1);
    voters.iter().copied().max().filter(|_| is_too_large)
}

/// The [`surplus`] voter, once a majority of the other voters is active.
pub fn removable(image: &Image, voters: &[BrokerId]) -> Option<BrokerId> {
    surplus(image, voters).filter(|leaving| {
        let rest = voters.iter().filter(|id| *id != leaving);
        rest.filter(|id| image.is_active(**id)).count() * 2 > voters.len() - 1
    })
}

/// Refuses a cordon of `brokers` that would leave the quorum smaller than the remaining cluster should have it.
///
/// # Errors
/// The reason and the fix.
pub fn check_cordon(
    image: &Image,
    voters: &[BrokerId],
    brokers: &[BrokerId],
) -> Result<(), String> {
    let mut after = image.clone();
    after.cordoned.extend(brokers.iter().copied());
    let left = voters
        .iter()
        .filter(|id| !after.cordoned.contains(*id))
        .count();
    let needed = voters
        .len()
        .min(growth::target(&after, super::SHARD_MEMBERS_MIN));
    if left >= needed || !voters.iter().any(|id| brokers.contains(id)) {
        return Ok(());
    }
    Err(format!(
        "the metadata quorum would keep {left} of the {needed} voters that it needs; cordon brokers that do not vote, or replace this broker by one with the same id and an empty disk"
    ))
}
