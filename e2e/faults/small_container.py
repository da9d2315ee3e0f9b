"""The clients of `small-container`: small_container.py memory|volume KAFKA_PORT AMQP_PORT."""

import contextlib
import socket
import struct
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pika

MIB = 1 << 20
TOPIC = "load"
PARTITIONS = 8
RECORD = b"r" * 900_000 + b"\n"
PATIENCE_S = 300


def kcat(port: int, *args: str, stdin: bytes = b"") -> bytes:
    command = ["kcat", "-q", "-b", f"127.0.0.1:{port}", "-t", TOPIC, *args]
    return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=True, timeout=PATIENCE_S).stdout


def produce(port: int, partition: int, records: int) -> None:
    settings = ["-X", "enable.idempotence=true", "-X", "message.timeout.ms=120000"]
    kcat(port, "-P", "-p", str(partition), *settings, stdin=RECORD * records)


def expect_records(port: int, records: int) -> None:
    sizes = kcat(port, "-C", "-e", "-f", "%S\n").split()
    if sizes != [b"%d" % (len(RECORD) - 1)] * records:
        sys.exit(f"{len(sizes)} records were read, {records} were acknowledged")


def connect(port: int) -> pika.BlockingConnection:
    return pika.BlockingConnection(
        pika.ConnectionParameters("127.0.0.1", port, heartbeat=0, blocked_connection_timeout=60)
    )


def fill_queues(port: int, queues: int, messages: int) -> None:
    """Each classic queue keeps up to 8 MiB in memory."""
    with connect(port) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for queue in range(queues):
            channel.queue_declare(f"q{queue}", durable=True)
            for _ in range(messages):
                channel.basic_publish("", f"q{queue}", bytes(MIB // 2))


def expect_messages(port: int, queues: int, messages: int) -> None:
    with connect(port) as connection:
        channel = connection.channel()
        counts = [channel.queue_declare(f"q{queue}", passive=True).method.message_count for queue in range(queues)]
    if counts != [messages] * queues:
        sys.exit(f"the queues hold {counts}, not {messages} each")


def pass_through_quorum_queue(port: int, messages: int, body: bytes) -> None:
    with connect(port) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.queue_declare("quorum", durable=True, arguments={"x-queue-type": "quorum"})
        for _ in range(messages):
            channel.basic_publish("", "quorum", body)
            if channel.basic_get("quorum", auto_ack=True)[2] != body:
                sys.exit("a confirmed message is missing")


def header(api_key: int, version: int, body_bytes: int) -> bytes:
    return struct.pack(">ihhih", 10 + body_bytes, api_key, version, 1, -1)


def stalled_consumer(port: int, done: threading.Event) -> None:
    """Fetches up to 50 MiB (Fetch v4) and does not read the reply."""
    body = struct.pack(">iiiibih", -1, 500, 1, 50 * MIB, 0, 1, len(TOPIC)) + TOPIC.encode()
    body += struct.pack(">i", PARTITIONS) + b"".join(struct.pack(">iqi", p, 0, 8 * MIB) for p in range(PARTITIONS))
    with socket.create_connection(("127.0.0.1", port)) as connection:
        connection.sendall(header(1, 4, len(body)) + body)
        done.wait()


def stalled_producer(port: int, done: threading.Event) -> None:
    """Sends all but the last byte of a request of 16 MiB. The broker may close the connection."""
    with socket.create_connection(("127.0.0.1", port), timeout=10) as connection, contextlib.suppress(OSError):
        connection.sendall(header(0, 7, 16 * MIB) + bytes(16 * MIB - 1))
        done.wait()


def memory(kafka: int, amqp: int) -> None:
    """Fills every broker-wide bound at once, while ordinary producers go on."""
    queues, messages, records = 30, 15, 20
    for partition in range(PARTITIONS):
        produce(kafka, partition, records)
    fill_queues(amqp, queues, messages)
    done = threading.Event()
    with ThreadPoolExecutor(max_workers=64) as pool:
        try:
            stalled = [pool.submit(c, kafka, done) for c in (stalled_consumer, stalled_producer) for _ in range(24)]
            # Longer than millrace.kafka.full.stall.ms, after which the broker closes stalled connections.
            threading.Timer(12, done.set).start()
            producers = [pool.submit(produce, kafka, partition, records) for partition in range(PARTITIONS)]
            for client in stalled + producers:
                client.result()
        finally:
            done.set()
    expect_records(kafka, 2 * PARTITIONS * records)
    expect_messages(amqp, queues, messages)


def volume(kafka: int, amqp: int) -> None:
    """More than the whole volume passes through the write-ahead log between two writes to a topic."""
    produce(kafka, 0, 1)
    pass_through_quorum_queue(amqp, 2500, bytes(MIB // 8))
    produce(kafka, 1, 1)
    expect_records(kafka, 2)


if __name__ == "__main__":
    {"memory": memory, "volume": volume}[sys.argv[1]](int(sys.argv[2]), int(sys.argv[3]))
