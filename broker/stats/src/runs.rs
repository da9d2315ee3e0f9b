//! A ring of points with run-length encoding. A point takes 4 bytes, and a run of equal points 8.

#[cfg(test)]
mod tests;

/// Points are never negative, so the sign bit marks a word that counts the repeats of the word before it.
const REPEAT: u32 = 1 << 31;
/// The most words that are allocated and unused.
pub(crate) const SPARE_WORDS: usize = 8;

/// The bits of an `f32` that is not negative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point(u32);

#[derive(Debug, Default)]
pub(crate) struct Runs {
    words: Vec<u32>,
    len: u32,
}

impl Point {
    const UNKNOWN: Self = Self(!REPEAT);

    pub(crate) fn new(value: Option<f64>) -> Self {
        let value = value
            .map(|value| value as f32)
            .filter(|value| value.is_finite() && *value >= 0.0);
        value.map_or(Self::UNKNOWN, |value| Self(value.abs().to_bits()))
    }

    pub(crate) fn value(self) -> Option<f64> {
        (self != Self::UNKNOWN).then(|| f32::from_bits(self.0).into())
    }
}

impl Runs {
    /// Appends `times` points, and keeps the newest `len_max`.
    pub(crate) fn push(&mut self, point: Point, times: u32, len_max: u32) {
        let times = times.min(len_max);
        if times == 0 {
            return;
        }
        self.drop_oldest((self.len + times).saturating_sub(len_max));
        if self.words.capacity() < self.words.len() + 2 {
            self.words.reserve_exact(SPARE_WORDS);
        }
        self.words.push(point.0);
        self.words
            .extend((times > 1).then_some(REPEAT | (times - 1)));
        self.len += times;
    }

    /// The oldest first.
    pub(crate) fn points(&self) -> Vec<Option<f64>> {
        let runs = self.runs();
        runs.flat_map(|(point, times)| std::iter::repeat_n(point.value(), times as usize))
            .collect()
    }

    pub(crate) fn words(&self) -> usize {
        self.words.len()
    }

    /// Drops the oldest runs until at most `words_max` words are left.
    pub(crate) fn shorten(&mut self, words_max: usize) {
        let (mut words, mut points) = (self.words.len(), 0);
        for (_, times) in self.runs() {
            if words <= words_max {
                break;
            }
            words -= words_of(times);
            points += times;
        }
        self.drop_oldest(points);
    }

    fn runs(&self) -> impl Iterator<Item = (Point, u32)> + '_ {
        let runs = self.words.chunk_by(|_, next| next & REPEAT != 0);
        runs.map(|run| {
            (
                Point(run[0]),
                1 + run.get(1).map_or(0, |repeats| repeats & !REPEAT),
            )
        })
    }

    fn drop_oldest(&mut self, mut points: u32) {
        self.len -= points;
        let mut words = 0;
        for (_, times) in self.runs() {
            if times > points {
                break;
            }
            points -= times;
            words += words_of(times);
        }
        self.words.drain(..words);
        if points > 0 {
            // The first run is longer than the rest of the cut, so it has a repeat word.
            self.words[1] -= points;
            if self.words[1] == REPEAT {
                self.words.remove(1);
            }
        }
        self.words.shrink_to(self.words.len() + SPARE_WORDS);
    }
}

fn words_of(times: u32) -> usize {
    if times > 1 { 2 } else { 1 }
}
