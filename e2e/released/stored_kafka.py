"""Everything that users of the Kafka protocol store: written by a released binary, read back by any.

Nothing here depends on the date of reading. Nothing expires, and each delay is over before the data is first read."""

import contextlib
import pathlib
import time
from collections.abc import Collection
from typing import Any

import confluent_kafka
from contents import Contents, shown
from kafka import KafkaAdminClient, OffsetAndMetadata, TopicPartition
from kafka.admin import ConfigResource
from kafka.protocol.admin import AlterClientQuotasRequest, DescribeClientQuotasRequest
from local_cluster import DEADLINE_S, KAFKA, admin, eventually

CENTURY_MS = 100 * 365 * 24 * 3600 * 1000
# Name: partitions, replication factor, configs.
TOPICS: dict[str, tuple[int, int, dict[str, Any]]] = {
    "orders": (3, 3, {"segment.ms": 1000, "retention.ms": CENTURY_MS, "min.insync.replicas": 2}),
    "orders.dlq": (1, 3, {}),
    "grown": (1, 2, {}),
    "moved": (1, 1, {}),
    "trimmed": (1, 3, {}),
    "compacted": (1, 3, {"cleanup.policy": "compact", "segment.ms": 1000, "min.cleanable.dirty.ratio": 0,
                         "delete.retention.ms": CENTURY_MS}),
    "stamped": (1, 3, {"message.timestamp.type": "LogAppendTime", "compression.type": "zstd", "flush.messages": 1}),
    "delayed": (1, 3, {"millrace.delivery.delay.ms": 1000}),
    "timed": (1, 3, {}),
    "empty": (2, 3, {}),
    "deleted": (1, 3, {}),
}
CONFIGS = [
    ConfigResource("broker", "", {"message.max.bytes": "2000000"}),
    ConfigResource("broker", "1", {"log.cleaner.threads": "2"}),
    ConfigResource("group", "billing", {"consumer.session.timeout.ms": "50000"}),
]
QUOTAS: list[tuple[dict[str, str | None], str, float]] = [
    ({"client-id": "batch"}, "producer_byte_rate", 1000.0),
    ({"user": None}, "consumer_byte_rate", 1e9),
    ({"user": "shop", "client-id": "web"}, "request_percentage", 50.0),
]
# Records of `timed` that wait in the stored data, and are overdue when it is opened.
HELD = 2


def client() -> contextlib.closing[KafkaAdminClient]:
    return contextlib.closing(KafkaAdminClient(bootstrap_servers=KAFKA))


def request(kafka: KafkaAdminClient, message: Any, broker: int | None = None) -> Any:
    """For the APIs for which kafka-python has messages but no methods."""

    async def send() -> Any:
        return await kafka._manager.send(message, broker)

    return kafka._manager.run(send)


def produce(topic: str, records: list[dict[str, Any]], codec: str = "none", client_id: str = "writer") -> None:
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": KAFKA, "enable.idempotence": True, "compression.type": codec,
                                         "client.id": client_id})
    for record in records:
        producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error))
    producer.flush(DEADLINE_S)
    assert errors == [None] * len(records), errors


def consumer(group: str, **settings: Any) -> confluent_kafka.Consumer:
    return confluent_kafka.Consumer({"bootstrap.servers": KAFKA, "group.id": group, "enable.auto.commit": False,
                                     "auto.offset.reset": "earliest", "enable.partition.eof": True, "check.crcs": True,
                                     "fetch.wait.max.ms": 20, **{key.replace("_", "."): value for key, value in settings.items()}})


def numbered(topic: str, count: int, **more: Any) -> list[dict[str, Any]]:
    return [{"value": f"{topic}-{i}", **more} for i in range(count)]


def write(data: pathlib.Path) -> None:
    for name, (partitions, factor, configs) in TOPICS.items():
        admin(f"topics/{name}", "PUT", {"partitions": partitions, "replication_factor": factor,
                                        "configs": {key: str(value) for key, value in configs.items()}})
    write_records()
    with client() as kafka:
        kafka.create_partitions({"grown": 2})
        produce("grown", numbered("grown-second", 2, partition=1))
        kafka.delete_records({TopicPartition("trimmed", 0): 3})
        kafka.delete_topics(["deleted"])
        target = (replicas("moved")[0] + 1) % 3
        kafka.alter_partition_reassignments({TopicPartition("moved", 0): [target]})
        eventually(lambda: assert_equal(replicas("moved"), [target]))
        write_groups(kafka)
        write_settings(kafka)
    eventually(lambda: assert_compacted(data))


def write_records() -> None:
    # Times two seconds apart close a segment each.
    first_ms = int(time.time() * 1000) - 600_000
    for turn, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
        produce("orders", [{"key": f"key-{i}", "value": f"order-{codec}-{i}".ljust(300, "."), "partition": i % 3,
                            "timestamp": first_ms + turn * 2000 + i, "headers": [("codec", codec), ("empty", None)]}
                           for i in range(6)], codec)
    produce("orders", [{"key": b"\x00\xff", "value": None, "partition": 0}, {"value": b"", "partition": 0}])
    for turn in range(4):
        produce("compacted", [{"key": key, "value": None if (key, turn) == ("gone", 2) else f"{key}-version-{turn}",
                               "timestamp": first_ms + turn * 2000} for key in (("kept", "gone") if turn < 3 else ("last",))])
    for topic in ("orders.dlq", "grown", "moved", "trimmed", "stamped", "delayed", "deleted"):
        produce(topic, numbered(topic, 5))


