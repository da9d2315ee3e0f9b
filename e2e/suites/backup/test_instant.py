"""Every whole point is the cluster at one instant, also while brokers are killed and the store misbehaves."""

import contextlib
import json
import os
import random
import shutil
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pika
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, TopicPartition
from lib.case import Case
from lib.servers import proxy
from lib.tiers import FEW_COORDINATORS, Topic
from lib.wait import IS_SLOW, until
from lib.wire import kafka as wire

RESTORES = int(os.environ.get("RESTORES", "200" if IS_SLOW else "6"))
# A restore mostly waits, for the store and for its elections.
RESTORES_AT_ONCE = 8
# The share of requests that gets each fault.
FAULT_RATE = 0.02
TOPICS = {"debits": 2, "credits": 2, "effects": 1}
TIERED = {"remote.storage.enable": "true", "local.retention.ms": 1, "segment.ms": 2000}
# A process that starts while another thread tries a port would inherit that socket for a moment.
LAUNCHING = threading.Lock()
# An event passes these queues in turn. The consumer of the last has a ledger, and writes its effect to a topic.
CHAIN = {"first": "classic", "second": "quorum", "third": "classic", "projection": "quorum"}
PERSISTENT = pika.BasicProperties(delivery_mode=2)


def now_ms():
    return time.time_ns() // 1_000_000


def event(number):
    return json.dumps({"contractVersion": 1, "id": str(number), "source": "shop", "type": "paid", "data": {"schemaVersion": 1}}).encode()


def number_of(body):
    return int(json.loads(body)["id"])


def has_every_fault(counts):
    return all(counts[fault] for fault in proxy.FAULTS)


def read_topics(cluster):
    """The committed values of each topic, through one consumer."""
    settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "auto.offset.reset": "error"}
    consumer = Consumer(cluster.kafka | settings | {"isolation.level": "read_committed", "fetch.wait.max.ms": 20, "check.crcs": True})
    values, unread = {topic: [] for topic in TOPICS}, {(topic, part) for topic, parts in TOPICS.items() for part in range(parts)}

    def read_more():
        while unread and (record := consumer.poll(0.5)) is not None:
            if record.error():
                assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
                unread.discard((record.topic(), record.partition()))
            else:
                values[record.topic()].append(record.value())
        return not unread

    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, part, OFFSET_BEGINNING) for topic, part in unread])
        until("the ends of the topics", read_more)
    return values


def peek(cluster, queue):
    """A queue with a ledger refuses a get without an acknowledgement, so the messages stay unacknowledged."""
    channel, bodies = cluster.channel(), []
    with channel.connection:
        while (got := channel.basic_get(queue))[0]:
            bodies.append(got[2])
    return bodies


class Load:
    """Clients that go on through failures, and that note when each write was acknowledged."""

    def __init__(self, cluster):
        self.cluster, self.stopping = cluster, threading.Event()
        self.transfers, self.events, self.handled, self.aborted = {}, {}, set(), set()
        self.next_transfer = 0
        names = list(CHAIN)
        clients = [self.transfer, self.publish, self.project]
        clients += [lambda pair=pair: self.forward(*pair) for pair in zip(names, names[1:], strict=False)]
        self.threads = [threading.Thread(target=self.persist, args=(client,), daemon=True) for client in clients]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join(30)

    def persist(self, client):
        while not self.stopping.is_set():
            try:
                client()
            except (KafkaException, pika.exceptions.AMQPError, OSError):
                self.stopping.wait(0.1)

    @contextlib.contextmanager
    def channel(self):
        channel = self.cluster.channel(random.randrange(len(self.cluster.brokers)))
        with channel.connection:
            yield channel

    def transfer(self):
        producer = self.cluster.producer({"transactional.id": "bank", "retry.backoff.ms": 20})
        producer.init_transactions(20)
        while not self.stopping.is_set():
            number = self.next_transfer = self.next_transfer + 1
            producer.begin_transaction()
            for topic in ("debits", "credits"):
                producer.produce(topic, b"%d" % number, partition=random.randrange(2))
                producer.flush(20)
            if number % 5 == 0:
                self.aborted.add(number)
                producer.abort_transaction(20)
            else:
                producer.commit_transaction(20)
                self.transfers[number] = now_ms()
            self.stopping.wait(0.01)

    def publish(self):
        with self.channel() as channel:
            while not self.stopping.wait(0.02):
                number = len(self.events)
                channel.basic_publish("", "first", event(number), PERSISTENT, mandatory=True)
                self.events[number] = now_ms()

    def consume(self, queue, handle):
        with self.channel() as channel:
            channel.basic_qos(prefetch_count=4)
            for method, _, body in channel.consume(queue, inactivity_timeout=0.2):
                if self.stopping.is_set():
                    return
                if method:
                    handle(channel, body)
                    channel.basic_ack(method.delivery_tag)

    def forward(self, source, target):
        self.consume(source, lambda channel, body: channel.basic_publish("", target, body, PERSISTENT, mandatory=True))

    def project(self):
        producer = self.cluster.producer({"retry.backoff.ms": 20})

        def record_effect(_, body):
            errors = []
            producer.produce("effects", body, on_delivery=lambda error, _: errors.append(error))
            if producer.flush(20) or any(errors):
                raise OSError("the effect is not acknowledged")
            self.handled.add(number_of(body))

        self.consume("projection", record_effect)


