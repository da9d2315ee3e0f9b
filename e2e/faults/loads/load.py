"""One run of a load: its connections, its threads, the outcomes of its steps, and its cleanup."""

import collections
import contextlib
import itertools
import random
import re
import socket
import struct
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, TypeVar

from clients import Client, Declined, Kafka, Place, is_closure
from lib.api import Refused
from lib.cluster import Broker, Cluster
from lib.wait import UNAVAILABLE, until
from lib.wire.amqp10_links import Ended

# The text of a refusal must name a limit, or say that the broker is busy.
KNOWN_REFUSAL = re.compile(r"memory|limit|\bfull\b|more than|at most|no room|too many|in time|timed out|try again", re.IGNORECASE)
# A step that takes longer counts as slowed too. No verdict depends on it.
SLOW_S = 2
POLL_S = 0.1
ADDRESSES = 50
OUTCOMES = ("admitted", "slowed", "refused", "closed", "unfinished")
_numbers = itertools.count()

C = TypeVar("C", bound=Client)


class Over(Exception):
    """The time of the load has ended."""


@dataclass
class Tally:
    """Of all runs of one load."""

    counts: collections.Counter[str] = field(default_factory=collections.Counter)
    refusals: dict[str, str] = field(default_factory=dict)
    failures: list[str] = field(default_factory=list)


def declare(cluster: Cluster, queue: str, kind: str) -> None:
    """The queue is bound with its name as the key."""
    cluster.admin("PUT", f"vhosts/%2F/queues/{queue}", {"kind": kind})
    cluster.admin("POST", "vhosts/%2F/exchanges/amq.topic/bindings", {"destination": {"queue": queue}, "routing_key": queue})


class Load:
    def __init__(self, cluster: Cluster, tally: Tally, chance: random.Random, ends_at: float) -> None:
        self.cluster, self.tally, self.chance, self.ends_at = cluster, tally, chance, ends_at
        self.name = f"load{next(_numbers)}"
        self.broker = chance.choice(cluster.brokers)
        self.over = threading.Event()
        self.lock = threading.Lock()
        self.clients: list[Client] = []
        self.threads: list[threading.Thread] = []
        self.undos: list[Callable[[], object]] = []

    def run(self, act: Callable[["Load"], None], is_stopped: Callable[[], bool]) -> None:
        """Returns after the cleanup. The load ends when `act` returns or is refused, or at its time."""
        main = self.spawn(lambda: act(self))
        while main.is_alive() and time.monotonic() < self.ends_at and not is_stopped():
            main.join(POLL_S)
        with self.lock:
            self.over.set()
        for client in self.clients:
            with contextlib.suppress(OSError):
                # The close resets the connection. Its end would otherwise wait behind the bytes that the broker does not read.
                client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.socket.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join()
        for client in self.clients:
            client.close()
        try:
            for undo in reversed(self.undos):
                self.insist(undo)
        except AssertionError as error:
            self.tally.failures.append(f"the cleanup has failed: {error}")

    def insist(self, undo: Callable[[], object]) -> None:
        def is_done() -> bool:
            if all(broker.is_running() for broker in self.cluster.brokers):
                undo()
            return True

        until("a deletion", is_done, despite=UNAVAILABLE)

    def spawn(self, act: Callable[[], object], may_close: bool = False) -> threading.Thread:
        def guarded() -> None:
            try:
                with self.refusable(may_close):
                    act()
            except Over:
                pass
            except Exception:
                self.tally.failures.append(traceback.format_exc())

        thread = threading.Thread(target=guarded, daemon=True)
        thread.start()
        self.threads.append(thread)
        return thread

    def in_parallel(self, acts: Iterable[Callable[[], object]], may_close: bool = False) -> None:
        for thread in [self.spawn(act, may_close) for act in acts]:
            thread.join()

    def stall(self, acts: Iterable[Callable[[], object]]) -> None:
        """Stalled clients may keep the large messages of other loads waiting, so most of them leave early."""
        seconds = self.chance.choice((4, 8, 12, None))
        for act in acts:
            self.spawn(act, may_close=True)
        self.pause(seconds)

    def count(self, outcome: str) -> None:
        with self.lock:
            self.tally.counts[outcome] += 1

    @contextlib.contextmanager
    def step(self) -> Iterator[None]:
        """The block sends one input of the load's kind, and waits until the broker has taken it."""
        self.pause(0)
        began = time.monotonic()
        yield
        self.count("admitted")
        if time.monotonic() - began > SLOW_S:
            self.count("slowed")

    @contextlib.contextmanager
    def refusable(self, may_close: bool = False) -> Iterator[None]:
        """A known refusal ends only the block. `may_close` is for clients that the broker may close without a reason."""
        try:
            yield
        except Over:
            raise
        except Exception as error:
            if self.over.is_set():
                self.count("unfinished")
                raise Over from None
            if isinstance(error, TimeoutError):
                self.count("unfinished")
            elif may_close and is_closure(error):
                self.count("closed")
            elif isinstance(error, Declined) or isinstance(error, Refused | Ended) and KNOWN_REFUSAL.search(str(error)):
                self.count("refused")
                self.tally.refusals.setdefault(re.sub(r"\d{3,}|load\d+", "", str(error))[:100], str(error)[:240])
            else:
                raise

    def pause(self, seconds: float | None) -> None:
        if self.over.wait(seconds):
            raise Over

    def hold(self) -> None:
        """Keeps everything until the load's time ends."""
        self.pause(None)

    def left_s(self) -> int:
        return max(1, round(self.ends_at - time.monotonic()))

    def size(self, largest: int) -> int:
        return largest // self.chance.choice((1, 1, 1, 1, 1, 1, 2, 8))

    def connect(self, kind: Callable[[Broker, str], C], broker: Broker | None = None, **login: Any) -> C:
        """A broker closes a connection for which it has no room before the login, without a reason."""
        self.pause(0)
        try:
            client = kind(broker or self.broker, f"127.0.0.{2 + len(self.clients) % ADDRESSES}")
            with self.lock:
                if self.over.is_set():
                    client.close()
                    raise Over
                self.clients.append(client)
            client.log_in(**login)
        except Exception as error:
            if is_closure(error):
                raise Declined("a new connection was closed") from error
            raise
        return client

    def anywhere(self) -> Broker:
        return self.chance.choice(self.cluster.brokers)

    def delete_later(self, path: str, listener: str = "ADMIN") -> None:
        """Call it before the creation, which can succeed without an answer."""

        def delete() -> None:
            try:
                self.broker.http(listener, "DELETE", path)
            except Refused as refused:
                if refused.args[0] != 404:
                    raise

        self.undos.append(delete)

    def queue(self, kind: str, number: int = 0) -> str:
        self.pause(0)
        self.delete_later(f"/v1/vhosts/%2F/queues/{(name := f'{self.name}-{number}')}")
        declare(self.cluster, name, kind)
        return name

    def topic(self, configs: dict[str, Any], number: int = 0) -> Place:
        self.delete_later(f"/v1/topics/{(name := f'{self.name}-{number}')}")
        self.cluster.topic(name, configs=configs | {"file.delete.delay.ms": 0})
        partition = until("a leader", lambda: (first := self.cluster.admin("GET", f"topics/{name}")["partitions"][0]).get("leader") is not None and first)
        leader = self.cluster.brokers[partition["leader"]]
        self.connect(Kafka, leader).raw.await_leader(name)
        return Place(name, leader)
