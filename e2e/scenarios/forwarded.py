"""The clients of the scenario `forwarded`. They know only the forwarder's ports.

kafka PROTOCOL BROKERS [--pause]   writes to a partition on every broker, and reads it all in a group
refused                            expects a Kafka login to fail
amqp password|certificate          publishes a large message and gets it back
plugins password|certificate       logs in by MQTT and by STOMP
"""

import os
import socket
import sys
import time
import uuid
from typing import Any

import confluent_kafka as kafka
import pika
from confluent_kafka.admin import AdminClient, NewTopic

OFFSET = int(os.environ["PORT_OFFSET"])
USERNAME, PASSWORD = os.environ["USERNAME"], os.environ["PASSWORD"]
NAME = f"forwarded-{uuid.uuid4()}"
PATIENCE_SECONDS = 120
RECORDS_PER_BROKER = 50
RECORD_BYTES = 50_000


def settings(protocol: str) -> dict[str, Any]:
    login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USERNAME, "sasl.password": PASSWORD}
    common = {"bootstrap.servers": f"127.0.0.1:{9092 + OFFSET}", "security.protocol": protocol, "log_level": 0}
    return {**common, **(login if protocol.startswith("SASL") else {})}


def produce(producer: kafka.Producer, brokers: int) -> set[bytes]:
    errors: list[kafka.KafkaError | None] = []
    values = {os.urandom(RECORD_BYTES) for _ in range(brokers * RECORDS_PER_BROKER)}
    for number, value in enumerate(values):
        producer.produce(NAME, value, partition=number % brokers, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_SECONDS) == 0 and not any(errors), set(map(str, errors))
    return values


def use_kafka(protocol: str, brokers: int, pause: bool) -> None:
    admin = AdminClient(settings(protocol))
    known = admin.list_topics(timeout=PATIENCE_SECONDS).brokers
    assert {broker: each.host for broker, each in known.items()} == dict.fromkeys(range(brokers), "127.0.0.1"), known
    topic = NewTopic(NAME, brokers, replica_assignment=[[broker] for broker in range(brokers)])
    admin.create_topics([topic])[NAME].result(PATIENCE_SECONDS)

    producer = kafka.Producer({**settings(protocol), "acks": "all"})
    missing = produce(producer, brokers)
    if pause:
        print("paused", flush=True)
        sys.stdin.readline()
        missing |= produce(producer, brokers)

    consumer = kafka.Consumer({**settings(protocol), "group.id": NAME, "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([NAME])
    deadline = time.monotonic() + PATIENCE_SECONDS
    while missing:
        assert time.monotonic() < deadline, f"{len(missing)} records are missing"
        missing -= {record.value() for record in consumer.consume(100, timeout=0.2)}
    consumer.commit(asynchronous=False)
    consumer.close()


def expect_refusal() -> None:
    codes: list[int] = []
    producer = kafka.Producer({**settings("SASL_PLAINTEXT"), "error_cb": lambda error: codes.append(error.code())})
    deadline = time.monotonic() + PATIENCE_SECONDS
    while kafka.KafkaError._AUTHENTICATION not in codes:
        assert time.monotonic() < deadline, f"the login did not fail: {codes}"
        producer.poll(0.2)


def use_amqp(login: str) -> None:
    credentials = pika.PlainCredentials(USERNAME, PASSWORD) if login == "password" else pika.credentials.ExternalCredentials()
    parameters = pika.ConnectionParameters("127.0.0.1", 5672 + OFFSET, credentials=credentials, stack_timeout=PATIENCE_SECONDS)
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare(NAME, exclusive=True)
        body = os.urandom(4 << 20)
        channel.basic_publish("", NAME, body)
        _, _, received = next(channel.consume(NAME, auto_ack=True, inactivity_timeout=PATIENCE_SECONDS))
        assert received == body


def answer(port: int, request: bytes, length: int) -> bytes:
    with socket.create_connection(("127.0.0.1", port + OFFSET), PATIENCE_SECONDS) as connection, connection.makefile("rb") as received:
        connection.sendall(request)
        return received.read(length)


def use_plugins(login: str) -> None:
    def text(value: str) -> bytes:
        return len(value.encode()).to_bytes(2) + value.encode()

    has_password = login == "password"
    # MQTT 3.1.1 with a clean session and no keep-alive.
    connect = text("MQTT") + bytes([4, 0xC2 if has_password else 0x02, 0, 0]) + text("forwarded")
    connect += text(USERNAME) + text(PASSWORD) if has_password else b""
    assert len(connect) < 128, "the length must fit one byte"
    assert answer(1883, bytes([0x10, len(connect)]) + connect, 4) == bytes([0x20, 2, 0, 0])
    headers = f"login:{USERNAME}\npasscode:{PASSWORD}\n" if has_password else ""
    assert answer(61613, f"CONNECT\naccept-version:1.2\nhost:/\n{headers}\n\0".encode(), 9) == b"CONNECTED"


match sys.argv[1:]:
    case ["kafka", protocol, brokers, *flags]:
        use_kafka(protocol, int(brokers), "--pause" in flags)
    case ["refused"]:
        expect_refusal()
    case ["amqp", login]:
        use_amqp(login)
    case ["plugins", login]:
        use_plugins(login)
    case _:
        sys.exit(__doc__)
