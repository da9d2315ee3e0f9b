"""What the figures of a comparison are to reach: (how a row begins, unit) to a bound on Millrace's own figure or on its ratio
to the peer's, to an older build's or to the floor."""

import operator
import statistics

OWN, RATIO, OLDER, FLOOR = "", "x", "x older", "x floor"
AT_LEAST, AT_MOST, BELOW = (">=", operator.ge), ("<=", operator.le), ("<", operator.lt)
ROLES = ("leader", "follower", "controller")

GOALS = {
    ("kafka-consumer-perf-test,", "broker CPU s/GB"): (AT_MOST, 0.5, RATIO),
    ("kafka-producer-perf-test,", "broker CPU s/GB"): (AT_MOST, 0.6, RATIO),
    ("PerfTest classic,", "msg/s"): (AT_LEAST, 5, RATIO),
    ("PerfTest classic,", "broker CPU us/msg"): (AT_MOST, 0.08, RATIO),
    ("PerfTest quorum,", "msg/s"): (AT_LEAST, 6, RATIO),
    ("PerfTest quorum,", "broker CPU us/msg"): (AT_MOST, 0.1, RATIO),
    ("PerfTest classic at", "confirm p99 ms, median second"): (AT_MOST, 0.8, RATIO),
    ("PerfTest classic at", "broker CPU us/msg"): (AT_MOST, 0.3, RATIO),
    ("A topic's backlog", "msg/s drained"): (AT_LEAST, 1.2, RATIO),
    ("A topic's backlog", "live p99 ms meanwhile"): (AT_MOST, 1, RATIO),
    ("A quiet quorum queue", "end to end p99 ms"): (AT_MOST, 0.8, RATIO),
    ("A quorum queue's backlog", "live p99 ms meanwhile"): (AT_MOST, 0.8, RATIO),
    ("Ledger,", "msg/s"): (AT_LEAST, 0.5, RATIO),
    ("Large ledger,", "anonymous MB"): (BELOW, 300, OWN),
    ("Large ledger,", "memory, of that at half"): (AT_MOST, 1.1, OWN),
    ("Rebalance", "produce p99, of its quiet value"): (AT_MOST, 2, OWN),
    ("Restart of three brokers", "s until all partitions are served"): (AT_MOST, 0.333, OLDER),
    ("Restart of three brokers", "s to stop"): (AT_MOST, 0.333, OLDER),
    ("One by one,", "times the time"): (AT_MOST, 12, OWN),
    ("Produce 1 KB", "of the rate into 12"): (AT_LEAST, 0.6, OWN),
    ("MQTT idle,", "KiB each"): (AT_MOST, 3, OWN),
    ("MQTT idle,", "anonymous MB added"): (AT_MOST, 0.333, RATIO),
    ("MQTT QoS 1 into a topic,", "msg/s"): (AT_LEAST, 5, RATIO),
    **{(f"MQTT QoS 0 {how}", "broker CPU us/delivery"): (AT_MOST, 0.333, RATIO) for how in ("singly", "in bursts")},
    **{(f"AMQP 1.0 {kind},", "msg/s"): (AT_LEAST, 3, RATIO) for kind in ("classic", "quorum")},
    **{(f"AMQP 1.0 {kind},", "CPU, of that for 0-9-1"): (AT_MOST, 1.3, OWN) for kind in ("classic", "quorum")},
    ("W1", "MB/s"): (AT_LEAST, 5, RATIO),
    ("W1", "broker CPU s/GB"): (AT_MOST, 3, FLOOR),
    ("W2", "records/s"): (AT_LEAST, 2, RATIO),
    ("W2", "broker CPU s/M records"): (AT_MOST, 0.125, RATIO),
    ("W3", "transactions/s"): (AT_LEAST, 3, RATIO),
    ("W3", "commit p99 ms"): (AT_MOST, 0.333, RATIO),
    ("W4", "MB/s"): (AT_LEAST, 3, RATIO),
    ("W5", "broker CPU s/GB out"): (AT_MOST, 0.667, RATIO),
    ("W6", "MB/s"): (AT_LEAST, 1.2, RATIO),
    ("W6", "produce p99, of its quiet value"): (AT_MOST, 1.3, OWN),
    ("W7", "CPU % of a core, each"): (AT_MOST, 1, OWN),
    ("W7", "resident MB"): (AT_MOST, 150, OWN),
    ("W7", "MB/s, of 12 partitions"): (AT_LEAST, 0.6, OWN),
    ("W7", "s"): (AT_MOST, 5, OWN),
    ("W7", "s until another has chosen leaders"): (AT_MOST, 1, OWN),
    ("W7", "s until all are served"): (AT_MOST, 2, OWN),
    ("W8", "commits/s"): (AT_LEAST, 5, RATIO),
    ("W8", "s until stable"): (AT_MOST, 0.2, RATIO),
    ("Share group,", "acknowledgements/s"): (AT_LEAST, 3, RATIO),
    ("W10", "p50 ms"): (AT_MOST, 0.125, RATIO),
    ("W10", "p99 ms"): (AT_MOST, 0.125, RATIO),
    **{(f"X1 {who} killed", "s without ack"): (AT_MOST, 0.5, OWN) for who in ROLES},
    **{(f"X1 {who} {how}", unit): (AT_MOST, 1.5, OWN) for who in ROLES for how in ("paused", "cut off")
       for unit in ("s without ack", "s until new clients are served")},
    ("X2 start to first produce, nodes: 1", "s"): (AT_MOST, 0.1, OWN),
    ("X2 idle broker, resident", "MB"): (AT_MOST, 25, OWN),
    ("X2 start over", "s"): (AT_MOST, 5, OWN),
    ("A1", "msg/s"): (AT_LEAST, 8, RATIO),
    ("A1", "confirm p99 ms"): (AT_MOST, 0.25, RATIO),
    ("A2", "msg/s"): (AT_LEAST, 8, RATIO),
    ("A2", "confirm p99 ms"): (AT_MOST, 0.333, RATIO),
    ("Quorum, one message in flight", "msg/s"): (AT_LEAST, 1, RATIO),
    ("A3", "deliveries/s"): (AT_LEAST, 8, RATIO),
    ("A3 fan-out to 100 queues, 10,000 B", "B to the disk for each copy"): (AT_MOST, 1, RATIO),
    ("A4", "msg/s"): (AT_LEAST, 5, RATIO),
    ("A5", "msg/s"): (AT_LEAST, 4, RATIO),
    ("A6", "msg/s"): (AT_LEAST, 4, RATIO),
    ("A6", "of a short queue's rate"): (AT_LEAST, 0.9, OWN),
    ("A7", "declared/s"): (AT_LEAST, 5, RATIO),
    ("A7", "resident MB"): (AT_MOST, 0.2, RATIO),
    ("A7", "KiB each"): (AT_MOST, 4, OWN),
    ("TLS produce", "broker CPU s/GB"): (AT_MOST, 0.25, RATIO),
    ("TLS fan-out,", "broker CPU s/GB out"): (AT_MOST, 0.25, RATIO),
    ("TLS quorum,", "msg/s"): (AT_LEAST, 8, RATIO),
    ("ACLs,", "broker CPU s/M records"): (AT_MOST, 1.03, RATIO),
    ("ACLs,", "broker CPU s/GB out"): (AT_MOST, 1.03, RATIO),
    ("Memory, classic", "B each"): (AT_MOST, 1, OWN),
    ("Memory, quorum", "B each"): (AT_MOST, 16, OWN),
    ("Memory, idle groups:", "MB"): (AT_MOST, 20, OWN),
    ("Memory, connections:", "KiB each"): (AT_MOST, 16, OWN),
    ("X1 quorum queue, a broker cut off", "s without confirm"): (AT_MOST, 1.5, OWN),
    ("X1 quorum queue, a broker killed", "s without confirm"): (AT_MOST, 0.3, OWN),
}


def figure(row: str, samples: list[float]) -> float:
    """What a row is judged by: the median, but of outages the worst."""
    return max(samples) if row.startswith("X1 ") else statistics.median(samples)


def begins_with(row: str, words: str) -> bool:
    """By whole words: W10 is none of W1's."""
    return f"{row} ".startswith(f"{words} ")


def judge(row: str, unit: str, ours: float, peer: float | None, older: float | None, floor: float | None) -> tuple[str, bool | None]:
    """The goal of a row, if it has one, and whether it is met. That is unknown without the side that it is relative to."""
    for (begins, of), ((sign, reaches), bound, kind) in GOALS.items():
        if begins_with(row, begins) and unit == of:
            goal, base = f"{sign} {bound:g}{kind}", {OWN: 1, RATIO: peer, OLDER: older, FLOOR: floor}[kind]
            return goal, reaches(ours / base, bound) if base else None
    return "", None


def verdict(row: str, unit: str, ours: float, peer: float | None, older: float | None, floor: float | None) -> str:
    """The goal of a row, and whether it is missed; nothing where it has none."""
    goal, is_met = judge(row, unit, ours, peer, older, floor)
    return goal and goal + {True: "", False: " **short**", None: ", not measured"}[is_met]
