"""A broker with the API versions of Kafka 2.1 that serves any bytes as a log. It has no topic ids, no sessions and no OffsetForLeaderEpoch."""

import contextlib
import io
import socket
import socketserver
import struct
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.legacy_records import LegacyRecordBatchBuilder
from kafka.record.util import calc_crc32c

FETCH, LIST_OFFSETS, METADATA, API_VERSIONS, DESCRIBE_CONFIGS = 1, 2, 3, 18, 32
VERSIONS = {FETCH: 10, LIST_OFFSETS: 4, METADATA: 7, API_VERSIONS: 0, DESCRIBE_CONFIGS: 2}
OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, EARLIEST = 1, 3, -2
TIME_MS = 1_700_000_000_000
NULL = struct.pack(">h", -1)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def batch(offset: int, values: list[bytes], attributes: int = 0, producer: int = -1, key: bytes = b"k") -> bytes:
    builder = DefaultRecordBatchBuilder(2, 0, False, producer, min(producer, 0), min(producer, 0), 1 << 30)
    for delta, value in enumerate(values):
        builder.append(delta, TIME_MS, key, value, [])
    built = bytearray(builder.build())
    struct.pack_into(">q", built, 0, offset)
    struct.pack_into(">h", built, 21, attributes)
    struct.pack_into(">I", built, 17, calc_crc32c(bytes(built[21:])))
    return bytes(built)


def message(offset: int, values: list[bytes], magic: int) -> bytes:
    """One message of format 0 or 1. Several values are compressed into it."""
    builder = LegacyRecordBatchBuilder(magic, int(len(values) > 1), 1 << 30)
    for delta, value in enumerate(values):
        builder.append(delta if magic else offset + delta, TIME_MS, None, value)
    return struct.pack(">q", offset + len(values) - 1) + bytes(builder.build())[8:]


@dataclass
class Log:
    """The only partition of a topic."""

    start: int = 0
    end: int = 0
    # The end of each entry, and its bytes.
    entries: list[tuple[int, bytes]] = field(default_factory=list)
    stable: int | None = None
    configs: dict[str, str] = field(default_factory=lambda: {"cleanup.policy": "delete", "retention.ms": "-1"})
    # A fetch begins one entry early.
    reaches_back: bool = False

    def add(self, entry: bytes, end: int) -> None:
        self.entries.append((end, entry))
        self.end = end

    def append(self, values: list[bytes], **fields: Any) -> None:
        self.add(batch(self.end, values, **fields), self.end + len(values))

    def read(self, offset: int, bytes_max: int) -> bytes:
        """It ends at `bytes_max`, also inside its first entry."""
        first = sum(end <= offset for end, _ in self.entries)
        first -= self.reaches_back and 0 < first < len(self.entries)
        return b"".join(entry for _, entry in self.entries[first:])[:bytes_max]


class Request(io.BytesIO):
    def take(self, layout: str) -> Any:
        return struct.unpack(">" + layout, self.read(struct.calcsize(">" + layout)))

    def text(self) -> str:
        return self.read(max(self.take("h")[0], 0)).decode()

    def each(self, item: Callable[[], Any]) -> list[Any] | None:
        (count,) = self.take("i")
        return None if count < 0 else [item() for _ in range(count)]

    def topics(self, layout: str) -> list[Any]:
        """Each name with the fields of its first partition."""
        return self.each(lambda: (self.text(), (self.each(lambda: self.take(layout)) or [])[0])) or []


class OldKafka(socketserver.ThreadingTCPServer):
    """Change `logs` only inside `with source.changed`."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.port = self.socket.getsockname()[1]
        self.kafka = {"bootstrap.servers": f"127.0.0.1:{self.port}"}
        self.logs: dict[str, Log] = {}
        self.changed = threading.Condition()
        self.connections: set[socket.socket] = set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def hang_up(self) -> None:
        for connection in list(self.connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.shutdown()
        self.hang_up()
        self.server_close()

    def answer(self, request: Request) -> bytes:
        key, _, correlation = request.take("hhi")
        request.text()
        serve = {FETCH: self.fetch, LIST_OFFSETS: self.offsets, METADATA: self.metadata, API_VERSIONS: self.versions, DESCRIBE_CONFIGS: self.configs}
        with self.changed:
            return struct.pack(">i", correlation) + serve[key](request)

    def versions(self, _: Request) -> bytes:
        return b"\0\0" + array(struct.pack(">hhh", key, version, version) for key, version in VERSIONS.items())

    def metadata(self, request: Request) -> bytes:
        names = request.each(request.text)
        this = array([struct.pack(">i", 1)])
        partitions = array([struct.pack(">hiii", 0, 0, 1, 0) + this + this + array([])])

        def topic(name: str) -> bytes:
            is_known = name in self.logs
            return struct.pack(">h", 0 if is_known else UNKNOWN_TOPIC) + text(name) + b"\0" + (partitions if is_known else array([]))

        brokers = array([struct.pack(">i", 1) + text("127.0.0.1") + struct.pack(">i", self.port) + NULL])
        return bytes(4) + brokers + text("old") + struct.pack(">i", 1) + array(map(topic, self.logs if names is None else names))

    def configs(self, request: Request) -> bytes:
        def result(kind: int, name: str, _: Any) -> bytes:
            configs = self.logs.get(name, Log()).configs.items()
            lines = (text(key) + text(value) + b"\0\1\0" + array([]) for key, value in configs)
            return b"\0\0" + NULL + bytes([kind]) + text(name) + array(lines)

        asked = request.each(lambda: (request.take("b")[0], request.text(), request.each(request.text))) or []
        return bytes(4) + array(result(*resource) for resource in asked)

    def offsets(self, request: Request) -> bytes:
        request.take("ib")

        def line(log: Log, timestamp: int) -> bytes:
            return struct.pack(">ihqqi", 0, 0, -1, log.start if timestamp == EARLIEST else log.end, 0)

        return bytes(4) + array(text(name) + array([line(self.logs[name], timestamp)]) for name, (_, _, timestamp) in request.topics("iiq"))

    def fetch(self, request: Request) -> bytes:
        request.take("iiiibii")
        asked = request.topics("iiqqi")

        def line(log: Log, offset: int, bytes_max: int) -> bytes:
            error = 0 if log.start <= offset <= log.end else OFFSET_OUT_OF_RANGE
            records = b"" if error else log.read(offset, bytes_max)
            stable = log.end if log.stable is None else log.stable
            return struct.pack(">ihqqqii", 0, error, log.end, stable, log.start, -1, len(records)) + records

        answer = bytes(10) + array(text(name) + array([line(self.logs[name], fields[2], fields[4])]) for name, fields in asked)
        if all(self.logs[name].end == fields[2] for name, fields in asked):
            self.changed.wait(0.1)
        return answer


class Handler(socketserver.StreamRequestHandler):
    server: OldKafka

    def handle(self) -> None:
        self.server.connections.add(self.connection)
        with contextlib.suppress(OSError):
            while size := self.rfile.read(4):
                answer = self.server.answer(Request(self.rfile.read(int.from_bytes(size))))
                self.wfile.write(struct.pack(">i", len(answer)) + answer)
        self.server.connections.discard(self.connection)
