"""The samples of a comparison, and the Markdown table that is made of them."""

import statistics
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from goals import begins_with, figure, verdict

# Figures by their unit, and those by the name of a line in the table.
Figures = dict[str, float]
Rows = dict[str, Figures]

# Sides of the samples. Any other side is the peer, and no row has two peers.
OURS, OLDER, FLOOR = "Millrace", "Millrace, older", "floor"


class Sample(NamedTuple):
    row: str
    unit: str
    side: str
    value: float
    # The percentage of CPU time that the host took away meanwhile.
    steal: float | None


def lines(samples: Iterable[Sample], with_ranges: bool = False) -> Iterator[str]:
    """The columns of an older build appear only if it has samples."""
    values: dict[tuple[str, str], dict[str, list[float]]] = {}
    steals: dict[tuple[str, str], list[float]] = {}
    for row, unit, side, value, steal in samples:
        values.setdefault((row, unit), {}).setdefault(side, []).append(value)
        if steal is not None:
            steals.setdefault((row, unit), []).append(steal)
    floors = {key: statistics.median(sides.pop(FLOOR)) for key, sides in values.items() if FLOOR in sides}
    has_older = any(OLDER in sides for sides in values.values())
    header = ["workload", "", "Millrace", "peer", "ratio", *["older", "ratio to older"] * has_older, "goal", "floor", "samples", "steal %"]
    yield f"| {' | '.join(header)} |"
    yield "|---" * len(header) + "|"
    for (row, unit), sides in values.items():
        ours, older = sides.pop(OURS, []), sides.pop(OLDER, [])
        if not ours:
            continue
        peer: list[float] = next(iter(sides.values()), [])
        own = figure(row, ours)
        cells = [row, unit, summary(row, ours, with_ranges)]
        for other in (peer, older) if has_older else (peer,):
            cells += [summary(row, other, with_ranges), shown(own / figure(row, other)) if other and figure(row, other) else ""]
        cells += [
            verdict(row, unit, own, *(figure(row, other) if other else None for other in (peer, older))),
            next((shown(value) for (words, of), value in floors.items() if of == unit and begins_with(row, words)), ""),
            " / ".join(str(len(side)) for side in ((ours, peer, older) if older else (ours, peer))),
            f"{max(steals[row, unit]):.0f}" if (row, unit) in steals else "",
        ]
        yield f"| {' | '.join(cells)} |"


def summary(row: str, values: list[float], with_range: bool) -> str:
    if not values:
        return ""
    return shown(figure(row, values)) + (f" ({shown(min(values))} to {shown(max(values))})" if with_range else "")


def shown(value: float) -> str:
    return f"{value:,.0f}" if value >= 999.5 else f"{value:.3g}"
