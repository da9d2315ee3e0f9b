"""Checks that the TTLs of a quorum queue and of a classic queue run at the speed of real time."""

import contextlib
from collections.abc import Callable

import pika
from pika.adapters.blocking_connection import BlockingChannel

from lib.cluster.isolated import Brokers, Failure, wait_for

QUEUES = {"timed-quorum": "quorum", "timed-classic": "classic"}


class Timers:
    def __init__(self, brokers: Brokers, heal_s: float) -> None:
        self.brokers, self.heal_s = brokers, heal_s

    def publish(self, ttl_s: int) -> None:
        """Leaves one message with this TTL in each queue."""
        def replace(channel: BlockingChannel) -> bool:
            channel.confirm_delivery()
            for queue, kind in QUEUES.items():
                channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind})
                channel.queue_purge(queue)
                properties = pika.BasicProperties(delivery_mode=2, expiration=str(ttl_s * 1000))
                channel.basic_publish("", queue, b"timed", properties, mandatory=True)
            return True

        self.until("messages with a TTL are confirmed", replace)

    def expect_kept(self) -> None:
        def kept(channel: BlockingChannel) -> bool:
            if emptied := [queue for queue in QUEUES if not depth(channel, queue)]:
                raise Failure(f"messages expired before their time in {emptied}")
            return True

        self.until("the queues with a TTL answer", kept)

    def expect_expired(self, when: str) -> None:
        self.until(f"messages expire {when}", lambda channel: not any(depth(channel, queue) for queue in QUEUES))

    def until(self, what: str, holds: Callable[[BlockingChannel], bool]) -> None:
        def attempt() -> bool:
            parameters = pika.URLParameters(self.brokers.amqp(0))
            with contextlib.suppress(pika.exceptions.AMQPError), pika.BlockingConnection(parameters) as connection:
                return holds(connection.channel())
            return False

        wait_for(what, self.heal_s, attempt)


def depth(channel: BlockingChannel, queue: str) -> int:
    return int(channel.queue_declare(queue, passive=True).method.message_count)
