"""An MQTT client that sends only what a test tells it to, and shows every packet."""

import contextlib
import itertools
import socket
import ssl
from typing import Any

from lib.wire import connect, packets
from lib.wire.packets import CONNACK, DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, SUBACK, UNSUBACK, UNSUBSCRIBE, Packet

# Options of a subscription, beside its QoS.
NO_LOCAL, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, NO_RETAINED = 0x04, 0x08, 0x10, 0x20


class Client:
    connack: Packet

    def __init__(self, port: int, version: int = 5, tls: ssl.SSLContext | None = None) -> None:
        self.version = version
        self.socket = connect(port, tls)
        self.input = self.socket.makefile("rb")
        self.ids = itertools.count(1)
        # Packets that arrived while the client waited for another kind.
        self.unread: list[Packet] = []

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def read(self) -> Packet | None:
        """The next packet from the socket, or None at its end."""
        try:
            first = self.input.read(1)
        except ConnectionResetError:
            return None
        if not first:
            return None
        length = 0
        for shift in (0, 7, 14, 21):
            (byte,) = self.input.read(1)
            length |= (byte & 127) << shift
            if byte < 128:
                break
        return packets.decode(self.version, first[0], self.input.read(length))

    def expect(self, *kinds: int) -> Packet:
        """The first packet of one of these kinds."""
        for index, earlier in enumerate(self.unread):
            if earlier.kind in kinds:
                return self.unread.pop(index)
        while True:
            packet = self.read()
            assert packet, "the broker has closed the connection"
            if packet.kind in kinds:
                return packet
            assert packet.kind != DISCONNECT, f"the broker has disconnected with {packet.reason:#x} {packet.properties}"
            self.unread.append(packet)

    def connect(self, *arguments: Any, **options: Any) -> int:
        self.send(packets.connect(self.version, *arguments, **options))
        self.connack = self.expect(CONNACK)
        return int(self.connack.reason)

    def try_subscribe(self, filters: list[tuple[str, int]], **properties: Any) -> list[int]:
        id = next(self.ids)
        self.send(packets.subscribe(self.version, id, filters, **properties))
        answer = self.expect(SUBACK)
        assert answer.id == id
        return list(answer.reasons)

    def subscribe(self, filter: str, qos: int = 1, options: int = 0, **properties: Any) -> "Client":
        granted = self.try_subscribe([(filter, qos | options)], **properties)
        assert granted == [qos], f"the broker has answered {granted} to QoS {qos}"
        return self

    def unsubscribe(self, *filters: str) -> list[int]:
        body = packets.short(next(self.ids)) + packets.encode_properties(self.version, {}) + b"".join(map(packets.string, filters))
        self.send(packets.frame(UNSUBSCRIBE, 2, body))
        return list(self.expect(UNSUBACK).reasons)

    def publish(self, topic: str, payload: bytes = b"x", qos: int = 1, **options: Any) -> int:
        """Completes the exchange of the QoS. Returns the reason code, which is one of success."""
        id = next(self.ids)
        self.send(packets.publish(self.version, topic, payload, qos, id, **options))
        if qos == 0:
            return 0
        answer = self.expect(PUBACK if qos == 1 else PUBREC)
        assert answer.id == id and answer.reason < 0x80, answer
        if qos == 2:
            assert self.release(id) == 0
        return int(answer.reason)

    def release(self, id: int) -> int:
        self.answer(PUBREL, id)
        answer = self.expect(PUBCOMP)
        assert answer.id == id
        return int(answer.reason)

    def answer(self, kind: int, id: int, reason: int = 0) -> None:
        self.send(packets.acknowledgement(kind, id, reason))

    def acknowledge(self, message: Packet) -> None:
        if message.qos == 1:
            self.answer(PUBACK, message.id)
        elif message.qos == 2:
            self.answer(PUBREC, message.id)
            assert self.expect(PUBREL).id == message.id
            self.answer(PUBCOMP, message.id)

    def message(self) -> Packet:
        """The next message, acknowledged."""
        message = self.expect(PUBLISH)
        self.acknowledge(message)
        return message

    def payloads(self, count: int) -> list[bytes]:
        return [self.message().payload for _ in range(count)]

    def until(self, payload: bytes) -> list[Packet]:
        """The messages before the one with this payload. A test publishes that one last, to show that no other comes."""
        messages = []
        while (message := self.message()).payload != payload:
            messages.append(message)
        return messages

    def ping(self) -> None:
        self.send(packets.frame(PINGREQ))
        self.expect(PINGRESP)

    def ending(self) -> int | None:
        """Waits for the close. Returns the reason code of the DISCONNECT or the refusing CONNACK before it."""
        reason = None
        while packet := self.read():
            assert reason is None, f"{packet} follows the broker's last packet"
            if packet.kind == DISCONNECT or packet.kind == CONNACK and packet.reason:
                assert self.version == 5 or packet.kind == CONNACK, "only MQTT 5 has a DISCONNECT from the broker"
                reason = packet.reason
            else:
                self.unread.append(packet)
        self.drop()
        return reason

    def disconnect(self, reason: int = 0, **properties: Any) -> None:
        self.send(packets.frame(DISCONNECT, 0, bytes([reason]) + packets.encode_properties(5, properties) if reason or properties else b""))
        if not isinstance(self.socket, ssl.SSLSocket):
            self.socket.shutdown(socket.SHUT_WR)
        self.ending()

    def drop(self) -> None:
        """Closes the socket without a DISCONNECT."""
        with contextlib.suppress(OSError):
            self.input.close()
            self.socket.close()
