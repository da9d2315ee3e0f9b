"""MQTT's packets as bytes, written from the standards. Versions go by their level: 3 is 3.1, 4 is 3.1.1."""

import io
import struct
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK, PINGREQ, PINGRESP, DISCONNECT, AUTH = range(1, 16)

PROPERTIES = {
    "payload_format": (0x01, "B"), "message_expiry": (0x02, "I"), "content_type": (0x03, "text"), "response_topic": (0x08, "text"),
    "correlation_data": (0x09, "bytes"), "subscription_ids": (0x0B, "varint"), "session_expiry": (0x11, "I"), "assigned_client_id": (0x12, "text"),
    "server_keep_alive": (0x13, "H"), "authentication_method": (0x15, "text"), "authentication_data": (0x16, "bytes"),
    "request_problem_information": (0x17, "B"), "will_delay": (0x18, "I"), "request_response_information": (0x19, "B"),
    "response_information": (0x1A, "text"), "server_reference": (0x1C, "text"), "reason_string": (0x1F, "text"), "receive_maximum": (0x21, "H"),
    "topic_alias_maximum": (0x22, "H"), "topic_alias": (0x23, "H"), "maximum_qos": (0x24, "B"), "retain_available": (0x25, "B"), "user": (0x26, "pair"),
    "maximum_packet_size": (0x27, "I"), "wildcards_available": (0x28, "B"), "subscription_ids_available": (0x29, "B"), "shared_available": (0x2A, "B"),
}  # fmt: skip
BY_IDENTIFIER = {identifier: (name, kind) for name, (identifier, kind) in PROPERTIES.items()}
# The values of these properties are lists.
REPEATED = ("user", "subscription_ids")


@dataclass
class Will:
    topic: str
    payload: bytes = b"gone"
    qos: int = 1
    retain: bool = False
    properties: Mapping[str, Any] = field(default_factory=dict)


@dataclass
class Packet:
    kind: int
    id: int = 0
    reason: int = 0
    reasons: list[int] = field(default_factory=list)
    session_present: bool = False
    topic: str = ""
    payload: bytes = field(default=b"", repr=False)
    qos: int = 0
    retain: bool = False
    dup: bool = False
    properties: dict[str, Any] = field(default_factory=dict)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def short(number: int) -> bytes:
    return struct.pack(">H", number)


def string(value: str | bytes) -> bytes:
    data = value.encode() if isinstance(value, str) else value
    return short(len(data)) + data


def frame(kind: int, flags: int = 0, body: bytes = b"") -> bytes:
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


def encode_properties(version: int, properties: Mapping[str, Any]) -> bytes:
    if version < 5:
        assert not properties, "only MQTT 5 has properties"
        return b""
    data = b""
    for name, given in properties.items():
        identifier, kind = PROPERTIES[name]
        for value in given if name in REPEATED else [given]:
            data += bytes([identifier])
            match kind:
                case "text" | "bytes":
                    data += string(value)
                case "pair":
                    data += string(value[0]) + string(value[1])
                case "varint":
                    data += varint(value)
                case _:
                    data += struct.pack(">" + kind, value)
    return varint(len(data)) + data


def connect(
    version: int, client_id: str, login: str | None, password: str | None, clean: bool = True, keep_alive: int = 0, will: Will | None = None, **properties: Any
) -> bytes:
    flags, payload = clean << 1, string(client_id)
    if will:
        flags |= 4 | will.qos << 3 | will.retain << 5
        payload += encode_properties(version, will.properties) + string(will.topic) + string(will.payload)
    for flag, value in ((0x80, login), (0x40, password)):
        if value is not None:
            flags |= flag
            payload += string(value)
    head = string("MQIsdp" if version == 3 else "MQTT") + bytes([version, flags]) + short(keep_alive)
    return frame(CONNECT, 0, head + encode_properties(version, properties) + payload)


def publish(version: int, topic: str | bytes, payload: bytes = b"", qos: int = 0, id: int = 1, retain: bool = False, dup: bool = False, **properties: Any) -> bytes:
    return frame(PUBLISH, dup << 3 | qos << 1 | retain, string(topic) + (short(id) if qos else b"") + encode_properties(version, properties) + payload)


def subscribe(version: int, id: int, filters: list[tuple[str, int]], **properties: Any) -> bytes:
    return frame(SUBSCRIBE, 2, short(id) + encode_properties(version, properties) + b"".join(string(text) + bytes([options]) for text, options in filters))


def acknowledgement(kind: int, id: int, reason: int = 0) -> bytes:
    return frame(kind, 2 * (kind == PUBREL), short(id) + (bytes([reason]) if reason else b""))


class Reader(io.BytesIO):
    def take(self, count: int) -> bytes:
        data = self.read(count)
        assert len(data) == count, "the broker's packet ends too early"
        return data

    def number(self, kind: str) -> int:
        return int(struct.unpack(">" + kind, self.take(struct.calcsize(">" + kind)))[0])

    def varint(self) -> int:
        byte = self.number("B")
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def value(self, kind: str) -> Any:
        match kind:
            case "bytes":
                return self.take(self.number("H"))
            case "text":
                return self.value("bytes").decode()
            case "pair":
                return self.value("text"), self.value("text")
            case "varint":
                return self.varint()
        return self.number(kind)

    def has_more(self) -> bool:
        return self.tell() < len(self.getbuffer())

    def properties(self) -> dict[str, Any]:
        reader = Reader(self.take(self.varint()))
        found: dict[str, Any] = {}
        while reader.has_more():
            name, kind = BY_IDENTIFIER[reader.varint()]
            if name in REPEATED:
                found.setdefault(name, []).append(reader.value(kind))
            else:
                assert name not in found, f"the broker has sent {name} twice"
                found[name] = reader.value(kind)
        return found


def decode(version: int, first: int, body: bytes) -> Packet:
    packet, flags, reader = Packet(first >> 4), first & 15, Reader(body)
    if packet.kind == PUBLISH:
        packet.dup, packet.qos, packet.retain = bool(flags & 8), flags >> 1 & 3, bool(flags & 1)
        packet.topic = reader.value("text")
    else:
        assert flags == 2 * (packet.kind == PUBREL), f"the broker has set reserved flags: {first:#x}"
    if packet.qos or PUBACK <= packet.kind <= UNSUBACK:
        packet.id = reader.number("H")
        assert packet.id, "the broker has sent the packet id 0"
    if packet.kind == CONNACK:
        packet.session_present = bool(reader.number("B"))
    if packet.kind == CONNACK or version == 5 and packet.kind not in (PUBLISH, SUBACK, UNSUBACK) and reader.has_more():
        packet.reason = reader.number("B")
    if version == 5 and reader.has_more():
        packet.properties = reader.properties()
    if packet.kind == PUBLISH:
        packet.payload = reader.read()
    elif packet.kind in (SUBACK, UNSUBACK):
        packet.reasons = list(reader.read())
    assert not reader.has_more(), f"the broker's packet has surplus bytes: {first:#x} {body!r}"
    return packet
