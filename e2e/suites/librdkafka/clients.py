"""Topics, producers and consumers for the tests of this folder."""

import os
import uuid
from collections.abc import Callable, Iterable

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from lib.wait import until

BROKERS = {"bootstrap.servers": os.environ["KAFKA"], "log_level": 3}
PARTITIONS = 4
PATIENCE_S = 90
admin = AdminClient(dict(BROKERS))


def new_topic(prefix: str = "librdkafka") -> str:
    name = f"{prefix}-{uuid.uuid4().hex[:8]}"
    admin.create_topics([NewTopic(name, PARTITIONS)])[name].result()
    return name


def send(producer: Producer, topic: str, numbers: Iterable[int]) -> None:
    errors = []
    for n in numbers:
        producer.produce(topic, str(n), partition=n % PARTITIONS, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_S) == 0 and not any(errors), errors


def fill(topic: str, numbers: Iterable[int]) -> None:
    send(Producer({**BROKERS, "enable.idempotence": True}), topic, numbers)


def transactional(name: str) -> Producer:
    producer = Producer({**BROKERS, "transactional.id": name})
    producer.init_transactions(PATIENCE_S)
    return producer


class Member:
    """A consumer that keeps the numbers it got. librdkafka reads with read_committed by default."""

    def __init__(self, group: str, topic: str, protocol: str, more: dict[str, object] | None = None) -> None:
        self.consumer = Consumer({**BROKERS, "group.id": group, "group.protocol": protocol, "auto.offset.reset": "earliest", **(more or {})})
        self.consumer.subscribe([topic])
        self.numbers: list[int] = []

    def poll(self) -> None:
        for record in self.consumer.consume(50, 0.1):
            assert record.error() is None, record.error()
            self.numbers.append(int(record.value()))

    def assigned(self) -> int:
        return len(self.consumer.assignment())


def poll_until(members: list[Member], condition: Callable[[], bool]) -> None:
    def holds() -> bool:
        if condition():
            return True
        for member in members:
            member.poll()
        return False

    try:
        until("the members", holds, PATIENCE_S)
    except AssertionError as error:
        error.add_note(str([(member.assigned(), len(member.numbers)) for member in members]))
        raise
