"""A client of AMQP 0-9-1 that keeps the type of each header. A typed value is a pair such as ("short", -2)."""

import struct
from collections.abc import Mapping
from typing import Any

from lib.wire import connect
from lib.wire.packets import Reader

Typed = tuple[str, Any]
NUMBERS = {
    "bool": ("t", "?"), "byte": ("b", "b"), "ubyte": ("B", "B"), "short": ("s", "h"), "ushort": ("u", "H"), "int": ("I", "i"),
    "uint": ("i", "I"), "long": ("l", "q"), "float": ("f", "f"), "double": ("d", "d"), "timestamp": ("T", "Q"), "decimal": ("D", "5s"),
}  # fmt: skip
TAGS = {name: tag for name, (tag, _) in NUMBERS.items()} | {"longstr": "S", "bytes": "x", "array": "A", "table": "F", "void": "V"}
NAMES = {tag: name for name, tag in TAGS.items()}
PROPERTIES = {
    "content_type": "text", "content_encoding": "text", "headers": "table", "delivery_mode": "B", "priority": "B", "correlation_id": "text",
    "reply_to": "text", "expiration": "text", "message_id": "text", "timestamp": "Q", "type": "text", "user_id": "text", "app_id": "text",
}  # fmt: skip


def short_string(text: str) -> bytes:
    return bytes([len(text.encode())]) + text.encode()


def sized(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


def table(entries: Mapping[str, Typed]) -> bytes:
    return sized(b"".join(short_string(name) + encode(value) for name, value in entries.items()))


def encode(typed: Typed) -> bytes:
    kind, value = typed
    tag = TAGS[kind].encode()
    match kind:
        case "longstr" | "bytes":
            return tag + sized(value.encode() if isinstance(value, str) else value)
        case "array":
            return tag + sized(b"".join(map(encode, value)))
        case "table":
            return tag + table(value)
        case "void":
            return tag
    return tag + struct.pack(">" + NUMBERS[kind][1], value)


def read_text(reader: Reader) -> bytes:
    return bytes(reader.take(reader.number("B")))


def read_table(reader: Reader) -> dict[str, Typed]:
    inner, entries = Reader(reader.take(reader.number("I"))), {}
    while inner.has_more():
        name = read_text(inner).decode()
        assert name not in entries, f"the table has {name} twice"
        entries[name] = decode(inner)
    return entries


def decode(reader: Reader) -> Typed:
    kind = NAMES[reader.take(1).decode()]
    match kind:
        case "longstr" | "bytes":
            return kind, reader.take(reader.number("I"))
        case "array":
            inner, items = Reader(reader.take(reader.number("I"))), []
            while inner.has_more():
                items.append(decode(inner))
            return kind, items
        case "table":
            return kind, read_table(reader)
        case "void":
            return kind, None
    layout = ">" + NUMBERS[kind][1]
    return kind, struct.unpack(layout, reader.take(struct.calcsize(layout)))[0]


class Client:
    def __init__(self, target: Any, broker: int) -> None:
        self.socket = connect(target.port("amqp", broker))
        self.input = self.socket.makefile("rb")
        self.socket.sendall(b"AMQP\0\0\x09\x01")
        self.expect(10, 10)
        self.call(10, 11, table({}) + short_string("PLAIN") + sized(b"\0guest\0guest") + short_string("en_US"), 30)
        self.socket.sendall(self.method(10, 31, struct.pack(">HIH", 1, 131072, 0)))
        self.call(10, 40, short_string(target.vhost) + b"\0\0", 41)
        self.call(20, 10, b"\0", 11)
        self.call(85, 10, b"\0", 11)

    def frame(self, kind: int, channel: int, payload: bytes) -> bytes:
        return struct.pack(">BH", kind, channel) + sized(payload) + b"\xce"

    def method(self, class_id: int, method_id: int, arguments: bytes) -> bytes:
        return self.frame(1, int(class_id != 10), struct.pack(">HH", class_id, method_id) + arguments)

    def read(self) -> Reader:
        header = self.input.read(7)
        assert header, "the broker has closed the connection"
        return Reader(self.input.read(struct.unpack(">BHI", header)[2] + 1)[:-1])

    def expect(self, class_id: int, method_id: int) -> Reader:
        reader = self.read()
        assert (reader.number("H"), reader.number("H")) == (class_id, method_id), reader.getvalue()
        return reader

    def call(self, class_id: int, method_id: int, arguments: bytes, answer_id: int) -> None:
        self.socket.sendall(self.method(class_id, method_id, arguments))
        self.expect(class_id, answer_id)

    def publish(self, key: str, message: Mapping[str, Any]) -> None:
        flags, values, body = 0, b"", message.get("body", b"x")
        for index, (name, kind) in enumerate(PROPERTIES.items()):
            if name in message:
                flags |= 0x8000 >> index
                value = message[name]
                values += short_string(value) if kind == "text" else table(value) if kind == "table" else struct.pack(">" + kind, value)
        data = self.method(60, 40, b"\0\0" + short_string("amq.topic") + short_string(key) + b"\1")
        data += self.frame(2, 1, struct.pack(">HHQH", 60, 0, len(body), flags) + values)
        self.socket.sendall(data + b"".join(self.frame(3, 1, body[at : at + 100_000]) for at in range(0, len(body), 100_000)))
        self.expect(60, 80)

    def subscribe(self, queue: str, is_stream: bool) -> None:
        self.call(60, 10, struct.pack(">IHB", 0, 1000, 0), 11)
        self.call(60, 20, b"\0\0" + short_string(queue) + b"\0\0" + table({"x-stream-offset": ("longstr", "first")} if is_stream else {}), 21)

    def receive(self) -> dict[str, Any]:
        deliver = self.expect(60, 60)
        read_text(deliver)
        tag = deliver.take(8)
        fields: dict[str, Any] = {"redelivered": bool(deliver.number("B")), "exchange": read_text(deliver), "routing_key": read_text(deliver)}
        header = self.read()
        _, _, size, flags = struct.unpack(">HHQH", header.take(14))
        for index, (name, kind) in enumerate(PROPERTIES.items()):
            if flags & 0x8000 >> index and kind == "table":
                fields |= {f"header:{key}": value for key, value in read_table(header).items()}
            elif flags & 0x8000 >> index:
                fields[name] = read_text(header) if kind == "text" else header.number(kind)
        body = b""
        while len(body) < size:
            body += self.read().getvalue()
        self.socket.sendall(self.method(60, 80, tag + b"\0"))
        return fields | {"body": body}

    def close(self) -> None:
        self.input.close()
        self.socket.close()
