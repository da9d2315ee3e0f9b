"""The lag of records and of a group's offsets, with many partitions under a paced load."""

import argparse
import contextlib
import random
import statistics
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from lib.links import ALLOW, Link, committed, kafka_spec
from lib.wait import DEADLINE_S, until
from rig import Line, kbench, result, running, steady
from sides import kafka

TOPIC, GROUP = "wide-0", "readers"
# A copied offset is capped at the mirror's end. So each partition begins with a record for each commit.
COMMITS = 8
WATCHED_MAX = 100


class Reader:
    """Reads some partitions of one side. Without fetch sessions, a reader of all would be the main load."""

    def __init__(self, cluster: Any, partitions: list[int]) -> None:
        self.cluster, self.stopping = cluster, threading.Event()
        self.watched = [TopicPartition(TOPIC, number, COMMITS) for number in partitions]
        # The time at which each record was sent, and at which it has arrived here.
        self.times: list[tuple[float, float]] = []

    def run(self) -> None:
        with contextlib.closing(Consumer(self.cluster.kafka | {"group.id": "unused", "enable.auto.commit": False})) as consumer:
            consumer.assign(self.watched)
            while not self.stopping.is_set():
                if (record := consumer.poll(0.1)) is not None:
                    assert not record.error(), record.error()
                    self.times.append((record.timestamp()[1] / 1000, time.time()))

    def written(self, source: Any) -> int:
        with contextlib.closing(Consumer(source.kafka | {"group.id": "unused"})) as consumer:
            ends = consumer.offsets_for_times([TopicPartition(TOPIC, of.partition, -1) for of in self.watched], DEADLINE_S)
        return sum(end.offset - COMMITS for end in ends)

    def lags(self, began: float, ended: float) -> list[float]:
        return sorted(arrived - sent for sent, arrived in self.times if began <= sent <= ended)


def p99(lags: list[float]) -> float:
    return lags[len(lags) * 99 // 100]


def figures(lags: list[float]) -> str:
    return f"{statistics.median(lags):.2f} s, {p99(lags):.2f} s, {lags[-1]:.2f} s"


def fill(source: Any, partitions: int) -> None:
    result(kbench(source, "topics", "-prefix", "wide", "-count", 1, "-partitions", partitions))
    producer = source.producer({"linger.ms": 500, "queue.buffering.max.messages": 0})
    for partition in range(partitions):
        for _ in range(COMMITS):
            producer.produce(TOPIC, b"first", partition=partition)
    assert producer.flush(DEADLINE_S) == 0


def offset_lags(source: Any, target: Any, partitions: int, watch_s: int) -> Iterator[float]:
    """For each commit of all partitions, the seconds from its answer until the target has it whole."""
    with contextlib.closing(Consumer(source.kafka | {"group.id": GROUP})) as consumer:
        for offset in range(1, COMMITS + 1):
            # A fixed pause would always meet the same phase of the link's period.
            due = time.monotonic() + watch_s / COMMITS + random.random()
            consumer.commit(offsets=[TopicPartition(TOPIC, partition, offset) for partition in range(partitions)], asynchronous=False)
            began = time.monotonic()
            while list(committed(target, GROUP).values()) != [offset] * partitions:
                assert time.monotonic() < began + DEADLINE_S, f"waited in vain for the offset {offset}"
                time.sleep(0.2)
            yield time.monotonic() - began
            time.sleep(max(due - time.monotonic(), 0))


def row(sizes: argparse.Namespace) -> Iterator[Line]:
    with kafka() as source, running(1, ALLOW) as target, ThreadPoolExecutor(2) as pool:
        fill(source, sizes.partitions)
        link = Link(target, "old", kafka_spec(source)).put()
        link.await_status("the first copy", lambda status: status["copied"] == COMMITS * sizes.partitions)
        watched = random.sample(range(sizes.partitions), min(sizes.partitions, WATCHED_MAX))
        reader, at_source = Reader(target, watched), Reader(source, watched)
        reading, reading_source = pool.submit(reader.run), pool.submit(at_source.run)
        try:
            with steady(kbench(source, "steady", "-topic", TOPIC, "-rate", sizes.record_rate)):
                # About 10 s after this load begins, Kafka itself falls up to 15 s behind, and then recovers.
                time.sleep(sizes.watch_s * 1.5)
                began = time.time()
                offsets = list(offset_lags(source, target, sizes.partitions, sizes.watch_s))
                ended = time.time()
            written = reader.written(source)
            until("the last record", lambda: len(reader.times) >= written or reading.done())
        finally:
            reader.stopping.set()
            at_source.stopping.set()
        reading.result()
        reading_source.result()
    assert len(reader.times) == written, f"{len(reader.times)} of {written} records have arrived"
    lags = reader.lags(began, ended)
    yield Line(f"Lag of {len(lags):,} records in {sizes.partitions:,} partitions: median, p99, greatest", figures(lags), "p99 under 1 s", p99(lags) < 1)
    yield Line("The same for a consumer of the source", figures(at_source.lags(began, ended)))
    figure = f"{statistics.median(offsets):.1f} s, {max(offsets):.1f} s"
    yield Line(f"Lag of {COMMITS} commits of all partitions: median, greatest", figure, "under 5 s", max(offsets) < 5)
