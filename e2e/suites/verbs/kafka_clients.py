"""librdkafka's clients, which check the effects of verbs."""

from collections.abc import Iterable
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from lib.terminal import Terminal
from lib.wait import DEADLINE_S, until


def settings(cluster: Terminal, **more: Any) -> dict[str, Any]:
    given = {"bootstrap_servers": cluster.kafka, "retry_backoff_ms": 10} | more
    return {key if callable(value) else key.replace("_", "."): value for key, value in given.items()}


def admin_of(cluster: Terminal, **more: Any) -> Any:
    return AdminClient(settings(cluster, **more))


def consumer_of(cluster: Terminal, group: str, **more: Any) -> Any:
    return Consumer(settings(cluster, group_id=group, enable_auto_commit=False, auto_offset_reset="earliest", fetch_wait_max_ms=20, **more))


def send(cluster: Terminal, topic: str, values: Iterable[object], partition: int = 0, **more: Any) -> list[Any]:
    """Returns the errors."""
    producer = Producer(settings(cluster, **more))
    errors: list[Any] = []
    for value in values:
        producer.produce(topic, str(value), partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.list_topics(topic, DEADLINE_S)
    assert producer.flush(DEADLINE_S) == 0
    return [error for error in errors if error]


def take(consumer: Any, count: int) -> list[Any]:
    return [until("a record", lambda: consumer.consume(1, 0.1))[0] for _ in range(count)]


def read(cluster: Terminal, topic: str, count: int) -> list[str]:
    """The first committed values of partition 0."""
    with consumer_of(cluster, "reader") as consumer:
        consumer.list_topics(topic, DEADLINE_S)
        consumer.assign([TopicPartition(topic, 0, 0)])
        return [record.value().decode() for record in take(consumer, count)]
