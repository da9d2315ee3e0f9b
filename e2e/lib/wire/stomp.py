"""A STOMP client that sends what a test tells it to, and shows the broker's frames as they are."""

import ssl
import uuid
from dataclasses import dataclass
from typing import BinaryIO

from lib.wire import connect


@dataclass
class Frame:
    command: str
    # Not unescaped.
    raw_lines: list[tuple[bytes, bytes]]
    body: bytes

    @property
    def lines(self) -> list[tuple[str, str]]:
        return [(name.decode(errors="replace"), value.decode(errors="replace")) for name, value in self.raw_lines]

    @property
    def headers(self) -> dict[str, str]:
        return dict(reversed(self.lines))

    def __getitem__(self, name: str) -> str:
        return self.headers[name]


def encode(command: str, body: bytes = b"", **headers: object) -> bytes:
    """An underscore in a name stands for a hyphen. A header that is None is left out."""
    lines = [f"{name.replace('_', '-')}:{value}" for name, value in headers.items() if value is not None]
    return "\n".join([command, *lines, "", ""]).encode() + body + b"\0"


def read_frame(stream: BinaryIO) -> Frame:
    while (command := stream.readline()) == b"\n":
        pass
    assert command, "the broker has closed the connection"
    lines = []
    while line := stream.readline()[:-1]:
        lines.append(line.partition(b":")[::2])
    body = stream.read(int(dict(reversed(lines)).get(b"content-length", 0)))
    assert stream.read(2) == b"\0\n"
    return Frame(command.decode().strip(), lines, body)


class Raw:
    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = connect(port, tls)
        self.input = self.socket.makefile("rb")
        self.messages: list[Frame] = []

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def send(self, command: str, body: bytes = b"", **headers: object) -> None:
        self.socket.sendall(encode(command, body, **headers))

    def read(self) -> Frame:
        return read_frame(self.input)

    def reply(self) -> Frame:
        """The next frame that is no MESSAGE."""
        while (frame := self.read()).command == "MESSAGE":
            self.messages.append(frame)
        return frame

    def message(self) -> Frame:
        frame = self.messages.pop(0) if self.messages else self.read()
        assert frame.command == "MESSAGE", frame
        return frame

    def bodies(self, count: int) -> list[bytes]:
        return [self.message().body for _ in range(count)]

    def ask(self, command: str, body: bytes = b"", **headers: object) -> None:
        """Sends a frame and waits for its receipt."""
        self.send(command, body, receipt=(receipt := f"r{uuid.uuid4().hex[:10]}"), **headers)
        reply = self.reply()
        assert (reply.command, reply.headers) == ("RECEIPT", {"receipt-id": receipt}), reply

    def error(self) -> tuple[str, str]:
        reply = self.reply()
        assert reply.command == "ERROR", reply
        return reply["message"], reply.body.decode()

    def assert_closed(self) -> None:
        assert self.input.read().strip(b"\n") == b""

    def log_in(self, **headers: object) -> Frame:
        self.send("CONNECT", b"", **({"accept_version": "1.2", "login": "guest", "passcode": "guest"} | headers))
        return self.read()
