"""Rows for conditions that production has and benchmarks leave out: many keyed producers, retention at work, and backlogs."""

import contextlib
import os
import pathlib
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import steady
from meter import Meter
from queues import abench
from table import Figures, Rows
from tool_output import Invalid
from workloads import kbench, produced, read_back

MIB = 1 << 20
# A live load has one window, which ends with the work beside it, or after this time.
LIVE = ("-duration", "30m", "-every", "30m")
QUIET_S = 5
# A virtual machine hands evicted pages back to its host, which can stall the disk. That would set the p99 of a short drain.
SETTLE_S = 8

Load = Callable[[], contextlib.AbstractContextManager[steady.Steady]]


def keyed(server: Any, scale: float) -> Rows:
    """Keys spread each producer's records over all 12 partitions, so more producers mean smaller batches."""
    records = 100 * max(1, int(4_000 * scale))
    found = {}
    for clients in (4, 50):
        topic = server.topic(f"keyed-{clients}")
        with Meter(server.pids()) as meter:
            rate = produced(server, topic, records, 1000, "-keyed", "-clients", str(clients))["mb_s"]
        read_back(server, topic, records)
        found[clients] = {"MB/s": rate, "broker CPU s/GB": meter.cpu_s / (records / 1e6)}
    found[50]["of the rate of 4"] = found[50]["MB/s"] / found[4]["MB/s"]
    return {f"{clients} producers with keys, 1 KB, one broker": figures for clients, figures in found.items()}


def write(server: Any, scale: float, name: str, config: str) -> tuple[Figures, int]:
    """Writes at full speed, and then 20 MB/s with a reader. Also returns the records that retention deleted during the second part."""
    topic, records = server.topic(name), int(500_000 * scale)

    def deleted() -> int:
        offsets = kbench(server, "offsets", "-topic", topic)
        return int(offsets["written"] - offsets["retained"])

    with Meter(server.pids()) as meter:
        rate = produced(server, topic, records, 1000, "-partitions", "4", "-topic-config", config)["mb_s"]
    if (written := kbench(server, "offsets", "-topic", topic)["written"]) != records:
        raise Invalid(f"{written} of {records} records were written to {topic}")
    before = deleted()
    paced = kbench(server, "latency", "-topic", topic, "-rate", "20000", "-duration", f"{max(6, int(12 * scale))}s")
    return {"MB/s": rate, "broker CPU s/GB": meter.cpu_s / (records / 1e6), "produce p99 ms at 20 MB/s": paced["ack"]["p99_ms"]}, deleted() - before


def retention(server: Any, scale: float) -> Rows:
    """Both topics have the same segments. One keeps a single segment's bytes in each partition."""
    segment = max(8, int(32 * min(1.0, scale))) * MIB
    keeping, _ = write(server, scale, "kept", f"segment.bytes={segment}")
    deleting, deleted = write(server, scale, "deleted", f"segment.bytes={segment},retention.bytes={segment}")
    if not deleted:
        raise Invalid("retention deleted nothing during the run")
    deleting["of the rate without"] = deleting["MB/s"] / keeping["MB/s"]
    return {"Writing without retention, 1 KB, one broker": keeping, "Writing while retention deletes, 1 KB, one broker": deleting}


def evict(folder: str) -> None:
    """Removes the server's files from the page cache. Other files stay, among them the programs."""
    os.sync()
    for path in pathlib.Path(folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def beside(load: Load, work: Callable[[], Any], until: str = "e2e") -> tuple[Any, float]:
    """The result of the work, and the live load's p99 for exactly that time: until delivery, or with `ack` until the acknowledgement."""
    with load() as live:
        live.read("ready")
        result = work()
        live.finish()
        window = live.read("window")
        live.read("end")
    return result, window[until]["p99_ms"]


def metered(server: Any, work: Callable[[], Any]) -> tuple[Any, float]:
    """The result of the work, and the brokers' CPU seconds meanwhile."""
    with Meter(server.pids()) as meter:
        result = work()
    return result, meter.cpu_s


def drained(server: Any, load: Load, records: int, drain: Callable[[], float]) -> Figures:
    _, quiet = beside(load, partial(time.sleep, QUIET_S))
    evict(server.dir)
    time.sleep(SETTLE_S)
    (rate, cpu_s), busy = beside(load, partial(metered, server, drain))
    return {"msg/s drained": rate, "live p99 ms meanwhile": busy, "live p99 ms before": quiet, "broker CPU us/msg drained": cpu_s / records * 1e6}


def drain_topic(server: Any, scale: float) -> Rows:
    """The backlog is written in the server's first turn, and read from the disk in every turn."""
    records = int(2_000_000 * scale)
    if server.turn == 0:
        produced(server, "backlog", records, 1000)
    load = partial(steady.to_topic, server, server.topic("live"), "-rate", 5000, *LIVE)
    return {f"A topic's backlog of {records:,} x 1 KB beside 5,000/s, one broker":
            drained(server, load, records, lambda: read_back(server, "backlog", records)["msgs_s"])}


def drain_queue(kind: str, server: Any, scale: float) -> Rows:
    records = int(500_000 * scale)
    queue = ("-type", kind, "-queue", "backlog", "-size", 1000)
    abench(server, "publish", *queue, "-records", records, "-window", 5000, timeout=900)

    def drain() -> float:
        found = abench(server, "consume", *queue, "-prefetch", 300, timeout=900)
        if found["records"] != records:
            raise Invalid(f"{found['records']} of {records} messages were in the queue")
        return float(found["msgs_s"])

    load = partial(steady.to_queue, server, kind, "live", "-rate", 1000, *LIVE)
    return {f"A {kind} queue's backlog of {records:,} x 1 KB beside 1,000/s, one broker": drained(server, load, records, drain)}


def quiet_quorum(server: Any, scale: float) -> Rows:
    """Nearly every message is alone in the broker, so its latency is the sum of the waits on its way."""
    rate, seconds = 1000, max(2.0, 20 * scale)
    load = partial(steady.to_queue, server, "quorum", "live", "-rate", rate, *LIVE)
    (_, cpu_s), p99 = beside(load, partial(metered, server, partial(time.sleep, seconds)))
    return {f"A quiet quorum queue at {rate:,}/s, 1 KB, one broker": {"end to end p99 ms": p99, "broker CPU us/msg": cpu_s / (rate * seconds) * 1e6}}
