"""librdkafka and pika, pointed at a broker, a cluster or a peer. Each method imports its library, because not every environment has both."""

import contextlib
import json
from collections.abc import Iterable
from typing import Any

from lib.api import Refused
from lib.ports import HOST
from lib.wait import DEADLINE_S, until

OFFSET_BEGINNING = -2


def bootstrap(ports: Iterable[int]) -> dict[str, Any]:
    return {"bootstrap.servers": ",".join(f"{HOST}:{port}" for port in ports), "log_level": 0, "reconnect.backoff.max.ms": 200}


def event(event_id: object, version: int = 1) -> bytes:
    """The envelope of an event contract."""
    fields = {"contractVersion": 1, "id": str(event_id), "source": "shop", "type": "paid", "subject": "order"}
    return json.dumps(fields | {"occurredAt": "2026-07-31T12:00:00Z", "data": {"schemaVersion": version}}).encode()


def send(producer: Any, topic: str, value: bytes | None, **fields: Any) -> int:
    """Writes one record to partition 0, and returns its offset."""
    from confluent_kafka import KafkaException

    reports: list[tuple[Any, Any]] = []
    producer.produce(topic, value, partition=0, on_delivery=lambda *report: reports.append(report), **fields)
    assert producer.flush(DEADLINE_S) == 0
    error, record = reports[0]
    if error:
        raise Refused(KafkaException(error))
    return int(record.offset())


def confirming(port: int, **parameters: Any) -> Any:
    """A channel with confirms."""
    import pika

    opened = pika.BlockingConnection(pika.ConnectionParameters(HOST, port, heartbeat=0, **parameters)).channel()
    opened.confirm_delivery()
    return opened


class KafkaClients:
    # The settings with which librdkafka reaches the server.
    kafka: dict[str, Any]

    def producer(self, configs: dict[str, Any] | None = None) -> Any:
        from confluent_kafka import Producer

        return Producer(self.kafka | {"enable.idempotence": True, "linger.ms": 0} | (configs or {}))

    def produce(self, topic: str, values: Iterable[bytes], partition: int = 0) -> None:
        """Returns when all are acknowledged."""
        producer = self.producer({"linger.ms": 5})
        errors: list[Any] = []
        for value in values:
            producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
            producer.poll(0)
        assert producer.flush(DEADLINE_S) == 0 and not any(errors), [error for error in errors if error][:3]

    def read(self, topic: str, partition: int = 0, isolation: str = "read_committed", start: int = OFFSET_BEGINNING) -> list[Any]:
        """The records up to the present end."""
        from confluent_kafka import Consumer, KafkaError, TopicPartition

        settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "earliest"}
        consumer = Consumer(self.kafka | settings | {"isolation.level": isolation, "fetch.wait.max.ms": 5, "check.crcs": True})
        with contextlib.closing(consumer):
            consumer.assign([TopicPartition(topic, partition, start)])
            records = []
            while not (record := until("a record or the end", lambda: (got := consumer.poll(0.1)) is not None and [got])[0]).error():
                records.append(record)
        assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
        return records

    def values(self, topic: str, partition: int = 0) -> list[bytes]:
        return [record.value() for record in self.read(topic, partition)]

    def configure_group(self, group: str, configs: dict[str, str]) -> None:
        from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

        entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET) for key, value in configs.items()]
        resource, client = ConfigResource(ConfigResource.Type.GROUP, group, incremental_configs=entries), AdminClient(self.kafka)
        client.incremental_alter_configs([resource])[resource].result()


class AmqpClients:
    def channel(self) -> Any:
        raise NotImplementedError

    def publish(self, queue: str, bodies: Iterable[bytes], kind: str = "classic") -> None:
        """Declares a durable queue, and returns when all its persistent messages are confirmed."""
        import pika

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
