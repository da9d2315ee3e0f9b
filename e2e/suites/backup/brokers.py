"""A cluster of broker processes with settings of the test's choice, and its clients."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request
import uuid
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pika
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from waiting import DEADLINE_S, free_port, until

LISTENERS = ("KAFKA", "AMQP", "ADMIN", "PEER", "MANAGEMENT", "REGISTRY")
VOTERS_MAX = 3
# No proxy of the machine lies between a test and its own servers.
_direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Refused(Exception):
    """A broker or the command line has answered with an error."""


def millrace(*words: object, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """Runs the command line. It sees no cloud's variables but those of `env`."""
    command = [os.environ["MILLRACE"], *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=10 * DEADLINE_S, check=False, env=environment() | (env or {}))


def environment() -> dict[str, str]:
    is_foreign = ("AWS_", "AZURE_", "GOOGLE_")
    return {name: value for name, value in os.environ.items() if not name.startswith(is_foreign) and not name.lower().endswith("_proxy")}


class Broker:
    def __init__(self, node: int, folder: Path) -> None:
        self.node = node
        self.ports = {name: free_port() for name in LISTENERS}
        self.data, self.config, self.log = (folder / f"{node}.{kind}" for kind in ("data", "properties", "log"))
        self.process: subprocess.Popen[bytes] | None = None

    def launch(self) -> None:
        with self.log.open("a") as log:
            command = [os.environ["MILLRACE"], "broker", "--config", str(self.config)]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment())

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def is_ready(self) -> bool:
        assert self.is_running(), f"broker {self.node} has ended\n{self.tail()}"
        try:
            self.http("ADMIN", "GET", "/readyz")
        except (OSError, Refused):
            return False
        return True

    def start(self) -> None:
        self.launch()
        until(f"broker {self.node}", self.is_ready)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait(DEADLINE_S)

    def tail(self) -> str:
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-15:]) if self.log.exists() else ""

    def http(self, listener: str, method: str, path: str, body: Any = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{self.ports[listener]}{path}", data, {"Content-Type": "application/json"}, method=method)
        try:
            with _direct.open(request, timeout=DEADLINE_S) as answer:
                text = answer.read()
                return json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else text
        except urllib.error.HTTPError as error:
            raise Refused(error.code, error.read(2000).decode(errors="replace")) from None


class Cluster:
    """Nothing runs before `start` or `launch`. `settings` may be changed between a stop and a start."""

    def __init__(self, size: int, settings: dict[str, Any]) -> None:
        self.folder = Path(tempfile.mkdtemp(prefix="millrace-backup-"))
        self.brokers = [Broker(node, self.folder) for node in range(size)]
        self.settings: dict[str, Any] = {
            "cluster.id": uuid.uuid4().hex[:22],
            "default.replication.factor": min(size, VOTERS_MAX),
            "group.initial.rebalance.delay.ms": 0,
            "millrace.amqp.guest.loopback": "true",
        } | settings
        servers = ",".join(f"127.0.0.1:{broker.ports['KAFKA']}" for broker in self.brokers)
        self.kafka = {"bootstrap.servers": servers, "log_level": 0, "reconnect.backoff.max.ms": 200}

    def launch(self, without: int | None = None) -> None:
        """Starts the processes, and does not wait for them. The broker `without` only gets its file."""
        voters = ",".join(f"{broker.node}@127.0.0.1:{broker.ports['PEER']}" for broker in self.brokers[:VOTERS_MAX])
        for broker in self.brokers:
            own = {
                "node.id": broker.node,
                "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in broker.ports.items()),
                "controller.quorum.voters": voters,
                "log.dirs": broker.data,
            }
            broker.config.write_text("".join(f"{key}={value}\n" for key, value in (own | self.settings).items()))
            if broker.node != without:
                broker.launch()

    def start(self) -> None:
        self.launch()
        for broker in self.brokers:
            until(f"broker {broker.node}", broker.is_ready)

    def kill(self) -> None:
        for broker in self.brokers:
            broker.kill()

    def close(self) -> None:
        self.kill()
        if not os.environ.get("KEEP"):
            shutil.rmtree(self.folder)

    def tails(self) -> str:
        return "\n".join(f"--- {broker.log}\n{broker.tail()}" for broker in self.brokers)

    def running(self) -> Broker:
        return next(broker for broker in self.brokers if broker.is_running())

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        return self.running().http("ADMIN", method, f"/v1/{path}", body)

    def millrace(self, *words: object) -> str:
        ended = millrace(*words, "--admin", f"127.0.0.1:{self.running().ports['ADMIN']}")
        if ended.returncode:
            raise Refused(ended.stderr)
        return ended.stdout

    def answer(self, path: str) -> Any:
        """Asks again while a broker starts, or has no controller."""

        def ask() -> Any:
            assert any(broker.is_running() for broker in self.brokers), self.tails()
            with contextlib.suppress(OSError, Refused):
                return self.admin("GET", path)

        return until(f"an answer to {path}", ask)

    def status(self) -> Any:
        return self.answer("backup")

    def restore_status(self) -> Any:
        return self.answer("restore")

    def await_status(self, what: str, holds: Any) -> Any:
        """The first status of which `holds` is true."""
        try:
            return until(what, lambda: holds(status := self.status()) and status)
        except AssertionError as error:
            error.add_note(json.dumps(self.status()))
            raise

    def await_point(self) -> Any:
        """A whole point that has everything that was acknowledged before the call, as `{"number": ..., "time_ms": ...}`."""
        time_ms = self.status()["now_ms"]

        def later_than(time_ms: int) -> Any:
            return self.await_status("a whole point", lambda of: of["newest_whole"] and of["newest_whole"]["time_ms"] > time_ms)["newest_whole"]

        # The first of these may have been cut just before the call.
        return later_than(later_than(time_ms)["time_ms"])

    def topic(self, name: str, partitions: int = 1, configs: dict[str, Any] | None = None) -> None:
        self.admin("PUT", f"topics/{name}", {"partitions": partitions, "configs": {key: str(value) for key, value in (configs or {}).items()}})

    def producer(self, configs: dict[str, Any] | None = None) -> Producer:
        return Producer(self.kafka | {"enable.idempotence": True, "linger.ms": 0} | (configs or {}))

    def produce(self, topic: str, values: Iterable[bytes], partition: int = 0) -> None:
        """Returns when all are acknowledged."""
        producer = self.producer({"linger.ms": 5})
        errors: list[Any] = []
        for value in values:
            producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
            producer.poll(0)
        assert producer.flush(DEADLINE_S) == 0 and not any(errors), [error for error in errors if error][:3]

    def read(self, topic: str, partition: int = 0, isolation: str = "read_committed") -> list[Any]:
        """The records up to the present end."""
        settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "earliest"}
        consumer = Consumer(self.kafka | settings | {"isolation.level": isolation, "fetch.wait.max.ms": 5, "check.crcs": True})
        with contextlib.closing(consumer):
            consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
            records = []
            while not (record := until("a record or the end", lambda: (got := consumer.poll(0.1)) is not None and [got])[0]).error():
                records.append(record)
        assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
        return records

    def values(self, topic: str, partition: int = 0) -> list[bytes]:
        return [record.value() for record in self.read(topic, partition)]

    def channel(self, node: int | None = None, **parameters: Any) -> Any:
        """A channel with confirms."""
        broker = self.running() if node is None else self.brokers[node]
        opened = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", broker.ports["AMQP"], heartbeat=0, **parameters)).channel()
        opened.confirm_delivery()
        return opened

    def publish(self, queue: str, bodies: Iterable[bytes], kind: str = "classic") -> None:
        """Declares a durable queue, and returns when all its persistent messages are confirmed."""
        channel = self.channel()
        with channel.connection:
            channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
            for body in bodies:
                channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2))

    def drain(self, queue: str) -> list[bytes]:
        """Takes all ready messages of a classic or a quorum queue."""
        channel, bodies = self.channel(), []
        with channel.connection:
            while (got := channel.basic_get(queue, auto_ack=True))[0]:
                bodies.append(got[2])
        return bodies
