"""Classic and quorum queues, and ledgers, in a restored cluster."""

import concurrent.futures
import contextlib
import json
import os
import shutil
import threading
import unittest

import pika
from lib.case import BACKUP, Case
from lib.wait import DEADLINE_S, IS_SLOW, until

KINDS = ("classic", "quorum")
PERSISTENT = pika.BasicProperties(delivery_mode=2)
MIB = 1 << 20
slow = unittest.skipUnless(IS_SLOW, "takes over 20 s")


def numbered(count, first=0, size=0):
    return [f"{n}:".encode() + os.urandom(size) for n in range(first, first + count)]


def declare(channel, queue, kind, arguments=None):
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": kind} | (arguments or {}))


def depth(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def take(channel, queue, count):
    """Gets messages, and leaves them unacknowledged."""
    return [channel.basic_get(queue) for _ in range(count)]


def acknowledge(channel, queue, deliveries):
    for method, _, _ in deliveries:
        channel.basic_ack(method.delivery_tag)
    # The answer comes behind the acknowledgements.
    depth(channel, queue)


def close(channel):
    with contextlib.suppress(pika.exceptions.AMQPError):
        channel.connection.close()


def stored_bytes(store):
    return sum(path.stat().st_size for path in store.files("objects"))


def event(number):
    envelope = {"contractVersion": 1, "id": f"e{number}", "source": "shop", "type": "paid", "data": {"schemaVersion": 1}}
    return json.dumps(envelope).encode()


class Queues(Case):
    def opened(self, cluster, node=None):
        channel = cluster.channel(node)
        self.addCleanup(close, channel)
        return channel

    def begin_backup(self, cluster, store):
        """Restarts a cluster that has run without a store."""
        cluster.kill()
        cluster.settings |= store.settings("millrace.object.store.") | BACKUP
        cluster.start()

    def assert_same(self, found, expected):
        self.assertEqual([body.split(b":")[0] for body in found], [body.split(b":")[0] for body in expected])
        self.assertTrue(found == expected, "the bodies differ")

    def check_order_and_unacknowledged_messages(self, old_size, new_size):
        store = self.folder()
        old = self.backed_up(store, old_size)
        channel, bodies = self.opened(old), numbered(20)
        for kind in KINDS:
            old.publish(kind, bodies[:10], kind)
        old.await_point()
        for kind in KINDS:
            old.publish(kind, bodies[10:], kind)
            deliveries = take(channel, kind, 5)
            acknowledge(channel, kind, [deliveries[0], deliveries[3]])
        channel.basic_publish("", "classic", b"transient")
        point = old.await_point()
        for kind in KINDS:
            old.publish(kind, [b"after the point"], kind)
        old.kill()

        new = self.restored(store, new_size, point=point)
        channel = self.opened(new)
        for kind in KINDS:
            new.publish(kind, [b"new"], kind)
            deliveries = take(channel, kind, 19)
            self.assertEqual([body for _, _, body in deliveries], bodies[1:3] + bodies[4:] + [b"new"])
            marks = [method.redelivered for method, _, _ in deliveries]
            self.assertEqual((marks[:3], marks[-1], depth(channel, kind)), ([True] * 3, False, 0))
        new.millrace("shard", "verify")

    def test_one_broker_is_restored_onto_three(self):
        self.check_order_and_unacknowledged_messages(1, 3)

    def test_three_brokers_are_restored_onto_one(self):
        self.check_order_and_unacknowledged_messages(3, 1)

    def test_a_large_backlog_is_uploaded_once_in_slabs_and_bases(self):
        store, old = self.folder(), self.cluster(1, {})
        old.start()
        bodies = numbered(48, size=MIB // 4)
        for kind in KINDS:
            old.publish(kind, bodies, kind)
        self.begin_backup(old, store)
        old.await_point()
        before = stored_bytes(store)
        self.assertGreater(before, 24 * MIB)

        old.kill()
        old.start()
        channel, later = self.opened(old), numbered(3, first=48)
        for kind in KINDS:
            acknowledge(channel, kind, take(channel, kind, 8))
            old.publish(kind, later, kind)
        old.await_point()
        self.assertLess(stored_bytes(store) - before, MIB)
        old.kill()

        new = self.restored(store)
        for kind in KINDS:
            self.assert_same(new.drain(kind), bodies[8:] + later)

    def test_a_classic_queue_whose_files_were_lost_is_uploaded_again(self):
        store = self.folder()
        old = self.backed_up(store)
        old.publish("q", numbered(5))
        old.await_point()
        old.kill()
        shutil.rmtree(old.brokers[0].data / "queues")
        # The new messages take the same positions before the next point.
        old.settings["millrace.backup.enable"] = "false"
        old.start()
        old.publish("q", others := numbered(5, first=100))
        self.begin_backup(old, store)
        old.await_point()
        old.kill()
        self.assertEqual(self.restored(store).drain("q"), others)

    def test_shared_bodies_priorities_and_properties_come_back(self):
        store = self.folder()
        old = self.backed_up(store)
        channel, bodies = self.opened(old), numbered(40, size=8000)
        for queue, arguments in (("plain", {}), ("drained", {}), ("ranked", {"x-max-priority": 1})):
            declare(channel, queue, "classic", arguments)
            channel.queue_bind(queue, "amq.fanout")
        for number, body in enumerate(bodies):
            channel.basic_publish("amq.fanout", "key", body, pika.BasicProperties(delivery_mode=2, priority=number % 2, headers={"n": number}))
        self.assertTrue(list(old.brokers[0].data.glob("queues/*/*.bodies")))
        old.drain("drained")
        old.await_point()
        old.kill()

        new = self.restored(store)
        self.assert_same(new.drain("ranked"), bodies[1::2] + bodies[::2])
        self.assertEqual(new.drain("drained"), [])
        found = [(method.exchange, method.routing_key, properties.headers["n"], body) for method, properties, body in take(self.opened(new), "plain", 40)]
        self.assertTrue(found == [("amq.fanout", "key", number, body) for number, body in enumerate(bodies)])

    def test_messages_expire_only_when_the_hold_ends(self):
        store = self.folder()
        old = self.backed_up(store)
        channel = self.opened(old)
        declare(channel, "expired", "classic")
        for kind in KINDS:
            # A delivered message does not expire. It is overdue when it comes back.
            declare(channel, kind, kind, {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "expired"})
            channel.basic_consume(kind, lambda *_: None)
            channel.basic_publish("", kind, kind.encode(), PERSISTENT)
        old.await_point()
        old.kill()

        new = self.restored(store)
        for _ in range(2):
            new.kill()
            new.start()
            channel = self.opened(new)
            self.assertEqual([depth(channel, queue) for queue in (*KINDS, "expired")], [1, 1, 0])
        new.millrace("restore", "finish")
        until("the expiry", lambda: depth(channel, "expired") == 2)
        self.assertEqual(sorted(new.drain("expired")), [b"classic", b"quorum"])

    def test_a_dead_letter_that_waits_is_not_lost(self):
        store = self.folder()
        old = self.backed_up(store)
        channel = self.opened(old)
        declare(channel, "full", "classic", {"x-max-length": 1, "x-overflow": "reject-publish"})
        channel.basic_publish("", "full", b"first", PERSISTENT)
        for kind in KINDS:
            declare(channel, kind, kind, {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "full"})
            channel.basic_publish("", kind, kind.encode(), PERSISTENT)
            channel.basic_reject(channel.basic_get(kind)[0].delivery_tag, requeue=False)
            self.assertEqual(depth(channel, kind), 0)
        old.await_point()
        old.kill()

        new, found = self.restored(store), []
        # As after a restart, a classic queue has its dead letter as an ordinary message.
        self.assertEqual(new.drain("classic"), [b"classic"])
        until("the dead letter", lambda: found.extend(new.drain("full")) or len(found) > 1)
        self.assertEqual(found, [b"first", b"quorum"])

    def test_a_ledger_keeps_its_receipts_and_goes_on_with_its_journal(self):
        def consume(cluster, numbers):
            channel = self.opened(cluster)
            for number in numbers:
                channel.basic_publish("", "projection", event(number), PERSISTENT)
            deliveries = take(channel, "projection", depth(channel, "projection"))
            acknowledge(channel, "projection", deliveries)
            return [json.loads(body)["id"] for _, _, body in deliveries]

        # The shard's entries are too large for a first piece, so the first receipts are in a base.
        store, old = self.folder(), self.cluster(1, {"millrace.raft.snapshot.log.bytes": MIB})
        old.start()
        old.publish("projection", [], "quorum")
        consumers = [{"name": "projection", "accepts": [1], "queue": "projection"}]
        old.admin("PUT", "contracts/payments", {"optional": ["subject", "occurredAt"], "consumers": consumers})
        self.assertEqual(consume(old, [0, 1]), ["e0", "e1"])
        old.publish("projection", numbered(40, size=MIB // 4), "quorum")
        self.begin_backup(old, store)
        old.await_point()
        self.assertEqual(consume(old, [1, 2]), ["e2"])
        old.publish("projection", [event(3)], "quorum")
        old.await_point()
        old.kill()

        new = self.restored(store)
        self.assertEqual(consume(new, [0, 2, 3, 4]), ["e3", "e4"])
        ledger = new.admin("GET", "ledgers/projection@1")
        self.assertEqual((ledger["receipts"], ledger["pending"], ledger["refused"]), (5, 0, 40))
        total = sum(ledger["outcomes"].values())
        journal = until("the journal", lambda: len(records := new.values("ledger.projection.1")) >= total and records)
        outcomes = [json.loads(record)["outcome"] for record in journal]
        self.assertEqual((len(outcomes), outcomes.count("effect-recorded"), outcomes.count("lost")), (total, 5, 0))

    def test_a_fed_queue_goes_on_in_its_topic(self):
        store = self.folder()
        old = self.backed_up(store)
        old.topic("orders")
        channel, bodies = self.opened(old), numbered(9)
        declare(channel, "fed", "quorum", {"x-source-topic": "orders"})
        old.produce("orders", bodies[:6])
        until("the records", lambda: depth(channel, "fed") == 6)
        acknowledge(channel, "fed", take(channel, "fed", 2))
        old.await_point()
        old.kill()

        new, found = self.restored(store), []
        new.produce("orders", bodies[6:])
        until("the records", lambda: found.extend(new.drain("fed")) or len(found) >= 7)
        self.assertEqual(found, bodies[2:])

    def test_a_moved_queue_is_not_uploaded_again(self):
        store = self.folder()
        old = self.backed_up(store, 3)
        old.publish("q", bodies := numbered(40, size=MIB // 4))
        old.await_point()
        before, home = stored_bytes(store), old.admin("GET", "vhosts/%2F/queues/q")["leader"]
        old.millrace("cluster", "cordon", home)
        until("the move", lambda: old.admin("GET", "vhosts/%2F/queues/q")["leader"] != home)
        old.publish("q", later := numbered(2, first=40))
        old.await_point()
        self.assertLess(stored_bytes(store) - before, MIB)
        old.kill()
        self.assert_same(self.restored(store).drain("q"), bodies + later)

    @slow
    def test_every_point_of_a_conversion_has_all_messages(self):
        store = self.folder()
        old = self.backed_up(store, settings={"millrace.rebalance.bytes.per.second": 4 * MIB})
        old.publish("q", bodies := numbered(24, size=MIB // 4))
        first = old.await_point()
        old.millrace("queue", "convert", "q")
        last = old.await_point()
        old.kill()
        points = [point for point in store.points() if first["number"] <= point["number"] <= last["number"]]
        for point in points[:: max(1, len(points) // 6)] + [last]:
            new = self.restored(store, point=point)
            self.assert_same(new.drain("q"), bodies)
            new.kill()

    @slow
    def test_a_message_on_its_way_through_a_chain_of_queues_is_in_one_of_them(self):
        store, chain, bodies = self.folder(), ["a-classic", "b-quorum", "c-classic", "d-quorum"], numbered(50)
        old = self.backed_up(store, 3)
        for node, queue in enumerate(chain):
            declare(self.opened(old, node % 3), queue, queue[2:])
        old.publish(chain[0], bodies)
        old.await_point()
        stop = threading.Event()

        def forward(number):
            channel = old.channel(number % 3)
            with channel.connection:
                channel.basic_qos(prefetch_count=5)
                for method, _, body in channel.consume(chain[number], inactivity_timeout=0.1):
                    if stop.is_set():
                        return
                    if method:
                        channel.basic_publish("", chain[(number + 1) % len(chain)], body, PERSISTENT)
                        channel.basic_ack(method.delivery_tag)

        with concurrent.futures.ThreadPoolExecutor(len(chain)) as threads:
            forwarding = [threads.submit(forward, number) for number in range(len(chain))]
            try:
                points = [old.await_point() for _ in range(5)]
            finally:
                stop.set()
            for future in forwarding:
                future.result(DEADLINE_S)
        old.kill()
        for point in points:
            new = self.restored(store, point=point)
            self.assertEqual({body for queue in chain for body in new.drain(queue)}, set(bodies))
            new.kill()
