//! Required moves: off cordoned brokers, to the replication factor, and into the zone rules.
//!
//! A replica that may stay does stay. A new one goes to the least used zone, and there to the least loaded broker. If that
//! broker is down the unit waits for it, because a restart must not cost a partition one of its zones.

use model::BrokerId;

use super::layout::{Layout, Mean, Status};

/// A unit's replication factor and the state of its replicas.
pub(super) struct Need<'a> {
    pub factor: usize,
    pub in_sync: &'a [BrokerId],
    /// Replicas on unregistered brokers are replaced even if nothing else is wrong.
    pub replaces_unregistered: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    Down(BrokerId),
    TooFewBrokers,
}

pub(super) fn is_needed(layout: &Layout<'_>, unit: usize, need: &Need<'_>) -> bool {
    let unit = &layout.units[unit];
    let nodes = || unit.replicas.iter().map(|node| &layout.nodes[*node]);
    let must_leave = |status| {
        status == Status::Cordoned || status == Status::Unregistered && need.replaces_unregistered
    };
    let rules = unit.rules;
    unit.replicas.len() != need.factor
        || nodes().any(|node| must_leave(node.status) || rules.avoided.contains(node.zone))
        || !rules
            .required
            .iter()
            .all(|zone| nodes().any(|node| node.zone == zone))
        || nodes()
            .next()
            .is_some_and(|node| !rules.may_lead(node.zone))
}

/// Gives the unit the replicas that it needs, or leaves it as it is.
pub(super) fn repair(
    layout: &mut Layout<'_>,
    unit: usize,
    need: &Need<'_>,
    mean: Mean,
) -> Result<(), Obstacle> {
    let chosen = choose(layout, unit, need, mean)?;
    let before = &layout.units[unit].replicas;
    let changes = chosen.len() != before.len() || chosen.iter().any(|n| !before.contains(n));
    // A move is complete only when every replica of its target is in sync.
    if changes
        && let Some(down) = chosen
            .iter()
            .find(|n| layout.nodes[**n].status == Status::Down)
    {
        return Err(Obstacle::Down(layout.nodes[*down].id));
    }
    let ordered = order(layout, unit, &chosen);
    layout.assign(unit, ordered);
    Ok(())
}

fn choose(
    layout: &Layout<'_>,
    unit: usize,
    need: &Need<'_>,
    mean: Mean,
) -> Result<Vec<usize>, Obstacle> {
    let unit = &layout.units[unit];
    let rules = unit.rules;
    let mut chosen: Vec<usize> = Vec::new();
    let take = |chosen: &mut Vec<usize>, fits: &dyn Fn(&str) -> bool| {
        let candidates = layout.nodes.iter().enumerate().filter(|(index, node)| {
            matches!(node.status, Status::Usable | Status::Down)
                && !chosen.contains(index)
                && !rules.avoided.contains(node.zone)
                && fits(node.zone)
        });
        let ranked = candidates.map(|(index, node)| {
            let is_new = !unit.replicas.contains(&index);
            let rank = (
                is_new,
                !is_new && !need.in_sync.contains(&node.id),
                layout.in_zone_of(chosen, index),
                node.status == Status::Down,
                unit.replicas.first() != Some(&index),
            );
            (rank, layout.cost(index, unit.size, mean), index)
        });
        let best = ranked.min_by(|a, b| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)));
        chosen.push(best.ok_or(Obstacle::TooFewBrokers)?.2);
        Ok(())
    };
    for required in &rules.required {
        take(&mut chosen, &|zone| zone == required)?;
    }
    if !chosen
        .iter()
        .any(|node| rules.may_lead(layout.nodes[*node].zone))
    {
        take(&mut chosen, &|zone| rules.may_lead(zone))?;
    }
    while chosen.len() < need.factor {
        take(&mut chosen, &|_| true)?;
    }
    match chosen.len() == need.factor {
        true => Ok(chosen),
        false => Err(Obstacle::TooFewBrokers),
    }
}

/// Replicas that stay keep their order. The leader stays if it may; otherwise the broker with the fewest leaders takes over.
fn order(layout: &Layout<'_>, unit: usize, chosen: &[usize]) -> Vec<usize> {
    let unit = &layout.units[unit];
    let before = |node: &usize| unit.replicas.iter().position(|had| had == node);
    let mut ordered = chosen.to_vec();
    ordered.sort_by_key(|node| before(node).unwrap_or(usize::MAX));
    let may_lead = |at: &usize| unit.rules.may_lead(layout.nodes[ordered[*at]].zone);
    let rank = |at: &usize| {
        let node = &ordered[*at];
        (before(node) != Some(0), layout.nodes[*node].leaders)
    };
    if let Some(leader) = (0..ordered.len()).filter(may_lead).min_by_key(rank) {
        ordered[..=leader].rotate_right(1);
    }
    ordered
}
