"""The age of the newest point, and the requests that a point takes."""

import contextlib
import statistics
from collections.abc import Iterator
from typing import Any

from relay import Relay
from rig import Line, Rig, abench, backup, kbench, running, steady

SLOW_INTERVAL_S = 5


def freshness(rig: Rig) -> Iterator[Line]:
    sizes = rig.sizes
    for interval_s, goal_s, points in ((10, 15, sizes.points), (1, 3, 4 * sizes.points)):
        with running(3, backup(rig.place(), interval_s * 1000)) as cluster:
            with steady(kbench(cluster, "steady", "-rate", sizes.record_rate)), steady(abench(cluster, "steady", "-type", "quorum", "-rate", sizes.message_rate)):
                age_s = greatest_age_s(cluster, points)
        yield Line(f"Greatest age of the newest whole point, at an interval of {interval_s} s", f"{age_s:.1f} s", f"{goal_s} s", age_s <= goal_s)


def greatest_age_s(cluster: Any, points: int) -> float:
    """Until `points` more whole points are taken. A point is oldest just before its successor is in the store."""
    newest = cluster.await_status("the first point", lambda status: status["newest_whole"])["newest_whole"]
    ages = []
    for _ in range(points):
        status = cluster.await_status("a whole point", lambda status, last=newest: status["newest_whole"] != last)
        ages.append((status["now_ms"] - newest["time_ms"]) / 1000)
        newest = status["newest_whole"]
    return float(max(ages))


def requests(rig: Rig) -> Iterator[Line]:
    """Every partition gets one record in each interval. Only leaders upload, so the partitions have one replica."""
    partitions = rig.sizes.partitions
    with contextlib.closing(Relay(rig.port)) as relay, running(3, backup(rig.place(relay.port), SLOW_INTERVAL_S * 1000)) as cluster:
        load = kbench(cluster, "steady", "-partitions", partitions, "-rf", 1, "-size", 100, "-rate", partitions / SLOW_INTERVAL_S)
        with steady(load):
            number = cluster.await_point()["number"]
            puts, others = [], []
            for _ in range(rig.sizes.points):
                before = relay.counts.copy()
                later = cluster.await_status("a point", lambda status, last=number: status["newest"]["number"] > last)["newest"]["number"]
                counts = relay.counts - before
                puts.append(counts["PUT"] / (later - number))
                others.append((counts.total() - counts["PUT"]) / (later - number))
                number = later
    mean = statistics.mean(puts)
    yield Line(f"PUTs for a point, with {partitions:,} slow partitions on three brokers", f"{mean:.1f} (at most {max(puts):.0f})", "4", mean <= 4)
    yield Line("Other requests for a point", f"{statistics.mean(others):.1f}")
