"""Measures rows on several servers by turns, and keeps the numbers of samples equal between them."""

import contextlib
import os
import sys
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from host import Steal
from table import OURS, Rows, Sample
from warm_up import warm
from workloads import light_load

Row = Callable[[Any, float], Rows]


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
    # The rows measure a broker that has just started, so a JVM is not warmed up.
    cold: bool = False
    # The rows kill brokers, so a JVM is cold again after each turn.
    kills: bool = False
    # The time that a new server needs to start is a sample too.
    times_start: bool = False
    # floors.py has figures for these rows.
    has_floor: bool = False
    # A sample takes minutes, so `compare` takes only one.
    once: bool = False
    # Kept servers that cannot share the machine. Each side has all its rounds before the next one starts.
    in_series: bool = False

    @property
    def warms(self) -> bool:
        return not self.cold and any(map(is_jvm, self.servers))

    @property
    def rehearses(self) -> bool:
        """Whether one warm-up lasts for all rounds."""
        return self.kept and not self.kills


def is_jvm(server: Any) -> bool:
    return bool(getattr(server, "is_jvm", False))


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


class Turns:
    """A failure does not end the run. It is listed in `failures`, and the other sides lose their samples of that row and round too."""

    def __init__(self, rounds: int, scale: float, keep: Callable[[list[Sample]], None]) -> None:
        self.rounds, self.scale, self.keep = rounds, scale, keep
        self.failures: list[str] = []

    def measure(self, group: Group, sides: list[Side]) -> None:
        for together in [[side] for side in sides] if group.in_series else [sides]:
            self.alternate(group, together)

    def alternate(self, group: Group, sides: list[Side]) -> None:
        with self.reporting(", ".join(group.rows)), contextlib.ExitStack() as running:
            for side in sides if group.kept else ():
                running.callback(side.server.stop)
                side.server.start()
                if group.warms and group.rehearses:
                    self.warm_up(group, side)
                side.server.pause()
            rounds = 1 if group.once else self.rounds
            for number in range(rounds):
                say(f"{', '.join(group.rows)}: round {number + 1} of {rounds}")
                self.round(group, [side for side in sides if group.ratios or number == 0 or side.server.name.startswith(OURS)])

    def warm_up(self, group: Group, side: Side) -> None:
        """A peer that stays cold is still measured, but the run fails."""
        server, is_warm = side.server, True
        # Under a full load, several JVMs have no CPU left to compile.
        if is_jvm(server) and (group.nodes > 1 or not group.rehearses):
            is_warm = warm(server.name, server.pids(), partial(light_load, server))
        if group.rehearses:
            is_warm = warm(server.name, server.pids(), partial(self.rehearse, side))
        if not is_warm:
            self.failures.append(f"{', '.join(side.rows)} on {server.name}: the JVM did not get warm, so its samples in the table understate it")
            say(f"  COLD {self.failures[-1]}")

    def rehearse(self, side: Side) -> None:
        for name, row in side.rows.items():
            with self.reporting(f"the warm-up of {name} on {side.server.name}"):
                row(side.server, self.scale)
        side.server.turn += 1

    def round(self, group: Group, sides: list[Side]) -> None:
        starts: list[Sample] = []
        taken: dict[str, list[list[Sample]]] = {name: [] for name in group.rows}
        for side in sides:
            server = side.server
            with self.reporting(f"{', '.join(side.rows)} on {server.name}"), turn(group, server) as start_s:
                if group.times_start:
                    starts.append(Sample(f"X2 start to first produce, nodes: {server.nodes}", "s", server.name, start_s, None))
                if group.warms and not group.rehearses:
                    self.warm_up(group, side)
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
