"""Judges what the deliveries of a quorum queue say of earlier ones: `x-acquired-count` and `x-delivery-count`.

From one delivery to the next the first grows by one, and the second with it if the worker has rejected the message. Two things
give a message back beside workers, perhaps after a delivery that nobody has seen: a channel that ends, which is a failure, and a
broker that is taken for gone, which is none. Each of them in the time between allows for one more, and nothing else does."""

import collections
from typing import Iterator, NamedTuple


class Moment(NamedTuple):
    """How many faults had begun, and how many were over."""

    faults: int
    healed: int


class Delivery(NamedTuple):
    acquired: int
    failed: int
    answer: str
    at: Moment


class Counts:
    def __init__(self):
        self.published_at: dict[tuple[str, str], Moment] = {}
        self.deliveries = collections.defaultdict(list)
        # Channels that ended, by queue and the last fault that had begun.
        self.channels = collections.Counter()
        self.judged = collections.Counter()

    def published(self, queue: str, n: str, at: Moment) -> None:
        self.published_at[queue, n] = at

    def delivered(self, queue: str, n: str, acquired: int, failed: int, answer: str, at: Moment) -> None:
        self.deliveries[queue, n].append(Delivery(acquired, failed, answer, at))

    def left(self, queue: str, at: Moment) -> None:
        self.channels[queue, at.faults] += 1

    def wrong(self) -> Iterator[tuple[str, str]]:
        """Rules that are broken, and where."""
        for (queue, n), deliveries in self.deliveries.items():
            # A worker may come to a delivery when another has had the next one.
            deliveries.sort()
            published = Delivery(0, 0, "publish", self.published_at.get((queue, n), Moment(0, 0)))
            nacks = 0
            for before, delivery in zip([published, *deliveries], deliveries):
                nacks += before.answer == "nack"
                if rule := self.broken(queue, before, delivery):
                    yield rule, f"{queue}: {n}, {delivery} after {before}"
                # A fault that outlasts several deliveries still gives the message back only once.
                elif delivery.acquired - delivery.failed > nacks + delivery.at.faults - published.at.healed:
                    yield "a return was counted that never was", f"{queue}: {n}, {delivery} after {nacks} nacks"

    def broken(self, queue: str, before: Delivery, delivery: Delivery) -> str | None:
        first, last = sorted((before.at, delivery.at))
        faults = last.faults - first.healed
        # A broker and its client may learn of the end of a channel a fault apart.
        channels = sum(self.channels[queue, fault] for fault in range(first.faults - 1, last.faults + 2))
        failures = delivery.failed - before.failed
        others = delivery.acquired - before.acquired - failures
        if failures < 0 or others < 0 or (failures + others == 0 and before.answer != "publish"):
            return "a delivery was not counted"
        rejects, nacks = int(before.answer == "reject"), int(before.answer == "nack")
        if failures > rejects + channels or others > nacks + faults:
            return "a return was counted that never was"
        self.judged["counts as workers answered" if (failures, others) == (rejects, nacks) else "counts of lost deliveries"] += 1
        return None
