"""Kafka, AMQP and HTTP requests as bytes, sent many at a time. Client libraries are too slow for the large counts, or enforce limits themselves.

Needs kafka-python."""

import base64
import itertools
import json
import struct
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Self

from kafka.record.util import calc_crc32c
from lib.api import Refused
from lib.cluster import Broker
from lib.wait import until
from lib.wire import connect
from lib.wire.kafka import request

CLOSED = "the broker has closed the connection"
NOT_COORDINATING = {14, 15, 16}
BODY_FRAME_BYTES = (128 << 10) - 8


class Connection:
    def __init__(self, broker: Broker, listener: str, source: str = "127.0.0.1") -> None:
        self.socket = connect(broker.ports[listener], source=source)
        self.reader = self.socket.makefile("rb")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.reader.close()
        self.socket.close()

    def write(self, data: bytes) -> None:
        try:
            self.socket.sendall(data)
        except ConnectionError:
            raise Refused(CLOSED) from None

    def read(self, size: int) -> bytes:
        try:
            data = self.reader.read(size)
        except ConnectionError:
            data = b""
        if len(data) < size:
            raise Refused(CLOSED)
        return data

    def pipeline(self, requests: Iterable[bytes], answer: Callable[[], Any], window: int = 100) -> Iterator[Any]:
        left = iter(requests)
        while some := list(itertools.islice(left, window)):
            self.write(b"".join(some))
            yield from [answer() for _ in some]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def compact_string(text: str) -> bytes:
    return varint(len(text.encode()) + 1) + text.encode()


def compact_array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return varint(len(listed) + 1) + b"".join(listed)


def code(answer: bytes, at: int) -> int:
    return int(struct.unpack_from(">h", answer, at)[0])


def batch(producer_id: int, epoch: int = 0, is_transactional: bool = False) -> bytes:
    """One empty record with sequence number 0."""
    now_ms = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 16 * is_transactional, 0, now_ms, now_ms, producer_id, epoch, 0, 1) + b"\x0c\0\0\0\x01\0\0"
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, calc_crc32c(checked)) + checked


class Kafka(Connection):
    """A flexible request's body begins with the header's count of tagged fields. An answer lacks its correlation id."""

    def __init__(self, broker: Broker, source: str = "127.0.0.1") -> None:
        super().__init__(broker, "KAFKA", source)

    def calls(self, key: int, version: int, bodies: Iterable[bytes], window: int = 100) -> Iterator[bytes]:
        requests = (request(key, version, body) for body in bodies)
        return self.pipeline(requests, lambda: self.read(int.from_bytes(self.read(4), "big"))[4:], window)

    def call(self, key: int, version: int, body: bytes) -> bytes:
        return next(self.calls(key, version, [body]))

    def produce(self, topic: str, batches: Iterable[tuple[str | None, bytes]]) -> list[tuple[int, int]]:
        """Takes transactional ids with batches for partition 0. Returns error codes with offsets."""
        self.await_leader(topic)
        head = struct.pack(">hii", -1, 30_000, 1) + string(topic) + struct.pack(">ii", 1, 0)
        bodies = ((string(name) if name else b"\xff\xff") + head + struct.pack(">i", len(data)) + data for name, data in batches)
        return [struct.unpack_from(">hq", answer, 14 + len(topic)) for answer in self.calls(0, 3, bodies)]

    def await_leader(self, topic: str) -> None:
        """The replica of a new topic opens after the creation is answered. This client does not retry."""
        latest = struct.pack(">i", -1) + array([string(topic) + array([struct.pack(">iq", 0, -1)])])
        until("the leader", lambda: code(self.call(2, 1, latest), 14 + len(topic)) == 0)

    def await_coordinator(self, is_transactional: bool = False) -> None:
        """FindCoordinator creates the internal topic. An EndTxn or a Heartbeat for many names reaches all its partitions."""
        until("the coordinator", lambda: code(self.call(10, 1, string("any") + bytes([is_transactional])), 4) == 0)
        key, rest, at = (26, bytes(11), 4) if is_transactional else (12, bytes(4) + string("m"), 0)
        probes = [string(f"probe-{n}") + rest for n in range(500)]
        until("the coordinator's state", lambda: not NOT_COORDINATING & {code(answer, at) for answer in self.calls(key, 0, probes)})

    def topic_id(self, topic: str) -> bytes:
        answer = self.call(3, 10, b"\0" + compact_array([bytes(16) + compact_string(topic) + b"\0"]) + bytes(4))
        at = answer.index(b"\0\0" + compact_string(topic)) + 2 + len(compact_string(topic))
        return answer[at : at + 16]


