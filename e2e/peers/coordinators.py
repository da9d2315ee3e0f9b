"""Rows about transactions, groups and share groups. Each returns {row: {unit: figure}}."""

from typing import Any

from memory import own_bytes
from meter import Meter
from workloads import kbench, produced

Rows = dict[str, dict[str, float]]


def warmed(server: Any, scale: float, mode: str, topic: str, *flags: str) -> dict[str, Any]:
    """A first run, as long as the second, lets Kafka's JIT compile the coordinator."""
    flags = ("-topic", server.topic(topic), "-rf", str(server.replicas), "-duration", f"{max(1, int(10 * scale))}s", *flags)
    kbench(server, mode, *flags)
    return dict(kbench(server, mode, *flags))


def transactions(server: Any, scale: float) -> Rows:
    found = warmed(server, scale, "transactions", "w3", "-clients", "4", "-records", "100", "-size", "100")
    return {"W3 transactions of 100 records, 4 producers, RF 3":
            {"transactions/s": found["transactions_s"], "commit p99 ms": found["commit"]["p99_ms"]}}


def commits(server: Any, scale: float) -> Rows:
    found = warmed(server, scale, "commits", "w8-commits", "-clients", "16")
    return {"W8 offset commits of 12 partitions, 16 groups, RF 3": {"commits/s": found["commits_s"], "p99 ms": found["commit"]["p99_ms"]}}


def members(server: Any, scale: float) -> Rows:
    count = max(2, int(100 * scale))
    return {f"W8 {count} members join, {protocol} protocol":
            {"s until stable": kbench(server, "members", "-topic", server.topic(f"w8-{protocol}"), "-rf", "1", "-clients", str(count),
                                      "-group-protocol", protocol, "-timeout", "120s")["stable_s"]}
            for protocol in ("classic", "consumer")}


def accept(server: Any, name: str, records: int) -> dict[str, float]:
    topic = server.topic(name)
    produced(server, topic, records, 100)
    with Meter(server.pids()) as meter:
        found = kbench(server, "share", "-topic", topic, "-records", str(records), "-clients", "4", "-timeout", "240s")
    return {"acknowledgements/s": found["acks_s"], "broker CPU s/M records": meter.cpu_s / (records / 1e6)}


def share(server: Any, scale: float) -> Rows:
    records = int(2_000_000 * scale)
    accept(server, "share-warm", records // 2)
    return {"Share group, 4 members, 100 B, RF 3": accept(server, "share", records)}


def idle_groups(server: Any, scale: float) -> Rows:
    """The first group loads the coordinator, and is not counted."""
    count = max(1, int(1_000 * scale))
    flags = ("-topic", "w8-idle", "-rf", "1", "-clients", "8")
    kbench(server, "idle-groups", *flags, "-prefix", "first", "-groups", "1")
    before = own_bytes(server)
    kbench(server, "idle-groups", *flags, "-prefix", "idle", "-groups", str(count))
    return {f"Memory, idle groups: {count:,}": {"MB": (own_bytes(server) - before) / 2**20}}


# On three brokers that have run for a while.
WARM = {"transactions": transactions, "commits": commits, "members": members, "share": share}
