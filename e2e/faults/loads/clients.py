"""One interface to the raw clients of the queue protocols, and the Kafka requests of the loads. Every message goes through `amq.topic`."""

import contextlib
import functools
import random
import socket
import struct
from typing import Any, NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder
from lib.api import Refused
from lib.cluster import Broker
from lib.wait import DEADLINE_S
from lib.wire import amqp10, amqp10_links, mqtt, packets, pipelined, stomp
from lib.wire.kafka import FETCH, PRODUCE, first_partition, request
from lib.wire.pipelined import BODY_FRAME_BYTES, CLOSED, frame, method, short, string

KIB, MIB = 1 << 10, 1 << 20
# MQTT and AMQP 1.0 count their headers towards the 16 MiB.
MESSAGE_BYTES_MAX = 16 * MIB - KIB
# A new topic, an election, a coordinator that loads, a transaction that ends, or a timeout.
KAFKA_RETRIABLE = {3, 5, 6, 7, 14, 15, 16, 19, 20, 51}
# POLICY_VIOLATION and THROTTLING_QUOTA_EXCEEDED.
KAFKA_REFUSALS = {44, 89}
# Server busy, and quota exceeded.
MQTT_REFUSALS = {0x89, 0x97}
BLOCKED_OR_UNBLOCKED = (struct.pack(">HH", 10, 60), struct.pack(">HH", 10, 61))


class Declined(Refused):
    """The code of the answer says that the broker has no room, or that the client should try again."""


@functools.cache
def body(size: int) -> bytes:
    return random.Random(size).randbytes(size)


class Client:
    socket: socket.socket

    def log_in(self) -> None:
        raise NotImplementedError

    def write(self, data: bytes | memoryview) -> None:
        """If the broker has closed the connection, the next read gets the reason."""
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)

    def close(self) -> None:
        raise NotImplementedError


class QueueClient(Client):
    def __init__(self, broker: Broker, source: str) -> None:
        raise NotImplementedError

    def encode(self, key: str, payload: bytes, is_persistent: bool = True) -> bytes:
        """The caller must send the result before the next one."""
        raise NotImplementedError

    def await_confirm(self) -> None:
        raise NotImplementedError

    def publish(self, key: str, payload: bytes, is_persistent: bool = True) -> None:
        self.write(self.encode(key, payload, is_persistent))
        self.await_confirm()

    def follow(self, key: str) -> None:
        """Subscribes with a queue that ends with the connection. The client need not acknowledge its first ten messages."""
        raise NotImplementedError

    def consume(self, queue: str) -> None:
        """The queue is bound with its name as the key."""
        raise NotImplementedError

    def receive(self) -> bytes:
        """The next body of `consume`, acknowledged."""
        raise NotImplementedError


class Amqp(QueueClient):
    def __init__(self, broker: Broker, source: str) -> None:
        self.raw = pipelined.Amqp(broker, source)
        self.socket, self.is_confirming = self.raw.socket, False

    def log_in(self) -> None:
        self.raw.log_in()
        self.call(pipelined.open_channel(1))

    def close(self) -> None:
        self.raw.__exit__()

    def answer(self) -> bytes:
        while (payload := self.raw.answer())[:4] in BLOCKED_OR_UNBLOCKED:
            pass
        return payload

    def call(self, data: bytes) -> bytes:
        self.write(data)
        return self.answer()

    def frames(self, key: str, payload: bytes, is_persistent: bool = True) -> bytes:
        parts = [method(1, 60, 40, b"\0\0" + short("amq.topic") + short(key) + b"\0")]
        parts.append(frame(2, 1, struct.pack(">HHQHB", 60, 0, len(payload), 0x1000, 1 + is_persistent)))
        return b"".join(parts + [frame(3, 1, payload[at : at + BODY_FRAME_BYTES]) for at in range(0, len(payload), BODY_FRAME_BYTES)])

    def encode(self, key: str, payload: bytes, is_persistent: bool = True) -> bytes:
        if not self.is_confirming:
            self.call(method(1, 85, 10, b"\0"))
            self.is_confirming = True
        return self.frames(key, payload, is_persistent)

    def await_confirm(self) -> None:
        if self.answer()[:4] != struct.pack(">HH", 60, 80):
            raise Declined("basic.nack")

    def follow(self, key: str) -> None:
        declared = self.call(method(1, 50, 10, b"\0\0\0\4" + bytes(4)))
        queue = declared[5 : 5 + declared[4]].decode()
        self.call(method(1, 50, 20, b"\0\0" + short(queue) + short("amq.topic") + short(key) + bytes(5)))
        self.call(pipelined.consume(queue, "", no_ack=True))

    def consume(self, queue: str) -> None:
        self.call(pipelined.consume(queue, "c"))

    def receive(self) -> bytes:
        tag = self.answer()[6:14]
        size, payload = int.from_bytes(self.answer()[4:12]), bytearray()
        while len(payload) < size:
            payload += self.raw.answer()
        self.write(method(1, 60, 80, tag + b"\0"))
        return bytes(payload)

    def begin(self) -> None:
        self.call(method(1, 90, 10))

    def add(self, key: str, payload: bytes) -> None:
        self.call(self.frames(key, payload) + pipelined.qos())

    def end(self, is_committed: bool) -> None:
        self.call(method(1, 90, 20 if is_committed else 30))


