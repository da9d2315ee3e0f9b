"""declared.py FUNCTION ARGS...: the clients of the scenarios that source declared.sh."""

import json
import select
import sys
import urllib.request
from collections.abc import Callable

import confluent_kafka as kafka
import pika
from confluent_kafka.admin import AdminClient
from load import CLUSTER, bootstrap, channel

ADMIN = f"http://{CLUSTER}-0.{CLUSTER}-brokers:9644"


def hold(step: Callable[[], object]) -> None:
    """Takes a step, says so, and repeats it until a line arrives on standard input."""
    step()
    print("holding")
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        step()
    step()


def produce(*topics: str) -> None:
    producer = kafka.Producer({**bootstrap(), "acks": "all"})
    errors: list[kafka.KafkaError | None] = []
    for topic in topics:
        producer.produce(topic, b"record", on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors == [None] * len(topics), errors


def truncate(topic: str) -> None:
    admin = AdminClient({**bootstrap()})
    for deleted in admin.delete_records([kafka.TopicPartition(topic, 0, kafka.OFFSET_END)]).values():
        deleted.result()


def read(topic: str) -> None:
    consumer = kafka.Consumer({**bootstrap(), "group.id": topic})
    consumer.subscribe([topic])
    while not consumer.assignment():
        consumer.poll(0.2)
    hold(lambda: consumer.poll(0))
    consumer.close()


def member(group: str, topics: tuple[str, ...]) -> kafka.Consumer:
    consumer = kafka.Consumer({**bootstrap(), "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.subscribe(list(topics))
    return consumer


def fall_behind(group: str, count: str, *topics: str) -> None:
    """Runs members that never commit. Holds once each of them has a partition."""
    members = [member(group, topics) for _ in range(int(count))]

    def poll() -> None:
        for consumer in members:
            consumer.poll(0.05)

    while not all(consumer.assignment() for consumer in members):
        poll()
    hold(poll)
    for consumer in members:
        consumer.close()


def catch_up(group: str, records: str, *topics: str) -> None:
    consumer = member(group, topics)
    assert len(consumer.consume(int(records), timeout=120)) == int(records)
    consumer.commit(asynchronous=False)
    consumer.close()


def commit(groups: str) -> None:
    """Has each group gN commit an offset on the topic tN."""
    admin = AdminClient({**bootstrap()})
    for number in range(int(groups)):
        offsets = kafka.ConsumerGroupTopicPartitions(f"g{number}", [kafka.TopicPartition(f"t{number}", 0, 0)])
        for altered in admin.alter_consumer_group_offsets([offsets]).values():
            altered.result()


def publish(queue: str, messages: str) -> None:
    """Prints how many of the messages the queue has accepted."""
    accepted = 0
    with channel() as opened:
        for _ in range(int(messages)):
            try:
                opened.basic_publish("", queue, b"message", mandatory=True)
                accepted += 1
            except pika.exceptions.NackError:
                pass
    print(accepted)


def purge(queue: str) -> None:
    with channel() as opened:
        opened.queue_purge(queue)


def consume(queue: str) -> None:
    with channel() as opened:
        opened.basic_consume(queue, lambda *_: None)
        hold(opened.connection.process_data_events)


def declare(queue: str, arguments: str) -> None:
    with channel() as opened:
        opened.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", **json.loads(arguments)})


def redeclare(queue: str, arguments: str) -> None:
    hold(lambda: declare(queue, arguments))


def bind(queue: str, exchange: str) -> None:
    with channel() as opened:
        opened.queue_bind(queue, exchange, "of-a-client")


def get(path: str) -> None:
    with urllib.request.urlopen(ADMIN + path) as answer:
        print(answer.read().decode())


def post(path: str, body: str) -> None:
    urllib.request.urlopen(urllib.request.Request(ADMIN + path, body.encode(), {"content-type": "application/json"})).close()


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
