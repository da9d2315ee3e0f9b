"""The peers' processes, and samples of two sides by turns."""

import contextlib
import os
import statistics
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from lib.servers.peers import PEERS, Kafka, output
from rig import cpu_s

Figures = dict[str, float]


def release_jvm() -> list[str]:
    """The flags of Kafka's release. They undo those of the suite, which turn the optimising compiler off."""
    flags = output("bash", "-c", '. "$0"; echo "$KPERF"', PEERS / "bin/common.sh")
    return ["-Xms1G", "-Xmx1G", "-XX:TieredStopAtLevel=4", "-XX:-UseSerialGC", *flags.split()]


@contextlib.contextmanager
def serving(server: Any, *arguments: Any) -> Iterator[Any]:
    with contextlib.closing(server):
        try:
            server.start(*arguments)
            yield server
        except Exception:
            print(server.tails(), file=sys.stderr)
            raise


def kafka() -> contextlib.AbstractContextManager[Any]:
    return serving(Kafka(), (), release_jvm())


def tree_cpu_s(pid: int) -> float:
    """With the descendants, because a script starts RabbitMQ."""
    try:
        children = [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
        return float(cpu_s(pid)) + sum(map(tree_cpu_s, children))
    except (FileNotFoundError, ProcessLookupError):
        return 0.0


def server_cpu_s(server: Any) -> float:
    """Of a peer or a cluster."""
    processes = [broker.process for broker in server.brokers] if hasattr(server, "brokers") else server.processes
    return sum(tree_cpu_s(process.pid) for process in processes)


class Samples:
    """The side that begins a round alternates. Both sides get the same number of samples, or the row fails."""

    def __init__(self, rounds: int, ours: Callable[[], Figures], theirs: Callable[[], Figures]) -> None:
        self.sides: tuple[list[Figures], list[Figures]] = ([], [])
        for number in range(rounds):
            for side in (0, 1) if number % 2 == 0 else (1, 0):
                self.sides[side].append((ours, theirs)[side]())

    def values(self, name: str) -> list[list[float]]:
        return [[sample[name] for sample in side] for side in self.sides]

    def ratio(self, name: str) -> float:
        """Our median, divided by theirs."""
        ours, theirs = map(statistics.median, self.values(name))
        return ours / theirs

    def shown(self, name: str, digits: int = 0) -> str:
        """The median and the range of each side, and the ratio."""
        spans = ((statistics.median(side), min(side), max(side)) for side in self.values(name))
        both = ", ".join(f"{median:,.{digits}f} ({low:,.{digits}f} to {high:,.{digits}f})" for median, low, high in spans)
        return f"{both}: {self.ratio(name):.2f} times"


class Usage:
    """The CPU seconds that each server uses inside the block. Earlier writes reach the disk first."""

    def __init__(self, *servers: Any) -> None:
        self.servers = servers

    def __enter__(self) -> "Usage":
        os.sync()
        self.before = [server_cpu_s(server) for server in self.servers]
        return self

    def __exit__(self, *_: object) -> None:
        # A trial with small sizes may use less than one tick.
        tick_s = 1 / os.sysconf("SC_CLK_TCK")
        self.cpu_s = [max(server_cpu_s(server) - before, tick_s) for server, before in zip(self.servers, self.before, strict=True)]
