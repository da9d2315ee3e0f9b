"""What the clients of AMQP 1.0 and STOMP write down. These are the events of the AMQP 0-9-1 clients, so the same rules judge them."""

import random
import time

from history import History
from uses import Repeating

# A worker gives back one delivery in so many.
RETURN_ONE_IN = 20


class QueueEvents:
    def __init__(self, name: str, history: History, pause_s: float, dice: random.Random) -> None:
        self.name, self.history, self.pause_s, self.dice = name, history, pause_s, dice
        self.sent, self.confirmed_count = 0, 0
        self.confirmed_at, self.finished_at = 0.0, 0.0

    def publish(self) -> int:
        """The number of the next message. A message without a confirm is never sent again."""
        self.sent += 1
        self.history.add("publish", self.name, self.sent)
        return self.sent

    def confirm(self, n: int) -> None:
        self.history.add("confirm", self.name, n)
        self.confirmed_count += 1
        self.confirmed_at = time.monotonic()

    def connect(self, client: Repeating) -> str:
        """Order holds for one connection, so each is a worker of its own."""
        worker = f"{client.name}.{client.turn}"
        self.history.add("connect", worker, self.name, client.broker())
        return worker

    def take(self, worker: str, n: int, is_redelivered: bool) -> bool:
        """Whether the worker is to acknowledge the delivery. Otherwise it gives the message back."""
        self.history.add("take", worker, self.name, n, int(is_redelivered))
        if self.dice.randrange(RETURN_ONE_IN) == 0:
            return False
        self.history.add("finish", self.name, n)
        self.finished_at = time.monotonic()
        return True
