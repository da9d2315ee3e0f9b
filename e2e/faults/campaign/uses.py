"""The mixed load: one small client for each side of each use. outcomes.py judges the events that they write."""

import contextlib
import functools
import itertools
import json
import random
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import confluent_kafka as kafka
import pika

from admin import QUEUES, Admin, await_zero
from lib.cluster.isolated import Brokers, Failure
from history import History
from load import DELIVERY_TIMEOUT_S, consumer
from outcomes import ATTEMPTS, COMPACTED_PARTITIONS, KEYS, USES, Outcomes, is_poison, transaction_keys

# Uses whose messages go to a topic of the same name, and uses whose messages go to a queue.
PRODUCED = ("shared", "retried", "parked-group", "fed")
PUBLISHED = ("parked-queue", "ledgered", "streamed")
# The brokers neither compact nor trim these topics, so their replicas must have the same bytes.
UNTRIMMED = (*PRODUCED, "streamed", "shared.dlq", "retried.dlq")
BROKER_KEYS = ("group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=2000",
               *(f"group.{kind}.{bound}{key}" for kind in ("consumer", "share") for bound in ("", "min.")
                 for key in ("session.timeout.ms=10000", "heartbeat.interval.ms=1000")),
               "group.share.min.record.lock.duration.ms=10000", "group.share.record.lock.duration.ms=10000")
CALL_S = 10
# The first delivery of one message in so many parks its key.
PARK_ONE_IN = 23
REPORT = "campaign-report"
FAILURES = "__dlq.errors.delivery.count"


class Repeating(threading.Thread):
    """Runs a client until it is told to end, and starts it again after each error. A client that cannot work shows as a lack of progress."""

    def __init__(self, brokers: Brokers, name: str, work: Callable[["Repeating"], None]) -> None:
        super().__init__(name=name, daemon=True)
        self.brokers, self.work = brokers, work
        self.ended = threading.Event()
        self.turn = 0

    def run(self) -> None:
        while not self.ended.is_set():
            self.turn += 1
            try:
                self.work(self)
            except Exception as error:
                with open(self.brokers.directory / "clients.log", "a") as log:
                    print(time.strftime("%T"), self.name, repr(error), file=log)
                self.ended.wait(0.2)

    def broker(self) -> int:
        """Each start of the client takes the next broker."""
        return int(self.turn % self.brokers.count)

    @contextlib.contextmanager
    def channel(self) -> Iterator[Any]:
        """A channel with confirms."""
        with pika.BlockingConnection(pika.URLParameters(self.brokers.amqp(self.broker()))) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.basic_qos(prefetch_count=20)
            yield channel

    def deliveries(self, channel: Any, queue: str, arguments: dict[str, object] | None = None) -> Iterator[tuple[Any, Any, bytes]]:
        for delivery in channel.consume(queue, inactivity_timeout=0.2, arguments=arguments):
            if self.ended.is_set():
                return
            if delivery[0] is not None:
                yield delivery


def producer(brokers: Brokers, more: dict[str, object] | None = None) -> Any:
    return kafka.Producer({**brokers.kafka(), "enable.idempotence": True, "log_level": 0, "reconnect.backoff.max.ms": 500,
                           "enable.sparse.connections": False, "socket.timeout.ms": 5000, "request.timeout.ms": 5000, **(more or {})})


def end(clients: list[Repeating]) -> None:
    for client in clients:
        client.ended.set()
    until = time.monotonic() + DELIVERY_TIMEOUT_S
    for client in clients:
        if client.is_alive():
            client.join(max(0, until - time.monotonic()))


def place(record: Any) -> str:
    return f"{record.topic()}:{record.partition()}:{record.offset()}"


def header(record: Any, name: str, default: str) -> str:
    return str(dict(record.headers() or []).get(name, default.encode()).decode())


