"""A classic queue becomes a quorum queue while it serves."""

import contextlib
import errno
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pika
from capped import MIB, slow
from cases import Case, metric
from lib import cluster
from lib.api import Refused
from lib.clients import confirming
from lib.cluster import Broker
from lib.ports import free_offset
from lib.wait import until
from lib.wire.pipelined import publish
from test_limits_cluster import CappedMembers, paused, publish_confirmed, ready

PERSISTENT = pika.BasicProperties(delivery_mode=2)
RATE = "millrace.rebalance.bytes.per.second"


def shown(broker, name):
    return broker.admin("GET", f"vhosts/%2F/queues/{name}")


def begin(broker, name):
    return broker.admin("PUT", f"vhosts/%2F/queues/{name}/conversion")


def is_converted(broker, name):
    with contextlib.suppress(Refused, OSError):
        return shown(broker, name)["kind"] == "quorum"


def consumer(channel, name, **options):
    """The deliveries so far, and a function that waits for a number of them."""
    got = []
    channel.basic_consume(name, lambda _, delivery, __, body: got.append((delivery, body)), **options)
    return got, lambda count: until(f"{count} deliveries", lambda: channel.connection.process_data_events(0.05) or len(got) >= count)


class Load:
    """A publisher that repeats each number until it is confirmed, and a consumer. Both connect again after a failure."""

    def __init__(self, brokers, name):
        self.brokers, self.name, self.confirmed, self.delivered, self.longest_wait_s = brokers, name, 0, [], 0
        self.stops_publishing, self.stops_consuming = threading.Event(), threading.Event()

    def reconnecting(self, work, stops):
        for broker in itertools.cycle(self.brokers):
            with contextlib.suppress(pika.exceptions.AMQPError, OSError):
                channel = broker.channel()
                try:
                    channel.queue_declare(self.name, durable=True, arguments={"x-queue-type": "classic"})
                    work(channel)
                finally:
                    channel.connection.close()
            if stops.wait(0.05):
                return

    def publish_one(self, channel):
        began = time.monotonic()
        channel.basic_publish("", self.name, str(self.confirmed).encode().ljust(1000), PERSISTENT)
        self.confirmed, self.longest_wait_s = self.confirmed + 1, max(self.longest_wait_s, time.monotonic() - began)

    def publish(self):
        def work(channel):
            while not self.stops_publishing.wait(0.01):
                self.publish_one(channel)

        self.reconnecting(work, self.stops_publishing)

    def consume(self):
        def work(channel):
            channel.basic_qos(prefetch_count=10)
            for delivery, _, body in channel.consume(self.name, inactivity_timeout=0.1):
                if self.stops_consuming.is_set():
                    return
                if delivery:
                    self.delivered.append(int(body))
                    # A consumer that is slower than the publisher keeps the backlog.
                    self.stops_publishing.wait(0.02)
                    channel.basic_ack(delivery.delivery_tag)

        self.reconnecting(work, self.stops_consuming)

    @contextlib.contextmanager
    def running(self, *works):
        with ThreadPoolExecutor(2) as pool:
            futures = [pool.submit(work) for work in works]
            try:
                yield futures
            finally:
                self.stops_publishing.set()
                self.stops_consuming.set()
            for future in futures:
                future.result()


