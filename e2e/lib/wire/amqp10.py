"""A client of AMQP 1.0 that sends and shows a message's exact bytes. A typed value is a pair such as ("uint", 7)."""

import struct
from collections.abc import Mapping
from typing import Any, BinaryIO

from lib.wire import connect
from lib.wire.packets import Reader

Typed = tuple[str, Any] | None
# The first code of each type is its widest. The client writes that one, so a broker that encodes again changes the bytes.
FIXED = {
    0x56: ("boolean", "?"), 0x50: ("ubyte", "B"), 0x60: ("ushort", "H"), 0x70: ("uint", "I"), 0x52: ("uint", "B"), 0x80: ("ulong", "Q"),
    0x53: ("ulong", "B"), 0x51: ("byte", "b"), 0x61: ("short", "h"), 0x71: ("int", "i"), 0x54: ("int", "b"), 0x81: ("long", "q"), 0x55: ("long", "b"),
    0x72: ("float", "f"), 0x82: ("double", "d"), 0x74: ("decimal32", "4s"), 0x84: ("decimal64", "8s"), 0x94: ("decimal128", "16s"),
    0x73: ("char", "I"), 0x83: ("timestamp", "q"), 0x98: ("uuid", "16s"),
}  # fmt: skip
SIZED = {0xB0: "binary", 0xB1: "string", 0xB3: "symbol", 0xD0: "list", 0xD1: "map", 0xF0: "array"}
CONSTANTS: dict[int, Typed] = {0x40: None, 0x41: ("boolean", True), 0x42: ("boolean", False), 0x43: ("uint", 0), 0x44: ("ulong", 0), 0x45: ("list", [])}
CODES = {kind: code for code, (kind, _) in reversed(FIXED.items())} | {kind: code for code, kind in SIZED.items()}

OPEN, BEGIN, ATTACH, FLOW, TRANSFER, DISPOSITION, DETACH, END, CLOSE = range(0x10, 0x19)
ACCEPTED, SOURCE, TARGET, SASL_MECHANISMS, SASL_INIT, SASL_OUTCOME = 0x24, 0x28, 0x29, 0x40, 0x41, 0x44
HEADER, DELIVERY_ANNOTATIONS, ANNOTATIONS, PROPERTIES, APPLICATION_PROPERTIES, DATA, SEQUENCE, VALUE, FOOTER = range(0x70, 0x79)
FIELDS = {
    HEADER: ["durable", "priority", "ttl", "first-acquirer", "delivery-count"],
    PROPERTIES: "message-id user-id to subject reply-to correlation-id content-type content-encoding absolute-expiry-time creation-time "
    "group-id group-sequence reply-to-group-id".split(),
}
# A field with its default means the same as an absent one.
DEFAULTS = {"durable": ("boolean", False), "priority": ("ubyte", 4), "first-acquirer": ("boolean", False), "delivery-count": ("uint", 0)}
MAPS = {DELIVERY_ANNOTATIONS: "delivery-annotation", ANNOTATIONS: "annotation", APPLICATION_PROPERTIES: "application", FOOTER: "footer"}
TRUE, FALSE, ZERO, WINDOW = ("boolean", True), ("boolean", False), ("uint", 0), ("uint", 100_000)
FRAME_PAYLOAD_BYTES = 60_000


def encode(typed: Typed) -> bytes:
    if typed is None:
        return b"\x40"
    kind, value = typed
    if kind == "described":
        return b"\0" + (bytes([0x53, value[0]]) if isinstance(value[0], int) else encode(value[0])) + encode(value[1])
    code = CODES[kind]
    if code in FIXED:
        return bytes([code]) + struct.pack(">" + FIXED[code][1], value)
    if kind in ("list", "map", "array"):
        items = [encode(item) for item in ([part for entry in value.items() for part in entry] if kind == "map" else value)]
        data = struct.pack(">I", len(items)) + (items[0][:1] + b"".join(item[1:] for item in items) if kind == "array" else b"".join(items))
    else:
        data = value.encode() if isinstance(value, str) else value
    return struct.pack(">BI", code, len(data)) + data


def decode(reader: Reader, code: int | None = None) -> Any:
    code = reader.number("B") if code is None else code
    if code == 0:
        descriptor = decode(reader)
        return "described", (descriptor[1] if descriptor[0] == "ulong" else descriptor, decode(reader))
    if code in CONSTANTS:
        return CONSTANTS[code]
    if code in FIXED:
        kind, layout = FIXED[code]
        return kind, struct.unpack(">" + layout, reader.take(struct.calcsize(">" + layout)))[0]
    kind, width = SIZED[code | 0x10], "I" if code & 0x10 else "B"
    inner = Reader(reader.take(reader.number(width)))
    if kind not in ("list", "map", "array"):
        return kind, inner.getvalue()
    count = inner.number(width)
    element = inner.number("B") if kind == "array" else None
    items = [decode(inner, element) for _ in range(count)]
    assert not inner.has_more(), f"a {kind} has surplus bytes"
    if kind != "map":
        return kind, items
    entries = dict(zip(items[::2], items[1::2], strict=True))
    assert 2 * len(entries) == count, f"a map has a key twice: {items}"
    return kind, entries


def described(code: int, *fields: Typed) -> Typed:
    return "described", (code, ("list", list(fields)))


def section(code: int, content: Any) -> bytes:
    """`content` has the fields or the entries by name, or is the typed value of a body."""
    if code in FIELDS:
        assert set(content) <= set(FIELDS[code])
        content = "list", [content.get(name) for name in FIELDS[code]]
    elif code in MAPS:
        content = "map", {("string" if code == APPLICATION_PROPERTIES else "symbol", name): value for name, value in content.items()}
    return encode(("described", (code, content)))