class Amqp10(QueueClient):
    FRAME_BYTES = 100_000

    def __init__(self, broker: Broker, source: str) -> None:
        self.raw = amqp10_links.Connection(broker.ports["AMQP"], source=source)
        self.socket = self.raw.socket
        self.senders: dict[str, amqp10_links.Link] = {}

    def log_in(self) -> None:
        assert self.raw.log_in() == 0
        self.raw.open("/")
        self.session = self.raw.session()

    def close(self) -> None:
        self.raw.drop()

    def encode(self, key: str, payload: bytes, is_persistent: bool = True) -> bytes:
        if key not in self.senders:
            self.senders[key] = self.session.sender(f"/exchanges/amq.topic/{key}")
        link, number = self.senders[key], self.session.deliveries_sent
        while link.count >= link.limit:
            link.limit = sum(link.expect(amqp10.FLOW).fields[5:7])
        message = amqp10_links.message(payload) if is_persistent else amqp10.section(amqp10.DATA, ("binary", payload))
        frames = []
        for at in range(0, len(message), self.FRAME_BYTES):
            fields = link.handle, number, b"%d" % number, 0, False, at + self.FRAME_BYTES < len(message)
            frames.append(amqp10.performative(amqp10.TRANSFER, *map(amqp10_links.typed, fields), payload=message[at : at + self.FRAME_BYTES]))
        link.count += 1
        self.session.deliveries_sent += 1
        self.session.transfers_sent += len(frames)
        self.unconfirmed = number, link.handle
        return b"".join(frames)

    def await_confirm(self) -> None:
        # A message that no queue takes is released.
        if (outcome := self.session.outcome(*self.unconfirmed))[0] not in (amqp10_links.ACCEPTED, amqp10_links.RELEASED):
            raise Declined(outcome)

    def manage(self, verb: str, path: str, spec: Any) -> None:
        status, answer = self.session.manage(verb, path, spec)
        if status >= 300:
            raise Refused(status, answer)

    def follow(self, key: str) -> None:
        queue = "{}-{}-{}".format(key, *self.socket.getsockname())
        self.manage("PUT", f"/queues/{queue}", {"exclusive": True})
        self.manage("POST", "/bindings", {"source": "amq.topic", "destination_queue": queue, "binding_key": key, "arguments": {}})
        self.session.receiver(f"/queues/{queue}", settled=True).grant(10)

    def consume(self, queue: str) -> None:
        self.receiver = self.session.receiver(f"/queues/{queue}")

    def receive(self) -> bytes:
        (delivery,) = self.receiver.take(1)
        self.session.settle(delivery)
        return bytes(delivery.body)


class Stomp(QueueClient):
    def __init__(self, broker: Broker, source: str) -> None:
        self.raw = stomp.Raw(broker.ports["STOMP"])
        self.socket = self.raw.socket

    def log_in(self) -> None:
        self.raw.send("CONNECT", accept_version="1.2", login="guest", passcode="guest")
        self.expect("CONNECTED")

    def close(self) -> None:
        self.raw.close()

    def expect(self, command: str) -> stomp.Frame:
        reply = self.raw.read() if command == "MESSAGE" else self.raw.reply()
        if reply.command != command:
            raise Refused(reply.command, reply.headers.get("message"), reply.body[:300].decode())
        return reply

    def ask(self, command: str, **headers: object) -> None:
        self.write(stomp.encode(command, b"", receipt="r", **headers))
        self.expect("RECEIPT")

    def encode(self, key: str, payload: bytes, is_persistent: bool = True) -> bytes:
        return stomp.encode("SEND", payload, destination=f"/topic/{key}", content_length=len(payload), persistent=str(is_persistent).lower(), receipt="r")

    def await_confirm(self) -> None:
        self.expect("RECEIPT")

    def follow(self, key: str) -> None:
        self.ask("SUBSCRIBE", id="s", destination=f"/topic/{key}")

    def consume(self, queue: str) -> None:
        self.ask("SUBSCRIBE", id="s", destination=f"/amq/queue/{queue}", ack="client-individual")

    def receive(self) -> bytes:
        message = self.raw.messages.pop(0) if self.raw.messages else self.expect("MESSAGE")
        self.raw.send("ACK", id=message["ack"])
        return message.body

    def begin(self) -> None:
        self.ask("BEGIN", transaction="t")

    def add(self, key: str, payload: bytes) -> None:
        self.write(stomp.encode("SEND", payload, destination=f"/topic/{key}", content_length=len(payload), persistent="true", transaction="t"))
        # The receipt of a SEND would wait for the commit.
        self.ask("BEGIN", transaction="probe")
        self.ask("ABORT", transaction="probe")

    def end(self, is_committed: bool) -> None:
        self.ask("COMMIT" if is_committed else "ABORT", transaction="t")


