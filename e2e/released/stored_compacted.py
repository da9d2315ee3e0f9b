"""Compacted logs with tombstones and markers: one that still has them, and one from which the release has removed them."""

import itertools
import pathlib

import confluent_kafka
from local_cluster import DEADLINE_S, KAFKA, admin, eventually
from stored_kafka import CENTURY_MS, produce

# Name: `delete.retention.ms`.
TOPICS = {"balances": CENTURY_MS, "balances-cleaned": 500}
TRANSACTIONS: list[tuple[dict[str, str | None], bool]] = [
    ({"kept": "replaced-value", "deleted": "replaced-value"}, True),
    ({"kept": "aborted-value", "never": "aborted-value"}, False),
    ({"kept": "newest-value", "deleted": None}, True),
    ({"kept": None}, False),
]


def write(data: pathlib.Path) -> None:
    for topic, retention_ms in TOPICS.items():
        configs = {"cleanup.policy": "compact", "segment.ms": 1000, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": retention_ms}
        admin(f"topics/{topic}", "PUT", {"partitions": 1, "configs": {key: str(value) for key, value in configs.items()}})
    producer = confluent_kafka.Producer({"bootstrap.servers": KAFKA, "transactional.id": "balancing"})
    producer.init_transactions(DEADLINE_S)
    for records, commits in TRANSACTIONS:
        producer.begin_transaction()
        for topic, (key, value) in itertools.product(TOPICS, records.items()):
            producer.produce(topic, value, key)
        assert producer.flush(DEADLINE_S) == 0
        (producer.commit_transaction if commits else producer.abort_transaction)(DEADLINE_S)
    numbers = itertools.count()

    def assert_compacted() -> None:
        """Later records close the segments. Each has a key of its own, so no later compaction changes the contents."""
        for topic in TOPICS:
            produce(topic, [{"key": f"later-{next(numbers)}", "value": "later"}])
        kept, cleaned = (segments(data, topic) for topic in TOPICS)
        assert b"replaced-value" not in kept + cleaned and b"deleted" in kept and b"deleted" not in cleaned

    eventually(assert_compacted)


def segments(data: pathlib.Path, topic: str) -> bytes:
    return b"".join(file.read_bytes() for file in data.glob(f"broker-*/partitions/{admin(f'topics/{topic}')['id']}-0/*.log"))


def write_last() -> None:
    """Records of a second leader epoch. The tombstone has no earlier value, so compaction has nothing to do."""
    produce("balances", [{"key": "unknown", "value": None}])
    for topic in TOPICS:
        produce(topic, [{"key": "after-restart", "value": "later"}])
