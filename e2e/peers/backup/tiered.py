"""The rows that share one tiered partition. Each starts the brokers again, so it finds no block in memory."""

import contextlib
import functools
import os
import time
from collections.abc import Iterator
from typing import Any

import bare_reads
from lib.cluster import Standalone
from lib.wait import until
from relay import Relay
from rig import OWN, RECORDS_PER_MB, SOURCE, Line, Rig, Settings, backup, kbench, keys, result, running, started

TOPIC = "kbench"
SEGMENT_BYTES_MAX = 64 << 20
COLD_DELAY_S = 0.05
# So long that the time to the first record counts the requests that wait for each other.
COUNTING_DELAY_S = 1.0


class Tiered:
    """Three stopped brokers. One of them has the partition, with one or two segments on its disk."""

    def __init__(self, rig: Rig) -> None:
        self.relay = rig.lasting.enter_context(contextlib.closing(Relay(rig.port)))
        self.place = rig.place(self.relay.port)
        settings = keys(OWN, self.place) | {"log.retention.check.interval.ms": 500}
        self.cluster = rig.lasting.enter_context(contextlib.closing(Standalone(3, settings)))
        self.settings = self.cluster.settings
        self.segment_bytes = max(1 << 20, min(SEGMENT_BYTES_MAX, rig.sizes.tiered_mb * 10**6 // 16))
        with started(self.cluster):
            self.fill(rig.sizes.tiered_mb)
        os.sync()

    def fill(self, size_mb: int) -> None:
        configs = f"remote.storage.enable=true,segment.bytes={self.segment_bytes},local.retention.bytes={self.segment_bytes}"
        shape = ("-partitions", 1, "-rf", 1, "-topic-config", configs)
        result(kbench(self.cluster, "produce", *shape, "-records", size_mb * RECORDS_PER_MB, "-batch-bytes", 500_000))
        self.topic_id = self.cluster.admin("GET", f"topics/{TOPIC}")["id"]
        # The deadline of a wait applies to each step of the upload.
        while (local := self.local_bytes()) > 3 * self.segment_bytes:
            until("the deletion of local segments", lambda: self.local_bytes() < local)  # noqa: B023
        self.stored_mb = self.cluster.status()["tiering"]["bytes"] / 1e6

    def local_bytes(self) -> int:
        total = 0
        for segment in self.cluster.folder.glob(f"broker-*/partitions/{self.topic_id}-0/*.log"):
            with contextlib.suppress(FileNotFoundError):
                total += segment.stat().st_size
        return total

    @contextlib.contextmanager
    def serving(self, settings: Settings | None = None) -> Iterator[Any]:
        self.cluster.settings = self.settings | (settings or {})
        with started(self.cluster) as cluster:
            result(kbench(cluster, "led"))
            yield cluster


@functools.cache
def attempt(rig: Rig) -> Tiered | Exception:
    try:
        return Tiered(rig)
    except Exception as error:
        return error


def shared(rig: Rig) -> Tiered:
    """A partition that could not be filled fails each of its rows, and is not filled again."""
    if isinstance(found := attempt(rig), Exception):
        raise found
    return found


def cold_reads(rig: Rig) -> Iterator[Line]:
    tiered = shared(rig)
    relay, size_mb = tiered.relay, min(rig.sizes.cold_mb, int(tiered.stored_mb))
    with tiered.serving() as cluster, relay.delayed(COUNTING_DELAY_S):
        before = relay.counts["GET"]
        in_turn = int(result(kbench(cluster, "consume", "-records", 1))["first_ms"] / 1000 / COUNTING_DELAY_S)
        figure = f"{in_turn} ({relay.counts['GET'] - before} with those ahead)"
    yield Line("Requests in turn before the first record", figure, "3", 0 < in_turn <= 3)
    with tiered.serving() as cluster, relay.delayed(COLD_DELAY_S):
        read = result(kbench(cluster, "consume", "-records", size_mb * RECORDS_PER_MB))
    yield Line(f"One consumer reads {size_mb:,} MB, with 50 ms for each request", f"{read['mb_s']:.0f} MB/s", "200 MB/s", read["mb_s"] >= 200)
    yield Line("Its first record", f"{read['first_ms']:.0f} ms")
    with relay.delayed(COLD_DELAY_S):
        yield Line("The store and the delay alone, for 16 readers", f"{bare_reads.mb_per_s(relay.port, size_mb // 2):.0f} MB/s")


def restore(rig: Rig) -> Iterator[Line]:
    """The new cluster has a store of its own. Without one it would copy the tiered records to its disks."""
    tiered = shared(rig)
    with tiered.serving(backup(tiered.place, 1000)) as source:
        source.await_point()
    began = time.monotonic()
    with running(3, keys(SOURCE, tiered.place | {"brokers": 3}) | keys(OWN, rig.place())) as restored:
        result(kbench(restored, "consume", "-records", 1))
        seconds = time.monotonic() - began
        retained = result(kbench(restored, "offsets"))["retained"]
    if retained != rig.sizes.tiered_mb * RECORDS_PER_MB:
        raise RuntimeError(f"the restored topic has {retained} records")
    yield Line(f"Three new brokers serve the first of {tiered.stored_mb:,.0f} tiered MB", f"{seconds:.1f} s", "30 s", seconds <= 30)


def new_replica(rig: Rig) -> Iterator[Line]:
    tiered = shared(rig)
    with tiered.serving() as cluster:

        def partition() -> Any:
            return cluster.admin("GET", f"topics/{TOPIC}")["partitions"][0]

        leader, local_mb = partition()["leader"], tiered.local_bytes() / 1e6
        move = {"topic": TOPIC, "partition": 0, "replicas": [leader, (leader + 1) % 3]}
        began = time.monotonic()
        cluster.admin("POST", "partitions/moves", {"moves": [move], "allow_factor_change": True})
        until("the new replica", lambda: len(partition()["isr"]) == 2)
        seconds = time.monotonic() - began
    yield Line(f"In sync, with {tiered.stored_mb:,.0f} MB tiered and {local_mb:.0f} MB local", f"{seconds:.1f} s", "10 s with 10 GB", seconds <= 10)