class Conversion(CappedMembers):
    def test_messages_order_bindings_and_consumers_stay(self):
        home, entry, third = self.cluster()
        publisher, holder = home.channel(), entry.channel()
        publisher.queue_declare("q", durable=True, arguments={"x-queue-mode": "lazy", "x-message-ttl": 3_600_000})
        publisher.queue_bind("q", "amq.direct", "key")

        def send(numbers):
            for n in numbers:
                publisher.basic_publish("amq.direct", "key", str(n).encode(), pika.BasicProperties(priority=n % 9, delivery_mode=1 + n % 2))

        send(range(20))
        holder.basic_qos(prefetch_count=3)
        got, await_count = consumer(holder, "q", exclusive=True)
        await_count(3)
        holder.basic_ack(got[1][0].delivery_tag)
        await_count(4)
        self.assertIn("is a quorum queue", third.millrace("queue", "convert", "q"))
        send(range(20, 30))

        await_count(7)
        self.assertEqual([(int(body), one.redelivered) for one, body in got[4:]], [(0, True), (2, True), (3, True)])
        # These name deliveries of the classic queue, and must settle no message of the quorum queue.
        for stale, _ in (got[0], got[2], got[3]):
            holder.basic_reject(stale.delivery_tag, requeue=False)
        holder.queue_declare("q", passive=True)
        self.assertEqual((shown(third, "q")["ready"], shown(third, "q")["unacked"]), (26, 3))
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
            consumer(third.channel(), "q")
        for index in range(4, 33):
            await_count(index + 1)
            holder.basic_ack(got[index][0].delivery_tag)
        self.assertEqual([int(body) for _, body in got[4:]], [0, *range(2, 30)])
        until("the empty queue", lambda: shown(home, "q")["unacked"] == 0)

        for stated in ({}, {"x-queue-type": "classic", "x-queue-mode": "lazy"}, {"x-queue-type": "quorum"}):
            publisher.queue_declare("q", durable=True, arguments=stated | {"x-message-ttl": 3_600_000})
        with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "406.*x-message-ttl"):
            publisher.queue_declare("q", durable=True)

    def test_a_converted_queue_keeps_its_times_and_outlives_its_home(self):
        home, entry, third = self.cluster()
        channel = home.channel()
        channel.queue_declare("dead", durable=True, arguments={"x-queue-type": "quorum"})
        channel.queue_declare("q", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
        channel.basic_publish("", "q", b"expires", pika.BasicProperties(expiration="4000"))
        channel.basic_publish("", "q", b"stays")
        entry.millrace("queue", "convert", "q")
        home.process.kill()
        channel = entry.channel()
        until("the dead letter", lambda: ready(channel, "dead") == 1)
        for broker in (entry, third):
            broker.process.terminate()
            broker.process.wait()
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(Broker.start, (home, entry, third)))
        channel = home.channel()
        until("the queue", lambda: ready(channel, "q") == 1)
        self.assertEqual([channel.basic_get(name, auto_ack=True)[2] for name in ("q", "dead", "dead")], [b"stays", b"expires", None])

    def test_a_full_queue_keeps_its_deliveries_and_a_declaration_keeps_a_queue_alive(self):
        broker = self.start()
        channel, holder = broker.channel(), broker.channel()
        channel.queue_declare("full", durable=True, arguments={"x-max-length": 10})
        holder.basic_qos(prefetch_count=10)
        _, await_count = consumer(holder, "full")
        for n in range(20):
            channel.basic_publish("", "full", str(n).encode())
        await_count(10)
        broker.millrace("queue", "convert", "full")
        holder.connection.close()
        until("all messages", lambda: ready(channel, "full") == 20)
        self.assertEqual([int(channel.basic_get("full", auto_ack=True)[2]) for _ in range(20)], list(range(20)))

        def declare(name):
            return channel.queue_declare(name, durable=True, arguments={"x-expires": 3000}).method.message_count

        declare("kept")
        channel.basic_publish("", "kept", b"stays")
        broker.millrace("queue", "convert", "kept")
        declare("unused")
        until("the end of the later queue", lambda: declare("kept") != 1 or len(broker.admin("GET", "vhosts/%2F/queues")) == 2)
        self.assertEqual(declare("kept"), 1)

    def test_an_ordered_queue_waits_for_the_acknowledgement_of_its_active_consumer(self):
        broker = self.start()
        channel = broker.channel()
        channel.queue_declare("q", durable=True, arguments={"x-single-active-consumer": True})
        got, await_count = consumer(channel, "q")
        channel.basic_publish("", "q", b"first")
        await_count(1)
        begin(broker, "q")
        until("a failed attempt", lambda: "holds an unacknowledged message" in broker.log.read_text())
        channel.basic_ack(got[0][0].delivery_tag)
        until("the conversion", lambda: is_converted(broker, "q"))
        channel.basic_publish("", "q", b"second")
        await_count(2)
        self.assertEqual([body for _, body in got], [b"first", b"second"])

    def test_the_active_consumer_stays_active_and_its_successors_keep_their_order(self):
        home, second, third = self.cluster()
        publisher = home.channel()
        publisher.queue_declare("q", durable=True, arguments={"x-single-active-consumer": True})
        # A broker attaches the consumers anew in the order of their connections, which is the reverse of their places here.
        channels = [broker.channel() for broker in (home, second, third, third, third)][::-1]
        places = [(channel, *consumer(channel, "q", auto_ack=True)) for channel in channels]
        second.millrace("queue", "convert", "q")
        for number, (channel, got, _) in enumerate(places):
            publisher.basic_publish("", "q", str(number).encode())
            until("a delivery", lambda number=number: [c.connection.process_data_events(0) for c in channels[number:]] and any(g for _, g, _ in places[number:]))
            self.assertEqual([int(body) for _, body in got], [number])
            until("its settlement", lambda: shown(home, "q")["unacked"] == 0)
            channel.connection.close()
            until("its successor", lambda number=number: shown(home, "q")["consumers"] == len(places) - number - 1)

    def test_a_client_that_waits_for_an_exclusive_consumer_does_not_displace_it(self):
        home, second, third = self.cluster()
        publisher, stops = home.channel(), threading.Event()
        rivals = [broker.channel().connection for broker in (home, second, third)]

        def refusals(connection, name):
            count = 0
            while not stops.is_set():
                with self.assertRaisesRegex(pika.exceptions.ChannelClosedByBroker, "403"):
                    consumer(connection.channel(), name, exclusive=True)
                count += 1
            return count

        for name, broker in (("near", home), ("far", third)):
            publisher.queue_declare(name, durable=True)
            got, await_count = consumer(broker.channel(), name, exclusive=True)
            stops.clear()
            with ThreadPoolExecutor(3) as pool:
                counts = pool.map(refusals, rivals, itertools.repeat(name))
                try:
                    second.millrace("queue", "convert", name)
                finally:
                    stops.set()
                self.assertTrue(all(list(counts)))
            publisher.basic_publish("", name, b"for the holder")
            await_count(1)
            self.assertEqual(got[0][1], b"for the holder")

    def test_a_queue_that_would_lose_a_setting_is_refused(self):
        broker = self.start()
        channel = broker.channel()
        channel.exchange_declare("near", "x-local-random")
        policy = {"pattern": "^bounded$", "apply-to": "classic_queues", "definition": {"max-length": 5}}
        broker.http("MANAGEMENT", "PUT", "/api/policies/%2F/bound", policy, {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q="})
        for name, options, cause in (
            ("ranked", {"arguments": {"x-max-priority": 3}}, "x-max-priority"),
            ("overflowing", {"arguments": {"x-overflow": "reject-publish-dlx"}}, "x-overflow"),
            ("passing", {"auto_delete": True}, "auto-delete"),
            ("bounded", {}, "x-max-length"),
            ("local", {}, "x-local-random"),
            ("log", {"arguments": {"x-queue-type": "stream"}}, "a stream"),
        ):
            channel.queue_declare(name, durable=True, **options)
            if name == "local":
                channel.queue_bind(name, "near", "")
            with self.subTest(name), self.refused(f"cannot become a quorum queue.*{cause}"):
                broker.millrace("queue", "convert", name)
            self.assertNotIn("converting", shown(broker, name))

    def test_a_cancelled_conversion_and_one_without_a_majority_leave_the_classic_queue_whole(self):
        home, second, third = self.cluster({RATE: 100_000})
        channel = home.channel()
        channel.queue_declare("q", durable=True)
        self.assertEqual(publish_confirmed(home, publish("q", 1000), 300), 300)
        self.assertTrue(begin(second, "q")["converting"])
        self.assertIn("keeps its type", second.millrace("queue", "convert", "q", "--cancel"))
        begin(home, "q")
        with paused(second, third):
            channel.basic_publish("", "q", b"without a majority")
            self.assertEqual(metric(home, r'millrace_queue_ready\{[^}]*queue="q"'), 301)
        until("the conversion", lambda: is_converted(third, "q"))
        self.assertEqual(ready(third.channel(), "q"), 301)

    def test_nothing_is_lost_or_overtaken_while_each_broker_is_killed_in_turn(self):
        brokers = self.cluster({RATE: 300_000})
        for number, (victim, is_near_the_end) in enumerate(itertools.product(brokers, (False, True))):
            others, name = [broker for broker in brokers if broker is not victim], f"q{number}"
            channel, load = brokers[0].channel(), Load(brokers[number % 3 :] + brokers[: number % 3], name)
            channel.queue_declare(name, durable=True)
            for _ in range(20 if is_near_the_end else 400):
                load.publish_one(channel)
            with load.running(load.publish, load.consume) as (publishing, _):
                until("a delivery", lambda load=load: load.delivered)
                begin(others[0], name)
                seen = load.confirmed
                until("a publish during the conversion", lambda load=load, seen=seen: load.confirmed > seen + 2)
                victim.process.kill()
                victim.process.wait()
                Broker.start(victim)
                until("the conversion", lambda others=others, name=name: is_converted(others[0], name))
                seen = load.confirmed
                until("publishes after the conversion", lambda load=load, seen=seen: load.confirmed > seen + 20)
                load.stops_publishing.set()
                publishing.result()
                until("every confirmed message", lambda load=load: set(range(load.confirmed)) <= set(load.delivered))
            firsts = list(dict.fromkeys(load.delivered))
            self.assertEqual(firsts, list(range(len(firsts))), name)
            until("all brokers", lambda: all(broker.is_ready() for broker in brokers))

    @slow
    def test_a_million_messages_and_the_pause_of_a_publisher(self):
        home, entry, _ = self.cluster()
        channel, load = home.channel(), Load([entry], "q")
        channel.queue_declare("q", durable=True)
        for _ in range(10):
            self.assertEqual(publish_confirmed(home, publish("q", 100), 100_000), 100_000)
        with load.running(load.publish):
            until("a publish", lambda: load.confirmed)
            entry.millrace("queue", "convert", "q")
            seen = load.confirmed
            until("a further publish", lambda: load.confirmed > seen + 5)
        print(f"longest wait for a confirm {load.longest_wait_s:.2f} s ... ", end="", flush=True)
        self.assertEqual(ready(channel, "q"), 1_000_000 + load.confirmed)


class FullDisk(CappedMembers):
    """The queue `q` of broker 0 has 16 MB of numbered messages. One broker has a small volume."""

    COUNT = 160

    def prepare(self, small, rate):
        self.volume = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=160m", "millrace-conversion", self.volume], check=True)
        self.addCleanup(subprocess.run, ["umount", self.volume], check=True)
        own = [{"log.dirs": self.volume / "data"} if number == small else {} for number in range(3)]
        settings = {RATE: rate, "millrace.disk.free.limit.bytes": 16 * MIB, "millrace.wal.file.bytes": 4 * MIB}
        self.brokers = self.cluster(settings, own)
        self.channel, self.ballast = self.brokers[0].channel(), self.volume / "ballast"
        self.channel.queue_declare("q", durable=True)
        for number in range(self.COUNT):
            self.publish(number)

    def publish(self, number):
        self.channel.basic_publish("", "q", str(number).encode().ljust(100_000), PERSISTENT)

    def leave_free(self, size):
        with self.ballast.open("ab", buffering=0) as file:
            try:
                while (excess := shutil.disk_usage(self.volume).free - size) > 0:
                    file.write(bytes(min(excess, MIB)))
            except OSError as error:
                self.assertEqual(error.errno, errno.ENOSPC)

    def await_failure(self, text):
        until(f"a failure with '{text}'", lambda: text in shown(self.brokers[1], "q").get("conversion_failure", ""))

    def expect_converted(self, numbers):
        until("the conversion", lambda: is_converted(self.brokers[1], "q"))
        self.assertNotIn("conversion_failure", shown(self.brokers[1], "q"))
        channel = self.brokers[1].channel()
        got, await_count = consumer(channel, "q", auto_ack=True)
        await_count(len(numbers))
        self.assertEqual(([int(body) for _, body in got], ready(channel, "q")), (list(numbers), 0))

    def test_a_conversion_waits_for_room_on_each_member_and_blocks_no_publisher(self):
        self.prepare(small=2, rate=50 * MIB)
        self.leave_free(40 * MIB)
        command = [os.environ["MILLRACE"], "queue", "convert", "q", "--admin", f"127.0.0.1:{self.brokers[1].ports['ADMIN']}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as verb:
            try:
                self.await_failure("broker 2 says: the disk has")
                self.assertIn("free space or enlarge the disk", next(line for line in verb.stderr if "failed" in line))
                self.publish(self.COUNT)
                self.assertNotIn("low on disk", self.brokers[2].log.read_text())
                self.ballast.unlink()
                self.expect_converted(range(self.COUNT + 1))
                self.assertIn("is a quorum queue", verb.communicate()[0])
            finally:
                verb.kill()

    def fills_during_the_copy(self, small):
        self.prepare(small, rate=2 * MIB)
        free = shutil.disk_usage(self.volume).free
        begin(self.brokers[1], "q")
        until("a part of the copy", lambda: shutil.disk_usage(self.volume).free < free - 6 * MIB)
        self.leave_free(0)
        self.await_failure(f"broker {small} is short of disk space")
        self.assertEqual(shown(self.brokers[1], "q")["kind"], "classic")
        self.assertEqual(int(self.brokers[1].channel().basic_get("q", auto_ack=True)[2]), 0)
        # There is room for one copy now. After an alarm the conversion asks for twice that.
        self.ballast.unlink()
        self.leave_free(56 * MIB)
        self.await_failure(f"broker {small} says: the disk has")
        self.publish(self.COUNT)
        self.ballast.unlink()
        self.expect_converted(range(1, self.COUNT + 1))

    def test_the_disk_of_another_member_fills_during_the_copy(self):
        self.fills_during_the_copy(2)

    def test_the_disk_of_the_queues_broker_fills_during_the_copy(self):
        self.fills_during_the_copy(0)


class LocalMode(Case):
    def setUp(self):
        super().setUp()
        self.offset = self.enterContext(free_offset())

    def running(self, **spec):
        queue = {"apiVersion": "millrace.dev/v1", "kind": "Queue", "metadata": {"name": "q"}, "spec": {"clusterRef": {"name": "main"}} | spec}
        return cluster.running(os.environ["MILLRACE"], self.folder / "data", "--port-offset", self.offset, "-f", self.write("q.yaml", json.dumps(queue)))

    def channel(self):
        return confirming(5672 + self.offset)

    def test_an_edit_of_the_type_converts_the_queue_and_sets_what_only_a_quorum_queue_has(self):
        with self.running(type="Classic"):
            channel = self.channel()
            for number in range(20):
                channel.basic_publish("", "q", str(number).encode(), PERSISTENT)
        with self.running(type="Quorum", deliveryLimit=3) as local:
            self.assertIn("type: classic -> quorum; x-delivery-limit: none -> 3", local.log.read_text())
            queue = json.loads(self.millrace("queue", "show", "q", "-o", "json", MILLRACE_ADMIN=f"127.0.0.1:{9644 + self.offset}")[1])
            self.assertEqual((queue["kind"], len(queue["members"]), queue["overrides"]), ("quorum", 3, {"x-delivery-limit": 3}))
            channel = self.channel()
            channel.queue_declare("q", durable=True, arguments={"x-queue-type": "classic"})
            self.assertEqual([int(channel.basic_get("q", auto_ack=True)[2]) for _ in range(20)], list(range(20)))
        with self.running(type="Classic") as local:
            self.assertIn("set spec.type: Quorum", local.log.read_text())
            self.assertIn("Queue 'q' owns this queue", self.millrace("queue", "convert", "q", MILLRACE_ADMIN=f"127.0.0.1:{9644 + self.offset}")[1])
