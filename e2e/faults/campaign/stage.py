"""The steps that the faults of disasters.py and changes.py share."""

import contextlib
import pathlib
import shutil
import signal
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from admin import QUEUES, Admin, await_zero
from faults import Faults
from watch import Watch


def empty(data: pathlib.Path) -> None:
    """The directory itself may be a mount point."""
    for entry in data.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        else:
            entry.unlink()


class Stage:
    def __init__(self, faults: Faults, admin: Admin, watch: Watch) -> None:
        self.faults, self.admin, self.watch = faults, admin, watch
        self.brokers, self.history, self.dice = faults.brokers, faults.history, faults.dice
        # Checks that run when the cluster is whole again.
        self.afterwards: list[Callable[[], None]] = []

    def until(self, what: str, holds: Callable[[], object]) -> None:
        await_zero(what, self.admin.patience_s, lambda: 0 if holds() else 1)

    @contextlib.contextmanager
    def away(self, brokers: Iterable[int], how: signal.Signals = signal.SIGKILL) -> Iterator[None]:
        """The brokers are down meanwhile."""
        victims = set(brokers)
        with self.brokers.holding:
            self.brokers.held |= victims
        try:
            for broker in victims:
                self.brokers.signal(broker, how)
            self.until(f"brokers {victims} end", lambda: all(self.brokers.processes[broker].poll() is not None for broker in victims))
            yield
        finally:
            self.brokers.held -= victims

    def await_ready(self, broker: int) -> None:
        self.until(f"broker {broker} is ready again", lambda: self.brokers.ready(broker))

    def await_dispensable(self, broker: int) -> None:
        """The manual asks for this before a disk is replaced."""
        self.until(f"broker {broker} may stop", lambda: self.admin.get(f"brokers/{broker}/verdict")["may_stop"])

    def registration(self, broker: int) -> Any:
        return next((one for one in self.admin.get("cluster")["brokers"] if one["id"] == broker), None)

    def classic_queues(self, broker: int) -> list[str]:
        return [queue["name"] for queue in self.admin.get(QUEUES) if queue["kind"] == "classic" and queue["members"] == [broker]]

    def note(self, event: str, queues: list[str]) -> None:
        for queue in queues:
            self.history.add(event, queue)
