"""The set `figures`, and its table for docs/benchmarks.md."""

import statistics
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from goals import begins_with, figure
from table import OLDER, OURS, Sample, shown, summary


class Line(NamedTuple):
    workload: str
    measure: str
    # How the name of its samples begins, and their unit.
    begins: str
    unit: str


# A higher value is better in these units, and a lower one in all others.
RATES = ("MB/s", "msg/s", "msg/s drained", "deliveries/s")
PRODUCE = "Kafka: produce, 3 replicas, `acks=all`"


def rate_and_cpu(workload: str, begins: str) -> list[Line]:
    return [Line(workload, "MB/s", begins, "MB/s"), Line(workload, "CPU s/GB", begins, "broker CPU s/GB")]


# By the row that measures them.
LINES = {
    "produce": rate_and_cpu(PRODUCE, "W1"),
    "latency": [Line("Kafka: 5,000 records/s, 3 replicas", "end-to-end p99 ms", "W10 end to end at 5000/s,", "p99 ms")],
    "perf-kafka": [
        *rate_and_cpu("`kafka-producer-perf-test`", "kafka-producer-perf-test,"),
        *rate_and_cpu("`kafka-consumer-perf-test`", "kafka-consumer-perf-test,"),
    ],
    "drain-topic": [
        Line("Kafka: read a backlog beside live traffic", "records/s", "A topic's backlog", "msg/s drained"),
        Line("Kafka: read a backlog beside live traffic", "live p99 ms", "A topic's backlog", "live p99 ms meanwhile"),
    ],
    "leader-killed": [Line("Kafka: a leader is killed", "s without an acknowledgement", "X1 leader killed", "s without ack")],
    "idle": [Line("An idle broker", "resident MB", "X2 idle broker, resident", "MB")],
    "classic": [
        Line("AMQP: classic queue, amqp091-go, 100 B", "msg/s", "A1 through amqp091-go,", "msg/s"),
        Line("AMQP: classic queue, pipelining client", "msg/s", "A1 classic durable 1000 B, 500 in flight", "msg/s"),
        Line("AMQP: classic queue, 5,000 msg/s, 100 B", "confirm p99 ms", "A1 classic durable at 5000/s", "confirm p99 ms"),
    ],
    "quorum": [Line("AMQP: quorum queues, 3 replicas, 100 B", "msg/s", "A2 quorum, 3 replicas, 100 B, 500 in flight", "msg/s")],
    "copies": [
        Line("AMQP: fan-out to 100 queues, 10 KB", "deliveries/s", "A3 fan-out to 100 queues, 10,000 B", "deliveries/s"),
        Line("AMQP: fan-out to 100 queues, 10 KB", "disk bytes for each copy", "A3 fan-out to 100 queues, 10,000 B", "B to the disk for each copy"),
    ],
    "mqtt-qos1": [Line("MQTT: QoS 1 into a quorum queue, 3 replicas, 100 B", "msg/s", "MQTT QoS 1 into a quorum queue,", "msg/s")],
    "tls-cost": rate_and_cpu("Produce with TLS, 3 replicas", "Cost of TLS,"),
    "backup-cost": rate_and_cpu("Produce with a backup, 3 replicas", "Cost of a backup,"),
    "ledger": [Line("A quorum queue with a ledger, 3 replicas, 200 B", "msg/s", "Ledger,", "msg/s")],
}


def cells(samples: Sequence[Sample], line: Line, with_ranges: bool) -> list[str]:
    """The better of the two figures is bold."""
    found = [sample for sample in samples if sample.unit == line.unit and begins_with(sample.row, line.begins) and sample.side != OLDER]
    name = next((sample.side for sample in found if sample.side not in (OURS, "floor")), None)
    ours, others = ([sample.value for sample in found if sample.side == side] for side in (OURS, name))
    if not ours or not name:
        return [line.workload, line.measure, "not measured", "", "", ""]
    own, other = figure(found[0].row, ours), figure(found[0].row, others)
    both = [summary(found[0].row, values, with_ranges) for values in (ours, others)]
    if shown(own) != shown(other):
        better = 0 if (own > other) == (line.unit in RATES) else 1
        value, space, spread = both[better].partition(" ")
        both[better] = f"**{value}**{space}{spread}"
    return [line.workload, line.measure, *both, name, shown(own / other) if other else ""]


def lines(samples: Sequence[Sample], with_ranges: bool = False) -> Iterator[str]:
    yield "| Workload | Measure | Millrace | Other | The other is | Ratio |"
    yield "|---|---|--:|--:|---|--:|"
    for of_row in LINES.values():
        for line in of_row:
            yield f"| {' | '.join(cells(samples, line, with_ranges))} |"
    if steals := [sample.steal for sample in samples if sample.steal is not None]:
        yield ""
        yield f"The host took away {statistics.median(steals):.1f} % of the CPU time in the median sample, and at most {max(steals):.1f} %."
