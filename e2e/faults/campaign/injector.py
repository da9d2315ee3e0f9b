"""Injects faults alone or in pairs, under the mixed load and the watch."""

import argparse
import concurrent.futures
import contextlib
import copy
import random
import time
from collections.abc import Callable

import schedule
import uses
from admin import Admin
from backup import Backup, Store
from lib.cluster.isolated import PEER, Brokers, host
from changes import Changes
from disasters import RESERVE_BYTES, Disasters
from faults import Faults
from load import PARTITIONS, SEGMENT_S, TOPIC
from stage import Stage
from store_faults import StoreFaults
from watch import Watch

# The second fault begins at most so long after the first.
OVERLAP_S = 3
# Each further death or move that a fault causes may give a delivered message back once more.
FURTHER_RETURNS = {"old_disk": 2, "remove_broker": 2, "kill_all_one_late": 1, "majority_away": 1}


def broker_keys(brokers: Brokers, options: argparse.Namespace) -> list[str]:
    keys = ["default.replication.factor=3", "offsets.topic.replication.factor=3",
            "millrace.cluster.brokers=" + ",".join(f"{broker}@{host(broker)}:{PEER}" for broker in range(brokers.count)),
            # An automatic rebalance would move replicas during another fault.
            "millrace.rebalance.auto=false",
            # The scrub reads only closed segments.
            f"log.roll.ms={SEGMENT_S * 1000}", "log.segment.delete.delay.ms=1000"]
    if "backlog_fills_disks" in options.faults:
        keys.append(f"millrace.disk.free.limit.bytes={RESERVE_BYTES}")
    if options.mixed:
        keys += [*uses.BROKER_KEYS, *(f"{topic}.num.partitions=2" for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic"))]
    return [*keys, *options.config]


class Injector:
    def __init__(self, faults: Faults, options: argparse.Namespace, store: Store | None) -> None:
        self.faults, self.brokers, self.history, self.dice = faults, faults.brokers, faults.history, faults.dice
        self.overlap = options.overlap
        self.admin = Admin(self.brokers, options.heal)
        rate = max(3, options.rate / 150)
        self.uses = uses.Uses(self.brokers, self.admin, self.history, rate, random.Random(self.dice.random())) if options.mixed else None
        self.protocols = None
        if options.protocols:
            # Its libraries are installed only with this option.
            from protocols import Protocols
            self.protocols = Protocols(self.brokers, self.admin, self.history, rate, random.Random(self.dice.random()))
        self.watch = Watch(self.brokers, self.admin, self.history, self.served_at, [f"{TOPIC}-{p}" for p in range(PARTITIONS)],
                           [publisher.queue for publisher in faults.publishing])
        self.stage = Stage(faults, self.admin, self.watch)
        disasters, changes = Disasters(self.stage, options.backlog_mib << 20), Changes(self.stage)
        self.owners: dict[str, object] = {**dict.fromkeys(schedule.DISASTERS, disasters), **dict.fromkeys(schedule.CHANGES, changes)}
        self.backup = Backup(self.stage, store, options.mixed) if store else None
        self.store_faults = StoreFaults(self.stage, store) if store else None
        if self.backup:
            self.owners |= {"store_away": self.backup, **dict.fromkeys(schedule.OF_OBJECTS, self.store_faults)}
            faults.is_tiered = True

    def served_at(self) -> dict[str, float]:
        partitions = {f"{TOPIC}-{p}": min(producer.last_ack[p] for producer in self.faults.producing) for p in range(PARTITIONS)}
        queues = {publisher.queue: publisher.last_ack for publisher in self.faults.publishing}
        return partitions | queues | (self.uses.served_at if self.uses else {}) | (self.protocols.served_at() if self.protocols else {})

    def start(self) -> None:
        if self.uses:
            self.uses.start()
        if self.protocols:
            self.protocols.start()
        if self.uses or self.protocols:
            self.faults.shards.ids = [shard["id"] for shard in self.admin.get("shards") if shard["queues"]]
        if self.backup:
            self.backup.start()
        self.watch.start()
        self.watch.await_service("the-start")

    def inject(self, name: str) -> None:
        choices = schedule.second_faults(name)
        second = self.dice.choice(choices) if choices and self.dice.random() < self.overlap else None
        further = FURTHER_RETURNS.get(name, 0) + bool(second)
        print(f"{time.strftime('%T')} at {self.watch.now():.0f} s: {name}" + (f" with {second}" if second else ""), flush=True)
        for _ in range(further):
            self.history.add("fault", second or name)
        first = getattr(self.owners.get(name, self.faults), name)
        self.faults.inject(name, lambda: self.strike(name, first, second), lambda: self.recover(name))
        for _ in range(further):
            self.history.add("heal")
        if self.store_faults:
            self.store_faults.drill(is_due=name in (*schedule.OF_OBJECTS, "step_clock"))

    def strike(self, name: str, first: Callable[[], None], second: str | None) -> None:
        with self.watch.suspended() if name in schedule.UNREPORTED else contextlib.nullcontext():
            if second is None:
                return first()
            other = copy.copy(self.faults)
            other.name, other.dice = second, random.Random(self.dice.random())
            other.victim = self.faults.spared = other.controller() if second.endswith("controller") else other.leader()

            def later() -> None:
                time.sleep(other.dice.uniform(0, OVERLAP_S))
                getattr(other, second)()

            try:
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    overlapping = pool.submit(later)
                    first()
                    overlapping.result()
            finally:
                self.faults.spared = None

    def recover(self, name: str) -> None:
        self.watch.await_service(name)
        for broker in range(self.brokers.count):
            self.stage.await_ready(broker)
        while self.stage.afterwards:
            self.stage.afterwards.pop()()

    def finish(self) -> None:
        if self.store_faults:
            self.store_faults.finish()
        if self.backup:
            self.backup.finish()
        if self.uses or self.protocols:
            self.watch.stop()
        if self.uses:
            self.uses.finish()
        if self.protocols:
            self.protocols.finish()

    def stop(self) -> None:
        self.watch.stop()
        if self.uses:
            self.uses.stop()
        if self.protocols:
            self.protocols.stop()

    def read_back(self) -> None:
        """The queues are drained by now."""
        if self.uses:
            self.uses.read_back()
        if self.protocols:
            self.protocols.read_back(self.brokers)
        self.watch.await_space("the-last-drain")

    def comparable_partitions(self) -> dict[str, list[int]]:
        """The directory names and the brokers of the partitions that every replica keeps whole."""
        topics = [topic for topic in self.admin.get("topics") if topic["name"] in (TOPIC, *uses.UNTRIMMED) or topic["name"].startswith("retained-")]
        return {f"{topic['id']}-{one['partition']}": one["replicas"] for topic in topics for one in topic["partitions"]}

    def panics(self) -> list[str]:
        return [f"broker {broker} panicked" for broker in range(self.brokers.count) if b"panicked at" in self.brokers.log(broker).read_bytes()]
