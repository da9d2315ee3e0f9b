"""Just enough of AMQP 1.0 and STOMP to send one message and to receive one."""

import contextlib
import socket
import struct
from collections.abc import Iterator

from local_cluster import AMQP_PORT, DEADLINE_S, STOMP_PORT

NULL, TRUE, FALSE = b"\x40", b"\x41", b"\x42"
OPEN, BEGIN, ATTACH, FLOW, TRANSFER, DISPOSITION, CLOSE = 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x18
ACCEPTED, MODIFIED, SOURCE, TARGET, SASL_INIT, SASL_OUTCOME = 0x24, 0x27, 0x28, 0x29, 0x41, 0x44
HEADER, PROPERTIES, APPLICATION_PROPERTIES, VALUE = 0x70, 0x73, 0x74, 0x77
BINARY, STRING, SYMBOL, LIST, MAP = 0xA0, 0xA1, 0xA3, 0xD0, 0xD1


def uint(number: int) -> bytes:
    return b"\x70" + number.to_bytes(4)


def text(value: str, kind: int = STRING) -> bytes:
    return bytes([kind, len(value.encode())]) + value.encode()


def compound(kind: int, *items: bytes) -> bytes:
    return struct.pack(">BII", kind, 4 + sum(map(len, items)), len(items)) + b"".join(items)


def described(code: int, value: bytes) -> bytes:
    return bytes([0, 0x53, code]) + value


def composite(code: int, *fields: bytes) -> bytes:
    return described(code, compound(LIST, *fields))


class Amqp10Link:
    """A connection with one session and one link, to or from a queue."""

    def __init__(self, connection: socket.socket, vhost: str, queue: str, is_receiver: bool) -> None:
        self.connection, self.input = connection, connection.makefile("rb")
        self.greet(b"AMQP\3\1\0\0")
        self.send(SASL_INIT, text("PLAIN", SYMBOL), text("\0guest\0guest", BINARY))
        self.expect(SASL_OUTCOME)
        self.greet(b"AMQP\0\1\0\0")
        self.send(OPEN, text("released"), text(f"vhost:{vhost}"))
        self.send(BEGIN, NULL, uint(0), uint(100), uint(100))
        address = text(f"/queues/{queue}")
        ends = composite(SOURCE, address if is_receiver else NULL), composite(TARGET, NULL if is_receiver else address)
        self.send(ATTACH, text("link"), uint(0), TRUE if is_receiver else FALSE, b"\x50\0", NULL, *ends, NULL, NULL, uint(0))
        self.expect(ATTACH if is_receiver else FLOW)

    def greet(self, header: bytes) -> None:
        self.connection.sendall(header)
        assert self.input.read(len(header)) == header

    def send(self, code: int, *fields: bytes, payload: bytes = b"") -> None:
        body = composite(code, *fields) + payload
        self.connection.sendall(struct.pack(">IBBH", 8 + len(body), 2, code == SASL_INIT, 0) + body)

    def expect(self, code: int) -> bytes:
        """The body of the next frame of that kind."""
        while True:
            body = self.input.read(int.from_bytes(self.input.read(8)[:4]) - 8)
            if body.startswith(described(code, b"")):
                return body
            assert body and not body.startswith(described(CLOSE, b"")), body

    def publish(self, bare_message: bytes) -> None:
        self.send(TRANSFER, uint(0), uint(0), text("tag", BINARY), uint(0), payload=composite(HEADER, TRUE) + bare_message)
        assert described(ACCEPTED, b"") in self.expect(DISPOSITION)

    def receive(self, outcome: bytes) -> bytes:
        """The frame of one delivery, which is settled with that outcome."""
        self.send(FLOW, uint(0), uint(100), uint(0), uint(100), uint(0), uint(0), uint(1))
        frame = self.expect(TRANSFER)
        self.send(DISPOSITION, TRUE, uint(0), NULL, TRUE, outcome)
        return frame


@contextlib.contextmanager
def amqp10(vhost: str, queue: str, is_receiver: bool) -> Iterator[Amqp10Link]:
    with socket.create_connection(("127.0.0.1", AMQP_PORT), DEADLINE_S) as connection:
        link = Amqp10Link(connection, vhost, queue, is_receiver)
        with link.input:
            yield link
            link.send(CLOSE)
            link.expect(CLOSE)


def stomp(vhost: str, command: str, headers: dict[str, str], body: str = "") -> tuple[str, dict[str, str], str]:
    """Connects and sends one frame. Returns the command, the headers and the body of the next frame from the broker."""
    login = {"accept-version": "1.2", "host": vhost, "login": "guest", "passcode": "guest"}
    with socket.create_connection(("127.0.0.1", STOMP_PORT), DEADLINE_S) as connection:
        for frame in (("CONNECT", login, ""), (command, headers, body)):
            connection.sendall("\n".join([frame[0], *(f"{name}:{value}" for name, value in frame[1].items()), "", f"{frame[2]}\0"]).encode())
            answer = b"".join(iter(lambda: connection.recv(1) or b"\0", b"\0")).decode()
    head, _, content = answer.lstrip("\n").partition("\n\n")
    kind, *lines = head.split("\n")
    return kind, dict(line.split(":", 1) for line in lines), content
