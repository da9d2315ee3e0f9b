"""An idempotent producer without a library, so that a test chooses the id and the sequence of each batch. Needs kafka-python."""

import socket
import struct
from typing import NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder
from lib.wait import DEADLINE_S

PRODUCE, INIT_PRODUCER_ID = (0, 8), (22, 1)
NULL = struct.pack(">h", -1)


class Answer(NamedTuple):
    code: int
    offset: int
    message: str


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


class RawProducer:
    """Writes to partition 0 on one broker."""

    def __init__(self, cluster_address: str) -> None:
        host, port = cluster_address.split(":")
        self.socket = socket.create_connection((host, int(port)), DEADLINE_S)
        self.replies = self.socket.makefile("rb")
        code = -1
        while code:
            self.request(INIT_PRODUCER_ID, NULL + struct.pack(">i", 60_000))
            _, code, self.id, self.epoch = struct.unpack(">ihqh", self.reply())

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def request(self, api: tuple[int, int], body: bytes) -> None:
        frame = struct.pack(">hhi", *api, 0) + text("raw") + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def reply(self) -> bytes:
        (length,) = struct.unpack(">i", self.replies.read(4))
        return self.replies.read(length)[4:]

    def send(self, topic: str, sequence: int, value: bytes) -> None:
        builder = DefaultRecordBatchBuilder(2, 0, False, self.id, self.epoch, sequence, 1 << 20)
        builder.append(0, None, None, value, [])
        batch = bytes(builder.build())
        self.request(PRODUCE, NULL + struct.pack(">hii", -1, 30_000, 1) + text(topic) + struct.pack(">iii", 1, 0, len(batch)) + batch)

    def answer(self, topic: str) -> Answer:
        line = self.reply()[4 + len(text(topic)) + 4 :]
        _, code, offset, _, _, faults, length = struct.unpack_from(">ihqqqih", line)
        assert faults == 0
        return Answer(code, offset, line[36 : 36 + max(length, 0)].decode())

    def produce(self, topic: str, sequence: int, value: bytes) -> Answer:
        self.send(topic, sequence, value)
        return self.answer(topic)
