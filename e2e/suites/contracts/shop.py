"""The topics, queues and ledgers of the suite, on one local cluster that all its tests share. BROKERS sets its size."""

import atexit
import functools
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import kafka
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from lib import wait
from lib.api import Refused, exchange
from lib.clients import confirming
from lib.cluster import Local
from lib.ports import HOST, LOCAL
from lib.program import binary
from lib.wait import DEADLINE_S

local = Local(binary(), Path(tempfile.mkdtemp(), "data"), "--brokers", os.environ.get("BROKERS", 3))
atexit.register(shutil.rmtree, local.data.parent)
KAFKA = ",".join(f"{HOST}:{LOCAL['KAFKA'] + local.offset + broker}" for broker in range(3))
AMQP = f"amqp://guest:guest@{HOST}:{LOCAL['AMQP'] + local.offset}/"
ADMIN, MANAGEMENT, REGISTRY = (f"http://{HOST}:{LOCAL[name] + local.offset}" for name in ("ADMIN", "MANAGEMENT", "REGISTRY"))
SOURCE = "training://orders/checkout"
# The tests kill brokers.
until = functools.partial(wait.until, despite=wait.UNAVAILABLE)


@functools.cache
def start() -> None:
    local.start()
    atexit.register(local.stop)


def http(method: str, url: str, body: Any = None) -> tuple[int, Any]:
    status, text, _ = exchange(method, url, body)
    return status, json.loads(text or "null")


def admin(method: str, path: str, body: Any = None) -> Any:
    status, answer = http(method, f"{ADMIN}/v1/{path}", body)
    if status >= 400:
        raise Refused(status, answer)
    return answer


def metrics() -> str:
    return "".join(broker.http("ADMIN", "GET", "/metrics").decode() for broker in local.brokers)


def millrace(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.environ["MILLRACE"], *words, "--admin", ADMIN], capture_output=True, text=True, check=False)


def register(subject: str, kind: str, *texts: str) -> list[int]:
    spec = {"format": kind, "compatibility": "NONE", "versions": [{"text": text} for text in texts]}
    return [version["id"] for version in admin("PUT", f"schemas/{subject}", spec)["object"]["versions"]]


def framed(schema_id: int, payload: bytes) -> bytes:
    return b"\0" + schema_id.to_bytes(4, "big") + payload


def topic(name: str, configs: dict[str, str] | None = None, partitions: int = 1) -> str:
    admin("PUT", f"topics/{name}", {"partitions": partitions, "replication_factor": 3, "configs": configs or {}})
    return name


def producer(**configs: Any) -> Producer:
    named = {key.replace("_", "."): value for key, value in configs.items()}
    return Producer({"bootstrap.servers": KAFKA, "enable.idempotence": True, "linger.ms": 0, "log_level": 0} | named)


def produce(client: Producer, name: str, records: Iterable[dict[str, Any]]) -> list[Any]:
    """The error of each record, or None."""
    errors: dict[int, Any] = {}
    for index, record in enumerate(records):
        client.produce(name, **record, on_delivery=lambda error, _, index=index: errors.__setitem__(index, error))
    assert client.flush(DEADLINE_S) == 0
    return [errors[index] for index in sorted(errors)]


def refusals(name: str, records: Iterable[dict[str, Any]], **configs: Any) -> list[str | None]:
    """The brokers' text for each refused record. librdkafka's Python binding does not pass it on."""
    client = kafka.KafkaProducer(bootstrap_servers=KAFKA, **{"batch_size": 0, "enable_idempotence": False, "acks": 1} | configs)
    client.partitions_for(name)
    sent = []
    for record in records:
        headers = [(key, value if isinstance(value, bytes) else value.encode()) for key, value in record.get("headers", {}).items()]
        sent.append(client.send(name, record["value"], record.get("key"), headers))
    client.close(DEADLINE_S)
    assert all(one.is_done for one in sent)
    return [None if one.succeeded() else str(one.exception) for one in sent]


def read(name: str, count: int, partitions: int = 1) -> list[Any]:
    """The first `count` records of a topic. Fails if it has more, or when records stop coming."""
    consumer = Consumer({"bootstrap.servers": KAFKA, "group.id": "unused", "enable.auto.commit": False, "log_level": 0})
    consumer.assign([TopicPartition(name, partition, OFFSET_BEGINNING) for partition in range(partitions)])
    found: list[Any] = []

    def has_more() -> bool:
        before = len(found)
        found.extend(record for record in consumer.consume(max(1, min(50_000, count - len(found))), 0.2) if record.error() is None)
        return len(found) > before

    while len(found) < count:
        until(f"{count} records of {name}, after {len(found)}", has_more)
    ends = [consumer.get_watermark_offsets(TopicPartition(name, partition), DEADLINE_S)[1] for partition in range(partitions)]
    consumer.close()
    assert sum(ends) == count, f"{name} has {sum(ends)} records, not {count}"
    return found


def commit(group: str, name: str, offsets: list[int]) -> None:
    consumer = Consumer({"bootstrap.servers": KAFKA, "group.id": group, "log_level": 0})
    consumer.commit(offsets=[TopicPartition(name, partition, offset) for partition, offset in enumerate(offsets)], asynchronous=False)
    consumer.close()


def channel(broker: int = 0) -> Any:
    return confirming(local.brokers[broker].ports["AMQP"])


def quorum_queue(name: str, **arguments: Any) -> str:
    named = {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}
    opened = channel()
    opened.queue_declare(name, durable=True, arguments={"x-queue-type": "quorum"} | named)
    opened.connection.close()
    return name


def envelope(event_id: str, version: int = 1, **changes: Any) -> dict[str, Any]:
    data = {"schemaVersion": version, "orderId": "order-104", "status": "paid"}
    fields = {"contractVersion": 1, "id": event_id, "source": SOURCE, "type": "order.status.changed", "subject": "order-104"}
    return fields | {"occurredAt": "2026-07-31T12:00:00Z", "data": data} | changes


def ledger(consumer: str) -> Any:
    return admin("GET", f"ledgers/{consumer}")


def await_ledger(consumer: str, **wanted: int) -> Any:
    """Fails when the ledger stands still. The time for many receipts depends on the machine and the build."""
    status = None

    def changed() -> Any:
        now = ledger(consumer)
        return now if status is None or any(now[key] != status[key] for key in wanted) else None

    try:
        while status is None or any(status[key] != value for key, value in wanted.items()):
            status = until(f"{consumer} to have {wanted}", changed)
    except AssertionError as error:
        raise AssertionError(f"{error}: {ledger(consumer)}") from None
    return status


def kill(broker: int) -> None:
    """Kills a broker with SIGKILL, and waits until local mode has started it again."""
    local.brokers[broker].kill()
    local.brokers[broker].await_ready()


def await_equal_members(seconds: float = DEADLINE_S) -> None:
    for shard in admin("GET", "shards"):

        def digests(shard: Any = shard) -> Any:
            members = admin("POST", f"shards/{shard['id']}/digests")["members"]
            return all(member["digest"] for member in members) and {member["digest"] for member in members}

        assert len(until("the digests of all members", digests, seconds)) == 1, f"the members of shard {shard['id']} differ"
