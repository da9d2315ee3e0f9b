"""The small clients. Each keeps its connections, and must complete every round within the harness's deadline."""

import functools
import itertools
import threading
import time
from collections.abc import Callable

from clients import QUEUE_CLIENTS, Declined, Kafka, batch
from lib.api import Refused
from lib.cluster import Cluster
from lib.ports import HOST
from lib.wait import DEADLINE_S, eventually, until
from load import declare

PAUSE_S = 0.25
QUEUE_KINDS = {"amqp": "quorum", "amqp10": "classic", "stomp": "classic"}

Round = Callable[[bytes], object]


def queue_round(cluster: Cluster, protocol: str) -> Round:
    """The consumer has its own connection, because a blocked publisher's acknowledgements are not read."""
    queue = f"small-{protocol}"
    if protocol in QUEUE_KINDS:
        declare(cluster, queue, QUEUE_KINDS[protocol])
    sender, consumer = (QUEUE_CLIENTS[protocol](cluster.brokers[node], HOST) for node in (0, -1))
    sender.log_in()
    consumer.log_in()
    consumer.consume(queue)

    def one(payload: bytes) -> None:
        sender.publish(queue, payload)
        # An earlier message may come again after an election.
        while (received := consumer.receive()) != payload:
            assert int(received) < int(payload), f"received {received!r} in place of {payload!r}"

    return one


def kafka_round(cluster: Cluster) -> Round:
    """After a retriable error it tries the next broker, which may be the leader."""
    cluster.topic("small")
    clients = [Kafka(broker, HOST) for broker in cluster.brokers]

    def on_leader(act: Callable[[Kafka], object]) -> object:
        def attempt() -> list[object]:
            try:
                return [act(clients[0])]
            except Declined:
                clients.append(clients.pop(0))
                raise

        return until("the leader", attempt, despite=(Declined,))[0]

    def one(payload: bytes) -> None:
        records = batch(payload)
        offset = on_leader(lambda kafka: kafka.produce("small", records))
        assert isinstance(offset, int)
        assert on_leader(lambda kafka: kafka.fetch("small", offset)[16 : len(records)]) == records[16:], f"the record at {offset} differs"

    return one


def admin_round(cluster: Cluster) -> Round:
    """A read and a change. An election may refuse the change for a while."""
    cluster.topic("small-admin")
    brokers = itertools.cycle(cluster.brokers)

    def one(payload: bytes) -> None:
        broker = next(brokers)
        until("an answer", lambda: broker.admin("GET", "cluster"), despite=(Refused,))
        if int(payload) % 10 == 0:
            spec = {"partitions": 1, "configs": {"retention.ms": str(86_400_000 + int(payload))}}
            until("a change", lambda: broker.admin("PUT", "topics/small-admin", spec), despite=(Refused,))

    return one


class SmallClient(threading.Thread):
    def __init__(self, name: str, connect: Callable[[], Round]) -> None:
        """Returns after the first round."""
        super().__init__(name=name, daemon=True)
        self.one: Round = eventually(connect)
        self.one(b"0")
        self.rounds, self.longest_s, self.longest_at = 0, 0.0, 0.0
        self.failure: str | None = None
        self.stopping = threading.Event()

    def run(self) -> None:
        try:
            while not self.stopping.wait(PAUSE_S):
                began = time.monotonic()
                try:
                    self.one(b"%d" % (self.rounds + 1))
                finally:
                    self.longest_s, self.longest_at = max((self.longest_s, self.longest_at), (time.monotonic() - began, began))
                self.rounds += 1
        except TimeoutError:
            self.failure = f"got no answer for {DEADLINE_S:.0f} s"
        except Exception as error:
            self.failure = f"has failed: {error!r}"


def small_clients(cluster: Cluster) -> list[SmallClient]:
    queues = [SmallClient(protocol, functools.partial(queue_round, cluster, protocol)) for protocol in QUEUE_CLIENTS]
    return [SmallClient("kafka", lambda: kafka_round(cluster)), *queues, SmallClient("admin", lambda: admin_round(cluster))]
