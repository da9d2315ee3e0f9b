"""The bounds on what waits for another broker. Each of three brokers has the memory cap, and a pause of one makes the others wait."""

import contextlib
import json
import os
import signal
import struct
from concurrent.futures import ThreadPoolExecutor

from capped import CAP_BYTES, KIB, MIB, Capped, peak
from cases import PROMPT
from lib.api import Refused
from lib.clients import event, send
from lib.cluster import Standalone
from lib.wait import until
from lib.wire.pipelined import Amqp, consume, in_parallel, method, open_channel, publish, qos, short

QUORUM = {"x-queue-type": "quorum"}
DELIVER, ACK, QOS_OK = (struct.pack(">HH", *ids) for ids in ((60, 60), (60, 80), (60, 11)))


@contextlib.contextmanager
def paused(*brokers):
    for broker in brokers:
        broker.process.send_signal(signal.SIGSTOP)
        # The other threads go on until one thread gets a processor and takes the signal.
        os.waitid(os.P_PID, broker.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    try:
        yield
    finally:
        for broker in brokers:
            broker.process.send_signal(signal.SIGCONT)


def ready(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def publish_confirmed(broker, message, count):
    """Does not wait for confirms between the messages. Returns the number that got an ack."""
    with Amqp(broker) as amqp:
        amqp.log_in().calls([open_channel(1), method(1, 85, 10, b"\0")])
        with ThreadPoolExecutor(1) as pool:
            writing = pool.submit(lambda: [amqp.write(message) for _ in range(count)])
            open_tags, first, acked = set(range(1, count + 1)), 1, 0
            while open_tags:
                answer = amqp.answer()
                tag, is_multiple = struct.unpack_from(">QB", answer, 4)
                settled = open_tags.intersection(range(first, tag + 1) if is_multiple & 1 else [tag])
                first = tag + 1 if is_multiple & 1 else first
                open_tags -= settled
                acked += len(settled) * (answer[:4] == ACK)
            writing.result()
        return acked


def deliveries(amqp, count):
    """The tags of the next deliveries."""
    tags = []
    while len(tags) < count:
        if (payload := amqp.answer())[:4] == DELIVER:
            tags.append(struct.unpack_from(">Q", payload, 5 + payload[4])[0])
    return tags


def ack(tag, is_multiple=False):
    return method(1, 60, 80, struct.pack(">QB", tag, is_multiple))


def reject(tag):
    return method(1, 60, 90, struct.pack(">QB", tag, 0))


def await_copies(broker):
    """Broker 0 may stop only when broker 2 has caught up."""
    until("the third copies", lambda: broker.admin("GET", "brokers/0/verdict")["may_stop"])


class CappedMembers(Capped):
    def cluster(self, settings=None, own=({}, {}, {})):
        cluster = Standalone(3, PROMPT | {"min.insync.replicas": 2} | (settings or {}))
        cluster.settings["millrace.cluster.brokers"], members = cluster.peers(3), cluster.brokers
        for member in members:
            member.settings, member.cgroup = own[member.node], self.cgroup.with_name(f"{self.cgroup.name}-{member.node}")
            member.cgroup.mkdir()
            self.addCleanup(member.cgroup.rmdir)
            (member.cgroup / "memory.limit_in_bytes").write_text(str(CAP_BYTES))
        self.addCleanup(cluster.close)
        cluster.start()
        for member in members:
            self.addCleanup(self.judge_member, member, peak(member))
        return members

    def judge_member(self, member, idle):
        """A member may be unready for a moment after a pause."""
        until("the broker", member.is_ready)
        print(f"peak {peak(member) // MIB} MiB ... ", end="", flush=True)
        self.assertLess(peak(member) - idle, CAP_BYTES)


class Replication(CappedMembers):
    def largest_message(self, size, settings):
        home, entry, _ = self.cluster({"millrace.amqp.message.max.bytes": 128 * MIB} | settings)
        channel = home.channel()
        for name, arguments in (("classic", {}), ("quorum", QUORUM)):
            channel.queue_declare(name, durable=True, arguments=arguments)
            self.assertEqual(publish_confirmed(entry, publish(name, size), 1), 1)
            self.assertEqual(len(entry.channel().basic_get(name, auto_ack=True)[2]), size)
        with self.refused(f"406.*{size}"):
            publish_confirmed(entry, publish("quorum", size + 1), 1)

    def test_a_message_of_256_kib_less_than_half_a_file_of_the_write_ahead_log(self):
        self.largest_message(32 * MIB - 256 * KIB, {})

    def test_a_message_of_256_kib_less_than_half_a_peer_frame(self):
        self.largest_message(64 * MIB - 256 * KIB, {"millrace.wal.file.bytes": 130 * MIB})

    def test_the_largest_kafka_request_in_one_batch(self):
        first, *_ = self.cluster()
        first.topic("orders", configs={"max.message.bytes": 200 * MIB, "min.insync.replicas": 3})
        self.assertEqual(send(first.producer({"message.max.bytes": 200 * MIB}), "orders", bytes(100 * MIB - KIB)), 0)

    def publish_past_a_paused_broker(self, size):
        first, _, third = self.cluster()
        channel, names, count = first.channel(), [f"q{n}" for n in range(8)], 80 * MIB // size
        for name in names:
            channel.queue_declare(name, durable=True, arguments=QUORUM)
        with paused(third), ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(lambda name: publish_confirmed(first, publish(name, size), count), names)), [count] * 8)
        await_copies(first)
        self.assertEqual([ready(channel, name) for name in names], [count] * 8)

    def test_640_mib_of_the_largest_messages_while_a_broker_is_paused(self):
        self.publish_past_a_paused_broker(16 * MIB)

    def test_640_mib_of_messages_of_1_mib_while_a_broker_is_paused(self):
        self.publish_past_a_paused_broker(MIB)

    def test_640_mib_of_messages_of_64_kib_while_a_broker_is_paused(self):
        self.publish_past_a_paused_broker(64 * KIB)

    def test_640_mib_of_the_largest_batches_while_a_broker_is_paused(self):
        first, _, third = self.cluster()
        first.admin("PUT", "topics/orders", {"partitions": 64})
        producer, errors = first.producer({"message.max.bytes": 2 * MIB}), []
        with paused(third):
            for n in range(640):
                producer.produce("orders", bytes(MIB - 60), partition=n % 64, on_delivery=lambda error, _: errors.append(error))
            until("the acknowledgements", lambda: producer.flush(1) == 0)
        self.assertEqual(errors, [None] * 640)
        await_copies(first)

    def test_131072_unconfirmed_messages_while_a_broker_is_paused(self):
        first, _, third = self.cluster()
        channel = first.channel()
        channel.queue_declare("q", durable=True, arguments=QUORUM)
        with paused(third), ThreadPoolExecutor(8) as pool:
            self.assertEqual(sum(pool.map(lambda _: publish_confirmed(first, publish("q", 1), 16_384), range(8))), 131_072)
        self.assertEqual(ready(channel, "q"), 131_072)


