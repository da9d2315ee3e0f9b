"""Usage: consumer.py GROUP TOPIC. docs/kafka-retries.md shows this consumer."""

import os
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

brokers, group, topic = os.environ["KAFKA"], sys.argv[1], sys.argv[2]


class InvalidOrder(Exception):
    pass


def handle(value: bytes | None) -> None:
    if value == b"fails":
        raise ConnectionError("the database is away")
    if value == b"invalid":
        raise InvalidOrder("the order is invalid")
    print("done", (value or b"").decode(), flush=True)


def require_delivery(error: KafkaError | None, _: Message) -> None:
    if error:
        raise KafkaException(error)


consumer = Consumer({"bootstrap.servers": brokers, "group.id": group, "enable.auto.commit": False})
producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True, "message.max.bytes": 2 << 20})
consumer.subscribe([topic, f"{group}.inbox"])
while True:
    record = consumer.poll(1)
    if record is None or record.error():
        continue
    try:
        handle(record.value())
    except Exception as error:
        headers = [*(record.headers() or []),
                   ("millrace-source", f"{record.topic()}:{record.partition()}:{record.offset()}"),
                   ("millrace-error", str(error)),
                   ("millrace-permanent", str(isinstance(error, InvalidOrder)))]
        producer.produce(f"{group}.failed", record.value(), record.key(), headers=headers, on_delivery=require_delivery)
        producer.flush()
    consumer.commit(message=record, asynchronous=False)
