"""The set `targets`: the workloads in which a peer has won, or a feature has cost too much, and those of MQTT and AMQP 1.0.

Makes their short table from the samples."""

import statistics
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from goals import begins_with, judge
from table import OLDER, OURS, Sample, shown, summary


class Line(NamedTuple):
    title: str
    # How the name of its samples begins, and their unit.
    begins: str
    unit: str


PACED_P99 = Line("PerfTest at 5,000/s, classic: confirm p99 ms", "PerfTest classic at", "confirm p99 ms, median second")
PACED_RATE = Line("PerfTest at 5,000/s, classic: msg/s", "PerfTest classic at", "msg/s")
# RabbitMQ keeps up if it delivers 95 % of the rate, and its p99 is at most half of the 100 ms in which PerfTest's window fills.
KEPT_RATE_MIN, KEPT_P99_MS_MAX = 4750, 50

# By the row that measures them. A line without a goal in goals.py helps to read the one above it.
LINES = {
    "perf-kafka": [
        Line("`kafka-producer-perf-test`, one broker: CPU s/GB", "kafka-producer-perf-test,", "broker CPU s/GB"),
        Line("`kafka-consumer-perf-test`, one broker: CPU s/GB", "kafka-consumer-perf-test,", "broker CPU s/GB"),
    ],
    "drain-topic": [
        Line("A topic's backlog drains: live p99 ms", "A topic's backlog", "live p99 ms meanwhile"),
        Line("A topic's backlog drains: records/s", "A topic's backlog", "msg/s drained"),
    ],
    "drain-quorum": [
        Line("A quorum queue's backlog drains: live p99 ms", "A quorum queue's backlog", "live p99 ms meanwhile"),
        Line("A quorum queue's backlog drains: msg/s", "A quorum queue's backlog", "msg/s drained"),
    ],
    "perf-paced": [Line("PerfTest at 5,000/s, classic: CPU us/msg", "PerfTest classic at", "broker CPU us/msg"), PACED_P99],
    "wide": [Line("Produce into many partitions, of the rate into 12", "Produce 1 KB", "of the rate into 12")],
    "ledger": [Line("A queue with a ledger, beside one without: msg/s", "Ledger,", "msg/s")],
    "large-ledger": [
        Line("A large ledger: anonymous MB", "Large ledger,", "anonymous MB"),
        Line("A large ledger: memory, of that at half the receipts", "Large ledger,", "memory, of that at half"),
        Line("A large ledger: rate of the last tenth, of that of the first", "Large ledger,", "rate, of that in the first tenth"),
    ],
    "rebalance": [
        Line("A rebalance at its default rate: produce p99, of the quiet value", "Rebalance", "produce p99, of its quiet value"),
        Line("A rebalance at its default rate: s for a move", "Rebalance", "s for a move"),
    ],
    "large-restart": [
        Line("Three brokers with many partitions start: s", "Restart of three brokers", "s until all partitions are served"),
        Line("Three brokers with many partitions stop: s", "Restart of three brokers", "s to stop"),
    ],
    "mqtt-idle": [
        Line("An idle MQTT connection with a subscription: KiB", "MQTT idle,", "KiB each"),
        Line("All idle MQTT connections: anonymous MB", "MQTT idle,", "anonymous MB added"),
    ],
    "mqtt-qos1": [
        Line("MQTT QoS 1 into a replicated topic, beside a quorum queue: msg/s", "MQTT QoS 1 into a topic,", "msg/s"),
        Line("MQTT QoS 1 into a quorum queue: msg/s", "MQTT QoS 1 into a quorum queue,", "msg/s"),
    ],
    "mqtt-fanout": [
        Line(f"MQTT QoS 0 to many subscribers, {how}: CPU us/delivery", f"MQTT QoS 0 {how}", "broker CPU us/delivery") for how in ("singly", "in bursts")
    ],
    **{f"amqp10-{kind}": [
        Line(f"AMQP 1.0, {kind}: msg/s", f"AMQP 1.0 {kind},", "msg/s"),
        Line(f"AMQP 1.0, {kind}: CPU, of that for AMQP 0-9-1", f"AMQP 1.0 {kind},", "CPU, of that for 0-9-1"),
    ] for kind in ("classic", "quorum")},
}


def sides(samples: Sequence[Sample], line: Line) -> tuple[list[float], list[float]]:
    """Our samples, and those of the peer."""
    found = [sample for sample in samples if sample.unit == line.unit and begins_with(sample.row, line.begins)]
    return [one.value for one in found if one.side == OURS], [one.value for one in found if one.side not in (OURS, OLDER)]


def host(samples: Sequence[Sample]) -> tuple[bool, str]:
    """Whether the host is known to be slow, and a sentence that says which kind it is."""
    (_, rates), (_, p99s) = sides(samples, PACED_RATE), sides(samples, PACED_P99)
    if not rates or not p99s:
        return False, "The kind of host is unknown without samples of `perf-paced`."
    rate, p99 = statistics.median(rates), statistics.median(p99s)
    is_slow = rate < KEPT_RATE_MIN or p99 > KEPT_P99_MS_MAX
    kind = "slow: RabbitMQ does not keep up" if is_slow else "fast: RabbitMQ keeps up"
    return is_slow, f"The host is {kind} at 5,000/s, with {shown(rate)} msg/s and a confirm p99 of {shown(p99)} ms."


def cells(samples: Sequence[Sample], line: Line, is_slow: bool, with_ranges: bool) -> list[str]:
    ours, peer = sides(samples, line)
    if not ours:
        return [line.title, "", "", "", "", "not measured", "0"]
    own, other = statistics.median(ours), statistics.median(peer) if peer else None
    goal, is_met = judge(line.begins, line.unit, own, other, None)
    met = goal and {True: "yes", False: "**no**", None: "not measured"}[is_met]
    if is_slow and line == PACED_P99:
        met = "needs a fast host"
    return [line.title, summary(line.begins, ours, with_ranges), summary(line.begins, peer, with_ranges), shown(own / other) if other else "",
            goal, met, " / ".join(str(len(side)) for side in (ours, peer) if side)]


def lines(samples: Sequence[Sample], chosen: Collection[str], with_ranges: bool = False) -> Iterator[str]:
    is_slow, kind = host(samples)
    yield "| workload | Millrace | peer | ratio | goal | met | samples |"
    yield "|---|--:|--:|--:|---|---|---|"
    for row, of_row in LINES.items():
        for line in of_row if row in chosen else ():
            yield f"| {' | '.join(cells(samples, line, is_slow, with_ranges))} |"
    yield ""
    yield kind
