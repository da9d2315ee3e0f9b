"""Measures the goals of backup, tiering and restore, and prints a Markdown table.

Each figure also goes to standard error as soon as it is measured. A row that fails keeps its figures, the other rows go on,
and the exit status is 1."""

import argparse
import contextlib
import os
import signal
import sys
import time
import traceback
from collections.abc import Callable, Iterator

import clients_cost
import options
import points
import restores
import tiered
import unused
from host import Steal, awake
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


def rows(text: str) -> list[str]:
    if unknown := set(text.split(",")) - set(ROWS):
        raise argparse.ArgumentTypeError(f"no row is called {', '.join(sorted(unknown))}; the rows are {', '.join(ROWS)}")
    return [name for name in ROWS if name in text.split(",")]


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="backup", description=__doc__)
    parser.add_argument("--only", type=rows, default=list(ROWS), metavar="ROWS", help=f"with commas between them: {', '.join(ROWS)}")
    parser.add_argument("--older", type=options.program, metavar="BINARY", help="unused: a build from before the object store")
    for name, (default, meaning) in SIZES.items():
        parser.add_argument(f"--{name}", type=positive, default=default, metavar="N", help=f"{meaning} (default {default})")
    return parser.parse_args()


def on_alarm(*_: object) -> None:
    raise RuntimeError("the row took longer than --row-limit-s")


def measure(rig: Rig, name: str, table: list[str]) -> bool:
    """Adds the row's lines to `table`. False if the row has failed."""

    def add(line: Line) -> None:
        verdict = {True: "yes", False: "**no**", None: ""}[line.is_met]
        table.append(f"| {name} | {line.subject} | {line.figure} | {line.goal} | {verdict} |")
        print(table[-1], file=sys.stderr, flush=True)

    began = time.monotonic()
    signal.alarm(rig.sizes.row_limit_s)
    try:
        for line in ROWS[name](rig):
            add(line)
        return True
    except Exception as error:
        traceback.print_exc()
        add(Line("The row has failed", " ".join(f"{type(error).__name__}: {error}".replace("|", "/").split())[:200], is_met=False))
        return False
    finally:
        signal.alarm(0)
        print(f"{name} took {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


def main() -> int:
    given = parse()
    sizes = " ".join(f"--{name} {getattr(given, name.replace('-', '_'))}" for name in SIZES)
    print(sizes, file=sys.stderr, flush=True)
    signal.signal(signal.SIGALRM, on_alarm)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    table = ["| Row | Measured | Result | Goal | Met |", "|---|---|--:|---|---|"]
    is_complete = False
    with awake(), Steal() as steal, contextlib.suppress(KeyboardInterrupt), contextlib.closing(Rig(given)) as rig:
        is_complete = all([measure(rig, name, table) for name in given.only])
    print(*table, f"\n{os.cpu_count()} cores, steal {steal.percent:.1f} %. Sizes: `{sizes}`", sep="\n")
    return 0 if is_complete else 1


sys.exit(main())
