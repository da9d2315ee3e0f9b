"""Restores of data that are not tiered, on one broker. A cluster's time counts from the start of its process."""

import contextlib
import os
import time
from collections.abc import Iterator
from typing import Any

from lib.api import Refused
from lib.wait import until
from rig import RECORDS_PER_MB, SOURCE, Line, Rig, abench, backup, kbench, keys, result, running

INTERVAL_MS = 1000


def topic(rig: Rig) -> Iterator[Line]:
    place, size_mb = rig.place(), rig.sizes.untiered_mb
    with running(1, backup(place, INTERVAL_MS)) as source:
        result(kbench(source, "produce", "-records", size_mb * RECORDS_PER_MB, "-batch-bytes", 500_000))
        source.await_point()
    os.sync()
    began = time.monotonic()
    with running(1, keys(SOURCE, place)) as restored:
        retained = result(kbench(restored, "offsets"))["retained"]
        seconds = time.monotonic() - began
    if retained != size_mb * RECORDS_PER_MB:
        raise RuntimeError(f"the restored topic has {retained} records")
    yield Line(f"A cluster with {size_mb:,} MB in 12 partitions", f"{size_mb / seconds:.0f} MB/s ({seconds:.1f} s)", "100 MB/s", size_mb / seconds >= 100)


def queue(rig: Rig, kind: str) -> Iterator[Line]:
    place, messages = rig.place(), rig.sizes.queued

    def line(subject: str, began: float) -> Line:
        seconds = time.monotonic() - began
        return Line(f"{subject}, with {messages:,} messages", f"{seconds:.1f} s", "30 s for a million", seconds <= 30 if messages >= 10**6 else None)

    with running(1, backup(place, INTERVAL_MS)) as source:
        result(abench(source, "publish", "-queue", "full", "-type", kind, "-records", messages, "-size", 100))
        source.await_point()
        began = time.monotonic()
        source.millrace("restore", "queue", "full", "--as", "again")
        await_depth(source, "again", messages)
        yield line(f"A {kind} queue under a new name", began)
        # The cluster's restore must not have the second queue.
        point_ms = source.admin("GET", "restores")[0]["point"]["time_ms"]
    os.sync()
    at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(point_ms // 1000)) + f".{point_ms % 1000:03}Z"
    began = time.monotonic()
    with running(1, keys(SOURCE, place | {"time": at})) as restored:
        await_depth(restored, "full", messages)
        yield line(f"A cluster with one {kind} queue", began)


def await_depth(cluster: Any, name: str, messages: int) -> None:
    def is_full() -> bool:
        with contextlib.suppress(Refused):
            return bool(cluster.admin("GET", f"vhosts/%2F/queues/{name}").get("ready") == messages)
        return False

    until(f"{messages} messages in {name}", is_full)
