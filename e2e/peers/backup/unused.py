"""The cost of the feature to a cluster without a store."""

import os
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from rig import Line, Rig, Settings, backup, running


def unused(rig: Rig) -> Iterator[Line]:
    """The names of threads are compared, because pools grow and shrink with the load."""
    without, has_client = observe({})
    with_backup, _ = observe(backup(rig.place(), 1000))
    yield Line("Threads without a store, and with a backup", f"{len(without)}, {len(with_backup)}")
    yield Line("Kinds of threads that a backup adds", added(without, with_backup))
    yield Line("A client of a store in the metrics, without a store", "yes" if has_client else "none", "no request", not has_client)
    size = os.path.getsize(os.environ["MILLRACE"]) / 1e6
    if not rig.sizes.older:
        yield Line("Size of the binary", f"{size:.1f} MB")
        return
    with mock.patch.dict(os.environ, MILLRACE=rig.sizes.older):
        older, _ = observe({})
    new = added(older, without)
    yield Line(f"Kinds of threads without a store that the older build lacks; it has {len(older)} threads", new, "no thread", new == "none")
    growth = size - os.path.getsize(rig.sizes.older) / 1e6
    yield Line("Size of the binary, and its growth", f"{size:.1f} MB, {growth:+.1f} MB", "at most 3 MB more", growth <= 3)


def observe(settings: Settings) -> tuple[list[str], bool]:
    """The names of one broker's threads without their numbers, and whether it counts requests to a store."""
    with running(1, settings) as cluster:
        cluster.topic("used")
        cluster.produce("used", [b"record"])
        for kind in ("classic", "quorum"):
            cluster.publish(kind, [b"message"], kind)
        if settings:
            cluster.await_point()
        broker = cluster.brokers[0]
        names = [(task / "comm").read_text().rstrip("0123456789-\n") for task in Path(f"/proc/{broker.process.pid}/task").iterdir()]
        return names, b"millrace_object_store_requests" in broker.http("ADMIN", "GET", "/metrics")


def added(before: list[str], after: list[str]) -> str:
    return ", ".join(sorted(set(after) - set(before))) or "none"
