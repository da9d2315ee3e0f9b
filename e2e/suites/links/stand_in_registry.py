"""A schema registry with the limits of real ones."""

import collections
import contextlib
import json
import ssl
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any


class Registry(ThreadingHTTPServer):
    """The subjects are `s0000`, `s0001` and so on. The test changes the attributes while it runs."""

    request_queue_size = 128

    def __init__(self, subjects: int, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.tls, self.url = tls, f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.subjects = [f"s{number:04}" for number in range(subjects)]
        # The versions of each subject.
        self.versions = 1
        # These subjects are listed, and have no version.
        self.empty: set[str] = set()
        # The longest list in one answer.
        self.listed_max: int | None = None
        self.has_pages = True
        self.requests_per_second: int | None = None
        # By path: the statuses of the next answers.
        self.failures: dict[str, list[int]] = {}
        self.admitted: collections.deque[float] = collections.deque()
        self.statuses: collections.Counter[int] = collections.Counter()
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request: Any, client_address: Any) -> None:
        # A killed broker resets its connections, and one without the CA ends the handshake.
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) if self.tls else request as connection:
            super().finish_request(connection, client_address)

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def admits(self) -> bool:
        now = time.monotonic()
        while self.admitted and self.admitted[0] <= now - 1:
            self.admitted.popleft()
        if len(self.admitted) == self.requests_per_second:
            return False
        self.admitted.append(now)
        return True

    def answer(self, url: urllib.parse.SplitResult) -> tuple[int, Any]:
        if not self.admits():
            return 429, {}
        if self.failures.get(url.path):
            return self.failures[url.path].pop(0), {}
        offset = int(dict(urllib.parse.parse_qsl(url.query)).get("offset", 0)) if self.has_pages else 0
        match url.path.split("/")[1:]:
            case ["subjects"]:
                return 200, self.subjects[offset:][: self.listed_max]
            case ["subjects", subject, "versions"] if subject not in self.empty:
                return 200, list(range(1, self.versions + 1))[offset:][: self.listed_max]
            case ["subjects", subject, "versions", version]:
                number = int(subject[1:]) * self.versions + int(version)
                return 200, {"subject": subject, "version": int(version), "id": number, "schema": json.dumps({"type": "fixed", "name": "F", "size": number})}
        return 404, {}


class Handler(BaseHTTPRequestHandler):
    server: Registry

    def do_GET(self) -> None:
        with self.server.lock:
            status, answer = self.server.answer(urllib.parse.urlsplit(self.path))
            self.server.statuses[status] += 1
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if status == 429:
            self.send_header("Retry-After", "1")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass
