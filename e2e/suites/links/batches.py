"""Reads the stored batches of a partition from a Kafka or a cluster, without the code under test."""

import contextlib
import struct
from collections.abc import Iterator
from typing import Any

from lib.wait import until
from lib.wire import kafka as wire

# Earlier versions do not give out batches with zstd.
FETCH_VERSION = 10
FETCH_BYTES = 1 << 20


def each(records: bytes) -> Iterator[bytes]:
    """The whole batches."""
    at = 0
    while at + 12 <= len(records) and (end := at + 12 + int.from_bytes(records[at + 8 : at + 12])) <= len(records):
        yield records[at:end]
        at = end


def next_offset(batch: bytes) -> int:
    return int.from_bytes(batch[:8]) + int.from_bytes(batch[23:27]) + 1


def codec(batch: bytes) -> int:
    """Of a batch without its leader epoch."""
    return batch[18] & 7


def without_epoch(batch: bytes) -> bytes:
    return batch[:12] + batch[16:]


def ask_leader(server: Any, key: int, version: int, body: bytes, error_at: int) -> bytes:
    """The first answer without an error code at `error_at`, from its next byte on."""

    def ask() -> bytes | None:
        for address in server.kafka["bootstrap.servers"].split(","):
            with contextlib.suppress(OSError):
                answer: bytes = wire.call(int(address.split(":")[1]), key, version, body)
                if answer[error_at : error_at + 2] == b"\0\0":
                    return answer[error_at + 2 :]
        return None

    found: bytes = until("the answer of a leader", ask)
    return found


def place(topic: str, partition: int) -> bytes:
    return struct.pack(f">ih{len(topic)}sii", 1, len(topic), topic.encode(), 1, partition)


def span(server: Any, topic: str, partition: int = 0) -> tuple[int, int]:
    """The log's start and its high watermark. It waits for the topic."""
    named = place(topic, partition)
    bodies = (struct.pack(">i", -1) + named + struct.pack(">q", which) for which in (wire.EARLIEST, wire.LATEST))
    start, end = (int.from_bytes(ask_leader(server, wire.LIST_OFFSETS, 1, body, len(named))[8:16]) for body in bodies)
    return start, end


def stored(server: Any, topic: str, partition: int = 0) -> list[bytes]:
    """All batches, each without its leader epoch."""
    (offset, end), named, found = span(server, topic, partition), place(topic, partition), []
    while offset < end:
        body = struct.pack(">iiiibii", -1, 500, 1, FETCH_BYTES, 0, 0, -1) + named + struct.pack(">iqqii", -1, offset, -1, FETCH_BYTES, 0)
        for batch in each(ask_leader(server, wire.FETCH, FETCH_VERSION, body, 10 + len(named))[32:]):
            found.append(without_epoch(batch))
            offset = next_offset(batch)
    return found


def await_copy(source: Any, target: Any, topic: str, partition: int = 0) -> None:
    until(f"the copy of {topic}-{partition}", lambda: span(source, topic, partition) == span(target, topic, partition))


def seen(server: Any, topic: str, partition: int = 0, isolation: str = "read_committed") -> list[tuple[Any, ...]]:
    """The records as a client library shows them."""
    return [(of.offset(), of.key(), of.value(), of.timestamp(), of.headers()) for of in server.read(topic, partition, isolation)]
