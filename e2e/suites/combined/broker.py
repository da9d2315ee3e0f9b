"""One standalone broker with settings of the test's choice, and its clients."""

import contextlib
import itertools
import json
import os
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pika
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

DEADLINE_S = float(os.environ.get("DEADLINE_S", "60"))
LISTENERS = ("KAFKA", "AMQP", "ADMIN", "PEER", "MANAGEMENT", "REGISTRY")
# Periodic work happens at once.
PROMPT = {
    "log.cleaner.backoff.ms": 50,
    "log.retention.check.interval.ms": 100,
    "group.initial.rebalance.delay.ms": 0,
    "group.share.min.heartbeat.interval.ms": 100,
    "group.share.heartbeat.interval.ms": 100,
}
_ports = itertools.cycle(range(3000 + os.getpid() % 10 * 100, 3100 + os.getpid() % 10 * 100))


class Refused(Exception):
    """The broker has answered with an error."""


def until(what: str, holds: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + DEADLINE_S
    while not (found := holds()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.01)
    return found


def free_port() -> int:
    """Below the range from which the kernel gives ports to clients, so no client takes it before the broker binds it."""
    while True:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port := next(_ports))):
            return port


def event(event_id: object) -> bytes:
    """Valid under every contract and schema of this suite."""
    fields = {"contractVersion": 1, "id": str(event_id), "source": "shop", "type": "paid", "subject": "order"}
    return json.dumps(fields | {"occurredAt": "2026-07-31T12:00:00Z", "data": {"schemaVersion": 1}}).encode()


class Broker:
    def __init__(self, settings: dict[str, Any] | None = None, cgroup: Path | None = None, listeners: tuple[str, ...] = LISTENERS) -> None:
        self.folder, self.cgroup = tempfile.TemporaryDirectory(), cgroup
        self.ports = {name: free_port() for name in listeners}
        fixed = {
            "node.id": 0,
            "cluster.id": "combined",
            "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in self.ports.items()),
            "controller.quorum.voters": f"0@127.0.0.1:{self.ports['PEER']}",
            "log.dirs": f"{self.folder.name}/data",
            "millrace.amqp.guest.loopback": "true",
        }
        self.config, self.log = Path(self.folder.name, "broker.properties"), Path(self.folder.name, "log")
        self.config.write_text("".join(f"{key}={value}\n" for key, value in (fixed | (settings or {})).items()))
        self.kafka = {"bootstrap.servers": f"127.0.0.1:{self.ports['KAFKA']}", "log_level": 0, "reconnect.backoff.max.ms": 100}
        self.start()

    def start(self) -> None:
        joining = f"echo $$ >{self.cgroup}/cgroup.procs && " if self.cgroup else ""
        command = ["sh", "-c", joining + 'exec "$MILLRACE" broker --config "$0"', str(self.config)]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        until("the broker", self.is_ready)

    def is_ready(self) -> bool:
        assert self.process.poll() is None, f"the broker has ended with {self.process.returncode}\n{self.log.read_text()[-2000:]}"
        try:
            self.http("ADMIN", "GET", "/readyz")
        except (OSError, Refused):
            return False
        return True

    def restart(self, is_killed: bool) -> None:
        (self.process.kill if is_killed else self.process.terminate)()
        self.process.wait()
        self.start()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.folder.cleanup()

    def http(self, listener: str, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        url = f"http://127.0.0.1:{self.ports[listener]}{path}"
        request = urllib.request.Request(url, data, {"Content-Type": "application/json"} | (headers or {}), method=method)
        try:
            with urllib.request.urlopen(request, timeout=DEADLINE_S) as answer:
                text = answer.read()
                return json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else text
        except urllib.error.HTTPError as error:
            raise Refused(error.code, error.read(500).decode(errors="replace")) from None

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        return self.http("ADMIN", method, f"/v1/{path}", body)

    def millrace(self, *words: str) -> str:
        command = [os.environ["MILLRACE"], *words, "--admin", f"127.0.0.1:{self.ports['ADMIN']}"]
        ended = subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        if ended.returncode:
            raise Refused(ended.stderr)
        return ended.stdout

    def topic(self, name: str, configs: dict[str, Any] | None = None) -> None:
        self.admin("PUT", f"topics/{name}", {"partitions": 1, "configs": {key: str(value) for key, value in (configs or {}).items()}})

    def schema(self, subject: str, text: str, kind: str = "JSON") -> bytes:
        """Returns the frame that a payload of this schema begins with."""
        spec = {"format": kind, "compatibility": "NONE", "versions": [{"text": text}]}
        schema_id: int = self.admin("PUT", f"schemas/{subject}", spec)["object"]["versions"][0]["id"]
        return b"\0" + schema_id.to_bytes(4, "big")

    def configure_group(self, group: str, configs: dict[str, str]) -> None:
        entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET) for key, value in configs.items()]
        resource, client = ConfigResource(ConfigResource.Type.GROUP, group, incremental_configs=entries), AdminClient(self.kafka)
        client.incremental_alter_configs([resource])[resource].result()

    def channel(self, **parameters: Any) -> Any:
        opened = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", self.ports["AMQP"], heartbeat=0, **parameters)).channel()
        opened.confirm_delivery()
        return opened

    def producer(self, configs: dict[str, Any] | None = None) -> Producer:
        return Producer(self.kafka | {"enable.idempotence": True, "linger.ms": 0} | (configs or {}))

    def read(self, topic: str, start: int = OFFSET_BEGINNING, isolation: str = "read_committed") -> list[Any]:
        """The records up to the present end."""
        settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "earliest"}
        consumer = Consumer(self.kafka | settings | {"isolation.level": isolation, "fetch.wait.max.ms": 5, "check.crcs": True})
        consumer.assign([TopicPartition(topic, 0, start)])
        records = []
        while not (record := until("a record or the end", lambda: (got := consumer.poll(0.1)) is not None and [got])[0]).error():
            records.append(record)
        consumer.close()
        assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
        return records


def send(producer: Producer, topic: str, value: bytes | None, **fields: Any) -> int:
    """Returns the record's offset."""
    reports: list[tuple[Any, Any]] = []
    producer.produce(topic, value, partition=0, on_delivery=lambda *report: reports.append(report), **fields)
    assert producer.flush(DEADLINE_S) == 0
    error, record = reports[0]
    if error:
        raise Refused(KafkaException(error))
    return int(record.offset())