def sections(message: bytes) -> list[tuple[int, Any, bytes]]:
    reader, found = Reader(message), []
    while reader.has_more():
        start = reader.tell()
        code, content = decode(reader)[1]
        found.append((code, content, message[start : reader.tell()]))
    return found


def bare(message: bytes) -> bytes:
    return b"".join(data for code, _, data in sections(message) if PROPERTIES <= code <= VALUE)


def fields_of(message: bytes) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    codes = [code for code, _, _ in sections(message)]
    assert codes == sorted(codes), f"the sections are out of order: {codes}"
    for code, content, _ in sections(message):
        if code in FIELDS:
            fields |= {name: value for name, value in zip(FIELDS[code], content[1], strict=False) if value not in (None, DEFAULTS.get(name))}
        elif code in MAPS:
            fields |= {f"{MAPS[code]}:{name.decode()}": value or ("null", None) for (_, name), value in content[1].items()}
        else:
            fields.setdefault({DATA: "data", SEQUENCE: "sequence", VALUE: "value"}[code], []).append(content)
    return fields


def frame(body: bytes, channel: int = 0, is_sasl: bool = False) -> bytes:
    return struct.pack(">IBBH", 8 + len(body), 2, is_sasl, channel) + body


def performative(code: int, *fields: Typed, payload: bytes = b"", channel: int = 0) -> bytes:
    return frame(encode(described(code, *fields)) + payload, channel, code >= SASL_MECHANISMS)


def read_frame(stream: BinaryIO) -> tuple[int, int, list[Any], bytes, int]:
    """The channel, the code, the typed fields, the payload and the size. Absent fields are None. An empty frame has the code 0."""
    header = stream.read(8)
    if not header:
        raise EOFError("the broker has closed the socket")
    size, _, _, channel = struct.unpack(">IBBH", header)
    reader = Reader(stream.read(size - 8))
    code, (_, fields) = decode(reader)[1] if size > 8 else (0, ("list", []))
    return channel, code, fields + [None] * 14, reader.read(), size


class Client:
    """It has one session with one link."""

    def __init__(self, target: Any, broker: int) -> None:
        self.socket = connect(target.port("amqp", broker))
        self.input = self.socket.makefile("rb")
        self.sent = 0
        self.received: list[bytes] = []
        self.greet(b"AMQP\3\1\0\0")
        self.expect(SASL_MECHANISMS)
        self.send(SASL_INIT, ("symbol", "PLAIN"), ("binary", b"\0guest\0guest"))
        assert self.expect(SASL_OUTCOME)[0][0] == ("ubyte", 0)
        self.greet(b"AMQP\0\1\0\0")
        self.send(OPEN, ("string", "pairs"), ("string", f"vhost:{target.vhost}"), ("uint", 65536))
        self.expect(OPEN)
        self.send(BEGIN, None, ZERO, WINDOW, WINDOW)
        self.first_transfer = self.expect(BEGIN)[0][1]

    def greet(self, header: bytes) -> None:
        self.socket.sendall(header)
        assert self.input.read(8) == header

    def send(self, code: int, *fields: Typed, payload: bytes = b"") -> None:
        self.socket.sendall(performative(code, *fields, payload=payload))

    def expect(self, wanted: int) -> tuple[list[Any], bytes]:
        while True:
            _, code, fields, payload, _ = read_frame(self.input)
            if code == wanted:
                return fields, payload
            assert code in (0, FLOW), f"the broker has sent the performative {code:#x}: {fields}"

    def publish(self, key: str, message: bytes) -> None:
        if self.sent == 0:
            address = described(TARGET, ("string", f"/exchanges/amq.topic/{key}"))
            self.send(ATTACH, ("string", "out"), ZERO, FALSE, ("ubyte", 0), None, described(SOURCE), address, None, None, ZERO)
            self.expect(ATTACH)
            while not self.expect(FLOW)[0][6]:
                pass
        for at in range(0, len(message), FRAME_PAYLOAD_BYTES):
            more = "boolean", at + FRAME_PAYLOAD_BYTES < len(message)
            self.send(TRANSFER, ZERO, ("uint", self.sent), ("binary", b"%d" % self.sent), ZERO, FALSE, more, payload=message[at : at + FRAME_PAYLOAD_BYTES])
        self.sent += 1
        outcome = self.expect(DISPOSITION)[0][4]
        assert outcome[1][0] == ACCEPTED, outcome

    def subscribe(self, queue: str, is_stream: bool) -> None:
        name = "symbol", "rabbitmq:stream-offset-spec"
        filters = ("map", {name: ("described", (name, ("string", "first")))}) if is_stream else None
        source = described(SOURCE, ("string", f"/queues/{queue}"), None, None, None, None, None, None, filters)
        self.send(ATTACH, ("string", "in"), ZERO, TRUE, ("ubyte", 0), None, source, described(TARGET))
        delivery_count = self.expect(ATTACH)[0][9]
        self.send(FLOW, self.first_transfer, WINDOW, ZERO, WINDOW, ZERO, delivery_count, ("uint", 200))

    def receive(self) -> Mapping[str, Any]:
        transfer, message = self.expect(TRANSFER)
        delivery_id = transfer[1]
        while transfer[5] == TRUE:
            transfer, more = self.expect(TRANSFER)
            message += more
        self.send(DISPOSITION, TRUE, delivery_id, None, TRUE, described(ACCEPTED))
        self.received.append(message)
        return fields_of(message)

    def close(self) -> None:
        self.input.close()
        self.socket.close()