class Mqtt(QueueClient):
    def __init__(self, broker: Broker, source: str) -> None:
        self.raw = mqtt.Client(broker.ports["MQTT"])
        self.socket = self.raw.socket

    def log_in(self, client_id: str = "", **options: Any) -> None:
        self.write(packets.connect(5, client_id, "guest", "guest", **options))
        self.expect(packets.CONNACK)

    def close(self) -> None:
        self.raw.drop()

    def expect(self, kind: int) -> None:
        packet = self.raw.expect(kind, packets.DISCONNECT)
        reason = max([packet.reason, *packet.reasons])
        if packet.kind != kind or reason >= 0x80:
            raise (Declined if reason in MQTT_REFUSALS else Refused)(f"MQTT reason {reason:#x}", packet.properties.get("reason_string"))

    def encode(self, key: str, payload: bytes, is_persistent: bool = True, **options: Any) -> bytes:
        return packets.publish(5, key.replace(".", "/"), payload, 1, **options)

    def await_confirm(self) -> None:
        self.expect(packets.PUBACK)

    def follow(self, key: str, qos: int = 1) -> None:
        self.write(packets.subscribe(5, 1, [(key.replace(".", "/"), qos)]))
        self.expect(packets.SUBACK)

    def consume(self, queue: str) -> None:
        """MQTT cannot name a queue, so the client subscribes to the key."""
        self.follow(queue)

    def receive(self) -> bytes:
        return self.raw.message().payload


QUEUE_CLIENTS: dict[str, type[QueueClient]] = {"amqp": Amqp, "amqp10": Amqp10, "stomp": Stomp, "mqtt": Mqtt}


def check(code: int, message: bytes = b"") -> None:
    if code:
        raise (Declined if code in KAFKA_RETRIABLE | KAFKA_REFUSALS else Refused)(f"Kafka error {code}", message.decode(errors="replace"))


def text_at(answer: bytes, at: int) -> bytes:
    return answer[at + 2 : at + 2 + max(pipelined.code(answer, at), 0)]


def batch(value: bytes, codec: int = 0) -> bytes:
    builder = DefaultRecordBatchBuilder(2, codec, False, -1, -1, -1, 2 * len(value) + KIB)
    builder.append(0, None, None, value, [])
    return bytes(builder.build())


class Place(NamedTuple):
    """Partition 0 of a topic."""

    topic: str
    leader: Broker


class Kafka(Client):
    def __init__(self, broker: Broker, source: str) -> None:
        self.raw = pipelined.Kafka(broker, source)
        self.socket = self.raw.socket

    def log_in(self) -> None:
        self.raw.call(18, 0, b"")

    def close(self) -> None:
        self.raw.__exit__()

    def produce(self, topic: str, records: bytes) -> int:
        """Returns the offset. The records are not copied."""
        place = first_partition(topic)
        head = request(PRODUCE, 8, struct.pack(">hhi", -1, -1, int(DEADLINE_S * 1000)) + place + struct.pack(">i", len(records)))
        self.write(struct.pack(">i", len(head) - 4 + len(records)) + head[4:])
        self.write(records)
        answer = self.raw.read(int.from_bytes(self.raw.read(4)))[4 + len(place) :]
        code, offset, _, _, record_errors = struct.unpack_from(">hqqqi", answer)
        check(code, text_at(answer, 34 if record_errors else 30))
        return int(offset)

    def ask_for(self, topic: str, offset: int) -> None:
        limits = struct.pack(">iiiib", -1, 500, 1, 50 * MIB, 0)
        self.write(request(FETCH, 4, limits + first_partition(topic) + struct.pack(">qi", offset, 50 * MIB)))

    def await_records(self, topic: str) -> int:
        """Reads the answer to `ask_for` up to its records. Returns their size."""
        answer = self.raw.read(12 + len(first_partition(topic)) + 26)
        code, _, _, _, size = struct.unpack(">hqqii", answer[-26:])
        check(code)
        return max(int(size), 0)

    def fetch(self, topic: str, offset: int) -> bytes:
        size = 0
        while not size:
            self.ask_for(topic, offset)
            size = self.await_records(topic)
        return self.raw.read(size)

    def has_coordinator(self) -> bool:
        """The first request creates the topic of the transactions."""
        return not pipelined.code(self.raw.call(10, 1, string("any") + b"\1"), 4)


def is_closure(error: BaseException) -> bool:
    """Each raw client reports the end of its socket in its own way."""
    return isinstance(error, ConnectionError | EOFError) or CLOSED in str(error)
