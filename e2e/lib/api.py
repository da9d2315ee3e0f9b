"""Requests to the HTTP APIs of a test's own servers."""

import base64
import json
import ssl
import urllib.error
import urllib.request
from collections.abc import Mapping
from typing import Any

TIMEOUT_S = 120
REFUSAL_BYTES_MAX = 2000


class Refused(Exception):
    """A server or the command line has answered with an error."""


def login(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


GUEST = login("guest", "guest")


def exchange(method: str, url: str, body: Any = None, headers: Mapping[str, str] | None = None, tls: ssl.SSLContext | None = None) -> tuple[int, bytes, bool]:
    """The status, the body, and whether that is JSON. A body of bytes is sent as it is, and any other as JSON."""
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    # No proxy of the machine lies between a test and its own servers.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    try:
        answer = opener.open(urllib.request.Request(url, data, {"Content-Type": "application/json", **(headers or {})}, method=method), timeout=TIMEOUT_S)
    except urllib.error.HTTPError as error:
        answer = error
    with answer:
        return answer.status, answer.read(), "json" in answer.headers.get("Content-Type", "")


def request(method: str, url: str, body: Any = None, headers: Mapping[str, str] | None = None, tls: ssl.SSLContext | None = None) -> Any:
    """Parsed JSON, or else bytes. Raises `Refused` with the status and the text of an error."""
    status, text, is_json = exchange(method, url, body, headers, tls)
    if status >= 300:
        raise Refused(status, text[:REFUSAL_BYTES_MAX].decode(errors="replace"))
    return json.loads(text) if text and is_json else text


def management(port: int, method: str, path: str, body: Any = None, headers: Mapping[str, str] = GUEST) -> Any:
    """Calls a management API without TLS. `path` is below /api/. An empty answer is None."""
    answer = request(method, f"http://127.0.0.1:{port}/api/{path}", body, headers)
    return json.loads(answer or "null") if isinstance(answer, bytes) else answer
