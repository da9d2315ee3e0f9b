"""A broker is paused while a delivery to its consumer is on the way.

The queue must redeliver the message to a consumer of another broker, which acknowledges it. When the paused broker resumes, it may
still send the copy that it held. That copy must come at most once, with the flag that it had when it left the queue.

An acknowledgement that the paused broker's consumer sends after the redelivery has no effect. The script checks that too."""

import argparse
import os
import signal
import sys
import tempfile
import time
from typing import Any

import pika

from servers import FromProperties, Rabbit, script

# RabbitMQ takes up to 75 s to give up on a node.
REDELIVERY_S = 180
# How long the held copies may take after the broker resumes.
LATE_S = 3


class Consumer:
    """Records the `redelivered` flag of each delivery. It has no heartbeats, so its connection outlasts the pause."""

    def __init__(self, url: str, queue: str) -> None:
        self.connection = pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0"))
        self.channel, self.queue = self.connection.channel(), queue
        self.flags: list[bool] = []

    def subscribe(self, priority: int) -> None:
        def received(_channel: Any, method: Any, _properties: Any, _body: bytes) -> None:
            self.flags.append(method.redelivered)
        self.channel.basic_consume(self.queue, received, arguments={"x-priority": priority})

    def take(self, seconds: float) -> list[bool]:
        """Waits for a delivery. Returns the flags of the deliveries since the last call."""
        until = time.monotonic() + seconds
        while not self.flags and time.monotonic() < until:
            self.connection.process_data_events(0.1)
        flags, self.flags = self.flags, []
        return flags


class Case:
    """A classic queue on the first broker. Its preferred consumer uses the second broker."""

    def __init__(self, urls: list[str], name: str, is_redelivery: bool) -> None:
        self.name, self.is_redelivery = name, is_redelivery
        self.near, self.far = Consumer(urls[0], self.name), Consumer(urls[1], self.name)
        self.near.channel.queue_declare(self.name, durable=True, arguments={"x-queue-leader-locator": "client-local"})
        self.near.channel.confirm_delivery()
        self.near.subscribe(priority=0)
        if is_redelivery:
            self.publish()
            self.expect(self.near.take(REDELIVERY_S), [False])
        self.far.subscribe(priority=1)

    def publish(self) -> None:
        self.near.channel.basic_publish("", self.name, b"message")

    def send_to_the_paused_broker(self) -> None:
        if self.is_redelivery:
            self.near.channel.basic_nack(0, multiple=True)
        else:
            self.publish()

    def acknowledge_elsewhere(self) -> None:
        self.expect(self.near.take(REDELIVERY_S), [True])
        self.near.channel.basic_ack(0, multiple=True)
        # The answer follows the acknowledgement.
        self.near.channel.queue_declare(self.name, passive=True)

    def check_late_copy(self) -> None:
        flags = self.far.take(LATE_S)
        self.expect(flags, [], [self.is_redelivery])
        self.expect(self.near.take(LATE_S), [])
        print(f"{self.name}: the resumed broker {'sent' if flags else 'dropped'} its copy")

    def expect(self, flags: list[bool], *allowed: list[bool]) -> None:
        if flags not in allowed:
            sys.exit(f"{self.name}: the deliveries had the redelivered flags {flags}; expected {' or '.join(map(str, allowed))}")


class LateAcknowledgement(Case):
    """The second broker's consumer holds a delivery before the pause, and acknowledges it afterwards."""

    def __init__(self, urls: list[str]) -> None:
        super().__init__(urls, "late-acknowledgement", is_redelivery=False)
        self.publish()
        self.expect(self.far.take(REDELIVERY_S), [False])

    def await_redelivery(self) -> None:
        self.expect(self.near.take(REDELIVERY_S), [True])

    def check_that_it_has_no_effect(self) -> None:
        self.far.channel.basic_ack(0, multiple=True)
        # The queue answers this declare, although it has not applied the acknowledgement.
        if not self.far.channel.queue_declare(self.name, passive=True).method.consumer_count:
            sys.exit(f"{self.name}: the queue did not answer the declare")
        self.far.connection.close()
        self.near.channel.basic_nack(0, multiple=True)
        self.await_redelivery()
        print(f"{self.name}: the message came again after an acknowledgement and an answered declare")


def pause_during_deliveries(urls: list[str], second_pid: int) -> None:
    cases = [Case(urls, "first-delivery", is_redelivery=False), Case(urls, "redelivery", is_redelivery=True)]
    late = LateAcknowledgement(urls)
    os.kill(second_pid, signal.SIGSTOP)
    try:
        for case in cases:
            case.send_to_the_paused_broker()
        for case in cases:
            case.acknowledge_elsewhere()
        late.await_redelivery()
    finally:
        os.kill(second_pid, signal.SIGCONT)
    for case in cases:
        case.check_late_copy()
    late.check_that_it_has_no_effect()


def main() -> None:
    parser = argparse.ArgumentParser(prog="late-delivery", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peer", action="store_true", help="run RabbitMQ instead of Millrace")
    is_peer = parser.parse_args().peer
    with tempfile.TemporaryDirectory() as work:
        server = Rabbit(work, 3) if is_peer else FromProperties(work, 3)
        try:
            server.start()
            second_pid = int(script("rabbit-node", server.dir, "2", "pid")) if is_peer else server.pids()[1]
            pause_during_deliveries(server.urls.split(","), second_pid)
        except BaseException:
            if not is_peer:
                print(server.cluster.tails(), file=sys.stderr)
            raise
        finally:
            server.stop()


if __name__ == "__main__":
    main()
