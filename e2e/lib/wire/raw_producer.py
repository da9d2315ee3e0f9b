"""An idempotent producer without a library, so that a test chooses the id and the sequence of each batch. Needs kafka-python."""

import struct
from typing import NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder
from lib.wire import connect
from lib.wire.kafka import read_answer, request
from lib.wire.pipelined import string

PRODUCE, INIT_PRODUCER_ID = (0, 8), (22, 1)
NULL = struct.pack(">h", -1)


class Answer(NamedTuple):
    code: int
    offset: int
    message: str


class RawProducer:
    """Writes to partition 0 on one broker."""

    def __init__(self, cluster_address: str) -> None:
        self.socket = connect(int(cluster_address.split(":")[1]))
        self.replies = self.socket.makefile("rb")
        code = -1
        while code:
            self.request(INIT_PRODUCER_ID, NULL + struct.pack(">i", 60_000))
            _, code, self.id, self.epoch = struct.unpack(">ihqh", self.reply())

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def request(self, api: tuple[int, int], body: bytes) -> None:
        self.socket.sendall(request(*api, body))

    def reply(self) -> bytes:
        return read_answer(self.replies)

    def send(self, topic: str, sequence: int, value: bytes) -> None:
        builder = DefaultRecordBatchBuilder(2, 0, False, self.id, self.epoch, sequence, 1 << 20)
        builder.append(0, None, None, value, [])
        batch = bytes(builder.build())
        self.request(PRODUCE, NULL + struct.pack(">hii", -1, 30_000, 1) + string(topic) + struct.pack(">iii", 1, 0, len(batch)) + batch)

    def answer(self, topic: str) -> Answer:
        line = self.reply()[4 + len(string(topic)) + 4 :]
        _, code, offset, _, _, faults, length = struct.unpack_from(">ihqqqih", line)
        assert faults == 0
        return Answer(code, offset, line[36 : 36 + max(length, 0)].decode())

    def produce(self, topic: str, sequence: int, value: bytes) -> Answer:
        self.send(topic, sequence, value)
        return self.answer(topic)
