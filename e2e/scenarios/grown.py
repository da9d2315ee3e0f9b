"""The clients of the scenario `grown`. Each function runs in a pod of its own."""

import os

import confluent_kafka as kafka
import pika
from confluent_kafka.admin import AdminClient, NewTopic
from pika.adapters.blocking_connection import BlockingChannel

COUNT = 500
BOOTSTRAP = {"bootstrap.servers": os.environ["KAFKA"].split(",")[0]}


def channel() -> BlockingChannel:
    opened = pika.BlockingConnection(pika.URLParameters(os.environ["AMQP"].split(",")[0])).channel()
    opened.confirm_delivery()
    return opened


def consumer() -> kafka.Consumer:
    return kafka.Consumer({**BOOTSTRAP, "group.id": "readers", "enable.auto.commit": False})


def create(topic: str, replicas: int) -> None:
    admin = AdminClient(BOOTSTRAP)
    admin.create_topics([NewTopic(topic, 1, replicas)])[topic].result(60)


def before_growth() -> None:
    """Makes the shards and the offsets topic while the cluster is small."""
    work = channel()
    work.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum"})
    for number in range(COUNT):
        work.basic_publish("", "work", str(number))
    create("early", 1)
    group = consumer()
    group.commit(offsets=[kafka.TopicPartition("early", 0, 7)], asynchronous=False)
    group.close()


def after_growth() -> None:
    create("orders", 3)
    errors = []
    producer = kafka.Producer({**BOOTSTRAP, "acks": "all", "enable.idempotence": True})
    for number in range(COUNT):
        producer.produce("orders", str(number), on_delivery=lambda error, _: errors.append(error))
    producer.flush(120)
    assert errors == [None] * COUNT, errors


def verify() -> None:
    expected = [str(number).encode() for number in range(COUNT)]
    group = consumer()
    [committed] = group.committed([kafka.TopicPartition("early", 0)], 60)
    assert committed.offset == 7, committed
    group.assign([kafka.TopicPartition("orders", 0, 0)])
    assert [record.value() for record in group.consume(COUNT, 120)] == expected
    work = channel()
    assert [work.basic_get("work", auto_ack=True)[2] for _ in range(COUNT)] == expected
    print(f"{COUNT} records, {COUNT} messages and the committed offset are there")
