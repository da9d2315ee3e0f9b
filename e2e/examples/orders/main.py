"""Sends one order event, a copy of it, and an event of a newer schema version. Prints what each consumer's ledger did.

KAFKA and AMQP name the brokers of a new cluster that has manifests.yaml. The consumers are plain Kafka and AMQP clients.
"""

import contextlib
import json
import os
import sys
import time
from collections.abc import Iterator
from typing import Any

import pika
from confluent_kafka import Consumer, Producer

KAFKA = os.environ["KAFKA"]
AMQP = os.environ["AMQP"].split(",")[0]
DEADLINE_S = 60
EXPECTED = ["contract-update-required", "duplicate-or-replay-suppressed", "effect-recorded"]


def event(event_id: str, schema_version: int, source: str = "training://orders/checkout") -> bytes:
    envelope = {
        "contractVersion": 1,
        "id": event_id,
        "source": source,
        "type": "order.status.changed",
        "subject": "order-104",
        "occurredAt": "2026-07-31T12:00:00Z",
        "data": {"schemaVersion": schema_version, "orderId": "order-104", "status": "paid"},
    }
    return json.dumps(envelope).encode()


def produce(producer: Producer, label: str, value: bytes) -> bool:
    errors: list[Any] = []
    producer.produce("orders", key=b"order-104", value=value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(DEADLINE_S)
    print(f"  {label}: {errors[0].name() if errors[0] else 'written'}")
    return errors[0] is None


def records(consumer: Consumer, count: int) -> Iterator[Any]:
    deadline = time.monotonic() + DEADLINE_S
    while count > 0:
        if time.monotonic() > deadline:
            sys.exit(f"{count} records did not come within {DEADLINE_S} s")
        record = consumer.poll(0.2)
        if record is not None and record.error() is None:
            count -= 1
            yield json.loads(record.value() or b"")


def subscribed(group: str, topic: str) -> contextlib.closing[Consumer]:
    consumer = Consumer({"bootstrap.servers": KAFKA, "group.id": group, "group.protocol": "consumer", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    return contextlib.closing(consumer)


def project() -> None:
    with pika.BlockingConnection(pika.URLParameters(AMQP)) as connection:
        channel = connection.channel()
        method, _, body = next(channel.consume("projection", inactivity_timeout=DEADLINE_S))
        print(f"  orders-projection handles {json.loads(body)['id']} from its queue")
        channel.basic_ack(method.delivery_tag)


def index() -> None:
    with subscribed("search", "orders.search") as consumer:
        for found in records(consumer, 1):
            print(f"  search handles {found['id']} from its inbox")


def outcomes(journal: str) -> list[str]:
    print(f"Journal {journal}")
    with subscribed(f"reader-of-{journal}", journal) as consumer:
        lines = list(records(consumer, len(EXPECTED)))
    for line in lines:
        print(f"  {line['id']}  schema {line['inputSchemaVersion']}  result {line['resultVersion']}  {line['outcome']}")
    return sorted(line["outcome"] for line in lines)


def main() -> None:
    print("Producer")
    producer = Producer({"bootstrap.servers": KAFKA, "enable.idempotence": True})
    written = [
        produce(producer, "evt-104", event("evt-104", 1)),
        produce(producer, "evt-104 again", event("evt-104", 1)),
        produce(producer, "evt-105 in schema version 3", event("evt-105", 3)),
        produce(producer, "evt-106 from another source", event("evt-106", 1, "training://billing/invoices")),
    ]
    print("Consumers")
    project()
    index()
    found = [outcomes("ledger.orders-projection.1"), outcomes("ledger.search.1")]
    if written != [True, True, True, False] or found != [EXPECTED, EXPECTED]:
        sys.exit("the outcomes are not the expected ones")
    print("each consumer has one receipt, one suppressed copy and one kept event")


if __name__ == "__main__":
    main()
