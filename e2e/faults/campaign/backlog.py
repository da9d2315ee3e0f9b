"""A queue that is filled until the brokers block its publisher, and then drained."""

import itertools
from collections.abc import Callable

import pika

from admin import QUEUES, Admin, await_zero
from lib.cluster.isolated import Failure
from uses import Repeating, end

QUEUE = "backlog"
BODY_BYTES = 128 << 10
# Each waits for one confirm at a time.
PUBLISHERS = 4


class Backlog:
    def __init__(self, admin: Admin, kind: str) -> None:
        self.admin = admin
        self.confirmed: set[int] = set()
        self.numbers, self.is_blocked = itertools.count(1), False
        self.admin.put_queue(QUEUE, kind)

    def confirmed_bytes(self) -> int:
        return len(self.confirmed) * BODY_BYTES

    def fill(self, bytes_max: int) -> None:
        def publish(client: Repeating) -> None:
            try:
                with client.channel() as channel:
                    while not client.ended.is_set():
                        n = next(self.numbers)
                        channel.basic_publish("", QUEUE, (b"%d" % n).ljust(BODY_BYTES), pika.BasicProperties(delivery_mode=2))
                        self.confirmed.add(n)
            except pika.exceptions.ConnectionBlockedTimeout:
                self.is_blocked = True
                client.ended.set()

        self.run(publish, "the backlog grows until its publisher is blocked",
                 lambda: 0 if self.is_blocked else bytes_max - self.confirmed_bytes(), PUBLISHERS)
        if not self.is_blocked:
            raise Failure(f"{bytes_max} bytes were confirmed, and the publisher is not blocked")

    def consume(self) -> None:
        def take(client: Repeating) -> None:
            with client.channel() as channel:
                for method, _, body in client.deliveries(channel, QUEUE):
                    missing.discard(int(body))
                    channel.basic_ack(method.delivery_tag)

        missing = set(self.confirmed)
        self.run(take, "every confirmed message of the backlog is consumed", lambda: len(missing) or self.depth())

    def purge(self) -> None:
        def purge(client: Repeating) -> None:
            with client.channel() as channel:
                channel.queue_purge(QUEUE)
            client.ended.wait(1)

        self.run(purge, "the backlog is purged", self.depth)

    def delete(self) -> None:
        self.admin.call("DELETE", f"{QUEUES}/{QUEUE}", done=(404,))

    def depth(self) -> int:
        """An unknown depth counts as 1."""
        queue = self.admin.get(f"{QUEUES}/{QUEUE}")
        return 1 if queue["ready"] is None else int(queue["ready"] + queue["unacked"])

    def run(self, work: Callable[[Repeating], None], what: str, left: Callable[[], int], count: int = 1) -> None:
        clients = [Repeating(self.admin.brokers, QUEUE, work) for _ in range(count)]
        for client in clients:
            client.start()
        try:
            await_zero(what, self.admin.patience_s, left)
        finally:
            end(clients)
