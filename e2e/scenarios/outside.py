"""A client outside Kubernetes: outside.py SECRET_FOLDER LISTENER kafka|certificate|amqp.

`kafka` and `certificate` write to every partition of the topic `outside` and read it back, so they reach every broker.
"""

import sys
import uuid
from pathlib import Path

import confluent_kafka as kafka
import credentials
import pika

NAME = "outside"
WAIT_SECONDS = 60


def through_kafka(settings: dict[str, str]) -> None:
    token = uuid.uuid4().hex.encode()
    producer = kafka.Producer(settings)
    partitions = producer.list_topics(NAME, WAIT_SECONDS).topics[NAME].partitions
    if len({partition.leader for partition in partitions.values()}) < 2:
        sys.exit("one broker leads every partition, so the test would reach no other")
    written: list[kafka.TopicPartition] = []

    def delivered(error: kafka.KafkaError | None, record: kafka.Message) -> None:
        if error is not None:
            sys.exit(str(error))
        written.append(kafka.TopicPartition(NAME, record.partition() or 0, record.offset() or 0))

    for number in partitions:
        producer.produce(NAME, token, partition=number, on_delivery=delivered)
    if producer.flush(WAIT_SECONDS):
        sys.exit("a write was not acknowledged")
    consumer = kafka.Consumer({**settings, "group.id": NAME, "enable.auto.commit": False})
    consumer.assign(written)
    read = [record.value() for record in consumer.consume(len(partitions), WAIT_SECONDS)]
    consumer.close()
    if read != [token] * len(partitions):
        sys.exit(f"read {read}")
    print(*sorted(f"{broker.host}:{broker.port}" for broker in producer.list_topics(NAME, WAIT_SECONDS).brokers.values()))


def by_certificate(secret: Path, listener: str) -> dict[str, str]:
    settings = {key: text for key, text in credentials.kafka_settings(secret, listener).items() if not key.startswith("sasl.")}
    identity = {"ssl.certificate.location": str(secret / "tls.crt"), "ssl.key.location": str(secret / "tls.key")}
    return {**settings, **identity, "security.protocol": "SSL"}


def through_amqp(parameters: pika.URLParameters) -> None:
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.queue_declare(NAME, exclusive=True)
        channel.confirm_delivery()
        channel.basic_publish("", NAME, b"hello", mandatory=True)
        if channel.basic_get(NAME, auto_ack=True)[2] != b"hello":
            sys.exit("the message did not come back")


if __name__ == "__main__":
    folder, name, way = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
    if way == "amqp":
        through_amqp(credentials.amqp_parameters(folder, name))
    else:
        through_kafka(by_certificate(folder, name) if way == "certificate" else credentials.kafka_settings(folder, name))
