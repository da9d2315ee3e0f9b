"""Single Kafka requests to one broker. A client library would hide their error codes, and would not repeat an acknowledged batch.

Needs kafka-python."""

import struct
import time
from typing import BinaryIO

from kafka.record.default_records import DefaultRecordBatchBuilder
from lib.cluster import Broker
from lib.wait import DEADLINE_S
from lib.wire import connect

PRODUCE, FETCH, LIST_OFFSETS, INIT_PRODUCER_ID = 0, 1, 2, 22
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = range(-1, -7, -1)
STORAGE_ERROR = 56


def request(key: int, version: int, body: bytes) -> bytes:
    """Without a client id. A flexible request's body begins with the header's count of tagged fields."""
    return struct.pack(">ihhih", len(body) + 10, key, version, 1, -1) + body


def read_answer(stream: BinaryIO) -> bytes:
    """The answer after its correlation id."""
    if len(size := stream.read(4)) < 4:
        raise ConnectionResetError
    return stream.read(int.from_bytes(size))[4:]


def call(port: int, key: int, version: int, body: bytes) -> bytes:
    with connect(port) as connection, connection.makefile("rb") as answer:
        connection.sendall(request(key, version, body))
        return read_answer(answer)


def first_partition(topic: str) -> bytes:
    """A list of one topic with its partition 0. Requests and answers begin their lists alike."""
    return struct.pack(f">ih{len(topic)}sii", 1, len(topic), topic.encode(), 1, 0)


def list_offset(broker: Broker, topic: str, timestamp: int) -> tuple[int, int]:
    """The error code and the offset. Version 11 has compact lists and tagged fields."""
    place = struct.pack(f">BB{len(topic)}sBi", 2, len(topic) + 1, topic.encode(), 2, 0)
    body = struct.pack(">Bib", 0, -1, 0) + place + struct.pack(">iqBBiB", -1, timestamp, 0, 0, int(DEADLINE_S * 1000), 0)
    error, _, offset = struct.unpack_from(">hqq", call(broker.ports["KAFKA"], LIST_OFFSETS, 11, body), 5 + len(place))
    return error, offset


def fetch(broker: Broker, topic: str, offset: int) -> tuple[int, int]:
    """The error code and the bytes of the records."""
    place = first_partition(topic)
    body = struct.pack(">iiiib", -1, 500, 1, 1 << 20, 0) + place + struct.pack(">qi", offset, 1 << 20)
    error, _, _, _, size = struct.unpack_from(">hqqii", call(broker.ports["KAFKA"], FETCH, 4, body), 4 + len(place))
    return error, max(size, 0)


def new_producer(broker: Broker) -> int | None:
    """The id of an idempotent producer, whose epoch is 0."""
    _, error, producer = struct.unpack_from(">ihq", call(broker.ports["KAFKA"], INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 0)))
    return None if error else int(producer)


def batch(values: list[bytes], producer: int = -1, sequence: int = -1) -> bytes:
    builder = DefaultRecordBatchBuilder(2, 0, False, producer, min(producer, 0), sequence, 1 << 20)
    for offset, value in enumerate(values):
        builder.append(offset, time.time_ns() // 1_000_000, None, value, [])
    return bytes(builder.build())


def produce(broker: Broker, topic: str, records: bytes) -> tuple[int, int]:
    """The error code and the base offset, with `acks=all`."""
    place = first_partition(topic)
    body = struct.pack(">hhi", -1, -1, int(DEADLINE_S * 1000)) + place + struct.pack(">i", len(records)) + records
    error, offset = struct.unpack_from(">hq", call(broker.ports["KAFKA"], PRODUCE, 3, body), len(place))
    return error, offset
