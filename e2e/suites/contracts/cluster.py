"""The cluster of ../serve: its HTTP APIs, its command line, its clients and its processes."""

import json
import os
import signal
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import kafka
import pika
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

KAFKA, AMQP, ADMIN, REGISTRY = (os.environ[name] for name in ("KAFKA", "AMQP", "ADMIN", "REGISTRY"))
DEADLINE_S = 90
SOURCE = "training://orders/checkout"


def until(what: str, holds: Callable[[], Any], seconds: float = DEADLINE_S) -> Any:
    deadline = time.monotonic() + seconds
    while True:
        try:
            if found := holds():
                return found
        except (OSError, Refused) as error:
            if time.monotonic() > deadline:
                raise AssertionError(f"waited in vain for {what}") from error
        if time.monotonic() > deadline:
            raise AssertionError(f"waited in vain for {what}")
        time.sleep(0.05)


class Refused(Exception):
    def __init__(self, status: int, body: Any) -> None:
        super().__init__(status, body)
        self.status, self.body = status, body


def http(method: str, url: str, body: Any = None) -> tuple[int, Any]:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=DEADLINE_S) as response:
            return response.status, json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        return error.code, json.loads(error.read() or "null")


def admin(method: str, path: str, body: Any = None) -> Any:
    status, answer = http(method, f"{ADMIN}/v1/{path}", body)
    if status >= 400:
        raise Refused(status, answer)
    return answer


def of_broker(url: str, broker: int) -> str:
    base, port = url.rsplit(":", 1)
    return f"{base}:{int(port) + broker}"


def metrics() -> str:
    return "".join(urllib.request.urlopen(of_broker(ADMIN, broker) + "/metrics").read().decode() for broker in range(3))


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
    opened = pika.BlockingConnection(pika.URLParameters(of_broker(AMQP.rstrip("/"), broker) + "/")).channel()
    opened.confirm_delivery()
    return opened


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


def process(broker: int) -> int:
    tasks = Path(f"/proc/{os.environ['SERVER']}/task")
    children = [pid for task in tasks.iterdir() for pid in (task / "children").read_text().split()]
    return next((int(pid) for pid in children if f"broker-{broker}" in Path(f"/proc/{pid}/cmdline").read_text()), 0)


def await_ready(broker: int) -> None:
    until(f"broker {broker}", lambda: urllib.request.urlopen(of_broker(ADMIN, broker) + "/readyz", timeout=5).status == 200, 600)


def kill(broker: int) -> None:
    """Kills a broker with SIGKILL, and waits until local mode has started it again."""
    pid = until(f"the process of broker {broker}", lambda: process(broker))
    os.kill(pid, signal.SIGKILL)
    until(f"a new process of broker {broker}", lambda: process(broker) not in (0, pid))
    await_ready(broker)


def await_equal_members(seconds: float = DEADLINE_S) -> None:
    for shard in admin("GET", "shards"):

        def digests(shard: Any = shard) -> Any:
            members = admin("POST", f"shards/{shard['id']}/digests")["members"]
            return all(member["digest"] for member in members) and {member["digest"] for member in members}

        assert len(until("the digests of all members", digests, seconds)) == 1, f"the members of shard {shard['id']} differ"
