"""Judges whether a series of a long run stays flat."""

import statistics
from collections.abc import Sequence
from dataclasses import dataclass

# Leaves three values at either end, so that a single outlier moves neither median.
VALUES_MIN = 12


@dataclass(frozen=True)
class Tolerance:
    """The late level may be `factor` times the early one, plus `slack`. The slack covers the noise of small values."""

    factor: float
    slack: float


LATENCY_MS = Tolerance(factor=1.5, slack=2)
MEMORY_MB = Tolerance(factor=1.1, slack=8)


@dataclass(frozen=True)
class Trend:
    early: float
    late: float
    limit: float

    @property
    def is_flat(self) -> bool:
        return self.late <= self.limit


def trend(values: Sequence[float], tolerance: Tolerance) -> Trend:
    """Compares the median of the last quarter with that of the second. The first quarter is left out, because caches fill in it."""
    if len(values) < VALUES_MIN:
        raise ValueError(f"a trend needs {VALUES_MIN} values, and there are {len(values)}")
    quarter = len(values) // 4
    early, late = statistics.median(values[quarter:2 * quarter]), statistics.median(values[-quarter:])
    return Trend(early, late, early * tolerance.factor + tolerance.slack)
