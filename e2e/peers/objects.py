"""Rows about metadata changes, each sent after the answer to the one before. Ten times the objects should take ten times as long."""

from typing import Any

from queues import abench
from table import Rows
from workloads import kbench

WARM_COUNT = 20
RUN_S_MAX = 900


def few(scale: float) -> int:
    return max(2, int(500 * scale))


def queue_seconds(server: Any, count: int) -> dict[str, float]:
    found = abench(server, "objects", "-type", "quorum", "-queue", f"object{count}", "-queues", count, timeout=RUN_S_MAX)
    return {"quorum queues declared and bound": found["declare_s"], "quorum queues deleted": found["delete_s"]}


def topic_seconds(server: Any, name: str, count: int) -> float:
    """The time ends with the last answer. kbench then checks that every topic is served."""
    return float(kbench(server, "topics", "-prefix", server.topic(name), "-count", str(count), "-partitions", "1", "-per-request", "1",
                        "-rf", str(server.replicas), timeout=RUN_S_MAX)["create_s"])


def growth(what: str, count: int, few_s: float, many_s: float) -> Rows:
    return {f"One by one, {10 * count:,} against {count:,} {what}":
            {"times the time": many_s / few_s, f"s for {count:,}": few_s, f"s for {10 * count:,}": many_s}}


def queues(server: Any, scale: float) -> Rows:
    count = few(scale)
    queue_seconds(server, WARM_COUNT)
    small, large = queue_seconds(server, count), queue_seconds(server, 10 * count)
    return {row: figures for what in small for row, figures in growth(what, count, small[what], large[what]).items()}


def topics(server: Any, scale: float) -> Rows:
    """The small number is the first tenth of the large one, so both start on the same cluster."""
    count = few(scale)
    topic_seconds(server, "warm", WARM_COUNT)
    first_s = topic_seconds(server, "first", count)
    return growth("topics created", count, first_s, first_s + topic_seconds(server, "rest", 9 * count))


def few_queues(server: Any, scale: float) -> Rows:
    queue_seconds(server, WARM_COUNT)
    return {f"One by one, {few(scale)} {what}, one broker": {"s": seconds} for what, seconds in queue_seconds(server, few(scale)).items()}


def few_topics(server: Any, scale: float) -> Rows:
    return {f"One by one, {few(scale)} topics created, one broker": {"s": topic_seconds(server, "few", few(scale))}}