def write_groups(kafka: KafkaAdminClient) -> None:
    member = consumer("billing")
    member.subscribe(["orders"])
    assert member.poll(DEADLINE_S) is not None
    member.commit(offsets=[confluent_kafka.TopicPartition("orders", p, 4 + p) for p in range(3)], asynchronous=False)
    member.close()
    for group in ("audit", "deleted"):
        kafka.alter_group_offsets(group, {TopicPartition("trimmed", 0): OffsetAndMetadata(4, "checkpoint", -1)})
    kafka.delete_groups(["deleted"])


def write_settings(kafka: KafkaAdminClient) -> None:
    admin("configs", "PATCH", {"configs": CONFIGS[0].configs})
    for resource in CONFIGS[1:]:
        answer = kafka.alter_configs([resource], raise_on_unknown=False)
        assert [result for of_kind in answer.values() for result in of_kind.values()] == ["OK"], answer
    entry = AlterClientQuotasRequest.EntryData
    entries = [entry(entity=[entry.EntityData(entity_type=kind, entity_name=name) for kind, name in entity.items()],
                     ops=[entry.OpData(key=key, value=value, remove=False)]) for entity, key, value in QUOTAS]
    answer = request(kafka, AlterClientQuotasRequest(entries=entries, validate_only=False))
    assert not any(result.error_code for result in answer.entries), answer


def write_last(due_ms: int) -> None:
    """After a restart of the brokers: records in a second leader epoch, and records that wait until `due_ms`."""
    produce("orders", numbered("after-restart", 2, partition=1))
    produce("timed", numbered("held", HELD, headers={"millrace-deliver-at": str(due_ms)}))
    produce("timed", numbered("at-once", 1))


def replicas(topic: str) -> list[int]:
    return list(admin(f"topics/{topic}")["partitions"][0]["replicas"])


def assert_equal(found: Any, expected: Any) -> None:
    assert found == expected, f"{found} is not {expected}"


def assert_compacted(data: pathlib.Path) -> None:
    segments = list(data.glob(f"broker-*/partitions/{admin('topics/compacted')['id']}-0/*.log"))
    assert segments and not any(b"kept-version-0" in segment.read_bytes() for segment in segments)


def read(more_groups: Collection[str] = (), read_elsewhere: Collection[str] = ()) -> Contents:
    """`more_groups` exist beside the groups of this file. The records of the topics `read_elsewhere` are left out."""
    eventually(lambda: assert_equal(len(read_records([("timed", 0)])), HELD + 1))
    found: Contents = {}
    partitions = []
    for topic in admin("topics"):
        found[f"topic {topic['name']}"] = {"id": topic["id"], "internal": topic["internal"], "configs": topic["configs"],
                                           "replicas": [p["replicas"] for p in topic["partitions"]]}
        if not topic["name"].startswith("__") and topic["name"] not in read_elsewhere:
            partitions += [(topic["name"], p["partition"]) for p in topic["partitions"]]
    found |= read_records(partitions)
    found["cluster id"] = admin("cluster")["cluster_id"]
    with client() as kafka:
        found |= read_groups(kafka, more_groups) | read_settings(kafka)
    return found


def read_records(partitions: list[tuple[str, int]], **settings: Any) -> Contents:
    found: Contents = {}
    with contextlib.closing(consumer("reader", **settings)) as reader:
        reader.assign([confluent_kafka.TopicPartition(*place, confluent_kafka.OFFSET_BEGINNING) for place in partitions])
        unfinished = set(partitions)
        while unfinished:
            record = reader.poll(DEADLINE_S)
            assert record is not None, f"the ends of {sorted(unfinished)} cannot be read"
            if error := record.error():
                assert error.code() == confluent_kafka.KafkaError._PARTITION_EOF, error
                unfinished.discard((record.topic() or "", record.partition() or 0))
                continue
            found[f"record {record.topic()}-{record.partition()} {record.offset():03}"] = shown(
                {"key": record.key(), "value": record.value(), "headers": record.headers(), "time": record.timestamp()})
    return found


def read_groups(kafka: KafkaAdminClient, more_groups: Collection[str]) -> Contents:
    eventually(lambda: assert_equal(sorted(group["id"] for group in admin("groups")), sorted(["audit", "billing", *more_groups])))
    found: Contents = {}
    for group in (group for group in admin("groups") if group["id"] not in more_groups):
        offsets = kafka.list_group_offsets(group["id"])[group["id"]]
        found[f"group {group['id']}"] = {
            "protocol type": group["protocol_type"],
            "offsets": sorted([*place, at.offset, at.metadata] for place, at in offsets.items())}
    return found


def read_settings(kafka: KafkaAdminClient) -> Contents:
    found: Contents = {"configs of all brokers": admin("configs")["configs"]}
    for resource in CONFIGS[1:]:
        (of_kind,) = kafka.describe_configs([ConfigResource(resource.resource_type, resource.name)]).values()
        found[f"configs of {resource.resource_type.name.lower()} {resource.name}"] = {
            key: config["value"] for key, config in of_kind[resource.name].items() if key in resource.configs}
    for entry in request(kafka, DescribeClientQuotasRequest(components=[], strict=False)).entries:
        entity = ",".join(sorted(f"{part.entity_type}={part.entity_name}" for part in entry.entity))
        found[f"quota {entity}"] = {quota.key: quota.value for quota in entry.values}
    return found
