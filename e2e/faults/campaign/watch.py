"""Writes down which subjects serve the clients, and what each broker reports of them. health.py and revival.py judge that."""

import contextlib
import functools
import threading
import time
from collections.abc import Callable, Iterator

import health
import space
from admin import QUEUES, Admin, await_zero
from lib.cluster.isolated import Brokers, Failure
from history import History
from revival import Revival
from uses import Repeating, end

SAMPLE_S = 0.25
REPORT_S = 1
# No message of the lasting queues is larger. A message counts with its body and 64 bytes.
MESSAGE_BYTES = 256 + 64
RECLAIM_S = 30


class Watch:
    """`served_at` gives the time of the last success of each subject. Health reports name `partitions` and `queues`."""

    def __init__(self, brokers: Brokers, admin: Admin, history: History, served_at: Callable[[], dict[str, float]],
                 partitions: list[str], queues: list[str]) -> None:
        self.brokers, self.admin, self.history, self.served_at = brokers, admin, history, served_at
        self.partitions, self.queues = partitions, queues
        self.grace_s = max(15, admin.patience_s / 2)
        self.revival, self.lock = Revival(admin.patience_s), threading.Lock()
        self.began = self.sampled_at = time.monotonic()
        # The last time at which each broker called no partition healthy.
        self.alarmed_at = [0.0] * brokers.count
        self.clients = [Repeating(brokers, "sample", self.sample),
                        *(Repeating(brokers, f"ask {broker}", functools.partial(self.ask, broker)) for broker in range(brokers.count))]

    def start(self) -> None:
        self.history.add("watch", self.grace_s, self.admin.patience_s)
        for client in self.clients:
            client.start()

    def stop(self) -> None:
        end(self.clients)

    def now(self) -> float:
        return round(time.monotonic() - self.began, 2)

    def sample(self, client: Repeating) -> None:
        while not client.ended.wait(SAMPLE_S):
            with self.lock:
                since, self.sampled_at = self.sampled_at, time.monotonic()
                at, subjects = self.now(), [subject for subject, at in self.served_at().items() if at > since]
                self.history.add("served", at, *subjects)
                self.revival.served(at, subjects)

    def ask(self, broker: int, client: Repeating) -> None:
        while not client.ended.wait(REPORT_S):
            answers = [self.admin.once(broker, "GET", route, timeout_s=2) for route in ("health", "cluster")]
            if any(status != 200 for status, _ in answers):
                continue
            claims = health.claims(answers[1][1], answers[0][1], self.partitions, self.queues)
            for route, states in claims.items():
                self.history.add("report", self.now(), broker, route, *(f"{subject}={state}" for subject, state in states.items()))
            if not any(states.get(partition) == health.UP for states in claims.values() for partition in self.partitions):
                self.alarmed_at[broker] = time.monotonic()

    @contextlib.contextmanager
    def suspended(self) -> Iterator[None]:
        self.history.add("suspend")
        try:
            yield
        finally:
            self.history.add("resume", self.now())

    def await_service(self, cause: str, subjects: list[str] | None = None) -> None:
        """Waits for a new success of these subjects, or of all."""
        with self.lock:
            self.sampled_at = time.monotonic()
            at, subjects = self.now(), list(self.served_at()) if subjects is None else subjects
            self.history.add("expect", at, cause, *subjects)
            self.revival.expect(at, cause, subjects)
        while self.revival.waiting:
            time.sleep(SAMPLE_S)
        for rule, place in self.revival.wrong():
            raise Failure(f"{rule}: {place}")

    def await_space(self, cause: str) -> None:
        """Waits until no disk is above its bound, or none shrinks. The checker judges the last measurement."""
        usage: list[tuple[int, int]] = []

        def excess() -> int:
            live = self.live_bytes()
            usage[:] = [(space.used_bytes(self.brokers.data(broker)), live[broker]) for broker in range(self.brokers.count)]
            return sum(space.excess_bytes(*of) for of in usage)

        try:
            await_zero(f"disk use returns to its bound after {cause}", RECLAIM_S, excess)
        finally:
            for broker, (used, live) in enumerate(usage):
                self.history.add("usage", cause, broker, used, live)

    def live_bytes(self) -> list[int]:
        """By broker: the retained bytes of its partitions, and the messages of its queues."""
        live = [0] * self.brokers.count
        for directory in self.admin.get("log-dirs")["dirs"]:
            live[directory["broker"]] += sum(replica["bytes"] for replica in directory["replicas"])
        for queue in self.admin.get(QUEUES):
            for broker in queue["members"] if queue["kind"] != "stream" else ():
                live[broker] += MESSAGE_BYTES * sum(queue[state] or 0 for state in ("ready", "unacked", "delayed", "parked"))
        return live
