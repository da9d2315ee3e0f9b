"""The clients that run during a scenario; load.sh starts them in a pod.

`run` produces to the topic `load` with acks=all, and publishes to the quorum queue `load` with confirms. After SIGTERM it
reads both back, and fails if an acknowledged number is missing. `fill-classic BROKER` and `check-classic BROKER` do the
same for a durable classic queue that is declared on that broker.

With a User's Secret in /app the clients use TLS. They then connect anew every few seconds, with the Secret as it is then.
"""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import count, islice
from pathlib import Path

import confluent_kafka as kafka
import credentials
import pika
from pika.adapters.blocking_connection import BlockingChannel

NAME = "load"
CLUSTER = os.environ["CLUSTER"]
SECRET = Path("/app")
IS_SECURED = (SECRET / "uri").exists()
WRITES_PER_CONNECTION = 40 if IS_SECURED else None
PERSISTENT = pika.BasicProperties(delivery_mode=2)
PACE_SECONDS = 0.05
# A request to a stopped node gets no answer.
SILENCE_SECONDS = 10
READ_SECONDS = 180
CLASSIC_MESSAGES = 200
AMQP_FAILURES = (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException, OSError)
LOGIN_FAILURES = (kafka.KafkaError._AUTHENTICATION, kafka.KafkaError._SSL)
# Each entry has one writing thread.
failures = {"records": 0, "messages": 0, "logins": 0}


def fail(kind: str, cause: object) -> None:
    failures[kind] += 1
    print(f"{kind}: {cause!r}", file=sys.stderr)


def bootstrap() -> dict[str, str]:
    return credentials.kafka_settings(SECRET) if IS_SECURED else {"bootstrap.servers": f"{CLUSTER}:9092"}


def body(number: int) -> bytes:
    return str(number).encode().ljust(1024)


@contextmanager
def channel(host: str = CLUSTER) -> Iterator[BlockingChannel]:
    if IS_SECURED:
        parameters = credentials.amqp_parameters(SECRET)
    else:
        parameters = pika.URLParameters(f"amqp://{CLUSTER}:{os.environ['AMQP_PASSWORD']}@{host}")
    parameters.heartbeat = parameters.socket_timeout = SILENCE_SECONDS
    connection = pika.BlockingConnection(parameters)
    try:
        opened = connection.channel()
        opened.confirm_delivery()
        yield opened
    finally:
        with suppress(*AMQP_FAILURES):
            connection.close()


def produce(stop: threading.Event, acknowledged: set[int]) -> None:
    def delivered(error: kafka.KafkaError | None, record: kafka.Message) -> None:
        if error is None:
            acknowledged.add(int(record.value() or b""))
        else:
            fail("records", error)

    def disturbed(error: kafka.KafkaError) -> None:
        if error.code() in LOGIN_FAILURES:
            fail("logins", error)

    settings = {"acks": "all", "enable.idempotence": True, "request.timeout.ms": SILENCE_SECONDS * 1000, "log_level": 0}
    numbers = count()
    while not stop.is_set():
        producer = kafka.Producer({**bootstrap(), **settings, "error_cb": disturbed})
        for number in islice(numbers, WRITES_PER_CONNECTION):
            if stop.wait(PACE_SECONDS):
                break
            producer.produce(NAME, body(number), key=str(number), on_delivery=delivered)
            producer.poll(0)
        if producer.flush(READ_SECONDS):
            fail("records", "no answer")


def publish(stop: threading.Event, acknowledged: set[int]) -> None:
    numbers = count()
    while not stop.wait(PACE_SECONDS):
        try:
            with channel() as opened:
                for number in islice(numbers, WRITES_PER_CONNECTION):
                    if stop.wait(PACE_SECONDS):
                        break
                    opened.basic_publish("", NAME, body(number), PERSISTENT, mandatory=True)
                    acknowledged.add(number)
        except AMQP_FAILURES as error:
            fail("messages", error)


def read_topic(missing: set[int]) -> None:
    consumer = kafka.Consumer({**bootstrap(), "group.id": NAME, "enable.auto.commit": False})
    partitions = consumer.list_topics(NAME, READ_SECONDS).topics[NAME].partitions
    consumer.assign([kafka.TopicPartition(NAME, number, kafka.OFFSET_BEGINNING) for number in partitions])
    deadline = time.monotonic() + READ_SECONDS
    while missing and time.monotonic() < deadline:
        missing -= {int(record.value() or b"") for record in consumer.consume(1000, 1) if not record.error()}


def read_queue(missing: set[int], queue: str = NAME) -> None:
    deadline = time.monotonic() + READ_SECONDS
    with channel() as opened:
        for _, _, message in opened.consume(queue, auto_ack=True, inactivity_timeout=1):
            if message is not None:
                missing.discard(int(message))
            if not missing or time.monotonic() > deadline:
                return


def verify(what: str, acknowledged: set[int], read: Callable[[set[int]], None]) -> None:
    missing = set(acknowledged)
    read(missing)
    if missing or not acknowledged:
        sys.exit(f"{what}: {len(missing)} of {len(acknowledged)} acknowledged are lost: {sorted(missing)[:20]}")
    print(f"{what}: all {len(acknowledged)} acknowledged are there")


def run() -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    records: set[int] = set()
    messages: set[int] = set()
    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(produce, stop, records), pool.submit(publish, stop, messages)]
        while not stop.is_set() and not any(writer.done() for writer in writers):
            print("acknowledged", len(records), len(messages))
            time.sleep(1)
        stop.set()
        for writer in writers:
            writer.result()
    print("failed:", ", ".join(f"{number} {kind}" for kind, number in failures.items()))
    verify("records", records, read_topic)
    verify("messages", messages, read_queue)


def fill_classic(broker: str) -> None:
    with channel(f"{CLUSTER}-{broker}.{CLUSTER}-brokers") as opened:
        arguments = {"x-queue-type": "classic", "x-queue-leader-locator": "client-local"}
        opened.queue_declare(f"classic-{broker}", durable=True, arguments=arguments)
        for number in range(CLASSIC_MESSAGES):
            opened.basic_publish("", f"classic-{broker}", body(number), PERSISTENT, mandatory=True)


def check_classic(broker: str) -> None:
    queue = f"classic-{broker}"
    verify(queue, set(range(CLASSIC_MESSAGES)), lambda missing: read_queue(missing, queue))


if __name__ == "__main__":
    verbs: dict[str, Callable[..., None]] = {"run": run, "fill-classic": fill_classic, "check-classic": check_classic}
    verbs[sys.argv[1]](*sys.argv[2:])
