"""The samples of a comparison, and the Markdown table that is made of them."""

import statistics
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from goals import begins_with, figure, verdict

# Figures by their unit, and those by the name of a line in the table.
Figures = dict[str, float]
Rows = dict[str, Figures]

# Sides of the samples. Any other side is the peer that the goals refer to, and no row has two of those.
OURS, OLDER, FLOOR, MOSQUITTO = "Millrace", "Millrace, older", "floor", "Mosquitto"
# The sides with columns of their own, and their headings.
EXTRA_COLUMNS = {MOSQUITTO: MOSQUITTO, OLDER: "older"}


class Sample(NamedTuple):
    row: str
    unit: str
    side: str
    value: float
    # The percentage of CPU time that the host took away meanwhile.
    steal: float | None


def lines(samples: Iterable[Sample], with_ranges: bool = False) -> Iterator[str]:
    """The columns of Mosquitto or of an older build appear only if it has samples."""
    values: dict[tuple[str, str], dict[str, list[float]]] = {}
    steals: dict[tuple[str, str], list[float]] = {}
    for row, unit, side, value, steal in samples:
        values.setdefault((row, unit), {}).setdefault(side, []).append(value)
        if steal is not None:
            steals.setdefault((row, unit), []).append(steal)
    floors = {key: statistics.median(sides.pop(FLOOR)) for key, sides in values.items() if FLOOR in sides}
    further = [side for side in EXTRA_COLUMNS if any(side in sides for sides in values.values())]
    headings = [heading for side in further for heading in (EXTRA_COLUMNS[side], f"ratio to {EXTRA_COLUMNS[side]}")]
    header = ["workload", "", "Millrace", "peer", "ratio", *headings, "goal", "floor", "samples", "steal %"]
    yield f"| {' | '.join(header)} |"
    yield "|---" * len(header) + "|"
    for (row, unit), sides in values.items():
        ours, others = sides.pop(OURS, []), {side: sides.pop(side, []) for side in further}
        if not ours:
            continue
        peer: list[float] = next(iter(sides.values()), [])
        own = figure(row, ours)
        cells = [row, unit, summary(row, ours, with_ranges)]
        for other in (peer, *others.values()):
            cells += [summary(row, other, with_ranges), shown(own / figure(row, other)) if other and figure(row, other) else ""]
        floor = next((value for (words, of), value in floors.items() if of == unit and begins_with(row, words)), None)
        of_peer, of_older = (figure(row, other) if other else None for other in (peer, others.get(OLDER)))
        cells += [
            verdict(row, unit, own, of_peer, of_older, floor),
            "" if floor is None else shown(floor),
            " / ".join(str(len(side)) for side in (ours, peer, *filter(None, others.values()))),
            f"{max(steals[row, unit]):.0f}" if (row, unit) in steals else "",
        ]
        yield f"| {' | '.join(cells)} |"


def summary(row: str, values: list[float], with_range: bool) -> str:
    if not values:
        return ""
    return shown(figure(row, values)) + (f" ({shown(min(values))} to {shown(max(values))})" if with_range else "")


def shown(value: float) -> str:
    return f"{value:,.0f}" if value >= 999.5 else f"{value:.3g}"
