"""A relay before the store that counts and delays requests. Bodies stay in the kernel, so it takes little CPU."""

import collections
import contextlib
import fcntl
import os
import re
import socket
import socketserver
import threading
import time
from collections.abc import Iterator

PIPE_BYTES = 1 << 20
HEAD_BYTES_MAX = 16 << 10


class Relay(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, upstream_port: int) -> None:
        super().__init__(("127.0.0.1", 0), Connection)
        self.upstream_port, self.port = upstream_port, self.server_address[1]
        self.delay_s = 0.0
        # By method.
        self.counts: collections.Counter[str] = collections.Counter()
        self.counting = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    @contextlib.contextmanager
    def delayed(self, delay_s: float) -> Iterator[None]:
        self.delay_s = delay_s
        try:
            yield
        finally:
            self.delay_s = 0.0


class Connection(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", self.server.upstream_port)) as upstream:
            for end in (self.request, upstream):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers = threading.Thread(target=self.answer, args=(upstream,), daemon=True)
            answers.start()
            with ending(upstream):
                while self.forward(upstream):
                    pass
            answers.join()

    def answer(self, upstream: socket.socket) -> None:
        with ending(self.request):
            splice(upstream, self.request, 1 << 62)

    def forward(self, upstream: socket.socket) -> bool:
        """Passes one request on. A client sends the next one only after the answer."""
        start = b""
        while b"\r\n\r\n" not in start:
            if not (more := self.request.recv(HEAD_BYTES_MAX - len(start))):
                return False
            start += more
        head, body = start.split(b"\r\n\r\n", 1)
        with self.server.counting:
            self.server.counts[head.split()[0].decode()] += 1
        time.sleep(self.server.delay_s)
        upstream.sendall(start)
        if length := re.search(rb"(?im)^content-length: *(\d+)", head):
            splice(self.request, upstream, int(length[1]) - len(body))
        return True


@contextlib.contextmanager
def ending(other: socket.socket) -> Iterator[None]:
    """Ends the other side when one side ends. A killed broker resets its connections."""
    with contextlib.suppress(OSError):
        try:
            yield
        finally:
            other.shutdown(socket.SHUT_RDWR)


def splice(source: socket.socket, target: socket.socket, bytes_max: int) -> None:
    reading, writing = os.pipe()
    try:
        fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        while bytes_max and (held := os.splice(source.fileno(), writing, min(bytes_max, PIPE_BYTES))):
            bytes_max -= held
            while held:
                held -= os.splice(reading, target.fileno(), held)
    finally:
        os.close(reading)
        os.close(writing)
