//! Optional moves: replicas are spread over zones first, and then evenly over brokers by size and by count.
//!
//! The imbalance is the sum over all brokers of (count / mean count)² + (size / mean size)². Every move lowers it, so the
//! search ends. It ends only when no pair of brokers has such a move left, so a balanced cluster gets an empty plan.
//! The pairs that differ most go first. A broker therefore rarely both gives and takes, which keeps the moves few.

use std::collections::BTreeSet;

use super::layout::{Layout, Mean, shuffled};

/// Two brokers whose sizes differ by less than this part of the mean are even.
const SIZE_TOLERANCE: f64 = 0.1;
/// A pass serves the pairs whose gap is at least this part of the widest.
const PASS: f64 = 0.95;
/// While the gaps in size and count are this close, any replica serves both.
const IN_STEP: f64 = 0.03;
/// Gains below this are rounding errors.
const GAIN_MIN: f64 = 1e-12;

/// Moves replicas out of zones that hold two more of a unit than another zone does.
pub(super) fn over_zones(layout: &mut Layout<'_>) {
    let mean = layout.mean();
    for unit in 0..layout.units.len() {
        while let Some((from, to)) = less_crowded(layout, unit, mean) {
            layout.shift(unit, from, to);
        }
    }
}

fn less_crowded(layout: &Layout<'_>, unit: usize, mean: Mean) -> Option<(usize, usize)> {
    let it = layout.units.get(unit).filter(|unit| !unit.pinned)?;
    let crowd = |node| layout.in_zone_of(&it.replicas, node);
    let sources = it.replicas.iter().copied().filter(|from| crowd(*from) > 1);
    let pairs = sources.flat_map(|from| layout.usable().map(move |to| (from, to)));
    let better = pairs
        .filter(|(from, to)| crowd(*to) + 1 < crowd(*from) && layout.may_shift(unit, *from, *to));
    let cost = |(from, to)| layout.cost(to, it.size, mean) - layout.cost(from, it.size, mean);
    let rank = |(from, to)| (crowd(to), std::cmp::Reverse(crowd(from)));
    better.min_by(|a, b| rank(*a).cmp(&rank(*b)).then(cost(*a).total_cmp(&cost(*b))))
}

/// Evens out the usable brokers, as far as the zones allow.
pub(super) fn over_brokers(layout: &mut Layout<'_>) {
    let mut search = Search::new(layout);
    while search.sweep() {}
}

/// The movable replicas of one node, in the two orders in which they are picked.
#[derive(Clone, Default)]
struct Movable {
    by_size: BTreeSet<(i64, u64, usize)>,
    shuffled: BTreeSet<(u64, usize)>,
}

struct Search<'l, 'a> {
    layout: &'l mut Layout<'a>,
    mean: Mean,
    movable: Vec<Movable>,
}

impl<'l, 'a> Search<'l, 'a> {
    fn new(layout: &'l mut Layout<'a>) -> Self {
        let mut movable = vec![Movable::default(); layout.nodes.len()];
        for (index, unit) in layout.units.iter().enumerate().filter(|(_, u)| !u.pinned) {
            for node in &unit.replicas {
                movable[*node].insert(index, *node, unit.size);
            }
        }
        Self {
            mean: layout.mean(),
            layout,
            movable,
        }
    }

    /// Serves every uneven pair until it is even or has no move. True if something moved.
    fn sweep(&mut self) -> bool {
        let usable: Vec<usize> = self.layout.usable().collect();
        let pairs = usable.iter().flat_map(|a| usable.iter().map(|b| (*a, *b)));
        let mut open: BTreeSet<(usize, usize)> = pairs.collect();
        let mut has_moved = false;
        loop {
            let widest = open.iter().map(|pair| self.gap(*pair)).fold(0.0, f64::max);
            if widest == 0.0 {
                return has_moved;
            }
            let gaps = open.iter().map(|pair| (self.gap(*pair), *pair));
            let mut pass: Vec<_> = gaps.filter(|(gap, _)| *gap >= widest * PASS).collect();
            pass.sort_by(|a, b| b.0.total_cmp(&a.0));
            for (_, (from, to)) in pass {
                if self.gap((from, to)) < widest * PASS {
                    continue;
                }
                match self.pick(from, to) {
                    Some(unit) => {
                        self.shift(unit, from, to);
                        has_moved = true;
                    }
                    None => drop(open.remove(&(from, to))),
                }
            }
        }
    }

