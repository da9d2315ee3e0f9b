"""The client's side of a WebSocket."""

import io
import socket
import struct
from typing import Any


class WebSocket(io.RawIOBase):
    """Stands in for the socket of a client."""

    def __init__(self, tcp: socket.socket, subprotocol: str) -> None:
        self.tcp, self.frames, self.unread = tcp, tcp.makefile("rb"), b""
        lines = ["GET /ws HTTP/1.1", "Host: 127.0.0.1", "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="]
        tcp.sendall("\r\n".join([*lines, "Sec-WebSocket-Version: 13", f"Sec-WebSocket-Protocol: {subprotocol}", "", ""]).encode())
        assert b" 101 " in self.frames.readline()
        while self.frames.readline().strip():
            pass

    def sendall(self, data: bytes) -> None:
        # A mask of zeros leaves the data as it is.
        length = bytes([0x80 | len(data)]) if len(data) < 126 else b"\xfe" + struct.pack(">H", len(data))
        self.tcp.sendall(b"\x82" + length + bytes(4) + data)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while not self.unread:
            head = self.frames.read(2)
            if not head or head[0] & 15 == 8:
                return 0
            self.unread = self.frames.read(head[1] if head[1] < 126 else int.from_bytes(self.frames.read(2 if head[1] == 126 else 8)))
        count = min(len(buffer), len(self.unread))
        buffer[:count], self.unread = self.unread[:count], self.unread[count:]
        return count

    def close(self) -> None:
        self.frames.close()
        self.tcp.close()
