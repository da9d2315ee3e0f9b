"""A topic that is five times as large as the brokers' volumes, with Kafka's own clients and tools. It needs root."""

import collections
import contextlib
import functools
import itertools
import subprocess
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from lib.case import BACKUP
from lib.servers import proxy
from lib.tiers import VALUE_BYTES, Tiering, numbers, value
from lib.wait import DEADLINE_S, until

PEERS = Path(__file__).parents[2] / "peers/bin"
VOLUME_MIB = 40
PARTITIONS = 3
TRANSACTION_RECORDS = 90
CONFIGS = {"remote.storage.enable": "true", "local.retention.bytes": 2 << 20, "segment.bytes": 1 << 20, "min.insync.replicas": 2}


def tool(cluster, name, *words):
    command = [PEERS / "kafka-tool", name, "--bootstrap-server", cluster.kafka["bootstrap.servers"], "--topic", "large", *map(str, words)]
    ended = subprocess.run(command, capture_output=True, timeout=10 * DEADLINE_S, check=False)
    assert ended.returncode == 0, ended.stderr[-3000:]
    return ended.stdout.splitlines()


def stable_end(cluster, partition):
    with contextlib.closing(Consumer(cluster.kafka | {"group.id": "unused", "isolation.level": "read_committed"})) as asking:
        return asking.get_watermark_offsets(TopicPartition("large", partition), DEADLINE_S)[1]


def write(cluster, count):
    """Two producers, whose transactions overlap. Returns the offset and the number of each committed record, by partition."""
    producers = [cluster.producer({"transactional.id": name, "linger.ms": 5, "transaction.timeout.ms": 900_000}) for name in "ab"]
    committed, serials = collections.defaultdict(list), itertools.count()
    placed = [[], []]

    def acknowledged(which, number, error, record):
        assert not error, error
        placed[which].append((record.partition(), record.offset(), number))

    def fill(which):
        for number in itertools.islice(serials, TRANSACTION_RECORDS // 2):
            producers[which].produce("large", value(number), partition=number % PARTITIONS, on_delivery=functools.partial(acknowledged, which, number))
        assert producers[which].flush(DEADLINE_S) == 0

    def end(which, is_committed):
        (producers[which].commit_transaction if is_committed else producers[which].abort_transaction)(DEADLINE_S)
        for partition, offset, number in placed[which] if is_committed else ():
            committed[partition].append((offset, number))
        placed[which].clear()

    for producer in producers:
        producer.init_transactions(DEADLINE_S)
        producer.begin_transaction()
    for turn in range(count // TRANSACTION_RECORDS + 1):
        fill(0)
        fill(1)
        end(turn % 2, turn % 5 != 3)
        producers[turn % 2].begin_transaction()
    for which in range(2):
        fill(which)
        end(which, True)
    return {partition: sorted(records) for partition, records in committed.items()}


class Volumes(Tiering):
    def test_a_topic_five_times_the_volumes_is_read_from_its_start(self):
        subprocess.run([PEERS / "kafka-install"], stdout=subprocess.DEVNULL, check=True)
        store = self.remote()
        store.proxy.rates = dict.fromkeys(proxy.FAULTS, 0.02)
        cluster = self.tiering(store, 3, BACKUP | {"millrace.backup.interval.ms": 1000}, VOLUME_MIB)
        cluster.topic("large", PARTITIONS, CONFIGS)
        committed = write(cluster, 5 * (VOLUME_MIB << 20) // VALUE_BYTES)
        count = sum(map(len, committed.values()))

        for partition, expected in committed.items():
            # The last markers are written after the commit is answered.
            until("the last markers", lambda of=partition, last=expected[-1][0]: stable_end(cluster, of) > last)
            records = cluster.read("large", partition)
            by_librdkafka = [(record.offset(), *numbers([record.value()])) for record in records]
            self.assertTrue(by_librdkafka == expected, f"librdkafka reads other records in partition {partition}")

        shown = ("--formatter-property", "print.partition=true", "--formatter-property", "print.offset=true")
        limits = ("--max-messages", count, "--timeout-ms", int(DEADLINE_S * 1000))
        by_java = collections.defaultdict(list)
        for line in tool(cluster, "console-consumer", "--from-beginning", "--isolation-level", "read_committed", *shown, *limits):
            partition, offset, body = line.split(b"\t")
            by_java[int(partition.removeprefix(b"Partition:"))].append((int(offset.removeprefix(b"Offset:")), *numbers([body])))
        self.assertTrue(by_java == committed, "the Java client reads other records")

        # Offsets only grow, so they are asked for in their order.
        places = ("earliest", "earliest-local", "latest-tiered", "latest")
        lines = [sorted(tool(cluster, "get-offsets", "--time", place)) for place in places]
        for partition, expected in committed.items():
            earliest, local, tiered, latest = (int(of[partition].split(b":")[2]) for of in lines)
            self.assertEqual(earliest, 0)
            self.assertTrue(0.8 * latest < local <= tiered + 1 <= latest, (local, tiered, latest))
            self.assertIn(latest - expected[-1][0], (2, 3), "only markers follow the last record")
        self.assertGreater(cluster.status()["tiering"]["bytes"], 4 * (VOLUME_MIB << 20))
        self.assertTrue(all(store.proxy.counts[fault] for fault in proxy.FAULTS), store.proxy.counts)