class Uses:
    def __init__(self, brokers: Brokers, admin: Admin, history: History, rate: float, dice: random.Random) -> None:
        self.brokers, self.admin, self.history, self.pause_s, self.dice = brokers, admin, history, 1 / rate, dice
        self.outcomes, self.lock = Outcomes(), threading.Lock()
        # The last time at which each use has finished a message.
        self.served_at = dict.fromkeys(USES, 0.0)
        self.numbers = {use: itertools.count(1) for use in USES}
        self.serials = itertools.count(1)
        self.stream_offset, self.released = 0, 0
        self.first_places: dict[int, str] = {}
        self.rejected: set[int] = set()
        self.writers = [self.client(self.produce), self.client(self.transact), *(self.client(self.publish, use) for use in PUBLISHED)]
        self.readers = [*map(self.client, (self.follow_compacted, self.share, self.retry, self.park_records, self.park_messages, self.release,
                                           self.follow_letters, self.take_events, self.follow_stream, self.take_fed))]

    def client(self, work: Callable[..., None], *arguments: str) -> Repeating:
        return Repeating(self.brokers, " ".join([work.__name__, *arguments]), functools.partial(work, *arguments))

    def start(self) -> None:
        self.declare()
        for client in (*self.writers, *self.readers):
            client.start()

    def declare(self) -> None:
        admin = self.admin
        admin.put_topic("compacted", COMPACTED_PARTITIONS, {"cleanup.policy": "compact", "segment.ms": "5000",
                                                            "min.cleanable.dirty.ratio": "0.01"})
        for use in PRODUCED:
            admin.put_topic(use, 2)
        policies: dict[str, dict[str, object]] = {
            # A lock that a fault ends counts as an attempt.
            "shared": {"share": True, "tiers_ms": [200], "max_attempts": 100},
            "retried": {"tiers_ms": [200, 1000], "max_attempts": ATTEMPTS},
            "parked-group": {"max_attempts": 1, "ordered": True, "park": {"max_keys": 1000, "dead_letter_at_limit": False}}}
        for group, policy in policies.items():
            admin.call("PATCH", f"groups/{group}/settings", {"start_from": "earliest"})
            admin.call("PUT", f"groups/{group}/failures", {"topics": [group], "topic_prefix": group, "dead_letter_topic": f"{group}.dlq",
                                                           "max_held_records": 10000, **policy})
        admin.put_queue("parked-queue", "quorum", {"x-group-key": "key", "x-max-parked": 10000})
        admin.put_queue("ledgered", "quorum")
        admin.call("PUT", "contracts/campaign", {"optional": ["subject", "occurredAt"],
                                                 "consumers": [{"name": "ledgered", "accepts": [1], "queue": "ledgered"}]})
        admin.put_queue("streamed", "stream")
        admin.put_queue("fed", "quorum", {"x-source-topic": "fed", "x-source-offset": "first"})

    def finish(self) -> None:
        """Ends the writers, and waits until the readers have finished every stored message."""
        end(self.writers)
        # The checker names the unfinished messages.
        with contextlib.suppress(Failure):
            await_zero("the uses finish", self.admin.patience_s, lambda: self.unfinished() or self.admin.get("ledgers/ledgered@1")["pending"])
        self.stop()

    def stop(self) -> None:
        end([*self.writers, *self.readers])

    def read_back(self) -> None:
        """Reads the lasting results again, after the last restart."""
        # A successor waits until the markers of the last transaction are written.
        self.transactional().init_transactions(self.admin.patience_s)
        last_pass = self.client(self.read_compacted)
        self.read_compacted(last_pass, to_the_end=True)
        self.stream_offset = 0
        self.note("streamed", "rewind")
        reader = self.client(self.follow_stream)
        reader.start()
        with contextlib.suppress(Failure):
            await_zero("the stream is read again", self.admin.patience_s, self.outcomes.flows["streamed"].unfinished)
        end([reader])
        self.note("ledgered", "receipts", self.admin.get("ledgers/ledgered@1")["receipts"])
        stored = ", ".join(f"{len(flow.stored)} {use}" for use, flow in sorted(self.outcomes.flows.items()))
        print(f"mixed load: {stored}; {self.released} parked keys released")

    def unfinished(self) -> int:
        with self.lock:
            return sum(flow.unfinished() for flow in self.outcomes.flows.values())

    def note(self, use: str, event: str, *words: object) -> None:
        with self.lock:
            self.history.add("use", use, event, *words)
            self.outcomes.take(use, event, *map(str, words))

    def offer(self, use: str) -> int:
        n = next(self.numbers[use])
        self.note(use, "offer", n)
        return n

    def done(self, use: str, n: int) -> None:
        self.note(use, "done", n)
        self.served_at[use] = time.monotonic()

    # Writers.

    def produce(self, client: Repeating) -> None:
        def answered(use: str, n: int, error: object, _record: object) -> None:
            if not error:
                self.note(use, "stored", n)

        writer = producer(self.brokers)
        while not client.ended.wait(self.pause_s):
            # An outage leaves only a short backlog, which the readers can finish.
            for use in PRODUCED if len(writer) < 100 else ():
                n = self.offer(use)
                writer.produce(use, b"%d" % n, b"%d" % (n % KEYS), on_delivery=functools.partial(answered, use, n))
            writer.poll(0)
        writer.flush(self.admin.patience_s)

    def publish(self, use: str, client: Repeating) -> None:
        with client.channel() as channel:
            while not client.ended.wait(self.pause_s):
                n = self.offer(use)
                # The ledger also gets a copy of an earlier event.
                for number in (n, self.dice.randint(max(1, n - 50), n)) if use == "ledgered" else (n,):
                    event = {"contractVersion": 1, "id": str(number), "source": "campaign", "type": "counted", "data": {"schemaVersion": 1}}
                    properties = pika.BasicProperties(delivery_mode=2, headers={"key": str(number % KEYS), "copy": next(self.serials)})
                    channel.basic_publish("", use, json.dumps(event) if use == "ledgered" else str(number), properties, mandatory=True)
                    self.note(use, "stored", number)

    def transactional(self) -> Any:
        return producer(self.brokers, {"transactional.id": "campaign", "transaction.timeout.ms": 2 * CALL_S * 1000})

    def transact(self, client: Repeating) -> None:
        """Ends at its first error. Its successor has the same transactional id."""
        writer = self.transactional()
        writer.init_transactions(CALL_S)
        while not client.ended.wait(2 * self.pause_s):
            n = self.offer("compacted")
            is_aborted = self.dice.random() < 0.2
            if is_aborted:
                self.note("compacted", "abort", n)
            writer.begin_transaction()
            for partition, key in itertools.product(range(COMPACTED_PARTITIONS), transaction_keys(n)):
                writer.produce("compacted", b"%d" % n, key, partition=partition)
            if is_aborted:
                writer.flush(CALL_S)
                writer.abort_transaction(CALL_S)
            else:
                writer.commit_transaction(CALL_S)
                self.note("compacted", "stored", n)
                self.served_at["compacted"] = time.monotonic()

    # Kafka readers.

    def follow_compacted(self, client: Repeating) -> None:
        self.read_compacted(client, to_the_end=False)

    def read_compacted(self, client: Repeating, to_the_end: bool) -> None:
        """One pass from the first offset, and so through the compacted segments."""
        with contextlib.closing(consumer(self.brokers, **{"enable.partition.eof": True, "isolation.level": "read_committed"})) as reader:
            self.note("compacted", "rewind")
            reader.assign([kafka.TopicPartition("compacted", p, kafka.OFFSET_BEGINNING) for p in range(COMPACTED_PARTITIONS)])
            ended: set[int] = set()
            until = time.monotonic() + self.admin.patience_s
            while not client.ended.is_set() and time.monotonic() < until:
                for record in reader.consume(1000, 0.2):
                    if not record.error():
                        self.note("compacted", "read", record.partition(), record.key().decode(), int(record.value()))
                    elif record.error().code() == kafka.KafkaError._PARTITION_EOF:
                        ended.add(record.partition())
                if to_the_end and len(ended) == COMPACTED_PARTITIONS:
                    return
        if to_the_end:
            raise Failure("the compacted topic cannot be read to its end")

    def share(self, client: Repeating) -> None:
        settings = {**self.brokers.kafka(), "group.id": "shared", "share.acknowledgement.mode": "explicit", "log_level": 0,
                    "socket.timeout.ms": 5000, "reconnect.backoff.max.ms": 500}
        with kafka.ShareConsumer(settings) as member:
            member.subscribe(["shared"])
            while not client.ended.is_set():
                accepted = []
                for record in member.poll(0.2):
                    n = int(record.value())
                    self.note("shared", "try", n)
                    if is_poison(n):
                        member.acknowledge(record, kafka.AcknowledgeType.REJECT)
                    elif n % 10 == 1 and record.delivery_count() == 1:
                        member.acknowledge(record, kafka.AcknowledgeType.RELEASE)
                    else:
                        self.done("shared", n)
                        member.acknowledge(record, kafka.AcknowledgeType.ACCEPT)
                        accepted.append((record.partition(), n))
                confirmed = {of.partition for of, error in member.commit_sync(CALL_S).items() if error is None}
                for n in (n for partition, n in accepted if partition in confirmed):
                    self.note("shared", "settled", n)

    def retry(self, client: Repeating) -> None:
        def succeeds(record: Any) -> bool:
            n, failures = int(record.value()), int(header(record, FAILURES, "0"))
            if failures:
                self.note("retried", "retry", n, place(record), header(record, REPORT, "none"), failures)
            return not is_poison(n) and (n % 10 != 1 or failures > 0)

        self.consume(client, "retried", ["retried", "retried.inbox"], {"session.timeout.ms": 10000}, succeeds)

    def park_records(self, client: Repeating) -> None:
        def succeeds(record: Any) -> bool:
            n = int(record.value())
            self.note("parked-group", "try", n)
            # The same record of the inbox fails each time that it is read. Its release puts another into the inbox.
            return n % PARK_ONE_IN != 0 or self.first_places.setdefault(n, place(record)) != place(record)

        self.consume(client, "parked-group", ["parked-group.inbox"], {"group.protocol": "consumer"}, succeeds)

    def consume(self, client: Repeating, group: str, topics: list[str], settings: dict[str, object], succeeds: Callable[[Any], bool]) -> None:
        """A member of a group with declared retries. It commits after its failure reports are acknowledged."""
        reporter = producer(self.brokers)
        with contextlib.closing(consumer(self.brokers, **{"group.id": group, "auto.offset.reset": "earliest", **settings})) as member:
            member.subscribe(topics)
            while not client.ended.is_set():
                records = [record for record in member.consume(100, 0.1) if not record.error()]
                for record in records:
                    if succeeds(record):
                        self.done(group, int(record.value()))
                    else:
                        self.report(reporter, group, record)
                if records:
                    member.commit(asynchronous=False)

    def report(self, reporter: Any, group: str, record: Any) -> None:
        report = str(next(self.serials))
        errors: list[object] = []
        headers = [*(pair for pair in record.headers() or [] if pair[0] != REPORT), (REPORT, report), ("millrace-source", place(record))]
        reporter.produce(f"{group}.failed", record.value(), record.key(), headers=headers, on_delivery=lambda error, _: errors.append(error))
        reporter.flush(DELIVERY_TIMEOUT_S)
        if errors != [None]:
            raise Failure(f"a failure report is not acknowledged: {errors}")
        if group == "retried":
            self.note(group, "reported", report)

    def follow_letters(self, client: Repeating) -> None:
        with contextlib.closing(consumer(self.brokers)) as reader:
            reader.assign([kafka.TopicPartition(f"{group}.dlq", 0, kafka.OFFSET_BEGINNING) for group in ("shared", "retried")])
            while not client.ended.is_set():
                for record in (record for record in reader.consume(100, 0.5) if not record.error()):
                    self.note(record.topic().removesuffix(".dlq"), "letter", int(record.value()), place(record),
                              header(record, REPORT, "none"), header(record, FAILURES, "0"))

    def release(self, client: Repeating) -> None:
        while not client.ended.wait(1):
            for path in ("parked/parked-group", f"{QUEUES}/parked-queue/parked"):
                self.released += self.admin.call("POST", path, {"resolution": "release"})["keys"]

    # AMQP readers.

    def park_messages(self, client: Repeating) -> None:
        with client.channel() as channel:
            for method, _, body in client.deliveries(channel, "parked-queue"):
                n = int(body)
                self.note("parked-queue", "try", n)
                if n % PARK_ONE_IN == 0 and n not in self.rejected:
                    self.rejected.add(n)
                    channel.basic_reject(method.delivery_tag, requeue=False)
                else:
                    self.done("parked-queue", n)
                    channel.basic_ack(method.delivery_tag)

    def take_events(self, client: Repeating) -> None:
        with client.channel() as channel:
            for method, properties, body in client.deliveries(channel, "ledgered"):
                n = int(json.loads(body)["id"])
                self.note("ledgered", "copy", n, properties.headers["copy"])
                self.done("ledgered", n)
                channel.basic_ack(method.delivery_tag)

    def follow_stream(self, client: Repeating) -> None:
        with client.channel() as channel:
            for method, properties, body in client.deliveries(channel, "streamed", {"x-stream-offset": self.stream_offset}):
                offset = int(properties.headers["x-stream-offset"])
                self.note("streamed", "read", offset, int(body))
                self.stream_offset, self.served_at["streamed"] = offset + 1, time.monotonic()
                channel.basic_ack(method.delivery_tag)

    def take_fed(self, client: Repeating) -> None:
        with client.channel() as channel:
            for method, _, body in client.deliveries(channel, "fed"):
                self.note("fed", "try", int(body), int(method.redelivered))
                self.done("fed", int(body))
                channel.basic_ack(method.delivery_tag)
