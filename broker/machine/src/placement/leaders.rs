//! Spreading preferred leaders over the brokers. It reorders replicas and copies nothing.

use super::layout::{Layout, shuffled};

/// Ends when no unit can hand its leadership to a broker that leads at least two units fewer.
pub(super) fn balance(layout: &mut Layout<'_>) {
    let mut units: Vec<usize> = (0..layout.units.len()).collect();
    units.retain(|unit| !layout.units[*unit].pinned);
    units.sort_by_key(|unit| shuffled(*unit, 0));
    // The widest gaps close first, so that a leadership rarely changes hands without need.
    let mut gap = layout
        .nodes
        .iter()
        .map(|node| node.leaders)
        .max()
        .unwrap_or(0)
        .max(2);
    loop {
        let mut has_changed = false;
        for unit in &units {
            has_changed |= hand_over(layout, *unit, gap);
        }
        match (has_changed, gap) {
            (true, _) => {}
            (false, 2) => return,
            (false, _) => gap = (gap * 3 / 4).max(2),
        }
    }
}

/// Also replaces a leader that a move has put outside the leader zones.
fn hand_over(layout: &mut Layout<'_>, unit: usize, gap: i64) -> bool {
    let it = &layout.units[unit];
    let node = |at: usize| &layout.nodes[it.replicas[at]];
    let eligible = (1..it.replicas.len()).filter(|at| it.rules.may_lead(node(*at).zone));
    let Some(best) = eligible.min_by_key(|at| node(*at).leaders) else {
        return false;
    };
    if it.rules.may_lead(node(0).zone) && node(0).leaders - node(best).leaders < gap {
        return false;
    }
    let mut replicas = it.replicas.clone();
    replicas[..=best].rotate_right(1);
    layout.assign(unit, replicas);
    true
}