def member_id(number: int) -> str:
    return base64.urlsafe_b64encode(uuid.UUID(int=number + 2).bytes).decode().rstrip("=")


def short(text: str) -> bytes:
    return bytes([len(text)]) + text.encode()


def frame(kind: int, channel: int, payload: bytes) -> bytes:
    return struct.pack(">BHI", kind, channel, len(payload)) + payload + b"\xce"


def method(channel: int, class_id: int, method_id: int, arguments: bytes = b"") -> bytes:
    return frame(1, channel, struct.pack(">HH", class_id, method_id) + arguments)


def open_channel(number: int) -> bytes:
    return method(number, 20, 10, b"\0")


def declare(name: str) -> bytes:
    return method(1, 50, 10, b"\0\0" + short(name) + b"\2" + bytes(4))


def consume(queue: str, tag: str, no_ack: bool = False) -> bytes:
    return method(1, 60, 20, b"\0\0" + short(queue) + short(tag) + bytes([2 * no_ack]) + bytes(4))


def qos(channel: int = 1) -> bytes:
    """Its answer shows that the broker has read all earlier frames of the channel."""
    return method(channel, 60, 10, bytes(7))


def publish(key: str, size: int, channel: int = 1, each: int = BODY_FRAME_BYTES, properties: bytes = b"\0\0") -> bytes:
    head = method(channel, 60, 40, b"\0\0" + short("") + short(key) + b"\0") + frame(2, channel, struct.pack(">HHQ", 60, 0, size) + properties)
    return head + b"".join(frame(3, channel, bytes(min(each, size - at))) for at in range(0, size, each))


class Amqp(Connection):
    def __init__(self, broker: Broker, source: str = "127.0.0.1") -> None:
        super().__init__(broker, "AMQP", source)

    def greet(self) -> None:
        self.write(b"AMQP\0\0\x09\x01")
        self.answer()

    def log_in(self, payload_bytes: int = 100) -> Self:
        """Accepts the limits that the broker offers. A client property fills the first frame's payload up to `payload_bytes`."""
        self.greet()
        padding = payload_bytes - 43
        properties = short("p") + b"S" + struct.pack(">I", padding) + b"x" * padding
        login = short("PLAIN") + struct.pack(">I", 12) + b"\0guest\0guest" + short("en_US")
        offer = self.call(method(0, 10, 11, struct.pack(">I", len(properties)) + properties + login))
        self.call(method(0, 10, 31, offer[4:10] + b"\0\0") + method(0, 10, 40, short("/") + b"\0\0"))
        return self

    def answer(self) -> bytes:
        """The payload of the next frame. A close of the channel or the connection is a refusal."""
        kind, _, size = struct.unpack(">BHI", self.read(7))
        payload = self.read(size + 1)[:-1]
        if kind == 1 and struct.unpack_from(">HH", payload) in ((10, 50), (20, 40)):
            raise Refused(code(payload, 4), payload[7:-4].decode())
        return payload

    def call(self, request: bytes) -> bytes:
        self.write(request)
        return self.answer()

    def calls(self, requests: Iterable[bytes]) -> list[bytes]:
        return list(self.pipeline(requests, self.answer))


class Http(Connection):
    def calls(self, requests: Iterable[tuple[str, str, Any]]) -> list[Any]:
        """Takes methods with paths and JSON bodies."""

        def encoded(verb: str, path: str, body: Any) -> bytes:
            data = json.dumps(body)
            return f"{verb} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: {len(data)}\r\n\r\n{data}".encode()

        return list(self.pipeline(itertools.starmap(encoded, requests), self.answer, window=10))

    def answer(self) -> bytes:
        status, size = int(self.read(12)[9:]), 0
        self.reader.readline()
        while line := self.reader.readline().strip().lower():
            size = int(line[15:]) if line.startswith(b"content-length:") else size
        body = self.read(size)
        if status >= 400:
            raise Refused(status, body[:500].decode())
        return body


def in_parallel(broker: Broker, listener: str, count: int, request: Callable[[int], tuple[str, str, Any]], connections: int = 32) -> None:
    """Sends the HTTP requests with the numbers below `count`. Concurrent writes share their syncs."""

    def share(first: int) -> None:
        with Http(broker, listener) as http:
            http.calls(map(request, range(first, count, connections)))

    with ThreadPoolExecutor(connections) as pool:
        list(pool.map(share, range(connections)))
