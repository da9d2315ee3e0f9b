"""The base of the tests of tiered storage, and a topic of one partition as they see it. Needs confluent-kafka and kafka-python."""

import contextlib
import random
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from lib.case import BACKUP, Case
from lib.cluster import Broker, Cluster, Standalone
from lib.servers.stores import Store
from lib.wait import DEADLINE_S, until
from lib.wire import kafka as wire

FEW_COORDINATORS = {f"{topic}.num.partitions": 2 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")}
PROMPT = FEW_COORDINATORS | {"log.retention.check.interval.ms": 100}
# Every record leaves the disks as soon as the store has it.
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.ms": 100, "file.delete.delay.ms": 0}
VALUE_BYTES = 10_000


def value(number: int) -> bytes:
    """One line of text, which no other number's value contains."""
    return f"{number:08} {random.Random(number).randbytes(VALUE_BYTES // 2).hex()}".encode()


def values(first: int, end: int) -> list[bytes]:
    return [value(number) for number in range(first, end)]


def numbers(found: list[bytes]) -> list[int]:
    """Checks every byte, and keeps the output of a failed comparison short."""
    assert all(one == value(int(one[:8])) for one in found), "a value has changed"
    return [int(one[:8]) for one in found]


def holders(files: Any, wanted: bytes) -> list[Path]:
    """The files that contain these bytes. A broker may delete files meanwhile."""
    found = []
    for file in files:
        with contextlib.suppress(FileNotFoundError):
            found += [file] if wanted in file.read_bytes() else []
    return found


class Topic:
    def __init__(self, cluster: Cluster, name: str = "events") -> None:
        self.cluster, self.name = cluster, name

    def create(self, configs: dict[str, Any], replicas: list[int] | None = None) -> "Topic":
        admin = AdminClient(self.cluster.kafka)
        placement = [replicas or [broker.node for broker in self.cluster.brokers]]
        new = NewTopic(self.name, 1, replica_assignment=placement, config={key: str(one) for key, one in configs.items()})
        admin.create_topics([new], operation_timeout=DEADLINE_S, request_timeout=DEADLINE_S)[self.name].result()
        return self

    def configure(self, configs: dict[str, Any]) -> None:
        self.cluster.topic(self.name, configs=configs)

    def state(self) -> Any:
        return self.cluster.answer(f"topics/{self.name}")["partitions"][0]

    def leader(self) -> Broker:
        def running() -> Broker | None:
            node = self.state()["leader"]
            return self.cluster.brokers[node] if node is not None and self.cluster.brokers[node].is_running() else None

        found: Broker = until(f"a leader of {self.name}", running)
        return found

    def move(self, replicas: list[int]) -> None:
        """Returns when the first of `replicas` leads, and all are in sync."""
        move = {"topic": self.name, "partition": 0, "replicas": replicas}
        self.cluster.admin("POST", "partitions/moves", {"moves": [move], "allow_factor_change": True})
        until("the move", lambda: (state := self.state())["replicas"] == replicas and set(state["isr"]) == set(replicas))
        self.cluster.admin("POST", "partitions/elections", {"topic": self.name})
        until("the election", lambda: self.leader().node == replicas[0])

    def offset(self, timestamp: int) -> int:
        """The leader's answer to ListOffsets."""

        def ask() -> list[int] | None:
            with contextlib.suppress(OSError):
                error, offset = wire.list_offset(self.leader(), self.name, timestamp)
                return None if error else [offset]
            return None

        return int(until(f"the offset of {self.name} at {timestamp}", ask)[0])

    def write(self, first: int, end: int) -> None:
        self.cluster.produce(self.name, values(first, end))

    def read(self) -> list[int]:
        return numbers(self.cluster.values(self.name))

    def segments(self, broker: Broker) -> list[Path]:
        return sorted(broker.data.glob(f"partitions/{self.cluster.answer(f'topics/{self.name}')['id']}-0/*.log"))

    def await_tiered(self) -> int:
        """Waits until no running broker has any of the present records, and returns their end."""
        end = self.offset(wire.LATEST)
        until(f"a local start of {end}", lambda: self.offset(wire.EARLIEST_LOCAL) >= end)
        running = list(filter(Broker.is_running, self.cluster.brokers))
        until("the deletion on all brokers", lambda: all(int(file.stem) >= end for broker in running for file in self.segments(broker)))
        return end

    @contextlib.contextmanager
    def consumer(self, offset: int, settings: dict[str, Any] | None = None) -> Iterator[Any]:
        """A reset of its position is an error."""
        fixed = {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 50}
        with contextlib.closing(Consumer(self.cluster.kafka | fixed | (settings or {}))) as consumer:
            consumer.assign([TopicPartition(self.name, 0, offset)])
            yield consumer


def take(consumer: Any, count: int) -> list[int]:
    """The numbers of the next records. Any error fails the test."""
    taken = []
    for _ in range(count):
        (record,) = until("a record", lambda: (got := consumer.poll(0.1)) is not None and [got])
        assert not record.error(), record.error()
        taken.append(record.value())
    return numbers(taken)


class Tiering(Case):
    def tiering(self, store: Store, size: int = 1, settings: dict[str, Any] | None = None, volume_mib: int = 0) -> Standalone:
        """A running cluster with a store and without a backup. With `volume_mib` each broker has a file system of that size."""
        small = {"millrace.wal.file.bytes": 1 << 20} if volume_mib else {}
        cluster = self.cluster(size, store.settings("millrace.object.store.") | PROMPT | small | (settings or {}))
        for broker in cluster.brokers if volume_mib else ():
            broker.data.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={volume_mib}m", "millrace-tiering", broker.data], check=True)
            self.addCleanup(subprocess.check_call, ["umount", str(broker.data)])
            self.addCleanup(broker.kill)
        cluster.start()
        return cluster

    def tiered(self, store: Store, size: int = 1, has_backup: bool = False, count: int = 100) -> Topic:
        """A topic whose records 0 to `count` are only in the store."""
        topic = Topic(self.tiering(store, size, BACKUP if has_backup else {})).create(TIERED)
        topic.write(0, count)
        topic.await_tiered()
        return topic

    def restart(self, cluster: Standalone) -> None:
        """Also empties the brokers' caches."""
        cluster.kill()
        cluster.start()
