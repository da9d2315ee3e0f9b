//! How far the parts of a broker give way at each use of its memory.

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    Ample,
    /// Caches shrink.
    Tight,
    /// Senders are slowed, and stalled clients are disconnected.
    Short,
    /// Large input and new state are refused. The rest of the limit is the reserve.
    Exhausted,
}

impl Level {
    #[inline]
    pub(super) fn of_code(code: u8) -> Self {
        match code {
            0 => Self::Ample,
            1 => Self::Tight,
            2 => Self::Short,
            _ => Self::Exhausted,
        }
    }

    /// The use at which this level begins.
    pub(super) fn mark(self, limit_bytes: usize) -> usize {
        let sixteenths = match self {
            Self::Ample => 0,
            Self::Tight => 9,
            Self::Short => 11,
            Self::Exhausted => 13,
        };
        limit_bytes / 16 * sixteenths
    }

    /// The level that follows this one. A level ends a little below its mark, so that it does not flicker.
    pub(super) fn after(self, used_bytes: usize, limit_bytes: usize) -> Self {
        let holds = |level: &Self| {
            let slack = if *level <= self { limit_bytes / 64 } else { 0 };
            used_bytes >= level.mark(limit_bytes) - slack
        };
        let levels = [Self::Exhausted, Self::Short, Self::Tight];
        levels.into_iter().find(holds).unwrap_or(Self::Ample)
    }

    /// A bound on senders at this level. It is never 0, so small clients go on at every level.
    #[inline]
    pub fn bound(self, bytes_max: usize) -> usize {
        match self {
            Self::Ample | Self::Tight => bytes_max,
            Self::Short => bytes_max.div_ceil(4),
            Self::Exhausted => bytes_max.div_ceil(16),
        }
    }

    /// The bound of a cache at this level.
    #[inline]
    pub fn cache_bound(self, bytes_max: usize) -> usize {
        match self {
            Self::Ample => bytes_max,
            Self::Tight | Self::Short => bytes_max / 8,
            Self::Exhausted => bytes_max / 16,
        }
    }
}
