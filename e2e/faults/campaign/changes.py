"""An administrator's changes under load. Each method without an underscore is a fault."""

import contextlib
import signal
import time
from collections.abc import Callable

import confluent_kafka as kafka
import pika

from admin import QUEUES, await_zero
from lib.cluster.isolated import Failure
from load import PARTITIONS, TOPIC, consumer
from stage import Stage, empty
from uses import Repeating, end, producer

DOOMED = "doomed"
# The messages that must pass before a deletion, and again after the name is taken anew.
PASSING = 5


class Traffic:
    """The numbered messages of a topic or queue that is deleted."""

    def __init__(self) -> None:
        self.sent = 0
        self.stored: list[int] = []
        self.taken: list[int] = []


class Changes:
    def __init__(self, stage: Stage) -> None:
        self.stage, self.brokers, self.admin, self.dice = stage, stage.brokers, stage.admin, stage.dice

    def remove_broker(self) -> None:
        """The last broker is emptied and removed, as by a scale-in. It then joins as a new broker, and a rebalance fills it."""
        stage, broker = self.stage, self.brokers.count - 1

        def holdings() -> int:
            held = self.admin.get(f"brokers/{broker}/holdings")
            return int(held["partitions"] + held["shards"] + held["queues"] + held["voter"])

        self.admin.call("POST", "cordon", {"brokers": [broker]})
        await_zero(f"broker {broker} is emptied", self.admin.patience_s, holdings)
        with stage.away([broker], signal.SIGTERM):
            self.admin.call("DELETE", f"brokers/{broker}", done=(404,))
            empty(self.brokers.data(broker))
            stage.watch.await_service("the-removal-of-a-broker")
        stage.await_ready(broker)
        self._rebalance()

    def rebalance(self) -> None:
        """All partitions of the topic move to three brokers, and a rebalance spreads them again."""
        crowd = self.dice.sample(range(self.brokers.count), 3)
        self.admin.call("POST", "partitions/moves", {"moves": [{"topic": TOPIC, "partition": p, "replicas": crowd} for p in range(PARTITIONS)]})
        await_zero("the partitions move", self.admin.patience_s,
                   lambda: sum(one["replicas"] != crowd for one in self.admin.get(f"topics/{TOPIC}")["partitions"]))
        self._rebalance()

    def delete_topic(self) -> None:
        traffic = Traffic()

        def write(client: Repeating) -> None:
            # An idempotent producer may not outlive its topic.
            writer = producer(self.brokers, {"enable.idempotence": False, "allow.auto.create.topics": False, "message.timeout.ms": 5000})
            errors: list[object] = []
            while not client.ended.wait(0.02) and not any(errors):
                traffic.sent += 1
                writer.produce(DOOMED, b"%d" % traffic.sent, partition=traffic.sent % 2, on_delivery=lambda error, _: errors.append(error))
                writer.flush()
                if not any(errors):
                    traffic.stored.append(traffic.sent)

        def read(client: Repeating) -> None:
            with contextlib.closing(consumer(self.brokers)) as reader:
                reader.assign([kafka.TopicPartition(DOOMED, p, kafka.OFFSET_BEGINNING) for p in range(2)])
                while not client.ended.is_set():
                    traffic.taken += [int(record.value()) for record in reader.consume(100, 0.2) if not record.error()]

        def create() -> None:
            self.admin.put_topic(DOOMED, 2)
            ids.append(self.admin.get(f"topics/{DOOMED}")["id"])

        def files() -> int:
            return sum(len(list(self.brokers.directory.glob(f"data/*/partitions/{topic_id}-*"))) for topic_id in ids)

        ids: list[str] = []
        self._delete(f"topics/{DOOMED}", create, write, read, traffic)
        self.stage.afterwards.append(lambda: await_zero("the deleted topic leaves the disks", self.admin.patience_s, files))

    def delete_queue(self) -> None:
        traffic, kind = Traffic(), self.dice.choice(["quorum", "classic"])

        def write(client: Repeating) -> None:
            with client.channel() as channel:
                while not client.ended.wait(0.02):
                    traffic.sent += 1
                    channel.basic_publish("", DOOMED, b"%d" % traffic.sent, pika.BasicProperties(delivery_mode=2), mandatory=True)
                    traffic.stored.append(traffic.sent)

        def read(client: Repeating) -> None:
            """Acknowledges nothing, so that the queue is deleted with ready and with delivered messages."""
            with client.channel() as channel:
                for _, _, body in client.deliveries(channel, DOOMED):
                    traffic.taken.append(int(body))

        self._delete(f"{QUEUES}/{DOOMED}", lambda: self.admin.put_queue(DOOMED, kind), write, read, traffic)

    def _delete(self, path: str, create: Callable[[], None], write: Callable[[Repeating], None], read: Callable[[Repeating], None],
                traffic: Traffic) -> None:
        """Deletes an object while it is written and read, and takes its name again. The new object must have no message of the old one."""
        def await_traffic(when: str) -> None:
            stored = len(traffic.stored)
            await_zero(f"{path} serves {when}", self.admin.patience_s,
                       lambda: max(0, stored + 2 * PASSING - len(traffic.stored)) + max(0, PASSING - len(traffic.taken)))

        writer, reader, successor = (Repeating(self.brokers, DOOMED, work) for work in (write, read, read))
        create()
        try:
            writer.start()
            reader.start()
            await_traffic("before its deletion")
            old = set(traffic.stored)
            self.admin.call("DELETE", path, done=(404,))
            time.sleep(self.dice.uniform(0, 1))
            end([reader])
            create()
            traffic.taken = []
            successor.start()
            await_traffic("under the same name")
        finally:
            end([writer, reader, successor])
        if risen := old.intersection(traffic.taken):
            raise Failure(f"{path} has messages from before its deletion: {sorted(risen)}")
        self.admin.call("DELETE", path, done=(404,))

    def _rebalance(self) -> None:
        def moves_left() -> int:
            state = self.admin.get("rebalance")
            return int(state["moves_left"]) + (not state["run"] or state["run"]["request"] != request or state["run"]["state"] == "running")

        request = f"{self.dice.getrandbits(64):x}"
        plan = self.admin.call("POST", "rebalance", {"id": request})
        print(f"  a rebalance of {len(plan['moves'])} moves", flush=True)
        await_zero("the rebalance ends", self.admin.patience_s, moves_left)
