"""What a test does with a cluster, however its brokers were started."""

import contextlib
import json
from collections.abc import Callable, Iterator
from typing import Any

from lib.cluster.broker import Broker, Served
from lib.wait import UNAVAILABLE, until


class Cluster(Served):
    brokers: list[Broker]

    @contextlib.contextmanager
    def killed(self, *nodes: int) -> Iterator[None]:
        """These brokers are dead for the length of the block, and ready again after it."""
        raise NotImplementedError

    def tails(self) -> str:
        """The last lines of each log."""
        return "\n".join(broker.tail() for broker in self.brokers)

    def assert_no_panic(self) -> None:
        for broker in self.brokers:
            assert not broker.log.exists() or "panicked" not in broker.log.read_text(errors="replace"), f"{broker.log} has a panic"

    def running(self) -> Broker:
        return next(broker for broker in self.brokers if broker.is_running())

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        return self.running().admin(method, path, body)

    def millrace(self, *words: object) -> str:
        return self.running().millrace(*words)

    def channel(self, node: int | None = None, **parameters: Any) -> Any:
        """A channel with confirms."""
        return (self.running() if node is None else self.brokers[node]).channel(**parameters)

    def answer(self, path: str) -> Any:
        """Asks again while a broker starts, or has no controller."""

        def ask() -> Any:
            assert any(broker.is_running() for broker in self.brokers), self.tails()
            return self.admin("GET", path)

        return until(f"an answer to {path}", ask, despite=UNAVAILABLE)

    def status(self) -> Any:
        """Of the backup."""
        return self.answer("backup")

    def restore_status(self) -> Any:
        return self.answer("restore")

    def await_status(self, what: str, holds: Callable[[Any], Any]) -> Any:
        """The first status of which `holds` is true."""
        try:
            return until(what, lambda: holds(status := self.status()) and status)
        except AssertionError as error:
            error.add_note(json.dumps(self.status()))
            raise

    def await_point(self) -> Any:
        """A whole point that has everything that was acknowledged before the call, as `{"number": ..., "time_ms": ...}`."""
        time_ms = self.status()["now_ms"]

        def later_than(time_ms: int) -> Any:
            return self.await_status("a whole point", lambda status: status["newest_whole"] and status["newest_whole"]["time_ms"] > time_ms)["newest_whole"]

        # The first of these may have been cut just before the call.
        return later_than(later_than(time_ms)["time_ms"])
