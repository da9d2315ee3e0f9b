"""Requests to the admin API, and a wait that lasts as long as something makes progress."""

import http.client
import json
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from lib.cluster.isolated import Brokers, Failure

QUEUES = "vhosts/%2F/queues"
REQUEST_S = 10
POLL_S = 0.25


def await_zero(what: str, patience_s: float, left: Callable[[], float]) -> None:
    """Waits until `left` is 0. Fails if it reaches no new minimum for `patience_s`."""
    least, since = float("inf"), time.monotonic()
    while (now := left()) > 0:
        if now < least:
            least, since = now, time.monotonic()
        elif time.monotonic() - since > patience_s:
            raise Failure(f"no progress for {patience_s:.0f} s, with {now} left: {what}")
        time.sleep(POLL_S)


class Admin:
    def __init__(self, brokers: Brokers, patience_s: float) -> None:
        self.brokers, self.patience_s = brokers, patience_s
        self.preferred = 0

    def once(self, broker: int, method: str, path: str, body: object = None, timeout_s: float = REQUEST_S) -> tuple[int, Any]:
        """The status and the answer. The status is 0 if the broker does not answer."""
        request = urllib.request.Request(f"{self.brokers.admin(broker)}/v1/{path}", None if body is None else json.dumps(body).encode(),
                                         {"Content-Type": "application/json"}, method=method)
        try:
            try:
                with self.brokers.open(request, timeout_s) as answer:
                    return answer.status, json.loads(answer.read() or "{}")
            except urllib.error.HTTPError as refusal:
                return refusal.code, refusal.read().decode()
        except (OSError, ValueError, http.client.HTTPException) as error:
            return 0, repr(error)

    def call(self, method: str, path: str, body: object = None, done: tuple[int, ...] = ()) -> Any:
        """Repeats the request at one broker after another until it succeeds, or gets a status of `done`."""
        until = time.monotonic() + self.patience_s
        while True:
            status, answer = self.once(self.preferred, method, path, body)
            if 200 <= status < 300 or status in done:
                return answer
            if status == 400 or time.monotonic() > until:
                raise Failure(f"{method} {path}: {status} {answer}")
            self.preferred = (self.preferred + 1) % self.brokers.count
            time.sleep(POLL_S)

    def get(self, path: str) -> Any:
        return self.call("GET", path)

    def put_queue(self, name: str, kind: str, arguments: dict[str, object] | None = None) -> None:
        self.call("PUT", f"{QUEUES}/{name}", {"kind": kind, "arguments": arguments or {}})

    def put_topic(self, name: str, partitions: int, configs: dict[str, str] | None = None) -> None:
        self.call("PUT", f"topics/{name}", {"partitions": partitions, "configs": configs or {}})
