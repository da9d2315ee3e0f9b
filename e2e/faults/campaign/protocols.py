"""The load of --protocols: clients of MQTT, AMQP 1.0 and STOMP."""

import functools
import random
from collections.abc import Callable

import amqp10_clients
import stomp_clients
from admin import Admin
from lib.cluster.isolated import Brokers
from history import History
from load import drain
from mqtt_clients import Devices
from queue_events import QueueEvents
from uses import Repeating, end

# By the name of the quorum queue that they share.
CLIENTS = {"amqp10": amqp10_clients, "stomp": stomp_clients}
WORKERS = 2


class Protocols:
    def __init__(self, brokers: Brokers, admin: Admin, history: History, rate: float, dice: random.Random) -> None:
        self.brokers, self.admin, self.history = brokers, admin, history
        self.devices = Devices(brokers, admin.patience_s, history, 1 / rate)
        self.queues = [QueueEvents(name, history, 1 / rate, random.Random(dice.random())) for name in CLIENTS]
        self.clients: list[Repeating] = []
        for queue in self.queues:
            works: list[Callable[[QueueEvents, Repeating], None]] = [CLIENTS[queue.name].publish, *[CLIENTS[queue.name].work] * WORKERS]
            for index, work in enumerate(works):
                self.clients.append(Repeating(brokers, f"{queue.name}-{work.__name__}-{index}", functools.partial(work, queue)))
                # Each broker has a client of each protocol from the start.
                self.clients[-1].turn = index

    def served_at(self) -> dict[str, float]:
        return self.devices.served_at() | {queue.name: min(queue.confirmed_at, queue.finished_at) for queue in self.queues}

    def start(self) -> None:
        for queue in self.queues:
            # Each lost connection counts as a failed delivery.
            self.admin.put_queue(queue.name, "quorum", {"x-delivery-limit": -1})
        for client in self.clients:
            client.start()
        self.devices.start()

    def finish(self) -> None:
        end(self.clients)
        self.devices.finish()

    def stop(self) -> None:
        end(self.clients)
        self.devices.stop()

    def read_back(self, brokers: Brokers) -> None:
        """`brokers` are those of the campaign after their last restart, or a cluster that is restored from them."""
        for queue in self.queues:
            print(f"{queue.name}: {queue.sent} sent, {queue.confirmed_count} confirmed, {drain(brokers, self.history, queue.name)} left in the end")
        self.devices.read_back(brokers)
