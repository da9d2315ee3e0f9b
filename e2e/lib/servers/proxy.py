"""An HTTP proxy that makes a store misbehave."""

import collections
import contextlib
import hashlib
import hmac
import http.client
import http.server
import random
import socket
import ssl
import threading
import time
import urllib.parse
from typing import Any

FAULTS = ("delay", "unavailable", "cut_body", "lose_answer")
DELAY_S_MAX = 0.3
ENCRYPTION = "x-amz-server-side-encryption"
NO_CHECKSUM = b"<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR x-amz-checksum- HTTP header is required</Message></Error>"


def without_encryption(method: str, target: str, headers: dict[str, str], secret: str) -> dict[str, str]:
    """The headers of an S3 request without those of its KMS key, signed again."""
    kept = {name.lower(): value for name, value in headers.items() if not name.lower().startswith(ENCRYPTION)}
    credential = kept["authorization"].split("Credential=")[1].split(",")[0]
    scope, (path, _, query) = credential.split("/", 1)[1], target.partition("?")
    names = sorted(name for name in kept if name == "host" or name.startswith("x-amz-"))
    query = urllib.parse.urlencode(sorted(urllib.parse.parse_qsl(query, keep_blank_values=True)), quote_via=urllib.parse.quote)
    request = [method, path, query, *(f"{name}:{kept[name]}" for name in names), "", ";".join(names), kept["x-amz-content-sha256"]]
    text = ["AWS4-HMAC-SHA256", kept["x-amz-date"], scope, hashlib.sha256("\n".join(request).encode()).hexdigest()]
    digest = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), "\n".join(text)]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return kept | {"authorization": f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={';'.join(names)}, Signature={digest.hex()}"}


class Proxy(http.server.ThreadingHTTPServer):
    """The test changes the attributes while it runs."""

    request_queue_size = 128

    def __init__(self, upstream_port: int, tls: ssl.SSLContext | None = None, address: str = "127.0.0.1") -> None:
        super().__init__((address, 0), Handler)
        self.upstream_port, self.tls = upstream_port, tls
        self.endpoint = f"{'https' if tls else 'http'}://{address}:{self.server_port}"
        # The share of requests that gets each of FAULTS.
        self.rates: dict[str, float] = {}
        # Every connection is closed without an answer.
        self.is_away = False
        # The same for every request but a read.
        self.is_read_only = False
        # A refused create-if-absent is answered as a success.
        self.ignores_conditions = False
        # An upload without a checksum is refused, as by a bucket with Object Lock.
        self.is_locked = False
        # With the store's secret key, requests lose their KMS key. Answers to these methods confirm it all the same.
        self.kms_secret: str | None = None
        self.confirms_kms: tuple[str, ...] = ()
        # The requests of these addresses go to another port.
        self.diverted: dict[str, int] = {}
        # The paths of the latest uploads that were not diverted, each with its monotonic time.
        self.uploads: collections.deque[tuple[float, str]] = collections.deque(maxlen=1000)
        # How often each fault and each method has happened. Parts and uploads with a checksum count as "part" and "checksum".
        self.counts: collections.Counter[str] = collections.Counter()
        self.random = random.Random(1)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def draw(self, method: str) -> str | None:
        if self.is_away or (self.is_read_only and method not in ("GET", "HEAD")):
            return "away"
        return next((fault for fault, rate in self.rates.items() if self.random.random() < rate), None)

    def finish_request(self, request: Any, client_address: Any) -> None:
        request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # A killed broker resets its connections, and one without the CA ends the handshake.
        with contextlib.suppress(OSError, http.client.HTTPException):
            with self.tls.wrap_socket(request, server_side=True) if self.tls else request as connection:
                super().finish_request(connection, client_address)

    def close(self) -> None:
        self.is_away = True
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Proxy

    def relay(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body, fault = self.rfile.read(length), self.server.draw(self.command)
        self.server.counts.update([self.command, fault or "none"])
        self.close_connection = fault in ("away", "cut_body", "lose_answer") or len(body) < length
        if fault == "away" or len(body) < length:
            return
        if fault == "unavailable":
            return self.answer(503, [], b"<Error><Code>SlowDown</Code></Error>")
        if fault == "delay":
            time.sleep(self.server.random.uniform(0, DELAY_S_MAX))
        if self.command == "PUT":
            has_checksum = any(name.lower().startswith(("content-md5", "x-amz-checksum-")) for name in self.headers)
            if self.server.is_locked and not has_checksum:
                return self.answer(400, [], NO_CHECKSUM)
            self.server.counts.update(checksum=has_checksum, part="partNumber=" in self.path)
        sent = dict(self.headers)
        if self.server.kms_secret:
            sent = without_encryption(self.command, self.path, sent, self.server.kms_secret)
        # The header Host stays, because it is signed.
        port = self.server.diverted.get(self.client_address[0], self.server.upstream_port)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as upstream:
            upstream.request(self.command, self.path, body or None, sent)
            response = upstream.getresponse()
            status, headers, body = response.status, response.getheaders(), response.read()
        if (self.command, status, port) == ("PUT", 200, self.server.upstream_port) and "?" not in self.path:
            self.server.uploads.append((time.monotonic(), self.path))
        if status == 412 and self.server.ignores_conditions:
            status, headers, body = 200, [("ETag", '"0"')], b""
        if self.command in self.server.confirms_kms:
            headers.append((ENCRYPTION, "aws:kms"))
        if fault != "lose_answer":
            self.answer(status, headers, body, is_cut=fault == "cut_body")

    def answer(self, status: int, headers: list[tuple[str, str]], body: bytes, is_cut: bool = False) -> None:
        self.send_response_only(status)
        own = {"connection", "transfer-encoding"} | (set() if self.command == "HEAD" else {"content-length"})
        for name, value in headers:
            if name.lower() not in own:
                self.send_header(name, value)
        if self.command != "HEAD":
            self.send_header("Content-Length", str(len(body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body[: len(body) // 2] if is_cut else body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay

    def log_message(self, format: str, *arguments: Any) -> None:
        pass
