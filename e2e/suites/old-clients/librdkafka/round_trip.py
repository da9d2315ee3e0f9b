"""Admin calls, keyed records and a consumer group with librdkafka, as confluent-kafka bundles it."""

import collections
import os
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

RECORDS = 300
BROKERS = {"bootstrap.servers": os.environ["KAFKA"]}


def produce(topic: str) -> dict[bytes, list[bytes]]:
    sent = collections.defaultdict(list)
    errors = []
    producer = Producer({**BROKERS, "enable.idempotence": True, "compression.type": "lz4"})
    for i in range(RECORDS):
        key, value = b"key-%d" % (i % 7), b"value-%d" % i
        sent[key].append(value)
        producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None] * RECORDS, errors
    return sent


def consume(name: str) -> dict[bytes, list[bytes]]:
    received = collections.defaultdict(list)
    consumer = Consumer({**BROKERS, "group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([name])
    for _ in range(RECORDS):
        record = consumer.poll()
        assert record is not None and record.error() is None, record and record.error()
        received[record.key() or b""].append(record.value() or b"")
    consumer.commit(asynchronous=False)
    assert sum(max(p.offset, 0) for p in consumer.committed(consumer.assignment())) == RECORDS
    consumer.close()
    return received


def main(name: str) -> None:
    admin = AdminClient(dict(BROKERS))
    assert len(admin.list_topics().brokers) == 3
    admin.create_topics([NewTopic(name, 3, 3, config={"retention.ms": "3600000"})])[name].result()
    assert produce(name) == consume(name)
    (configs,) = admin.describe_configs([ConfigResource("topic", name)]).values()
    assert configs.result()["retention.ms"].value == "3600000"
    assert admin.describe_consumer_groups([name])[name].result().members == []
    admin.delete_topics([name])[name].result()


if __name__ == "__main__":
    main(sys.argv[1])