    /// How much more the first node has than the second, in replicas and in MiB.
    fn surplus(&self, (from, to): (usize, usize)) -> (i64, i64) {
        let (from, to) = (&self.layout.nodes[from], &self.layout.nodes[to]);
        (from.replicas - to.replicas, from.size - to.size)
    }

    /// The same as parts of the mean. A difference that counts as even is 0.
    fn gaps(&self, pair: (usize, usize)) -> (f64, f64) {
        let (replicas, size) = self.surplus(pair);
        let by_count = if replicas > 1 {
            replicas as f64 / self.mean.replicas
        } else {
            0.0
        };
        let by_size = size as f64 / self.mean.size;
        (
            by_count,
            if by_size > SIZE_TOLERANCE {
                by_size
            } else {
                0.0
            },
        )
    }

    fn gap(&self, pair: (usize, usize)) -> f64 {
        let (by_count, by_size) = self.gaps(pair);
        by_count + by_size
    }

    /// The unit whose replica should go from one node to the other.
    fn pick(&self, from: usize, to: usize) -> Option<usize> {
        let (replicas, size) = self.surplus((from, to));
        let gains = |moved: i64| {
            let by_count = (replicas - 1) as f64 / self.mean.replicas.powi(2);
            let by_size = moved as f64 * (size - moved) as f64 / self.mean.size.powi(2);
            by_count + by_size > GAIN_MIN
        };
        let allowed = |unit: &usize| self.layout.may_shift(*unit, from, to);
        let first = |sorted: &mut dyn Iterator<Item = &(i64, u64, usize)>| {
            let gaining = sorted.take_while(|(moved, ..)| gains(*moved));
            gaining.map(|(.., unit)| *unit).find(allowed)
        };
        let Movable { by_size, shuffled } = &self.movable[from];
        let half = (size.max(0) / 2 + 1, 0, 0);
        let lead = size as f64 / self.mean.size - replicas as f64 / self.mean.replicas;
        let (count_gap, size_gap) = self.gaps((from, to));
        let any = || {
            let fits = |unit: &usize| self.layout.units[*unit].size < half.0;
            shuffled
                .iter()
                .map(|(_, unit)| *unit)
                .filter(fits)
                .find(allowed)
        };
        // The best size is half of the surplus.
        let largest = || {
            let below = by_size
                .range(..half)
                .rev()
                .take_while(|(moved, ..)| *moved > 0);
            first(&mut { below }).or_else(|| first(&mut by_size.range(half..)))
        };
        let smallest = || first(&mut by_size.iter());
        match (count_gap > 0.0, size_gap > 0.0) {
            (true, _) if lead.abs() <= IN_STEP => any().or_else(smallest),
            (true, true) if lead > 0.0 => largest().or_else(smallest),
            (true, _) => smallest(),
            (false, _) => largest(),
        }
    }

    fn shift(&mut self, unit: usize, from: usize, to: usize) {
        let size = self.layout.units[unit].size;
        self.movable[from].remove(unit, from, size);
        self.movable[to].insert(unit, to, size);
        self.layout.shift(unit, from, to);
    }
}

impl Movable {
    fn insert(&mut self, unit: usize, node: usize, size: i64) {
        self.by_size.insert((size, shuffled(unit, node), unit));
        self.shuffled.insert((shuffled(unit, node), unit));
    }

    fn remove(&mut self, unit: usize, node: usize, size: i64) {
        self.by_size.remove(&(size, shuffled(unit, node), unit));
        self.shuffled.remove(&(shuffled(unit, node), unit));
    }
}
