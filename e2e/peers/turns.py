"""Measures rows on several servers by turns, and keeps the numbers of samples equal between them."""

import contextlib
import os
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from host import Steal
from meter import Meter, thread_seconds
from table import OURS, Rows, Sample

Row = Callable[[Any, float], Rows]

# A JVM counts as warm once its optimising compiler takes less than this share of its CPU time in a pass.
COMPILER_SHARE_MAX = 0.1
WARM_PASSES_MAX = 4


@dataclass(frozen=True)
class Side:
    server: Any
    rows: Mapping[str, Row]


@dataclass(frozen=True)
class Group:
    """Rows that are measured on the same brokers."""

    rows: Mapping[str, Row]
    # Classes of servers.py, in the order of their turns.
    servers: tuple[Any, ...]
    nodes: int
    # The servers run from the first round to the last, and are paused during the others' turns. Otherwise each turn has new ones.
    kept: bool = False
    # The goals are ratios. Otherwise the peer has a single turn.
    ratios: bool = True
    # Prepares a kept server.
    warm: Callable[[Side, float], None] | None = None
    # The time that a new server needs to start is a sample too.
    times_start: bool = False
    # floors.py has figures for these rows.
    has_floor: bool = False
    # A sample takes minutes, so `compare` takes only one.
    once: bool = False


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def rehearse(side: Side, scale: float) -> None:
    """Runs the rows without taking samples: once, and again while a JIT compiler is busy with their code."""
    server = side.server
    for number in range(WARM_PASSES_MAX):
        before = thread_seconds(server.pids(), "C2 Compiler")
        with Meter(server.pids()) as meter:
            for row in side.rows.values():
                row(server, scale)
        server.turn += 1
        share = (thread_seconds(server.pids(), "C2 Compiler") - before) / max(meter.cpu_s, 0.01)
        say(f"  {server.name}: warm-up {number + 1}, {share:.0%} of its CPU time in the JIT compiler")
        if share < COMPILER_SHARE_MAX:
            return


class Turns:
    """A failure does not end the run. It is listed in `failures`, and the other sides lose their samples of that row and round too."""

    def __init__(self, rounds: int, scale: float, keep: Callable[[list[Sample]], None]) -> None:
        self.rounds, self.scale, self.keep = rounds, scale, keep
        self.failures: list[str] = []

    def measure(self, group: Group, sides: list[Side]) -> None:
        with self.reporting(", ".join(group.rows)), contextlib.ExitStack() as running:
            for side in sides if group.kept else ():
                running.callback(side.server.stop)
                side.server.start()
                if group.warm:
                    group.warm(side, self.scale)
                side.server.pause()
            rounds = 1 if group.once else self.rounds
            for number in range(rounds):
                say(f"{', '.join(group.rows)}: round {number + 1} of {rounds}")
                self.round(group, [side for side in sides if group.ratios or number == 0 or side.server.name.startswith(OURS)])

    def round(self, group: Group, sides: list[Side]) -> None:
        starts: list[Sample] = []
        taken: dict[str, list[list[Sample]]] = {name: [] for name in group.rows}
        for side in sides:
            server = side.server
            with self.reporting(f"{', '.join(side.rows)} on {server.name}"), turn(group, server) as start_s:
                if group.times_start:
                    starts.append(Sample(f"X2 start to first produce, nodes: {server.nodes}", "s", server.name, start_s, None))
                for name, row in side.rows.items():
                    with self.reporting(f"{name} on {server.name}"):
                        taken[name].append(self.take(server, row))
        if len(starts) == len(sides):
            self.keep(starts)
        for name, results in taken.items():
            if len(results) == sum(name in side.rows for side in sides):
                self.keep([sample for result in results for sample in result])

    def take(self, server: Any, row: Row) -> list[Sample]:
        with Steal() as steal:
            found = row(server, self.scale)
        samples = [Sample(line, unit, server.name, value, steal.percent) for line, figures in found.items() for unit, value in figures.items()]
        for sample in samples:
            say(f"  {sample.side}: {sample.row}: {sample.value:.4g} {sample.unit}")
        return samples

    @contextlib.contextmanager
    def reporting(self, what: str) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self.failures.append(f"{what}: {type(error).__name__}: {error}")
            say(f"  INVALID {self.failures[-1]}")


@contextlib.contextmanager
def turn(group: Group, server: Any) -> Iterator[Any]:
    """Yields the seconds that a new server needed to start."""
    try:
        if group.kept:
            yield server.resume()
        else:
            # Otherwise this server would wait for the writes of the one before.
            os.sync()
            yield server.start()
    finally:
        if group.kept:
            server.pause()
        else:
            server.stop()
