"""Raw clients. They send only what a test names, and hide no byte of an answer."""

import socket
import ssl

from lib.ports import HOST
from lib.wait import DEADLINE_S


def connect(port: int, tls: ssl.SSLContext | None = None, source: str = HOST, name: str = HOST) -> socket.socket:
    """`name` must be in the certificate of the broker."""
    plain = socket.create_connection((HOST, port), DEADLINE_S, (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(plain, server_hostname=name) if tls else plain