class Instant(Case):
    def test_no_point_is_torn_or_lacks_an_earlier_write(self):
        store = self.remote()
        store.proxy.rates = dict.fromkeys(proxy.FAULTS, FAULT_RATE)
        cluster = self.backed_up(store, 3, FEW_COORDINATORS | {"min.insync.replicas": 2, "log.retention.check.interval.ms": 250})
        for topic, partitions in TOPICS.items():
            cluster.topic(topic, partitions, TIERED if topic == "debits" else {})
        for queue, kind in CHAIN.items():
            cluster.publish(queue, [], kind)
        consumers = [{"name": "projection", "accepts": [1], "queue": "projection"}]
        cluster.admin("PUT", "contracts/payments", {"optional": ["subject", "occurredAt"], "consumers": consumers})
        load = Load(cluster)
        self.addCleanup(load.stop)
        until("the first transfer and effect", lambda: load.transfers and load.handled)
        until("records that only the store has", lambda: Topic(cluster, "debits").offset(wire.EARLIEST_LOCAL) > 0)
        first = cluster.await_point()["number"]
        self.kill_in_turn(cluster, load, max(3, RESTORES // 16))
        until("every fault in the backup", lambda: has_every_fault(store.proxy.counts))
        load.stop()
        cluster.kill()

        store.verify()
        points = [point for point in store.points() if point["number"] >= first and point["state"] == "whole"]
        self.assertGreaterEqual(len(points), RESTORES)
        chosen = [points[at * len(points) // RESTORES] for at in range(RESTORES)]
        before, pool = store.proxy.counts.copy(), ThreadPoolExecutor(RESTORES_AT_ONCE)
        self.addCleanup(pool.shutdown, cancel_futures=True)
        checks = [pool.submit(self.check_point, store, load, point, at % 2 == 1) for at, point in enumerate(chosen)]
        for point, check in zip(chosen, checks, strict=True):
            with self.subTest(point=point):
                check.result()
        self.assertTrue(has_every_fault(store.proxy.counts - before), store.proxy.counts - before)

    def kill_in_turn(self, cluster, load, kills):
        for turn in range(kills):
            broker = cluster.brokers[turn % 3]
            broker.kill()
            broker.start()
            transfers, handled = len(load.transfers), len(load.handled)
            until("the clients", lambda t=transfers, h=handled: len(load.transfers) > t and len(load.handled) > h)
            for _ in range(RESTORES // kills + 1):
                last = cluster.status()["newest_whole"]["number"]
                cluster.await_status("a whole point", lambda status, last=last: status["newest_whole"]["number"] > last)

    def check_point(self, store, load, point, has_store):
        """With a store of its own the new cluster reads tiered records from its parent's. Without one it copies them first."""
        own = self.folder().settings("millrace.object.store.") if has_store else {}
        with LAUNCHING:
            restored = self.restoring(store, settings=FEW_COORDINATORS | own, point=point)
            restored.launch()
        try:
            until("the restored broker", restored.brokers[0].is_ready)
            until("the end of the open transaction", lambda: not restored.admin("GET", "transactions?open=true")["transactions"])
            values = read_topics(restored)
            self.check_transfers(values, load, point["time_ms"])
            self.check_events(restored, values["effects"], load, point["time_ms"])
        except AssertionError as error:
            error.add_note(restored.tails())
            raise
        finally:
            restored.kill()
            shutil.rmtree(restored.brokers[0].data, ignore_errors=True)

    def check_transfers(self, values, load, time_ms):
        debits, credits = (sorted(map(int, values[topic])) for topic in ("debits", "credits"))
        self.assertEqual(debits, credits, "a transaction is torn")
        self.assertEqual(len(debits), len(set(debits)))
        self.assertEqual(load.aborted & set(debits), set())
        self.assertEqual({number for number, at in load.transfers.items() if at < time_ms} - set(debits), set(), "commits are lost")
        under_way = min((number for number, at in load.transfers.items() if at > time_ms), default=load.next_transfer)
        self.assertEqual([number for number in debits if number > under_way], [], "commits from after the point")

    def check_events(self, restored, records, load, time_ms):
        effects = set(map(number_of, records))
        self.assertLessEqual(restored.admin("GET", "ledgers/projection@1")["receipts"], len(effects), "a receipt lacks its effect")
        found = effects | {number_of(body) for queue in CHAIN for body in peek(restored, queue)}
        self.assertEqual(set(range(max(found) + 1)) - found, set(), "events are lost between two queues")
        self.assertEqual({number for number, at in load.events.items() if at < time_ms} - found, set(), "confirmed events are lost")
