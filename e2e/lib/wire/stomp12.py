"""A client of STOMP 1.2 that shows every header."""

import re
from collections.abc import Mapping
from typing import Any

from lib.wire import connect
from lib.wire.stomp import read_frame

ESCAPES = {b"\\": b"\\\\", b":": b"\\c", b"\n": b"\\n", b"\r": b"\\r"}
ESCAPED = {escape: character for character, escape in ESCAPES.items()}


def escape(text: str) -> bytes:
    return re.sub(rb"[\\:\n\r]", lambda match: ESCAPES[match[0]], text.encode())


def unescape(data: bytes) -> bytes:
    return re.sub(rb"\\.", lambda match: ESCAPED[match[0]], data)


class Client:
    def __init__(self, target: Any, broker: int) -> None:
        self.socket = connect(target.port("stomp", broker))
        self.input = self.socket.makefile("rb")
        self.send("CONNECT", {"accept-version": "1.2", "host": target.vhost, "login": "guest", "passcode": "guest"})
        self.expect(b"CONNECTED")

    def send(self, command: str, headers: Mapping[str, str], body: bytes = b"") -> None:
        lines = [command.encode(), *(escape(name) + b":" + escape(value) for name, value in headers.items())]
        self.socket.sendall(b"\n".join(lines) + b"\n\n" + body + b"\0")

    def expect(self, wanted: bytes) -> tuple[dict[str, bytes], bytes]:
        frame = read_frame(self.input)
        assert frame.command.encode() == wanted, frame
        headers: dict[str, bytes] = {}
        for name, value in frame.raw_lines:
            # Of repeated headers the first counts.
            headers.setdefault(unescape(name).decode(), unescape(value))
        return headers, frame.body

    def publish(self, key: str, message: Mapping[str, Any]) -> None:
        headers = dict(message)
        body = headers.pop("body", b"x")
        self.send("SEND", {"destination": f"/topic/{key}", **headers}, body)
        if "receipt" in headers:
            self.expect(b"RECEIPT")

    def subscribe(self, queue: str, is_stream: bool) -> None:
        headers = {"destination": f"/amq/queue/{queue}", "id": "0", "ack": "client-individual", "prefetch-count": "1000"}
        self.send("SUBSCRIBE", headers | ({"x-stream-offset": "first"} if is_stream else {}))

    def receive(self) -> Mapping[str, Any]:
        headers, body = self.expect(b"MESSAGE")
        # These two are opaque.
        self.send("ACK", {"id": headers.pop("ack").decode()})
        del headers["message-id"]
        return headers | {"body": body}

    def close(self) -> None:
        self.input.close()
        self.socket.close()
