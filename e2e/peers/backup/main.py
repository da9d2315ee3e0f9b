"""Measures the goals of backup, tiering and restore, and prints a Markdown table.

Each figure also goes to standard error as soon as it is measured. A row that fails keeps its figures, the other rows go on,
and the exit status is 1."""

import argparse
import contextlib
import sys
from collections.abc import Callable, Iterator

import clients_cost
import options
import points
import restores
import tiered
import unused
from report import parse, report
from rig import Line, Rig

ROWS: dict[str, Callable[[Rig], Iterator[Line]]] = {
    "unused": unused.unused,
    "freshness": points.freshness,
    "cost": clients_cost.cost,
    "requests": points.requests,
    "restore-topic": restores.topic,
    "restore-classic": lambda rig: restores.queue(rig, "classic"),
    "restore-quorum": lambda rig: restores.queue(rig, "quorum"),
    "cold-reads": tiered.cold_reads,
    "restore-tiered": tiered.restore,
    "new-replica": tiered.new_replica,
}
SIZES = {
    "record-rate": (5000, "freshness, cost: records a second of the paced Kafka load"),
    "message-rate": (1000, "freshness, cost: messages a second of the paced AMQP load"),
    "points": (3, "freshness, requests: points to watch; freshness watches four times as many at the short interval"),
    "rounds": (3, "cost: samples for each side"),
    "cost-interval-ms": (1000, "cost: the time between points; a sample should span several"),
    "paced-s": (4, "cost: the length of a latency sample"),
    "burst-mb": (300, "cost: the size of a Kafka throughput sample"),
    "burst-messages": (100_000, "cost: the size of an AMQP throughput sample"),
    "partitions": (10_000, "requests: slow partitions"),
    "untiered-mb": (1000, "restore-topic: the size of the topic"),
    "queued": (1_000_000, "restore-classic, restore-quorum: messages of 100 B"),
    "tiered-mb": (10_000, "cold-reads, restore-tiered, new-replica: the size of the topic that they share"),
    "cold-mb": (2000, "cold-reads: the part that is read"),
    "row-limit-s": (300, "a row fails after this time"),
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="backup", description=__doc__)
    parser.add_argument("--older", type=options.program, metavar="BINARY", help="unused: a build from before the object store")
    given = parse(parser, list(ROWS), SIZES)
    with contextlib.closing(Rig(given)) as rig:
        return report(given, SIZES, lambda name: ROWS[name](rig))


sys.exit(main())
