"""Rows with a ledger: events of 200 B pass through a quorum queue of three replicas, and each leaves a receipt."""

import time
from typing import Any

from meter import Meter, resident_mb
from queues import abench
from servers import MillraceWithoutLedger
from table import Figures, Rows
from tool_output import Invalid

QUEUE = ("-type", "quorum", "-queue", "events", "-size", 200, "-window", 3000, "-prefetch", 3000)
PARTS = 10
# The last acknowledgements may still be on their way when the client ends.
SETTLE_S_MAX = 60


def add_contract(server: Any) -> None:
    server.admin("PUT", "contracts/events", {"consumers": [{"name": "reader", "accepts": [1], "queue": "events"}]})


def deliver(server: Any, source: str, events: int) -> Figures:
    found = abench(server, "both", *QUEUE, "-purge=false", "-events", source, "-records", events, timeout=900)
    return {"msg/s": found["msgs_s"], "confirm p99 ms": found["confirm"]["p99_ms"]}


def await_receipts(server: Any, count: int) -> None:
    deadline = time.monotonic() + SETTLE_S_MAX
    while (status := server.admin("GET", "ledgers/reader@1"))["receipts"] != count or status["pending"]:
        if time.monotonic() > deadline:
            raise Invalid(f"the ledger has {status['receipts']} of {count} receipts, and {status['pending']} pending events")
        time.sleep(0.1)


def rate(server: Any, scale: float) -> Rows:
    """The same traffic with a ledger, or without one. A first pass, a quarter as long, is not counted."""
    warm, has_ledger = max(1, int(100_000 * scale)), not isinstance(server, MillraceWithoutLedger)
    events = 4 * warm
    if has_ledger:
        add_contract(server)
    deliver(server, "warm", warm)
    with Meter(server.pids()) as meter:
        found = deliver(server, "bench", events)
    if has_ledger:
        await_receipts(server, warm + events)
    return {f"Ledger, up to {warm + events:,} receipts, 200 B, 3 replicas": found | {"broker CPU us/msg": meter.cpu_s / events * 1e6}}


def growth(server: Any, scale: float) -> Rows:
    """Fills a ledger in ten parts. The memory is that of the largest broker at the end of a part."""
    events, rates, memory = max(1, int(1_000_000 * scale)), [], []
    add_contract(server)
    for part in range(PARTS):
        rates.append(deliver(server, f"part-{part}", events)["msg/s"])
        await_receipts(server, (part + 1) * events)
        memory.append(max(resident_mb(pid, "RssAnon") for pid in server.pids()))
    return {f"Large ledger, {PARTS * events:,} receipts, 200 B, 3 replicas": {
        "anonymous MB": memory[-1], "anonymous MB at a tenth": memory[0], "memory, of that at half": memory[-1] / memory[PARTS // 2 - 1],
        "msg/s in the last tenth": rates[-1], "rate, of that in the first tenth": rates[-1] / rates[0],
    }}
