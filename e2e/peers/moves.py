"""The latency of a producer while the controller moves replicas, and while it does not.

Four brokers hold 900 MB with three replicas. Emptying or filling the fourth broker moves half of the partitions of its zone."""

import contextlib
import os
import statistics
import subprocess
import time
from functools import partial
from typing import Any, NamedTuple

import steady
from production import LIVE, beside
from table import Rows
from tool_output import Invalid
from workloads import produced

NODES = 4
TOPIC = "moved"
# The length of the quiet sample, and the greatest length of the one during a move.
MEASURED_S = 7
MOVE_S_MAX = 600


class Move(NamedTuple):
    quiet_p99_ms: float
    moving_p99_ms: float
    seconds: float


def command(server: Any, *words: str) -> list[str]:
    return [server.binary, "cluster", *words, "--admin", server.cluster.brokers[0].address("ADMIN")]


def ask(server: Any, *words: str) -> None:
    subprocess.run(command(server, *words), check=True, stdout=subprocess.DEVNULL, timeout=MOVE_S_MAX)


def fill(server: Any, scale: float) -> None:
    produced(server, TOPIC, max(1, int(900_000 * scale)), 1000, "-partitions", "24")
    ask(server, "rebalance", "--wait")


def measure(server: Any, empties: bool) -> Move:
    """The producer ends with the move, so a fast move is not diluted by quiet time. A slow move ends without the producer."""
    # The quiet sample must not pay for writing back earlier data.
    os.sync()
    # By default the client waits up to 5 s before it asks for a moved leader.
    load = partial(steady.to_topic, server, TOPIC, "-rate", 2000, "-linger", "0s", "-warmup", "1s", "-fast-metadata", *LIVE)
    _, quiet = beside(load, partial(time.sleep, MEASURED_S), "ack")
    words = ("cordon", "3") if empties else ("rebalance",)
    if not empties:
        ask(server, "uncordon", "3")
    with contextlib.ExitStack() as running:

        def begin() -> tuple[float, "subprocess.Popen[bytes]"]:
            began = time.monotonic()
            move = running.enter_context(subprocess.Popen(command(server, *words, "--wait"), stdout=subprocess.DEVNULL))
            running.callback(move.kill)
            with contextlib.suppress(subprocess.TimeoutExpired):
                move.wait(MEASURED_S)
            return began, move

        (began, move), moving = beside(load, begin, "ack")
        if status := move.wait(MOVE_S_MAX):
            raise Invalid(f"the command of the move exited with status {status}")
    return Move(quiet, moving, time.monotonic() - began)


def there_and_back(server: Any, scale: float) -> Rows:
    """The means of emptying the fourth broker and of filling it again."""
    fill(server, scale)
    quiet, moving, seconds = map(statistics.mean, zip(measure(server, True), measure(server, False), strict=True))
    return {"Rebalance at the default rate, beside 2,000/s, four brokers": {
        "produce p99, of its quiet value": moving / quiet, "produce p99 ms before": quiet, "produce p99 ms meanwhile": moving,
        "s for a move": seconds,
    }}