class Waiting(CappedMembers):
    def behind_a_get(self, entry, size):
        """Channel 1 waits for a queue, with `size` bytes of messages behind that. Then channel 2 asks for an answer."""
        amqp = self.enterContext(Amqp(entry)).log_in()
        amqp.calls([open_channel(1), open_channel(2)])
        return amqp, method(1, 60, 70, b"\0\0" + short("q") + b"\1") + publish("nowhere", 64 * KIB) * (size // (64 * KIB)) + qos(2)

    def test_4_mib_of_frames_behind_a_slow_method(self):
        home, entry, _ = self.cluster({"millrace.amqp.operation.timeout.ms": 8000})
        home.channel().queue_declare("q", durable=True)
        (below, few), (above, many) = self.behind_a_get(entry, 4 * MIB - 64 * KIB), self.behind_a_get(entry, 5 * MIB)
        with paused(home):
            self.assertEqual(below.call(few), QOS_OK)
            # The broker reads on only after the method has failed.
            with self.refused("404|506|541"):
                above.call(many)

    def test_4_mib_of_frames_behind_a_slow_method_on_each_of_200_connections(self):
        home, entry, _ = self.cluster({"millrace.amqp.operation.timeout.ms": 8000})
        home.channel().queue_declare("q", durable=True)
        clients = [self.behind_a_get(entry, 4 * MIB - 64 * KIB) for _ in range(200)]

        def wait(client):
            with contextlib.suppress(Refused):
                client[0].call(client[1])

        with paused(home), ThreadPoolExecutor(len(clients)) as pool:
            list(pool.map(wait, clients))

    def settle_while_paused(self, count):
        """Returns the number of messages that come back."""
        home, entry, _ = self.cluster({"millrace.queue.consumer.grace.ms": 600_000})
        channel = home.channel()
        channel.queue_declare("q", durable=True)
        amqp = self.enterContext(Amqp(entry)).log_in()
        amqp.calls([open_channel(1), consume("q", "a")])
        with ThreadPoolExecutor(1) as pool:
            publishing = pool.submit(publish_confirmed, home, publish("q", 0), count)
            tags = deliveries(amqp, count)
            self.assertEqual(publishing.result(), count)
        with paused(home):
            until("the silence", lambda: "connection lost peer=0" in entry.log.read_text())
            # Neighbours with the same outcome would share a request.
            amqp.write(b"".join(ack(tag) if tag % 2 else reject(tag) for tag in tags) + qos())
            until("the answer", lambda: amqp.answer() == QOS_OK)
            if count > 100_000:
                until("the warning", lambda: "too many requests wait" in entry.log.read_text())
        until("the end of the deliveries", lambda: home.admin("GET", "vhosts/%2F/queues/q")["unacked"] == 0)
        return ready(channel, "q")

    def test_100000_requests_wait_for_a_silent_broker(self):
        self.assertEqual(self.settle_while_paused(100_000), 0)

    def test_a_further_request_for_a_silent_broker_is_dropped(self):
        self.assertEqual(self.settle_while_paused(100_001), 1)

    def test_32_mib_of_a_journal_that_takes_no_writes(self):
        def claim(number):
            return "POST", "/ledger/v1/billing@1/claim", {"event": json.loads(event(f"{number:04}")), "token": "t", "leaseSeconds": 3600}

        def confirm(number):
            return "POST", "/ledger/v1/billing@1/confirm", {"source": "shop", "id": f"{number:04}", "token": "t", "result": "x" * (4 * KIB - 2)}

        def is_admitted(number):
            with contextlib.suppress(Refused):
                return first.http("REGISTRY", *claim(number))

        first, _, third = self.cluster()
        first.admin("PUT", "contracts/orders", {"consumers": [{"name": "billing", "accepts": [1]}]})
        first.admin("PUT", "topics/ledger.billing.1", {"configs": {"min.insync.replicas": "3"}})
        # An outcome counts with 200 bytes, its source, its id, its place and its result.
        count = (32 * MIB - 1) // (200 + 4 + 4 + len("http") + 4 * KIB)
        in_parallel(first, "REGISTRY", count + 1, claim)
        with paused(third):
            until("a new leader", lambda: is_admitted(0))
            in_parallel(first, "REGISTRY", count, confirm)
            first.http("REGISTRY", *claim(count + 1))
            first.http("REGISTRY", *confirm(count))
            with self.refused("429"):
                first.http("REGISTRY", *claim(count + 2))
        until("room in the ledger", lambda: is_admitted(count + 2))
        until("the whole journal", lambda: len(first.read("ledger.billing.1")) == count + 1)

    def test_250000_messages_wait_to_be_retained(self):
        first, _, third = self.cluster()
        channel = first.channel()
        channel.queue_declare("q", durable=True, arguments=QUORUM | {"x-retain": "1h"})
        (topic,) = (name for name in first.producer().list_topics().topics if name.startswith("retained-"))
        first.admin("PUT", f"topics/{topic}", {"configs": {"min.insync.replicas": "3"}})
        amqp = self.enterContext(Amqp(first)).log_in()

        def pass_through(count):
            self.assertEqual(publish_confirmed(first, publish("q", 0), count), count)
            for done in range(0, count, 1000):
                amqp.write(ack(deliveries(amqp, min(1000, count - done))[-1], is_multiple=True))

        with paused(third):
            self.assertEqual(publish_confirmed(first, publish("q", 0), 1), 1)
            amqp.calls([open_channel(1), consume("q", "a")])
            amqp.write(ack(deliveries(amqp, 1)[0]))
            pass_through(249_998)
            until("the acknowledgements", lambda: first.admin("GET", "vhosts/%2F/queues/q")["unacked"] == 0)
            pass_through(1)
            until("the acknowledgements", lambda: first.admin("GET", "vhosts/%2F/queues/q")["unacked"] == 0)
            self.assertEqual(publish_confirmed(first, publish("q", 0), 1), 0)
        until("room in the shard", lambda: publish_confirmed(first, publish("q", 0), 1))

    def test_20_names_of_each_kind_in_the_health_report(self):
        first, _, third = self.cluster()
        first.admin("PUT", "topics/orders", {"partitions": 21})
        with paused(third):
            until("the short partitions", lambda: first.admin("GET", "health")["under_replicated"]["count"] >= 21)
            self.assertEqual(len(first.admin("GET", "health")["under_replicated"]["first"]), 20)
