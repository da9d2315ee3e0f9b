"""A broker is paused for three seconds, while consumers of the second broker hold deliveries of the first broker's classic queues.

During the pause one consumer acknowledges its delivery, and another closes its connection. The acknowledged message must not come
again. The other message must come again. Both consumers must leave their queues. Each of the two brokers is paused once, in a cluster of its own."""

import argparse
import os
import signal
import tempfile
import threading
import time

from late_delivery import Case
from servers import FromProperties, Rabbit, script

from lib.wait import until

PAUSE_S = 3
# The consumers act after the brokers have noticed the silence.
ACT_AFTER_S = 2
# Only a bound for a run that would otherwise hang.
PATIENCE_S = 30
# The result must not depend on how soon the paused broker runs again.
LONG_GRACE = "millrace.queue.consumer.grace.ms=600000"


class Holding(Case):
    """The second broker's consumer holds the queue's only message."""

    def __init__(self, urls: list[str], name: str) -> None:
        super().__init__(urls, name, is_redelivery=False)
        self.publish()
        self.expect(self.far.take(PATIENCE_S), [False])

    def await_leave(self) -> None:
        until(f"the closed consumer to leave {self.name}",
              lambda: self.near.channel.queue_declare(self.name, passive=True).method.consumer_count <= 1, PATIENCE_S)

    def check_acknowledged(self) -> None:
        self.far.connection.close()
        self.await_leave()
        # A redelivery would come before this message.
        self.publish()
        self.expect(self.near.take(PATIENCE_S), [False])
        print(f"{self.name}: the message did not come again")

    def check_returned(self) -> None:
        self.await_leave()
        self.expect(self.near.take(PATIENCE_S), [True])
        print(f"{self.name}: the message came again")


def pause(urls: list[str], paused: str, pid: int) -> None:
    acknowledging, closing = Holding(urls, f"{paused}-paused-ack"), Holding(urls, f"{paused}-paused-close")
    resume = threading.Timer(PAUSE_S, os.kill, (pid, signal.SIGCONT))
    os.kill(pid, signal.SIGSTOP)
    resume.start()
    try:
        time.sleep(ACT_AFTER_S)
        acknowledging.far.channel.basic_ack(0, multiple=True)
        closing.far.connection.close()
    finally:
        resume.join()
    acknowledging.check_acknowledged()
    closing.check_returned()


def main() -> None:
    parser = argparse.ArgumentParser(prog="short-pause", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peer", action="store_true", help="run RabbitMQ instead of Millrace")
    is_peer = parser.parse_args().peer
    for broker, paused in enumerate(("home", "other")):
        with tempfile.TemporaryDirectory() as work:
            server = Rabbit(work, 3) if is_peer else FromProperties(work, 3, (LONG_GRACE,))
            try:
                server.start()
                pid = int(script("rabbit-node", server.dir, str(broker + 1), "pid")) if is_peer else server.pids()[broker]
                pause(server.urls.split(","), paused, pid)
            finally:
                server.stop()


if __name__ == "__main__":
    main()
