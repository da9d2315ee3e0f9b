"""The set `targets`: the workloads in which a peer has won, or a feature has cost too much, and those of MQTT and AMQP 1.0.

Makes their short table from the samples."""

import statistics
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from goals import begins_with, judge
from table import EXTRA_COLUMNS, FLOOR, MOSQUITTO, OLDER, OURS, Sample, shown, summary


class Line(NamedTuple):
    title: str
    # How the name of its samples begins, and their unit.
    begins: str
    unit: str
    # The side in the column `peer`, if that is not the row's usual peer.
    beside: str | None = None


PACED_P99 = Line("PerfTest at 5,000/s, classic: confirm p99 ms", "PerfTest classic at", "confirm p99 ms, median second")
PACED_RATE = Line("PerfTest at 5,000/s, classic: msg/s", "PerfTest classic at", "msg/s")
# RabbitMQ keeps up if it delivers 95 % of the rate, and its p99 is at most half of the 100 ms in which PerfTest's window fills.
KEPT_RATE_MIN, KEPT_P99_MS_MAX = 4750, 50

COPIES = "A3 fan-out to 100 queues, 10,000 B"
RESTART = "Restart of three brokers"

# By the row that measures them. A line without a goal in goals.py shows what the goals of its row could cost.
LINES = {
    "produce": [
        Line("W1, three replicas, beside the floor: CPU s/GB", "W1", "broker CPU s/GB", FLOOR),
        Line("W1, three replicas: MB/s", "W1", "MB/s"),
        Line("W1, three replicas: produce p99 ms", "W1", "produce p99 ms"),
    ],
    "perf-kafka": [
        Line("`kafka-producer-perf-test`, one broker: CPU s/GB", "kafka-producer-perf-test,", "broker CPU s/GB"),
        Line("`kafka-producer-perf-test`, one broker: MB/s", "kafka-producer-perf-test,", "MB/s"),
        Line("`kafka-producer-perf-test`, one broker: produce p99 ms", "kafka-producer-perf-test,", "produce p99 ms"),
        Line("`kafka-consumer-perf-test`, one broker: CPU s/GB", "kafka-consumer-perf-test,", "broker CPU s/GB"),
        Line("`kafka-consumer-perf-test`, one broker: MB/s", "kafka-consumer-perf-test,", "MB/s"),
    ],
    **{f"perf-{kind}": [
        Line(f"PerfTest, {kind}: CPU us/msg", f"PerfTest {kind},", "broker CPU us/msg"),
        Line(f"PerfTest, {kind}: msg/s", f"PerfTest {kind},", "msg/s"),
        Line(f"PerfTest, {kind}: confirm p99 ms", f"PerfTest {kind},", "confirm p99 ms, whole run"),
    ] for kind in ("classic", "quorum")},
    "drain-topic": [
        Line("A topic's backlog drains: records/s", "A topic's backlog", "msg/s drained"),
        Line("A topic's backlog drains: live p99 ms", "A topic's backlog", "live p99 ms meanwhile"),
        Line("A topic's backlog drains: CPU us/record", "A topic's backlog", "broker CPU us/msg drained"),
    ],
    "drain-quorum": [
        Line("A quorum queue's backlog drains: live p99 ms", "A quorum queue's backlog", "live p99 ms meanwhile"),
        Line("A quorum queue's backlog drains: msg/s", "A quorum queue's backlog", "msg/s drained"),
    ],
    "quiet-quorum": [
        Line("A quorum queue at 1,000/s: end-to-end p99 ms", "A quiet quorum queue", "end to end p99 ms"),
        Line("A quorum queue at 1,000/s: CPU us/msg", "A quiet quorum queue", "broker CPU us/msg"),
    ],
    "perf-paced": [Line("PerfTest at 5,000/s, classic: CPU us/msg", "PerfTest classic at", "broker CPU us/msg"), PACED_P99],
    "copies": [
        Line("Fan-out of 10 KB to 100 queues: disk bytes for each copy", COPIES, "B to the disk for each copy"),
        Line("Fan-out of 10 KB to 100 queues: deliveries/s", COPIES, "deliveries/s"),
        Line("Fan-out of 10 KB to 100 queues: CPU us/delivery", COPIES, "broker CPU us/delivery"),
    ],
    "wide": [
        Line("Produce into many partitions, of the rate into 12", "Produce 1 KB", "of the rate into 12"),
        Line("Produce into many partitions, of the p99 into 12", "Produce 1 KB", "of the p99 into 12"),
        Line("Produce into many partitions, of the CPU time into 12", "Produce 1 KB", "of the CPU time into 12"),
    ],
    "ledger": [
        Line("A queue with a ledger, beside one without: msg/s", "Ledger,", "msg/s"),
        Line("A queue with a ledger, beside one without: confirm p99 ms", "Ledger,", "confirm p99 ms"),
        Line("A queue with a ledger, beside one without: CPU us/msg", "Ledger,", "broker CPU us/msg"),
    ],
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
        Line("Many partitions, beside the older build: s to start", RESTART, "s until all partitions are served", OLDER),
        Line("Many partitions, beside the older build: s to stop", RESTART, "s to stop", OLDER),
        Line("Many partitions, beside the older build: s for the first write to each", RESTART, "s to write to every partition", OLDER),
        Line("Many partitions, beside the older build: peak MB of the start", RESTART, "peak MB of the start, largest broker", OLDER),
    ],
    "mqtt-idle": [
        Line("An idle MQTT connection, beside Mosquitto: KiB", "MQTT idle,", "KiB each", MOSQUITTO),
        Line("An idle MQTT connection, beside Mosquitto: CPU us for its next message", "MQTT idle,", "broker CPU us/delivery", MOSQUITTO),
        Line("All idle MQTT connections: anonymous MB", "MQTT idle,", "anonymous MB added"),
    ],
    "mqtt-qos1": [
        Line("MQTT QoS 1 into a replicated topic, beside a quorum queue: msg/s", "MQTT QoS 1 into a topic,", "msg/s"),
        Line("MQTT QoS 1 into a quorum queue: msg/s", "MQTT QoS 1 into a quorum queue,", "msg/s"),
    ],
    "mqtt-fanout": [
        Line(f"MQTT QoS 0 to many subscribers, {how}{title}: CPU us/delivery", f"MQTT QoS 0 {how}", "broker CPU us/delivery", side)
        for how in ("singly", "in bursts") for title, side in (("", None), (", beside Mosquitto", MOSQUITTO))
    ],
    **{f"amqp10-{kind}": [
        Line(f"AMQP 1.0, {kind}: msg/s", f"AMQP 1.0 {kind},", "msg/s"),
        Line(f"AMQP 1.0, {kind}: CPU, of that for AMQP 0-9-1", f"AMQP 1.0 {kind},", "CPU, of that for 0-9-1"),
        Line(f"AMQP 1.0, {kind}: confirm p99 ms", f"AMQP 1.0 {kind},", "confirm p99 ms"),
    ] for kind in ("classic", "quorum")},
}
# The set `speed`: the rows that a peer wins, or that are far from the machine's limit.
SPEED = ["drain-topic", "quiet-quorum", "mqtt-idle", "copies", "produce", "perf-kafka", "perf-classic", "perf-quorum", "large-restart", "wide",
         "ledger", "amqp10-classic", "amqp10-quorum"]


def sides(samples: Sequence[Sample], line: Line) -> tuple[list[float], list[float]]:
    """Our samples, and those of the side that the line shows beside them."""
    found = [sample for sample in samples if sample.unit == line.unit and begins_with(sample.row, line.begins)]
    others = [one.value for one in found if (one.side == line.beside if line.beside else one.side not in (OURS, FLOOR, *EXTRA_COLUMNS))]
    return [one.value for one in found if one.side == OURS], others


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
    of_peer, of_older, floor = (other if line.beside == side else None for side in (None, OLDER, FLOOR))
    goal, is_met = judge(line.begins, line.unit, own, of_peer, of_older, floor)
    # No ratio to Mosquitto has a goal.
    if line.beside == MOSQUITTO and is_met is None:
        goal = ""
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
