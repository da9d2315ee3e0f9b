"""The loads of Kafka clients."""

import functools
import hashlib
import struct

from clients import KAFKA_RETRIABLE, MIB, Kafka, Place, batch, body, check
from lib.wait import until
from lib.wire import pipelined
from lib.wire.kafka import INIT_PRODUCER_ID
from lib.wire.pipelined import array, code, string
from load import Load

RECORD_BYTES_MAX = 90_000_000
LARGE_RECORDS = {"max.message.bytes": 100 * MIB}
# The framing of the record takes the rest of the 64 MiB.
INFLATED_BYTES_MAX = 64 * MIB - 13
GZIP, ZSTD = 1, 4
STALLED = 24
ADD_PARTITIONS_TO_TXN = 24


@functools.cache
def zeros(size: int, codec: int = 0) -> bytes:
    return batch(bytes(size), codec)


def pass_record(load: Load, place: Place, size: int) -> None:
    kafka, records = load.connect(Kafka, place.leader), zeros(size)
    fetched = kafka.fetch(place.topic, kafka.produce(place.topic, records))
    # The broker sets the offset and the epoch, which are the first 16 bytes.
    assert fetched.startswith(memoryview(records)[16:], 16), "the fetched batch differs"


def large_records(load: Load) -> None:
    place, size = load.topic(LARGE_RECORDS), load.size(RECORD_BYTES_MAX)
    for _ in range(3):
        with load.step():
            pass_record(load, place, size)
        load.pause(2)


def compressed_batches(load: Load) -> None:
    """Half of the topics make the broker store the batch with another codec."""

    def produce(place: Place, records: bytes) -> None:
        kafka = load.connect(Kafka, place.leader)
        for _ in range(5):
            with load.step():
                kafka.produce(place.topic, records)
            load.pause(2)

    places = [load.topic({"compression.type": codec}, number) for number, codec in enumerate(("producer", "lz4"))]
    load.in_parallel(functools.partial(produce, place, zeros(load.size(INFLATED_BYTES_MAX), codec)) for place in places for codec in (GZIP, ZSTD))


def stalled_requests(load: Load) -> None:
    """Each request lacks its last byte."""
    size = load.chance.choice((16 * MIB, RECORD_BYTES_MAX))
    head, rest = struct.pack(">ihhih", size + 11, 0, 3, 1, -1), memoryview(zeros(RECORD_BYTES_MAX))[:size]

    def stall() -> None:
        kafka = load.connect(Kafka)
        with load.step():
            kafka.socket.sendall(head)
            kafka.socket.sendall(rest)

    load.stall([stall] * STALLED)


def unread_replies(load: Load) -> None:
    place = load.topic(LARGE_RECORDS)
    load.connect(Kafka, place.leader).produce(place.topic, zeros(load.size(RECORD_BYTES_MAX)))

    def stall() -> None:
        kafka = load.connect(Kafka, place.leader)
        with load.step():
            kafka.ask_for(place.topic, 0)
            kafka.await_records(place.topic)

    load.stall([stall] * STALLED)


def busy_producers(load: Load) -> None:
    """Batches of the default limit, from many connections at once."""
    place, records = load.topic({}), batch(body(1_000_000))

    def produce() -> None:
        kafka = load.connect(Kafka, place.leader)
        for _ in range(3):
            with load.step():
                kafka.produce(place.topic, records)

    load.in_parallel([produce] * load.size(64))
    load.pause(5)


def initialize(load: Load, kafka: Kafka, names: list[str]) -> dict[str, tuple[int, int]]:
    """The producer id and the epoch of each name that this broker coordinates and admits. A transaction times out with the load."""
    bodies = (string(name) + struct.pack(">i", 1000 * min(load.left_s(), 900)) for name in names)
    answers = [struct.unpack_from(">hqh", answer, 4) for answer in kafka.raw.calls(INIT_PRODUCER_ID, 0, bodies)]
    for error in {error for error, _, _ in answers} - KAFKA_RETRIABLE:
        with load.refusable():
            check(error)
    return {name: (producer, epoch) for name, (error, producer, epoch) in zip(names, answers, strict=True) if not error}


def transactions(load: Load) -> None:
    """Open transactions, and then more long transactional ids than fit. No request deletes an id, so each run has the same names."""
    place, kafka = load.topic({}), load.connect(Kafka)
    writer, partitions = load.connect(Kafka, place.leader), array([string(place.topic) + array([bytes(4)])])
    until("the coordinator", kafka.has_coordinator)
    for first in range(0, load.size(4000), 500):
        while not (producers := initialize(load, kafka, [f"writer-{n}" for n in range(first, first + 500)])):
            load.pause(1)
        with load.step():
            added = kafka.raw.calls(ADD_PARTITIONS_TO_TXN, 0, (string(name) + struct.pack(">qh", *ids) + partitions for name, ids in producers.items()))
            opened = [name for name, answer in zip(producers, added, strict=True) if not code(answer, -2)]
            written = writer.raw.produce(place.topic, ((name, pipelined.batch(*producers[name], is_transactional=True)) for name in opened))
            # REQUEST_TIMED_OUT stands for a round in which no transaction began.
            check(min((error for error, _ in written), default=7))
    for first in range(0, 10_000, 500):
        load.pause(0)
        initialize(load, kafka, [hashlib.shake_128(b"%d" % n).hexdigest(1024) for n in range(first, first + 500)])
    load.hold()


LOADS = {
    "kafka-records": large_records,
    "kafka-compressed": compressed_batches,
    "kafka-stalled": stalled_requests,
    "kafka-unread": unread_replies,
    "kafka-producers": busy_producers,
    "kafka-transactions": transactions,
}
